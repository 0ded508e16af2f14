#include "broker/queue/queue_partition.h"

#include <algorithm>

#include "base/mutant.h"
#include "broker/catalog/backup_rows.h"
#include "broker/catalog/queue_registry.h"
#include "broker/queue/job_indexes.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kIdleAdvanceMs = 1000;
// Until the state is loaded, any record may be an unfinished job.
constexpr const char* kLoadingHold = "queues";

std::string hold_of_queue(const std::string& queue) { return "queue " + queue; }
}  // namespace

QueuePartition::QueuePartition(QueueContext& context, const Replica& replica)
    : context_(context),
      spec_(replica.spec),
      term_(replica.group->term()),
      opening_(context.replicas.new_ticket()),
      log_(context) {
  context_.replicas.trim_gate().hold(spec_.uid,
                                     {kLoadingHold, TrimGate::Hold::Effect::kStopsAging});
  context_.deadlines.emplace(next_deadline_, spec_.uid);
}

QueuePartition::~QueuePartition() { context_.deadlines.erase({next_deadline_, spec_.uid}); }

// A catalog from before a restart may have outdated configs.
bool QueuePartition::load(const Replica& replica) {
  if (!replica.group->committed_in_term() || !context_.broker_state.is_registered ||
      context_.catalog.awaits_recovery())
    return false;
  auto loaded = log_.load(replica);
  if (!loaded) return false;
  is_loaded_ = true;
  for (auto& [name, queue] : *loaded) {
    // The replicas' indexes may have followed the entries that are lost.
    if (uint64_t& id = queue.state.schedule.id; id != 0 && log_.has_lost_state())
      id = context_.indexes->new_id();
    // Later changes need a base, and the replicas cannot follow the state past a lost entry.
    const bool has_lost = log_.has_lost_state() || queue.lacks_page;
    const auto added = readers_.try_emplace(name, context_, spec_, log_, name, std::move(queue),
                                            replica.stored->next_offset);
    added.first->second.is_new = has_lost;
    is_snapshotting_ |= has_lost;
  }
  context_.replicas.trim_gate().release(spec_.uid, kLoadingHold);  // advance() places the others
  follow_catalog();
  if (!log_.has_lost_state()) return true;
  is_snapshotting_ = true;
  for (const std::string& name : queue_names(context_.catalog)) {
    const auto known = find_subscription(context_.catalog, name, spec_.topic);
    if (known && !readers_.contains(name)) create(replica, name, known->id, {});
  }
  return true;
}

// The next snapshot omits a deleted queue. Until then, every leader drops it here.
void QueuePartition::follow_catalog() {
  const Catalog& catalog = context_.catalog;
  if (catalog.awaits_recovery()) return;  // it may lack subscriptions that will come back
  if (std::exchange(followed_, catalog.applied()) == catalog.applied()) return;
  last_known_id_ = catalog.last_subscription_id();
  for (auto next = readers_.begin(); next != readers_.end();) {
    auto& [name, reader] = *next;
    const auto known = find_subscription(catalog, name, spec_.topic);
    const bool is_current = known && known->id == reader.id();
    reader.is_active = is_current && catalog.topic(spec_.topic) != nullptr;
    if (!reader.is_active) reader.suspend();
    if (is_current) reader.set_rule(queue_rule_of(catalog, name));
    const bool stays = is_current || last_known_id_ < reader.id();
    if (!stays) release_hold(name);
    next = stays ? std::next(next) : readers_.erase(next);
  }
}

// Counts, holds and reports of dropped jobs must not depend on a worker's first request.
void QueuePartition::open_subscriptions(const Replica& replica) {
  const auto queues = context_.queues_of_topics.find(spec_.topic);
  if (queues == context_.queues_of_topics.end()) return;
  for (const std::string& queue : queues->second) {
    if (readers_.contains(queue)) continue;
    const CatalogTopic* topic = context_.catalog.topic(spec_.topic);
    if (topic == nullptr || is_being_restored(*topic)) return;  // the restore brings their state
    (void)open(replica, queue, 0).ok();  // after an error, the next call tries again
  }
}

