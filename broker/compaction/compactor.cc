#include "broker/compaction/compactor.h"

#include <algorithm>

#include "base/mark.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMaxCompactItems = 4096;
constexpr int64_t kBusyPauseMs = 20;
constexpr int64_t kBackoffsAfterFailure = 4;
constexpr uint64_t kSmallestDirtySegment = 256u << 10;
}  // namespace

std::optional<CompactionRule> Compactor::rule_for(const Replica& replica) const {
  const CatalogTopic* topic = replica.leads() ? catalog_.topic(replica.spec.topic) : nullptr;
  if (topic == nullptr || !is_compacted(topic->settings)) return std::nullopt;
  CompactionRule rule{cleanup_policy_of(topic->settings)};
  rule.segment_bytes = std::min<uint64_t>(
      config_.store.segment_bytes,
      static_cast<uint64_t>(setting_of(topic->settings, "segment.bytes").value_or(INT64_MAX)));
  rule.deleted_below = replica.deleted_below;
  if (!rule.policy.deletes) return rule;
  rule.retention_ms = setting_of(topic->settings, kRetentionMs).value_or(config_.retention_ms);
  rule.retention_bytes =
      setting_of(topic->settings, kRetentionBytes).value_or(config_.retention_bytes);
  if (rule.retention_bytes >= 0) {
    rule.segment_bytes =
        std::min(rule.segment_bytes,
                 std::max(static_cast<uint64_t>(rule.retention_bytes) / 2, kSmallestDirtySegment));
  }
  return rule;
}

void Compactor::handle(const ReplyTo& to, const wire::CompactRequest& request) {
  if (request.items.size() > kMaxCompactItems)
    return to.fail(Code::kTooLarge, "a request can compact at most 4096 partitions");
  wire::TrimAnswer answer;
  for (const auto& asked : request.items) answer.items.push_back(this->request(asked));
  to.answer(std::move(answer));
}

wire::TrimAnswer::Item Compactor::request(const wire::TrimRequest::Item& asked) {
  const auto refuse = [&](const Error& why) {
    return wire::TrimAnswer::Item{asked.where, wire::WireError{why.code, why.text, {}, {}}, {}, {}};
  };
  const auto located = locator_.leading(asked.where);
  if (!located.replica) return {asked.where, located.error, {}, {}};
  const Replica& replica = *located.replica;
  if (!rule_for(replica))
    return refuse({Code::kConflict, "topic \"" + replica.spec.topic_name +
                                        "\" does not have cleanup.policy=compact"});
  const Offset compacted = replica.stored->start.offset;
  Known& known = known_[replica.spec.uid];
  if (compacted >= asked.before) return {asked.where, {}, compacted, compacted};
  if (known.requested >= asked.before && known.outcome && replica.stored->trims.empty()) {
    const Result<void> outcome = *std::exchange(known.outcome, std::nullopt);
    known.requested.reset();
    return outcome.ok() ? wire::TrimAnswer::Item{asked.where, {}, compacted, compacted}
                        : refuse(outcome.error());
  }
  if (known.requested < asked.before) {
    known.requested = asked.before;
    known.outcome.reset();
  }
  if (!known.outcome) enqueue(replica.spec.uid);
  return {asked.where, {}, compacted, asked.before};
}

void Compactor::enqueue(Uid uid) {
  if (!std::exchange(known_[uid].is_queued, true)) queue_.push_back(uid);
}

void Compactor::run() {
  if (looking_.start(turn_.now, config_.cleaner.backoff_ms)) {
    std::erase_if(known_, [this](const auto& entry) {
      const Replica* replica = replicas_.find(entry.first);
      return !entry.second.is_queued && (replica == nullptr || !replica->leads());
    });
  }
  looking_.step(turn_.now, replicas_.all(), [this](Uid uid, const Replica& replica) {
    if (rule_for(replica) && turn_.now >= known_[uid].retry_at) enqueue(uid);
  });
  is_waiting_ = (worker_ != nullptr && worker_->is_busy()) || (pass_ && pass_->ticket != 0);
  if (is_waiting_) return;
  if (!pass_) begin_next();
  if (!pass_ || turn_.now < resume_at_) return;

  Replica* replica = replicas_.find(pass_->uid);
  const auto rule = replica ? rule_for(*replica) : std::nullopt;
  if (!rule || replica->group->term() != pass_->term ||
      replica->stored->start.index != pass_->start || !replica->stored->trims.empty())
    return end_pass();
  const auto stepped = step(*replica, *rule);
  if (stepped.ok()) return;
  if (stepped.error().code != Code::kBusy) return fail(stepped.error());
  resume_at_ = turn_.now.plus_ms(kBusyPauseMs);
}

