#include "broker/link/whole_queues.h"

#include "broker/catalog/queue_registry.h"
#include "broker/common/task_group.h"
#include "broker/link/group_owners.h"
#include "broker/link/image_apply.h"
#include "broker/queue/delivery_state.h"

namespace strandlog::broker {
namespace {

constexpr size_t kQueuesAtOnce = 16, kDeliveryBytesPerRequest = QueueSizes{}.part_bytes;
constexpr int64_t kCopyJobsMs = 3000;

/// A partition in which nothing has happened does not count, so that a new one changes nothing.
Result<uint64_t> digest_of_queue(const SyncRound& round, const SourceState::Queue& queue) {
  if (queue.problem)
    return Error{Code::kBusy, "the source cannot tell its state: " + *queue.problem};
  const auto& promoted = round.progress().topics;
  uint64_t digest = 0;
  for (const auto& [partition, delivery] : queue.deliveries) {
    ASSIGN(const DeliveryState state, import_delivery(delivery));
    if (const auto topic = promoted.find(partition.topic); topic != promoted.end()) {
      const auto& ends = topic->second.ends;
      if (state.extent() > (partition.index < std::ssize(ends) ? ends[partition.index] : Offset{}))
        return Error{Code::kConflict,
                     "it has jobs that the source took after the promotion of " + partition.topic};
    }
    if (state.progress_digest() != DeliveryState().progress_digest())
      digest += wire::queue_hash(partition.text() + " " + std::to_string(state.progress_digest()));
  }
  return digest;
}

/// Whether the link has brought all of its state here, and nobody has changed that.
Async<bool> is_unchanged_copy(SyncRound& round, std::string queue) {
  if (std::ranges::any_of(topics_of_queue(round.context.catalog, queue),
                          [&](const auto& topic) { return round.copy_of(topic) == nullptr; }))
    co_return false;
  auto asking = ask_origins(round, queue);
  const auto items = co_await asking;
  co_return std::ranges::all_of(items, [&](const auto& item) {
    return !item.error && item.copied_by == round.link_number() && !item.is_taken_over;
  });
}

bool reads_local_topic(const SyncRound& round, const std::string& queue) {
  const Catalog& catalog = round.context.catalog;
  return std::ranges::any_of(topics_of_queue(catalog, queue), [&](const std::string& name) {
    const CatalogTopic* topic = catalog.topic_named(name);
    return topic != nullptr && !is_linked(*topic) && round.target_of(name) == nullptr;
  });
}

// The source also hides a queue that its user may not describe, but then refuses to locate it.
Async<bool> follow_queue_deletion(SyncRound& round, std::string queue) {
  constexpr int16_t kLastLookupOfOneQueue = 3;
  AWAIT_ASSIGN(const bool is_copy, is_unchanged_copy(round, queue));
  if (!is_copy) co_return false;
  AWAIT_ASSIGN(const auto found,
               round.client.call(round.client.any_broker(), kafka::FindCoordinatorRequest{queue}, 0,
                                 kLastLookupOfOneQueue));
  CO_TRY(check_source(found.error));
  CO_TRY(round.check_current());
  const wire::AlterQueueRequest request{queue, wire::AlterQueueRequest::Action::kDeleteWithConfigs};
  AWAIT_TRY(round.context.ask_coordinator<wire::DoneAnswer>(queue, request));
  co_return true;
}

// The mark says that a start offset here comes from the source. A new subscription's does not.
Async<> forget_start_offsets(SyncRound& round, const QueueCapture& capture) {
  transition::NoteQueues next{round.progress().queues, round.progress().queue_starts};
  const size_t forgotten = std::erase_if(next.starts, [&](const auto& one) {
    const auto queue = capture.state.queues.find(one.first);
    const auto is_new = [&](const auto& delivery) {
      const CatalogTopic* topic = round.target_of(delivery.first.topic);
      return topic != nullptr && !find_subscription(round.context.catalog, one.first, topic->id);
    };
    return queue == capture.state.queues.end() ||
           std::ranges::any_of(queue->second.deliveries, is_new);
  });
  if (forgotten > 0) AWAIT_TRY(round.change(std::move(next)));
  co_return {};
}

/// Sends the leader all but the last part of the request's last item, and leaves that part in it.
Async<> send_first_parts(SyncRound& round, wire::QueueOffsetsRequest& request) {
  const size_t part_bytes = round.context.config.queues.part_bytes;
  auto& item = request.items.back();
  if (item.delivery.size() <= part_bytes) co_return {};
  const std::string whole = std::move(item.delivery);
  item.part = {wire::queue_hash(whole), whole.size()};
  for (;; item.part.position += part_bytes) {
    item.delivery = whole.substr(item.part.position, part_bytes);
    if (item.part.position + part_bytes >= whole.size()) co_return {};
    const wire::QueueOffsetsRequest part{.queue = request.queue,
                                         .items = {item},
                                         .catalog_index = request.catalog_index,
                                         .copied_by = request.copied_by,
                                         .keeps_finished = request.keeps_finished};
    auto asking = round.context.router.ask_leaders<wire::QueueOffsetsAnswer>(
        part, {kCopyJobsMs, kCopyJobsMs});
    const auto items = co_await asking;
    if (items[0].error) co_return to_error(*items[0].error);
  }
}

}  // namespace

Async<> follow_queue_deletions(SyncRound& round, const SourceState& state) {
  const Catalog& catalog = round.context.catalog;
  const std::vector<std::string> queues = queue_names(catalog);
  std::set<std::string> kept;
  for (const std::string& queue : queues) {
    if (state.queues.contains(queue) || round.is_promoted(LinkSubject::group(queue)) ||
        std::ranges::none_of(topics_of_queue(catalog, queue), [&](const std::string& topic) {
          return round.topics.contains(topic);
        }))
      continue;
    auto deleting = follow_queue_deletion(round, queue);
    const Result<bool> deleted = co_await deleting;
    if (!deleted.ok() || !*deleted) kept.insert(queue);
    if (!deleted.ok() && deleted.error().code == Code::kDenied) {
      round.gap("queue " + queue + ": " + deleted.error().text);
      round.doubt_group(queue, "queue " + queue + " is no longer visible at the source");
    }
  }
  add_link_names(round.findings.notes,
                 "these queues read copied topics, and the source does not show them", kept);
  co_return {};
}

Async<> WholeQueues::capture(SyncRound& round, SourceMoment& moment) {
  if (round.serves_state != true) co_return {};
  kafka::LinkStateRequest request{{round.topics.begin(), round.topics.end()}};
  request.topics.insert(request.topics.end(), round.promoted.begin(), round.promoted.end());
  AWAIT_ASSIGN(SourceState state, read_source_state(round.client, std::move(request)));
  QueueCapture& fresh = moment.queues.emplace(QueueCapture{std::move(state)});
  for (const auto& [name, queue] : fresh.state.queues) {
    if (round.is_promoted(LinkSubject::group(name)) || (queue.deliveries.empty() && !queue.problem))
      continue;
    const Result<uint64_t> digest = digest_of_queue(round, queue);
    round.check("queue " + name, digest, LinkSubject::group(name));
    if (digest.ok()) fresh.digests[name] = *digest;
  }
  co_return {};
}

void WholeQueues::list(SyncRound& round, const QueueCapture& capture) {
  for (const auto& [name, digest] : capture.digests) {
    // A queue that the listing of groups has missed may have members.
    FollowedGroup& group = round.groups.try_emplace(name, FollowedGroup{true, true}).first->second;
    round.positions[name] = digest;
    group.digest = {digest};
    group.is_behind = true;
    const SourceState::Queue& queue = capture.state.queues.at(name);
    for (const auto& [partition, delivery] : queue.deliveries) group.topics.insert(partition.topic);
    const std::string letters =
        queue_rule_of(capture.state.image.configs.of({wire::ConfigEntity::Kind::kGroup, name}))
            .dead_letter_topic;
    if (!letters.empty() && !round.has_groups_in(letters) &&
        round.context.catalog.topic_named(letters) == nullptr)
      round.gap(std::string("queue ")
                    .append(name)
                    .append(" lacks its dead-letter topic: copy or create topic ")
                    .append(letters));
    if (!queue.has_configs)
      round.gap("not copied: the configs of queue " + name +
                ", which need DescribeConfigs on the group");
  }
  // One that the source has created since the capture is missing only once.
  const std::set<std::string> missed_before = std::exchange(missed_, {});
  for (const auto& [name, group] : round.groups) {
    if (!group.is_queue || capture.state.queues.contains(name) || round.topics.empty()) continue;
    const std::string why =
        "queue " + name + " is not copied: the source's user needs Describe on it";
    missed_.insert(name);
    round.doubt_group(name, why);
    if (round.is_plan || missed_before.contains(name)) round.gap(why);
  }
  std::erase_if(copied_,
                [&](const auto& one) { return !capture.state.queues.contains(one.first); });
}

void WholeQueues::settle(SyncRound& round) const {
  for (const auto& [name, copied] : copied_) {
    if ((copied.use.is_used_here || copied.use.copied_digest) && round.positions.contains(name) &&
        round.may_copy(name, true))
      settle_group(round, name, copied.use,
                   copied.use.copied_digest == round.groups.at(name).digest);
  }
}

// Before its first copy, a controller does not know whose configs a queue has.
Async<> WholeQueues::find_local_use(SyncRound& round, const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    const bool exists = is_queue(round.context.catalog, name);
    if (!exists) copied_.erase(name);
    if (!exists || !copied_[name].deliveries.empty()) continue;
    auto asking = ask_origins(round, name);
    const auto items = co_await asking;
    copied_[name].use.is_used_here =
        std::ranges::any_of(items, [&](const auto& item) { return round.is_taken_over(item); });
  }
  co_return {};
}

