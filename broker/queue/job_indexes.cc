#include "broker/queue/job_indexes.h"

#include "broker/catalog/queue_registry.h"
#include "broker/common/counters.h"
#include "broker/common/tier_settings.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kFollowStatesMs = 200, kSaveIndexMs = 1000, kMeasureIndexesMs = 5000,
                  kFlushIndexesMs = 15'000;
constexpr int64_t kReadIndexAgainMs = 200, kIndexAfterFailureMs = 5000;
constexpr uint32_t kIndexReadBytes = 1u << 20, kAwaitIndexDownloadMs = 2000;
constexpr uint64_t kMaxIndexReads = 8;
constexpr size_t kJobsPerSave = 4096, kMaxUnsavedJobs = 32'768, kMaxUnsavedJobsOfBroker = 131'072;

}  // namespace

JobIndexes::JobIndexes(QueueContext& context, EntrySizes& sizes)
    : context_(context), sizes_(sizes) {
  context_.indexes = this;
  for (auto& [machine, head] : JobIndex::find_saved(context_.state_store)) {
    JobIndex& index = *indexed(head.replica, head.queue).index;
    index.open(machine, std::move(head));
  }
}

uint64_t JobIndexes::new_id() {
  return wire::queue_hash(std::to_string(context_.self.address.broker.value) + " " +
                          std::to_string(context_.store.boot_id().value) + " " +
                          std::to_string(++last_id_)) |
         1U;
}

size_t JobIndexes::unsaved_limit() const {
  return context_.unsaved_jobs < kMaxUnsavedJobsOfBroker ? kMaxUnsavedJobs : JobIndex::kPageJobs;
}

JobIndexes::Indexed& JobIndexes::indexed(Uid uid, const std::string& queue) {
  Indexed& one = partition_of(uid).queues[queue];
  if (!one.index)
    one.index = std::make_shared<JobIndex>(
        context_.state_store, [this] { return new_id(); }, uid, queue);
  return one;
}

std::shared_ptr<JobIndex> JobIndexes::open(Uid uid, const std::string& queue) {
  return indexed(uid, queue).index;
}

void JobIndexes::on_commit(const Replica& replica) {
  if (replica.stored->queue_entries.list.empty()) return;
  Partition& partition = partition_of(replica.spec.uid);
  partition.has_news = true;
  timers_.emplace(partition.next_follow, replica.spec.uid);
}

bool JobIndexes::on_read(Uid uid, const store::ReadDone& event) {
  const auto found = partitions_.find(uid);
  if (found == partitions_.end() || !found->second.states.on_read(event)) return false;
  if (event.result.ok()) found->second.next_follow = {};
  return true;
}

void JobIndexes::tick() {
  while (!timers_.empty() && timers_.begin()->first <= context_.turn.now)
    context_.changed.insert(timers_.extract(timers_.begin()).value().second);
  if (context_.turn.now < next_measure_) return;
  next_measure_ = context_.turn.now.plus_ms(kMeasureIndexesMs);
  measure();
}

// It also notices what no commit tells: a removed replica, or a deleted queue.
void JobIndexes::measure() {
  uint64_t bytes = sizes_.stored_bytes();
  for (auto next = partitions_.begin(); next != partitions_.end();) {
    auto& [uid, partition] = *next;
    const auto stored = context_.store.replicas().find(uid);
    const bool is_stored =
        stored != context_.store.replicas().end() && stored->second.life != store::Life::kDead;
    bool is_held = false;
    for (const auto& [queue, one] : partition.queues) {
      is_held |= one.index.use_count() > 1;
      if (!is_stored) one.index->discard();
      bytes += one.index->stored_bytes();
      if (one.index->jobs() == 0 && one.index->stored_bytes() == 0) continue;
      partition.has_news = true;
      context_.changed.insert(uid);
    }
    if (!is_stored) sizes_.keep(uid, std::nullopt);
    next = is_stored || is_held ? std::next(next) : partitions_.erase(next);
  }
  context_.metrics.counters[counter_name("queue_index_bytes")] = bytes;
  // Erased rows free their space only once they are flushed.
  if (!is_unflushed_ || context_.turn.now < next_flush_) return;
  is_unflushed_ = false;
  next_flush_ = context_.turn.now.plus_ms(kFlushIndexesMs);
  context_.state_store.start_flush();
}