void QueuePartition::update_hold(const std::string& queue, const QueueReader& reader) {
  const bool may_hold = reader.window().rule().holds_retention || last_known_id_ < reader.id();
  if (!may_hold || is_mutant(Mutant::kQueueHoldsNoRecords)) return release_hold(queue);
  const Offset from = reader.window().held_from();
  const auto [held, is_new] = holds_.try_emplace(queue, from);
  if (std::exchange(held->second, from) == from && !is_new) return;
  context_.replicas.trim_gate().hold(
      spec_.uid,
      {hold_of_queue(queue), TrimGate::Hold::Effect::kStopsAging, Time{INT64_MAX}, from});
}

void QueuePartition::release_hold(const std::string& queue) {
  if (holds_.erase(queue) > 0)
    context_.replicas.trim_gate().release(spec_.uid, hold_of_queue(queue));
}

void QueuePartition::release_holds() {
  context_.replicas.trim_gate().release(spec_.uid, kLoadingHold);
  while (!holds_.empty()) release_hold(std::string(holds_.begin()->first));
}

void QueuePartition::advance(const Replica& replica) {
  if (!is_loaded_ && !load(replica)) return;
  is_checked_ = false;
  log_.on_commit(replica.commit);
  follow_catalog();
  open_subscriptions(replica);
  Time deadline = context_.turn.now.plus_ms(kIdleAdvanceMs);
  for (auto& [name, reader] : readers_) {
    if (reader.is_active) reader.advance(replica, readers_.size());
    update_hold(name, reader);
    if (!reader.is_active) continue;
    const bool is_busy = reader.is_reading() || !reader.window().slots().dying().empty();
    deadline = std::min(deadline, is_busy ? Time{} : reader.window().next_deadline());
  }
  set_deadline(deadline);
}

void QueuePartition::set_deadline(Time deadline) {
  auto entry = context_.deadlines.extract({std::exchange(next_deadline_, deadline), spec_.uid});
  entry.value().first = deadline;
  context_.deadlines.insert(std::move(entry));
}

QueueReader* QueuePartition::find(const std::string& queue) {
  const auto found = readers_.find(queue);
  return found != readers_.end() && found->second.is_active ? &found->second : nullptr;
}

const DeliveryState* QueuePartition::indexed_state(const std::string& queue) const {
  const auto found = readers_.find(queue);
  return found != readers_.end() && found->second.uses_index() ? &found->second.window().state()
                                                               : nullptr;
}

Result<QueueReader*> QueuePartition::open(const Replica& replica, const std::string& queue,
                                          uint64_t catalog_index) {
  if (!is_loaded_ || followed_.value < catalog_index) return queues_are_loading();
  if (QueueReader* reader = find(queue)) return reader;
  if (readers_.contains(queue)) return queues_are_loading();
  const auto known = find_subscription(context_.catalog, queue, spec_.topic);
  if (!known) return Error{Code::kNotFound, "topic " + spec_.topic_name + " has no such queue"};
  const QueueRule rule = queue_rule_of(context_.catalog, queue);
  std::optional<Offset> start =
      rule.reads_committed ? replica.stable().end : replica.high_watermark;
  if (rule.starts_at_earliest || spec_.partition >= known->partitions) {
    start = Offset{};
  } else if (rule.start_age_ms) {
    start = offset_at_age(queue, *rule.start_age_ms);
  }
  if (!start) return queues_are_loading();
  return &create(replica, queue, known->id, *start);
}

std::optional<Offset> QueuePartition::offset_at_age(const std::string& queue, int64_t age_ms) {
  PendingCall& lookup = time_lookups_[queue];
  if (!lookup) {
    const wire::OffsetsForTimesRequest::Item item{
        {spec_.topic, spec_.partition}, std::max<int64_t>(context_.turn.wall_ms - age_ms, 0)};
    lookup = context_.call(spec_.uid, wire::OffsetsForTimesRequest{{item}});
  }
  if (!*lookup) return std::nullopt;
  const auto found = only_item<wire::OffsetsForTimesAnswer>(**lookup);
  time_lookups_.erase(queue);
  return found.error ? std::nullopt : std::optional(found.offset);
}