Async<> WholeQueues::apply(SyncRound& round, const QueueCapture& capture) {
  std::vector<std::string> names;
  for (const auto& [name, digest] : capture.digests) {
    if (round.may_copy(name, true)) names.push_back(name);
  }
  if (names.empty()) co_return {};
  AWAIT_TRY(forget_start_offsets(round, capture));
  AWAIT_TRY(find_local_use(round, names));
  LinkScope scope;
  std::set<std::string> shared;
  for (const std::string& name : names) {
    if (copied_[name].use.is_used_here) continue;
    scope.groups.insert(name);
    if (reads_local_topic(round, name)) {
      shared.insert(name);
    } else if (capture.state.queues.at(name).has_configs) {
      scope.queue_configs.insert(name);
    }
  }
  add_link_names(round.findings.notes,
                 "these queues keep their configs, because they read topics of this cluster",
                 shared);
  AWAIT_TRY(apply_image(round, capture.state.image, scope, StateKind::Id::kQueues));
  AWAIT_TRY(round.context.confirm_catalog());
  std::erase_if(names,
                [&](const std::string& name) { return !is_queue(round.context.catalog, name); });
  TaskGroup<> copies(kQueuesAtOnce);
  for (const std::string& name : names) copies.add([&] { return copy_jobs(round, capture, name); });
  for (const std::string& name : names) {
    auto copying = copies.next();
    const Result<void> copied = co_await copying;
    round.check("queue " + name, copied, LinkSubject::group(name));
  }
  AWAIT_TRY(apply_image(round, capture.state.image, scope, StateKind::Id::kJobs));
  co_return {};
}