// Expiry depends on the time, so nothing begins while the cluster's time is unconfirmed.
void Compactor::begin_next() {
  constexpr int kMaxDecisionsPerTurn = 64;
  for (int i = 0;
       i < kMaxDecisionsPerTurn && !pass_ && !queue_.empty() && turn_.clock.is_confirmed(); ++i) {
    const Uid uid = queue_.front();
    queue_.pop_front();
    known_[uid].is_queued = false;
    Replica* replica = replicas_.find(uid);
    const auto rule = replica ? rule_for(*replica) : std::nullopt;
    if (!rule || !replica->group->committed_in_term() || !replica->stored->trims.empty()) continue;
    pass_ = Pass{uid, replica->group->term(), replica->stored->start.index, turn_.now};
    decide(*replica, *rule);
  }
}

void Compactor::decide(Replica& replica, const CompactionRule& rule) {
  const store::ReplicaState& log = *replica.stored;
  Known& known = known_[replica.spec.uid];
  const Replica::Stable stable = replica.stable();
  const bool is_dirty = stable.end > log.start.offset;
  const bool is_requested = known.requested > log.start.offset && !known.outcome;
  if (is_dirty && !is_requested && !known.has_backlog &&
      (!known.oldest_dirty || known.oldest_dirty->first != log.start.offset))
    return;
  const bool is_due =
      ((is_requested || known.has_backlog) && is_dirty) ||
      is_compaction_due(rule, log, stable.end, known.oldest_dirty ? known.oldest_dirty->second : 0,
                        turn_.wall_ms);
  if (!is_due || stable.last <= log.start.index) {
    if (is_requested) known.outcome.emplace();
    return end_pass();
  }
  // Only a pass that ends frees its copy, so it must know beforehand that the copy fits.
  if (!has_room_for(log.bytes)) {
    pass_->measured_bytes = 0;
  } else if (!is_requested && known.catch_up.must_wait(slowest_copy(replica), turn_.now)) {
    return end_pass();
  }
  known.catch_up = {};
  replica.is_compacting = true;
  pass_->cleaner = std::make_shared<Cleaner>(
      CleanerInput{replica.spec.group, log.start, log.prefix, stable.last, stable.end,
                   log.producers.transactions().aborted_in(log.start.offset, stable.end),
                   log.prefix ? first_retained(rule, *log.prefix) : rule.deleted_below, rule.policy,
                   rule.retention_ms, turn_.wall_ms, config_.cleaner, config_.max_unpacked_bytes});
  pass_->target = stable.end;
}

std::optional<Index> Compactor::slowest_copy(const Replica& replica) const {
  std::optional<Index> slowest;
  for (const auto& peer : replica.group->status().peers) {
    const bool is_copying = !replica.group->membership().is_voter(peer.member.uid) ||
                            peer.match < replica.stored->prefix_listed_at;
    if (is_copying && health_.is_reachable(peer.member.broker) &&
        !health_.is_on_lost_disk(peer.member))
      slowest = std::min(peer.match, slowest.value_or(peer.match));
  }
  return slowest;
}

bool Compactor::has_room_for(uint64_t bytes) const {
  return store_.figures().free_bytes >= bytes + config_.store.reserve_bytes;
}

Result<void> Compactor::step(Replica& replica, const CompactionRule& rule) {
  if (!pass_->cleaner) decide(replica, rule);
  if (!pass_) return {};
  if (!pass_->cleaner)
    return read({{}, replica.stored->start.offset, replica.commit, 1, false, true});
  Cleaner& cleaner = *pass_->cleaner;
  if (cleaner.error()) return *cleaner.error();
  if (pass_->measured_bytes) return measure();
  if (cleaner.built().empty() && !cleaner.is_done()) return read(cleaner.wanted());
  if (cleaner.built().empty()) return finish(replica, rule);
  // With one part in flight, a producer's batch waits behind at most one.
  is_waiting_ = !pass_->parts.empty() && replica.commit < pass_->parts.back().index;
  return is_waiting_ ? Result<void>() : append_part(replica);
}

Result<void> Compactor::measure() {
  Cleaner& cleaner = *pass_->cleaner;
  for (const BuiltPart& built : std::exchange(cleaner.built(), {}))
    *pass_->measured_bytes += built.part.bytes;
  if (!cleaner.is_done()) return read(cleaner.wanted());
  const uint64_t bytes = *std::exchange(pass_->measured_bytes, std::nullopt);
  if (!has_room_for(bytes))
    return Error{Code::kDiskFull, "compaction needs " +
                                      std::to_string(bytes + config_.store.reserve_bytes) +
                                      " free bytes for a copy of the live records"};
  cleaner.copy_again();
  return {};
}

Result<void> Compactor::read(store::ReadRequest request) {
  request.uid = pass_->uid;
  store::ReadResult result;
  ASSIGN(const bool is_ready, store_.read(request, ++last_ticket_, result));
  if (is_ready) {
    take(std::move(result));
  } else {
    pass_->ticket = last_ticket_;
    is_waiting_ = true;
  }
  return {};
}