QueueReader& QueuePartition::create(const Replica& replica, const std::string& queue, Index id,
                                    Offset start) {
  QueueLog::Loaded loaded{id, DeliveryState(std::max(start, context_.replicas.log_start(replica)))};
  DeliveryState& state = loaded.state;
  const auto subscription = find_subscription(context_.catalog, queue, spec_.topic);
  if (const auto old = readers_.find(queue); old != readers_.end()) {
    // Their dead letters say that the queue keeps them.
    state.dead_jobs = old->second.window().state().dead_jobs;
    state.dead_jobs.erase({state.start(), state.dead_jobs.end()});
    state.origin = old->second.window().state().origin;
    state.origin.is_taken_over = state.origin.link != 0;
  } else if (subscription && spec_.partition >= subscription->partitions) {
    // All its jobs are later than the growth that has added it.
    const CatalogTopic* topic = context_.catalog.topic(spec_.topic);
    state.partitions = topic ? static_cast<uint32_t>(topic->partitions.size()) : 0;
    if (state.partitions > 1) state.growths.push_back({state.partitions, {}});
  }
  return replace(replica, queue, std::move(loaded),
                 log_.has_lost_state() ? replica.stored->next_offset : Offset{});
}

QueueReader& QueuePartition::replace(const Replica& replica, const std::string& queue,
                                     QueueLog::Loaded&& loaded, Offset inherited_end) {
  readers_.erase(queue);
  QueueReader& reader =
      readers_.try_emplace(queue, context_, spec_, log_, queue, std::move(loaded), inherited_end)
          .first->second;
  reader.is_new = reader.is_active = true;
  context_.changed.insert(spec_.uid);
  reader.advance(replica, readers_.size());
  update_hold(queue, reader);
  return reader;
}

QueueReader& QueuePartition::reset(const Replica& replica, const std::string& queue, Offset start) {
  return create(replica, queue, readers_.at(queue).id(), start);
}

std::optional<std::string> QueuePartition::find_broken_invariant() {
  if (std::exchange(is_checked_, true)) return std::nullopt;
  for (const auto& [name, reader] : readers_) {
    if (const auto broken = reader.window().find_broken_invariant())
      return "queue " + name + " in " + spec_.topic_name + "/" + std::to_string(spec_.partition) +
             ": " + *broken;
  }
  return std::nullopt;
}

QueuePartitions::Led QueuePartitions::find(Uid uid) {
  const auto found = partitions_.find(uid);
  if (found == partitions_.end()) return {};
  Replica* replica = context_.replicas.find(uid);
  if (replica && replica->leads() && replica->group->term() == found->second.term())
    return {replica, &found->second};
  found->second.release_holds();
  partitions_.erase(found);
  context_.changed.insert(uid);
  return {};
}

void QueuePartitions::open_again() {
  std::vector<Uid> all;
  for (auto& [uid, partition] : partitions_) {
    partition.release_holds();
    all.push_back(uid);
  }
  partitions_.clear();
  for (const Uid uid : all) {
    context_.changed.insert(uid);
    if (Replica* replica = context_.replicas.find(uid); replica && replica->leads()) open(*replica);
  }
}

QueuePartitions::Led QueuePartitions::open(Replica& replica) {
  if (const Led led = find(replica.spec.uid); led.queues) return led;
  context_.changed.insert(replica.spec.uid);
  return {&replica, &partitions_.try_emplace(replica.spec.uid, context_, replica).first->second};
}

QueuePartitions::Led QueuePartitions::open(const wire::TopicPartition& where,
                                           std::optional<wire::WireError>& error) {
  const auto located = context_.locator.leading(where);
  if (located.replica == nullptr) {
    error = located.error;
    return {};
  }
  const Led led = open(*located.replica);
  if (led.queues->next_deadline() <= context_.turn.now)
    context_.changed.insert(led.replica->spec.uid);
  led.queues->advance(*led.replica);
  return led;
}

}  // namespace strandlog::broker