// An item without a delivery only asks whether a worker has taken the partition over.
Async<> WholeQueues::copy_jobs(SyncRound& round, const QueueCapture& capture, std::string name) {
  const Catalog& catalog = round.context.catalog;
  Copied& copied = copied_[name];
  wire::QueueOffsetsRequest request{.queue = name,
                                    .catalog_index = catalog.applied().value,
                                    .copied_by = round.link_number(),
                                    .keeps_finished = round.progress().queue_starts.contains(name)};
  const uint64_t link = request.copied_by;
  std::vector<std::pair<SourcePartition, uint64_t>> sent;
  size_t largest = 1;
  bool is_whole = true;
  for (const auto& [partition, delivery] : capture.state.queues.at(name).deliveries) {
    const CatalogTopic* topic = round.target_of(partition.topic);
    if (topic == nullptr || !round.copied_ends.contains(partition) ||
        !find_subscription(catalog, name, topic->id)) {
      is_whole = false;
      continue;
    }
    const uint64_t hash = wire::queue_hash(delivery);
    request.items.push_back({{topic->id, static_cast<uint32_t>(partition.index)}});
    if (!copied.use.is_used_here && copied.deliveries[partition] != hash)
      request.items.back().delivery = delivery;
    AWAIT_TRY(send_first_parts(round, request));
    largest = std::max(largest, request.items.back().delivery.size());
    sent.emplace_back(partition, copied.use.is_used_here ? 0 : hash);
  }
  const RouteLimits limits{
      kCopyJobsMs, kCopyJobsMs, true,
      std::clamp<size_t>(kDeliveryBytesPerRequest / largest, 1, wire::kMaxQueueItems)};
  auto asking =
      round.context.router.ask_leaders<wire::QueueOffsetsAnswer>(std::move(request), limits);
  const auto items = co_await asking;
  Result<void> result;
  bool is_taken_over = false;
  for (size_t i = 0; i < items.size(); ++i) {
    const bool is_copy = !items[i].error && items[i].copied_by == link;
    if (items[i].error) result = to_error(*items[i].error);
    is_taken_over |= is_copy && items[i].is_taken_over;
    copied.deliveries[sent[i].first] = is_copy ? sent[i].second : 0;
    is_whole &= is_copy && sent[i].second != 0;
  }
  if (result.ok() || is_taken_over) copied.use.is_used_here = is_taken_over;
  if (!copied.use.is_used_here)
    copied.use.copied_digest =
        is_whole ? std::optional(GroupDigest{capture.digests.at(name)}) : std::nullopt;
  co_return result;
}

}  // namespace strandlog::broker
