#include "broker/link/unread_holds.h"

#include "broker/catalog/backup_rows.h"
#include "broker/link/local_groups.h"
#include "broker/state/queue_state.h"

namespace strandlog::broker {
namespace {

using UnreadHolds = std::map<TopicId, UnreadHold>;
/// The lowest position of any group or queue.
using ReadPositions = std::map<wire::TopicPartition, Offset>;

void lower_position(ReadPositions& positions, const wire::TopicPartition& where, Offset offset) {
  Offset& lowest = positions.try_emplace(where, offset).first->second;
  lowest = std::min(lowest, offset);
}

// A group that reads a topic begins at the log start in the partitions in which it has no offset.
Async<> add_group_positions(LinkContext& context, const UnreadHolds& holds,
                            ReadPositions& positions) {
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
      for (const auto& [partition, end] : holds.at(topic).ends)
        lower_position(positions, {topic, partition}, committed[partition]);
    }
  }
  co_return {};
}

Async<> add_queue_positions(LinkContext& context, const UnreadHolds& holds,
                            ReadPositions& positions) {
  std::map<std::string, wire::QueueOffsetsRequest> requests;
  for (const auto& [topic, queues] : queues_by_topic(context.catalog.configs())) {
    if (!holds.contains(topic)) continue;
    for (const auto& [queue, id] : queues) {
      requests[queue].queue = queue;
      for (const auto& [partition, end] : holds.at(topic).ends)
        requests[queue].items.push_back({{topic, partition}});
    }
  }
  for (auto& request : requests) {
    auto asking =
        context.router.ask_leaders<wire::QueueOffsetsAnswer>(std::move(request.second), {});
    const auto items = co_await asking;
    for (const auto& item : items)
      lower_position(positions, item.where, item.error ? Offset{} : item.start);
  }
  co_return {};
}

}  // namespace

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
  ReadPositions positions;
  AWAIT_TRY(add_group_positions(context, holds, positions));
  AWAIT_TRY(add_queue_positions(context, holds, positions));
  for (const auto& one : holds) {
    UnreadHold left = one.second;
    std::erase_if(left.ends, [&](const auto& end) {
      const auto lowest = positions.find({one.first, end.first});
      return lowest == positions.end() || lowest->second >= end.second;
    });
    const UnreadHold* stored = unread_hold(catalog, one.first);
    if (stored != nullptr && *stored == one.second && left != one.second)
      AWAIT_TRY(context.call(plan_unread_hold(catalog, one.first, left)));
  }
  co_return {};
}

}  // namespace strandlog::broker