bool JobIndexes::is_subscribed(const Replica& replica, const std::string& queue, Index id) const {
  const Catalog& catalog = context_.catalog;
  if (catalog.awaits_recovery() || catalog.last_subscription_id() < id) return true;
  const auto known = find_subscription(catalog, queue, replica.spec.topic);
  return known && known->id == id;
}

void JobIndexes::advance(Uid uid, const LedState& led_state) {
  const auto found = partitions_.find(uid);
  const Replica* replica = context_.replicas.find(uid);
  if (found == partitions_.end()) return;
  Partition& partition = found->second;
  if (replica == nullptr || !replica->group) {  // it must not keep its share of the broker's limits
    for (auto& [queue, one] : partition.queues) one.read.reset();
    return partition.unsaved.set(0);
  }
  bool has_many_unsaved = false;
  for (auto& [queue, one] : partition.queues) {
    if (led_state(queue) == nullptr) one.index->step_down();
    if (one.index->load()) context_.changed.insert(uid);
    has_many_unsaved |= one.index->unsaved_jobs() >= std::min(kJobsPerSave, unsaved_limit());
  }
  const Time now = context_.turn.now;
  if (partition.has_news && (has_many_unsaved || now >= partition.next_follow))
    follow_committed(*replica, partition);
  if (partition.is_current && (has_many_unsaved || now >= partition.next_save))
    save(*replica, partition);
  uint64_t unsaved = 0;
  for (auto& [queue, one] : partition.queues) {
    const DeliveryState* state =
        one.index->leads() ? led_state(queue) : committed_state(*replica, partition, queue);
    if (state != nullptr) build(*replica, queue, one, *state);
    if (state == nullptr) one.read.reset();
    unsaved += one.index->unsaved_jobs();
  }
  partition.unsaved.set(unsaved);
  if (partition.has_news) timers_.emplace(partition.next_follow, uid);
  if (unsaved > 0)
    timers_.emplace(
        has_many_unsaved ? Time{} : std::max(partition.next_save, partition.next_follow), uid);
}

// After a restart, the commit index is below the entry that the index has followed, for a while.
const DeliveryState* JobIndexes::committed_state(const Replica& replica, const Partition& partition,
                                                 const std::string& queue) const {
  const auto known = partition.states.queues().find(queue);
  if (!partition.is_current || known == partition.states.queues().end() ||
      partition.followed_to < partition.queues.at(queue).index->saved_entry() ||
      !is_subscribed(replica, queue, known->second.id))
    return nullptr;
  return &known->second.state;
}

void JobIndexes::follow_committed(const Replica& replica, Partition& partition) {
  const Uid uid = replica.spec.uid;
  partition.next_follow = context_.turn.now.plus_ms(kFollowStatesMs);
  partition.is_current = partition.states.follow(replica);
  partition.has_news = !partition.is_current;
  if (!partition.is_current) return;
  partition.followed_to = replica.commit;
  std::optional<Offset> parked_from;
  for (const auto& [queue, known] : partition.states.queues()) {
    if (!is_subscribed(replica, queue, known.id)) continue;
    const Schedule& schedule = known.state.schedule;
    if (schedule.id != 0) indexed(uid, queue);
    parked_from = std::min(parked_from.value_or(Offset{UINT64_MAX}),
                           schedule.is_empty() ? Offset{UINT64_MAX} : schedule.begin);
  }
  const CatalogTopic* topic = context_.catalog.topic(replica.spec.topic);
  const bool may_be_remote =
      replica.has_remote() ||
      (topic && is_tiered(context_.catalog.settings_of(*topic, context_.config.id)));
  sizes_.keep(uid, may_be_remote ? parked_from : std::nullopt);
  for (auto next = partition.queues.begin(); next != partition.queues.end();) {
    auto& [queue, one] = *next;
    const DeliveryState* state = committed_state(replica, partition, queue);
    if (state != nullptr && !one.index->leads()) one.index->follow(state->schedule);
    const bool is_gone = state == nullptr && one.index.use_count() == 1 &&
                         partition.followed_to >= one.index->saved_entry();
    if (is_gone) one.index->discard();
    next = is_gone ? partition.queues.erase(next) : std::next(next);
  }
}

