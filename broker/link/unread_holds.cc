#include "broker/link/unread_holds.h"

#include "broker/catalog/backup_rows.h"
#include "broker/link/local_groups.h"
#include "broker/state/queue_state.h"

namespace strandlog::broker {
namespace {

using UnreadHolds = std::map<TopicId, UnreadHold>;

// A group that reads a topic begins at the log start in the partitions in which it has no offset.
Async<> lower_to_group_offsets(LinkContext& context, const UnreadHolds& holds,
                               PartitionOffsets& positions) {
  AWAIT_ASSIGN(const auto groups, list_local_groups(context));
  std::vector<std::string> names;
  names.reserve(groups.size());
  for (const auto& [name, group] : groups) names.push_back(name);
  AWAIT_ASSIGN(const LocalOffsets all, read_local_offsets(context, std::move(names)));
  for (const auto& [name, offsets] : all) {
    std::map<TopicId, std::map<uint32_t, Offset>> by_topic;
    for (const wire::CommittedOffset& one : offsets) {
      if (holds.contains(one.where.topic))
        by_topic[one.where.topic][one.where.partition] = one.offset;
    }
    for (auto& [topic, committed] : by_topic) {
      for (const auto& [partition, end] : holds.at(topic).ends) {
        Offset& lowest = positions.at({topic, partition});
        lowest = std::min(lowest, committed[partition]);
      }
    }
  }
  co_return {};
}

}  // namespace

Task<std::set<std::string>> lower_to_queue_starts(LinkContext& context, PartitionOffsets& offsets) {
  std::map<std::string, wire::QueueOffsetsRequest> requests;
  QueuesByTopic queues = queues_by_topic(context.catalog.configs());
  for (const auto& [where, offset] : offsets) {
    for (const auto& [queue, id] : queues[where.topic])
      requests.try_emplace(queue, wire::QueueOffsetsRequest{queue})
          .first->second.items.push_back({where});
  }
  std::set<std::string> holding;
  for (auto& request : requests) {
    if (!check_queue_not_linked(context.catalog, request.first).ok()) continue;
    auto asking =
        context.router.ask_leaders<wire::QueueOffsetsAnswer>(std::move(request.second), {});
    const auto items = co_await asking;
    for (const auto& item : items) {
      const Offset start = item.error ? Offset{} : item.start;
      if (start < offsets.at(item.where)) holding.insert(request.first);
      offsets.at(item.where) = std::min(offsets.at(item.where), start);
    }
  }
  co_return holding;
}

Async<> hold_unread(LinkContext& context, TopicId topic, std::vector<Offset> ends) {
  const CatalogTopic* found = context.catalog.topic(topic);
  if (found == nullptr) co_return {};
  UnreadHold hold{context.turn.append_ms()};
  for (uint32_t i = 0; i < ends.size(); ++i) {
    if (ends[i] > found->partitions.at(i).deleted_below) hold.ends[i] = ends[i];
  }
  if (!hold.ends.empty()) AWAIT_TRY(context.call(plan_unread_hold(context.catalog, topic, hold)));
  co_return {};
}

Async<> release_read_holds(LinkContext& context) {
  const Catalog& catalog = context.catalog;
  UnreadHolds holds;
  for (const StateTables::RestoredRow& row : catalog.configs().tables().restored) {
    for (const auto& [topic, hold] : row.unread_holds) {
      if (catalog.topic(topic) != nullptr && !is_linked(*catalog.topic(topic))) holds[topic] = hold;
    }
  }
  // Their end must not depend on the groups' coordinators.
  for (auto one = holds.begin(); one != holds.end();) {
    if (!context.config.are_lifetimes_known ||
        context.turn.expiry_ms() < one->second.since_ms + context.config.lifetimes.unread_ms) {
      ++one;
      continue;
    }
    AWAIT_TRY(context.call(plan_unread_hold(catalog, one->first, {})));
    one = holds.erase(one);
  }
  if (holds.empty()) co_return {};
  PartitionOffsets positions;
  for (const auto& [topic, hold] : holds) {
    for (const auto& [partition, end] : hold.ends) positions[{topic, partition}] = end;
  }
  AWAIT_TRY(lower_to_group_offsets(context, holds, positions));
  auto lowering = lower_to_queue_starts(context, positions);
  (void)co_await lowering;
  for (const auto& one : holds) {
    UnreadHold left = one.second;
    std::erase_if(left.ends, [&](const auto& end) {
      return positions.at({one.first, end.first}) >= end.second;
    });
    const UnreadHold* stored = unread_hold(catalog, one.first);
    if (stored != nullptr && *stored == one.second && left != one.second)
      AWAIT_TRY(context.call(plan_unread_hold(catalog, one.first, left)));
  }
  co_return {};
}

}  // namespace strandlog::broker
