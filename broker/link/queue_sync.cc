// The part of GroupSync for the share groups of a source that tells only their start offsets.

#include "base/quantity_text.h"
#include "broker/catalog/queue_registry.h"
#include "broker/common/dynamic_config_table.h"
#include "broker/common/queue_settings.h"
#include "broker/link/group_sync.h"

namespace strandlog::broker {
namespace {

constexpr int8_t kSourceGroupResource = 32, kSetOnGroup = 8;

/// What makes the configs here equal to the source's.
Async<wire::ChangeConfigs> changed_queue_configs(SyncRound& round, std::string name) {
  kafka::DescribeConfigsRequest request;
  request.resources.push_back({kSourceGroupResource, name});
  AWAIT_ASSIGN(const auto response,
               round.client.call(round.client.any_broker(), std::move(request)));
  constexpr auto kKind = wire::ConfigEntity::Kind::kGroup;
  const SettingMap present = round.context.catalog.configs().of({kKind, name});
  wire::ChangeConfigs changed{{kKind, name}};
  for (const auto& resource : response.resources) {
    if (resource.error == kafka::ErrorCode::kGroupAuthorizationFailed) {
      round.note("not copied: the configs of queue " + name +
                 ", which need DescribeConfigs on the group" + kSourceRightsAdvice);
      continue;
    }
    CO_TRY(check_source(resource.error));
    for (const auto& one : resource.configs) {
      const DynamicConfig* row = find_dynamic_config(kKind, one.name);
      if (one.source != kSetOnGroup && present.contains(one.name))
        changed.unset.push_back(one.name);
      if (one.source != kSetOnGroup || !one.value ||
          (present.contains(one.name) && present.at(one.name) == *one.value))
        continue;
      if (row != nullptr && check_dynamic_value(*row, *one.value).ok()) {
        changed.set[one.name] = *one.value;
      } else {
        round.note("not copied: " + one.name + "=" + *one.value + " of queue " + name);
      }
    }
  }
  co_return changed;
}

using QueueStates = std::map<wire::TopicPartition, wire::QueueOffsetsAnswer::Item>;

Async<QueueStates> local_queue_states(LinkContext& context, wire::QueueOffsetsRequest request,
                                      std::vector<wire::CommittedOffset> starts) {
  for (const wire::CommittedOffset& one : starts) request.items.push_back({one.where, one.offset});
  auto asking = context.router.ask_leaders<wire::QueueOffsetsAnswer>(
      std::move(request), {.batch = wire::kMaxQueueItems});
  const auto items = co_await asking;
  QueueStates states;
  for (const auto& item : items) {
    if (item.error) co_return to_error(*item.error);
    states[item.where] = item;
  }
  co_return states;
}

SourcePosition position_in(const SourcePositions& positions, const Catalog& catalog,
                           const wire::TopicPartition& where) {
  if (catalog.topic(where.topic) == nullptr) return {};
  const auto found = positions.find(source_partition(catalog, where));
  return found == positions.end() ? SourcePosition{} : found->second;
}

/// True if it has finished jobs here that the source's has not.
Async<bool> compare_queues(SyncRound& round, wire::QueueOffsetsRequest request,
                           std::vector<wire::CommittedOffset> starts,
                           const SourcePositions& positions) {
  AWAIT_ASSIGN(const QueueStates states,
               local_queue_states(round.context, request, std::move(starts)));
  uint64_t repeated = 0;
  for (const auto& [where, state] : states) {
    const SourcePosition theirs = position_in(positions, round.context.catalog, where);
    const auto ours = static_cast<int64_t>(state.counts.unfinished());
    if (state.start > theirs.offset && (theirs.unfinished < 0 || ours < theirs.unfinished))
      co_return true;
    if (theirs.unfinished >= 0 && ours > theirs.unfinished)
      repeated += static_cast<uint64_t>(ours - theirs.unfinished);
  }
  if (repeated > 0 && round.is_thorough)
    round.doubt_group(request.queue, "queue " + request.queue + " would repeat up to " +
                                         counted(repeated, "finished job") +
                                         ": let it finish its other jobs at the source");
  co_return false;
}

// Workers may have finished jobs here. So a queue that has been set once moves back only where the
// source's has, as after a redrive.
Async<> advance_queue(SyncRound& round, wire::QueueOffsetsRequest request,
                      std::vector<wire::CommittedOffset> starts,
                      std::set<wire::TopicPartition> rewound) {
  LinkContext& context = round.context;
  AWAIT_ASSIGN(QueueStates states, local_queue_states(context, request, starts));
  std::string shape = round.link.id;
  for (const auto& [where, state] : states)
    shape =
        std::to_string(wire::queue_hash(shape.append(" " + std::to_string(state.subscription))));
  const auto& known = round.progress().queue_starts;
  const bool is_known = known.contains(request.queue) && known.at(request.queue) == shape;
  if (is_known) {
    std::erase_if(starts, [&](const auto& one) {
      return states[one.where].start >= one.offset && !rewound.contains(one.where);
    });
  }
  std::erase_if(starts, [&](const auto& one) {
    return round.is_taken_over(states[one.where]) && states[one.where].start >= one.offset;
  });
  if (!round.is_current()) co_return {};
  request.resets = true;
  AWAIT_TRY(local_queue_states(context, request, std::move(starts)));
  if (is_known) co_return {};
  // Other queues are copied at the same time.
  LinkLock lock(round.is_noting_queues);
  AWAIT_TRY(lock.acquire(context));
  transition::NoteQueues next{round.progress().queues, round.progress().queue_starts};
  next.starts[request.queue] = shape;
  AWAIT_TRY(round.change(std::move(next)));
  co_return {};
}

}  // namespace

Async<> read_source_queue(SyncRound& round, std::string name, SourceGroup& queue) {
  kafka::DescribeShareGroupOffsetsRequest request;
  request.groups.push_back({name});
  AWAIT_ASSIGN(const auto response, round.client.call(queue.address, std::move(request)));
  SourcePositions positions;
  for (const auto& group : response.groups) {
    CO_TRY(check_source(group.error));
    for (const auto& topic : group.topics) {
      if (!round.has_groups_in(topic.name)) {
        queue.other_topics.insert(topic.name);
        continue;
      }
      for (const auto& one : topic.partitions) {
        CO_TRY(check_source(one.error));
        if (one.start < 0) continue;
        Offset start{static_cast<uint64_t>(one.start)};
        // Kafka stores its start only now and then. The copy's end was read before this response.
        if (const auto end = round.copied_ends.find({topic.name, one.index});
            one.lag == 0 && end != round.copied_ends.end())
          start = std::max(start, end->second);
        positions[{topic.name, one.index}] = {start, {}, one.lag};
      }
    }
  }
  queue.digest = digest_by_topic(positions);
  queue.positions = std::move(positions);
  co_return {};
}

Async<bool> has_other_queue_configs(SyncRound& round, std::string name) {
  AWAIT_ASSIGN(const auto configs, changed_queue_configs(round, std::move(name)));
  co_return !configs.set.empty() || !configs.unset.empty();
}

Async<bool> copy_queue(SyncRound& round, std::string name,
                       std::vector<wire::CommittedOffset> starts, const SourcePositions& positions,
                       const SourcePositions& earlier, bool was_used) {
  LinkContext& context = round.context;
  wire::AlterQueueRequest adding{name, wire::AlterQueueRequest::Action::kAddTopics};
  std::set<wire::TopicPartition> rewound;
  for (const wire::CommittedOffset& one : starts) {
    if (context.catalog.topic(one.where.topic) == nullptr)
      co_return Error{Code::kStale, "one of its topics was just deleted here"};
    if (position_in(positions, context.catalog, one.where).offset <
        position_in(earlier, context.catalog, one.where).offset)
      rewound.insert(one.where);
    const std::string& topic = context.catalog.topic(one.where.topic)->name;
    if (adding.topics.empty() || adding.topics.back() != topic) adding.topics.push_back(topic);
  }
  wire::ChangeConfigs configs;
  if (!was_used) {
    AWAIT_ASSIGN(configs, changed_queue_configs(round, name));
  }
  adding.configs = configs.set;
  AWAIT_TRY(context.ensure_coordinator(name));
  auto calling = context.ask_coordinator<wire::DoneAnswer>(name, std::move(adding));
  const auto added = co_await calling;
  if (!added.ok() && added.error().code == Code::kConflict && is_queue(context.catalog, name))
    co_return true;  // it has members
  if (!added.ok()) co_return added.error();
  if (!configs.unset.empty() && round.is_current()) AWAIT_TRY(context.call(configs));
  const wire::QueueOffsetsRequest request{name, {}, false, added->catalog_index};
  AWAIT_TRY(advance_queue(round, request, starts, std::move(rewound)));
  AWAIT_ASSIGN(const bool is_ahead, compare_queues(round, request, std::move(starts), positions));
  co_return is_ahead;
}

}  // namespace strandlog::broker