void Compactor::on_read(const store::ReadDone& event) {
  if (!pass_ || pass_->ticket != event.ticket) return;
  pass_->ticket = 0;
  const Replica* replica = replicas_.find(pass_->uid);
  if (replica == nullptr || !replica->leads() || replica->stored->start.index != pass_->start)
    return end_pass();
  if (event.result.ok()) return take(*event.result);
  const auto next =
      event.damaged ? health_.behind_lost(*replica, event.damaged->first) : std::nullopt;
  if (!next) return fail(event.result.error());
  if (pass_->cleaner) {
    LOG(kWarn, "compaction drops an entry that is corrupt on every replica",
        kv("topic", replica->spec.topic_name), kv("partition", replica->spec.partition),
        kv("index", event.damaged->first));
    return pass_->cleaner->skip_lost(event.damaged->first, *next);
  }
  known_[pass_->uid].oldest_dirty = {replica->stored->start.offset, 0};
}

void Compactor::take(store::ReadResult result) {
  if (!pass_->cleaner) {
    const Replica& replica = *replicas_.find(pass_->uid);
    const int64_t appended_ms =
        result.pieces.empty()
            ? 0
            : decode_entry_header(result.pieces.front(), replica.spec.group)->append_time_ms;
    known_[pass_->uid].oldest_dirty = {replica.stored->start.offset, appended_ms};
    return;
  }
  charge(result.bytes, "compaction_read_bytes_total");
  if (worker_ == nullptr) return pass_->cleaner->take(result);
  is_waiting_ = true;
  worker_->start([cleaner = pass_->cleaner, result = std::move(result)] { cleaner->take(result); });
}

Result<void> Compactor::append_part(Replica& replica) {
  const BuiltPart& built = pass_->cleaner->built().front();
  if (store_.full()) return Error{Code::kBusy, "the group commit is full"};
  TRY(store_.room_for(built.part.bytes));
  TRY(health_.majority_has_room(replica));
  TRY(replicas_.room_for_more(replica));
  ASSIGN(const EntryHeader header,
         replicas_.propose(replica, EntryKind::kCompacted, 0, built.batch, 0));
  pass_->parts.push_back(built.part);
  pass_->parts.back().index = header.index;
  charge(built.part.bytes, "compaction_written_bytes_total");
  pass_->cleaner->built().pop_front();
  return {};
}

Result<void> Compactor::finish(Replica& replica, const CompactionRule& rule) {
  const store::ReplicaState& log = *replica.stored;
  const Cleaner& cleaner = *pass_->cleaner;
  const store::LogStart& start = cleaner.new_start();
  if (start.index > log.start.index) {
    if (!log.knows_configuration_at(start.index))
      return Error{Code::kConflict, "the partition's replicas changed too often during the pass"};
    const auto prefix =
        make_prefix(rule, {cleaner.prefix_start(), pass_->parts}, log.prefix, start.index);
    TRY(replicas_.propose(replica, EntryKind::kTrim, 0, store::encode_trim_entry(start, prefix),
                          0));
    mark<"broker: a partition is compacted">();
    ++metrics_.counters["compactions_total"];
    metrics_.counters["compaction_removed_records_total"] += cleaner.removed_records();
    LOG(kInfo, "compacted a partition", kv("topic", replica.spec.topic_name),
        kv("partition", replica.spec.partition), kv("below", start.offset),
        kv("removed_records", cleaner.removed_records()),
        kv("undecodable_batches", cleaner.undecodable_batches()),
        kv("bytes", prefix ? prefix->bytes() : 0),
        kv("ms", (turn_.now.us - pass_->began.us) / 1000));
  }
  Known& known = known_[pass_->uid];
  known.has_backlog = cleaner.is_partial();
  // A pass that began before the request may have left out some of its records.
  const bool is_complete =
      pass_->target >= known.requested || pass_->target == replica.stable().end;
  if (known.requested && is_complete && !known.has_backlog) known.outcome.emplace();
  end_pass();
  return {};
}

void Compactor::charge(uint64_t bytes, const char* counter) {
  metrics_.counters[counter] += bytes;
  const uint64_t rate = config_.cleaner.bytes_per_second;
  if (rate == 0) return;
  constexpr int64_t kBurstMs = 10;
  resume_at_ = std::max(resume_at_, turn_.now.plus_ms(-kBurstMs));
  resume_at_.us += static_cast<int64_t>(bytes * 1'000'000 / rate);
}

void Compactor::fail(const Error& error) {
  if (error.code == Code::kNotLeader) return end_pass();
  Known& known = known_[pass_->uid];
  known.retry_at = turn_.now.plus_ms(kBackoffsAfterFailure * config_.cleaner.backoff_ms);
  // A client would retry kDiskFull, and each attempt reads the whole partition.
  if (known.requested)
    known.outcome = Error{error.code == Code::kDiskFull ? Code::kConflict : error.code, error.text};
  ++metrics_.counters["compaction_failures_total"];
  reporter_.tell_of(pass_->uid, events::kCompactionFailed, {kv("why", error.text)});
  end_pass();
}

void Compactor::end_pass() {
  if (Replica* replica = replicas_.find(pass_->uid)) replica->is_compacting = false;
  pass_.reset();
}

}  // namespace strandlog::broker