void JobIndexes::save(const Replica& replica, Partition& partition) {
  partition.next_save = context_.turn.now.plus_ms(kSaveIndexMs);
  for (auto& [queue, one] : partition.queues) {
    const DeliveryState* state = committed_state(replica, partition, queue);
    if (state == nullptr) continue;
    const auto before = std::pair(one.index->jobs(), one.index->unsaved_jobs());
    const Result<bool> has_more = one.index->save(state->schedule, partition.states.last_entry());
    if (!has_more.ok() && has_more.error().code != Code::kBusy)
      report(replica, queue, has_more.error());
    const bool has_changed = before != std::pair(one.index->jobs(), one.index->unsaved_jobs());
    is_unflushed_ |= has_changed;
    if (has_more.ok() && *has_more) partition.next_save = {};
    // The leader's cursor may have waited for room.
    if (has_changed || (has_more.ok() && *has_more)) context_.changed.insert(replica.spec.uid);
  }
}

void JobIndexes::build(const Replica& replica, const std::string& queue, Indexed& one,
                       const DeliveryState& state) {
  const Uid uid = replica.spec.uid;
  const Time now = context_.turn.now;
  JobIndex& index = *one.index;
  if (const std::optional<Error> failure = index.take_failure()) {
    report(replica, queue, *failure);
    one.read_again = now.plus_ms(kIndexAfterFailureMs);
  }
  index.follow(state.schedule);
  if (index.is_complete(state.schedule)) return one.read.reset();
  const Offset log_start = context_.replicas.log_start(replica);
  if (one.read) {
    if (!one.read->poll()) return;
    const std::optional<RecordChunk> chunk = std::exchange(one.read, nullptr)->take();
    const std::optional<Offset> from = index.next_read(state, log_start);
    if (!chunk) {
      one.read_again = now.plus_ms(kReadIndexAgainMs);
    } else if (from && one.read_for == state.schedule.id && chunk->begin() <= *from &&
               *from < chunk->end()) {
      index.add({*from, chunk->end(), chunk->records_from(*from)}, state);
    }
  }
  const std::optional<Offset> from = index.next_read(state, log_start);
  if (index.is_complete(state.schedule)) context_.changed.insert(uid);
  if (!from || index.unsaved_jobs() >= unsaved_limit()) return;
  // Followers must leave reads for the leaders, whose jobs wait.
  if (now < one.read_again ||
      context_.index_reads >= (index.leads() ? kMaxIndexReads : kMaxIndexReads / 2)) {
    timers_.emplace(one.read_again, uid);
    return;
  }
  one.read_for = state.schedule.id;
  one.read = std::make_unique<RecordRead>(
      context_, replica.spec, queue,
      RecordRead::Request{.from = *from,
                          .bytes = kIndexReadBytes,
                          .reads_committed = queue_rule_of(context_.catalog, queue).reads_committed,
                          .wait_ms = kAwaitIndexDownloadMs,
                          .may_follow = true,
                          .unpacked_bytes = state.schedule.max_unpacked_bytes},
      context_.index_reads);
}

void JobIndexes::report(const Replica& replica, const std::string& queue, const Error& error) {
  context_.reporter.conditions().raise(
      condition_kind("queue-index-failing"),
      "cannot keep the index of queue \"" + queue + "\" in " + replica.spec.topic_name + "/" +
          std::to_string(replica.spec.partition) + ": " + error.text);
}

}  // namespace strandlog::broker
