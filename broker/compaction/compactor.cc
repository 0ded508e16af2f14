#include "broker/compaction/compactor.h"

#include <algorithm>

#include "base/mark.h"
#include "broker/catalog/backup_rows.h"
#include "broker/common/counters.h"
#include "broker/space/room.h"

namespace strandlog::broker {
namespace {
constexpr const char* kCompactionHold = "compaction";
constexpr size_t kMaxCompactItems = 4096;
constexpr int64_t kBusyPauseMs = 5;
constexpr int kMaxBackoffDoublings = 5;
constexpr int64_t kKeepSuspendedMs = 600'000;
constexpr uint64_t kSmallestDirtySegment = 256u << 10;

constexpr int64_t kReportCorruptionMs = 1000;
constexpr int64_t kErasingPassMs = int64_t{6} * 3'600'000;

std::string stop_text(const store::ReplicaSpec& spec, Offset corrupt_end) {
  return spec.topic_name + "/" + std::to_string(spec.partition) +
         " at records that are corrupt on every replica, before offset " +
         std::to_string(corrupt_end.value) +
         "; to drop them, which can bring back older values: " + "strandlog topic compact " +
         spec.topic_name + " -p " + std::to_string(spec.partition) + " --accept-loss";
}

Error stop_error(const Replica& replica, Offset corrupt_end) {
  return {Code::kConflict, "compaction stops in " + stop_text(replica.spec, corrupt_end)};
}

/// A forced recovery may have brought back an old cleanup.policy.
bool awaits_confirmation(const Catalog& catalog, const Replica& replica) {
  const CatalogPartition* partition =
      catalog.partition({replica.spec.topic, replica.spec.partition});
  return partition != nullptr && partition->recovery.step != wire::PartitionRecovery::Step::kNone;
}

// One segment of each partition may not fit on a disk, and a full one has no room for a pass.
CompactionRule hastened_by_low_space(CompactionRule rule, const Replica& leader,
                                     const PeerHealth& health) {
  for (const raft::Member& member : leader.group->membership().all()) {
    const wire::SpaceReport* space = health.space(member.broker);
    if (space != nullptr && space->used > capacity_of(*space) / 4 * 3)
      rule.segment_bytes = std::min(rule.segment_bytes, kSmallestDirtySegment);
  }
  return rule;
}
}  // namespace

std::optional<CompactionRule> Compactor::rule_for(const Replica* replica) const {
  if (replica == nullptr || replica->group == nullptr) return std::nullopt;
  const BrokerConfig& config = context_.config;
  const CatalogTopic* topic = context_.catalog.topic(replica->spec.topic);
  if (topic == nullptr || is_being_restored(*topic) || context_.catalog.awaits_recovery() ||
      !context_.broker_state.is_registered ||
      context_.turn.now < context_.broker_state.replays_catalog_until)
    return std::nullopt;
  const SettingMap settings = context_.catalog.settings_of(*topic, config.id);
  if (!is_compacted(settings) || awaits_confirmation(context_.catalog, *replica) ||
      replica->has_remote())
    return std::nullopt;
  CompactionRule rule{cleanup_policy_of(settings)};
  rule.segment_bytes = std::min<uint64_t>(
      config.store.segment_bytes,
      static_cast<uint64_t>(setting_of(settings, "segment.bytes").value_or(INT64_MAX)));
  rule.deleted_below = replica->stored->start.remote ? context_.replicas.log_start(*replica)
                                                     : replica->deleted_below;
  const ExpiryRule expiry = context_.replicas.trim_gate().expiry_rule(*replica);
  if (expiry.is_paused) rule.policy.delete_retention_ms = INT64_MAX;
  rule.policy.min_lag_ms = std::max(rule.policy.min_lag_ms, expiry.compaction_lag_ms);
  rule.retention_ms = expiry.ms;
  rule.retention_bytes = expiry.bytes;
  rule.ages_below = expiry.ages_below;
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
  if (awaits_confirmation(context_.catalog, replica))
    return refuse({Code::kConflict, "a forced recovery holds the compaction of \"" +
                                        replica.spec.topic_name + "\": see `strandlog health`"});
  if (!context_.broker_state.is_registered ||
      context_.turn.now < context_.broker_state.replays_catalog_until)
    return refuse({Code::kBusy, "the leader is still loading the catalog: retry"});
  if (!rule_for(&replica))
    return refuse({Code::kConflict, "topic \"" + replica.spec.topic_name +
                                        "\" does not have cleanup.policy=compact"});
  const Offset compacted = clean_end_of(*replica.stored);
  Known& known = known_[replica.spec.uid];
  const bool drops_corruption = asked.accepts_loss && known.corrupt_end;
  if (compacted >= asked.before && !drops_corruption) {
    known.requested.reset();
    return {asked.where, {}, compacted, compacted};
  }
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
  if (!known.outcome) {
    known.accepts_loss = asked.accepts_loss;
    enqueue(replica.spec.uid);
  }
  return {asked.where, {}, compacted, std::max(asked.before, compacted.plus(1))};
}

void Compactor::enqueue(Uid uid) {
  if (!std::exchange(known_[uid].is_queued, true)) queue_.push_back(uid);
}

void Compactor::on_elected(Uid uid) {
  const Replica* replica = context_.replicas.find(uid);
  if (replica == nullptr) return;
  const store::ReplicaState& log = *replica->stored;
  if ((log.prefix && log.prefix->pass) || !log.trims.empty() ||
      (suspended_ && suspended_->uid() == uid))
    elected_.insert(uid);
}

void Compactor::look_around() {
  const Time now = context_.turn.now;
  if (now >= next_report_) {
    report_corruption();
    watch_room();
  }
  if (looking_.start(now, context_.config.cleaner.backoff_ms, context_.catalog.shared_version())) {
    std::erase_if(known_, [this](const auto& entry) {
      const Replica* replica = context_.replicas.find(entry.first);
      return !entry.second.is_queued && (!rule_for(replica) || !replica->leads());
    });
    context_.metrics.counters[counter_name("compactions_failing")] =
        static_cast<uint64_t>(std::ranges::count_if(known_, [](const auto& entry) {
          return entry.second.failures >= 3 && !entry.second.lacks_room &&
                 !entry.second.corrupt_end;
        }));
    if (now >= suspended_until_) suspended_.reset();
  }
  looking_.step(now, [&](const Replica& replica) {
    if (!replica.leads() || !rule_for(&replica)) return false;
    if (now >= known_[replica.spec.uid].retry_at) enqueue(replica.spec.uid);
    return true;
  });
  std::erase_if(elected_, [this](Uid uid) {
    const Replica* replica = context_.replicas.find(uid);
    if (replica == nullptr || !replica->leads()) return true;
    if (!replica->group->committed_in_term() || !replica->stored->trims.empty()) return false;
    enqueue(uid);
    return true;
  });
}

void Compactor::run() {
  look_around();
  is_waiting_ = (worker_ != nullptr && worker_->is_busy()) || read_;
  if (is_waiting_) return;
  if (!pass_) begin_next();
  if (!pass_) return;

  const Uid uid = pass_->uid();
  Replica* replica = context_.replicas.find(uid);
  if (replica == nullptr) {
    end_pass();
    return;
  }
  if (!pass_->awaits_commit(*replica))
    pace_.on_work_done(context_.turn.now, context_.replicas.do_clients_write());
  if (context_.turn.now < pace_.resume_at()) return;
  const auto rule = rule_for(replica);
  if (!rule || !pass_->applies_to(*replica, *rule)) {
    end_pass();
  } else if (const auto advanced = advance(*replica); !advanced.ok()) {
    fail(uid, advanced.error());
  }
}

// Expiry depends on the time, so nothing begins while the cluster's time is unconfirmed.
void Compactor::begin_next() {
  constexpr int kMaxDecisionsPerTurn = 64;
  if (!context_.turn.clock.is_confirmed()) return;
  for (int i = 0; i < kMaxDecisionsPerTurn && !pass_ && !read_ && !queue_.empty(); ++i) {
    const Uid uid = queue_.front();
    queue_.pop_front();
    known_[uid].is_queued = false;
    Replica* replica = context_.replicas.find(uid);
    const auto rule = rule_for(replica);
    if (rule && replica->leads() && replica->group->committed_in_term() &&
        replica->stored->trims.empty())
      decide(*replica, *rule);
  }
}

void Compactor::decide(Replica& replica, const CompactionRule& rule) {
  const store::ReplicaState& log = *replica.stored;
  Known& known = known_[replica.spec.uid];
  const Offset stable_end = replica.stable().end;
  const bool is_dirty = stable_end > clean_end_of(log);
  const bool is_requested = known.requested > clean_end_of(log) && !known.outcome;
  const bool erases = log.prefix && rule.deleted_below > log.prefix->start &&
                      context_.turn.now >= known.next_erasure;
  const bool is_forced = erases || (is_dirty && (is_requested || known.has_backlog)) ||
                         (known.accepts_loss && known.corrupt_end && !known.outcome);
  const bool resumes =
      suspended_ && suspended_->uid() == replica.spec.uid && suspended_->applies_to(replica, rule);
  if (!is_forced && !resumes) {
    if (is_dirty && !knows_oldest_dirty(replica, known)) return;
    if (!is_compaction_due(hastened_by_low_space(rule, replica, context_.health), log, stable_end,
                           is_dirty ? known.oldest_dirty->second : 0, context_.turn.expiry_ms(),
                           replica.queue_page_bytes)) {
      if (is_requested) known.outcome.emplace();
      known.lacks_room = false;
      return;
    }
  }
  known.laggards.set_urgent(is_requested || context_.health.is_crowded(context_.space.broker()));
  if (known.laggards.still_block(context_.health, replica, context_.turn.now)) return;
  // Each step appends as much as it frees, so a copy would never catch up with continuous passes.
  if (!resumes && log.prefix && !log.prefix->pass &&
      known.laggards.must_wait(context_.health, replica, log.prefix_listed_at, context_.turn.now))
    return;
  // After a failure, the records that were written since may be the remedy.
  pass_ = resumes ? std::move(suspended_)
                  : CompactionPass::begin(context_, replica, rule, known.failures == 0);
  if (!pass_) {
    if (is_requested) known.outcome.emplace();
    return;
  }
  suspended_.reset();
  if (!resumes) {
    began_ = context_.turn.now;
    has_pass_stopped_ = false;
    if (erases) known.next_erasure = began_.plus_ms(kErasingPassMs);
  }
  context_.replicas.trim_gate().hold(replica.spec.uid, {kCompactionHold});
}

bool Compactor::knows_oldest_dirty(const Replica& replica, Known& known) {
  const Offset first = clean_end_of(*replica.stored);
  if (const auto& prefix = replica.stored->prefix; prefix && first < replica.stored->start.offset)
    known.oldest_dirty = {first, prefix->parts[prefix->find(first)].appended_ms};
  const auto knows = [&] { return known.oldest_dirty && known.oldest_dirty->first == first; };
  if (knows()) return true;
  const auto begun = read(replica, {{}, first, replica.commit, 1, false, true});
  if (!begun.ok() && begun.error().code != Code::kBusy) fail(replica.spec.uid, begun.error());
  return knows();
}

Result<void> Compactor::advance(Replica& replica) {
  using Next = CompactionPass::Next;
  Known& known = known_[replica.spec.uid];
  const CompactionPass::Totals before = pass_->totals();
  ASSIGN(Next next, pass_->run(replica, known.laggards));
  charge(pass_->totals().written_bytes - before.written_bytes,
         counter_name("compaction_written_bytes_total"));
  if (pass_->totals().steps > before.steps) {
    known.failures = 0;
    known.lacks_room = false;
  }
  if (next == Next::kRead) {
    auto begun = read(replica, pass_->scan()->wanted());
    if (begun.ok() || begun.error().code != Code::kBusy) return begun;
    next = Next::kPause;
  }
  is_waiting_ = next == Next::kAwaitCommit;
  if (is_waiting_) pace_.on_work_begun(context_.turn.now);
  if (next == Next::kPause) pace_.pause_until(context_.turn.now.plus_ms(kBusyPauseMs));
  if (next == Next::kEnd) finish(replica);
  if (next == Next::kSuspend) {
    suspended_ = end_pass();
    suspended_->drop_step();
    suspended_until_ = context_.turn.now.plus_ms(kKeepSuspendedMs);
  }
  return {};
}

Result<void> Compactor::read(const Replica& replica, store::ReadRequest request) {
  request.uid = replica.spec.uid;
  request.read_class = store::ReadClass::kRebuild;
  store::ReadResult result;
  const uint64_t ticket = context_.replicas.new_ticket();
  ASSIGN(const bool is_ready, context_.store.read(request, ticket, result));
  if (is_ready) {
    take(replica, std::move(result));
  } else {
    read_ = {ticket, request.uid, replica.stored->start.index};
    is_waiting_ = true;
    pace_.on_work_begun(context_.turn.now);
  }
  return {};
}

void Compactor::on_read(const store::ReadDone& event) {
  if (!read_ || read_->ticket != event.ticket) return;
  const Read done = *std::exchange(read_, std::nullopt);
  pace_.on_work_done(context_.turn.now, context_.replicas.do_clients_write());
  const Replica* replica = context_.replicas.find(done.uid);
  if (!rule_for(replica) || replica->stored->start.index != done.start ||
      (!event.result.ok() && !replica->leads())) {
    if (pass_) end_pass();
    return;
  }
  if (!pass_) enqueue(done.uid);
  if (event.result.ok()) return take(*replica, *event.result);
  const auto next =
      event.damaged ? context_.health.behind_lost(*replica, event.damaged->first) : std::nullopt;
  if (!pass_) {
    known_[done.uid].oldest_dirty = {replica->stored->start.offset, 0};  // its pass will tell why
  } else if (!next) {
    fail(done.uid, event.result.error());
  } else {
    on_lost(*replica, event.damaged->first, *next);
  }
}

void Compactor::on_lost(const Replica& replica, Index first, Offset next) {
  Known& known = known_[replica.spec.uid];
  if (pass_->scan()->would_drop_records(next)) {
    if (!known.accepts_loss || !known.requested || known.outcome) {
      known.corrupt_end = next;
      has_pass_stopped_ = pass_->stop_before(first);
      if (!has_pass_stopped_) fail(replica.spec.uid, stop_error(replica, next));
      return;
    }
    LOG(kWarn, "compaction drops an entry that is corrupt on every replica",
        kv("topic", replica.spec.topic_name), kv("partition", replica.spec.partition),
        kv("index", first));
  }
  pass_->scan()->skip_lost(first, next);
}

uint64_t Compactor::least_room(Uid uid) const {
  uint64_t least = UINT64_MAX;
  const Replica* replica = context_.replicas.find(uid);
  if (replica == nullptr || !replica->leads()) return 0;
  for (const raft::Member& member : replica->group->membership().all()) {
    if (const wire::SpaceReport* space = context_.health.space(member.broker))
      least = std::min(least, space->disk_room);
  }
  return least;
}

// Each attempt reads all dirty records, so only much more room ends the pause after a failure.
void Compactor::watch_room() {
  uint64_t waiting = 0;
  for (auto& [uid, known] : known_) {
    if (known.lacks_room && least_room(uid) / 2 > known.room + context_.config.cleaner.step_bytes) {
      known.lacks_room = false;
      known.failures = 0;
      known.retry_at = {};
    }
    waiting += known.lacks_room ? 1 : 0;
  }
  context_.metrics.counters[counter_name("compactions_without_room")] = waiting;
}

void Compactor::report_corruption() {
  next_report_ = context_.turn.now.plus_ms(kReportCorruptionMs);
  for (auto& [uid, known] : known_) {
    const Replica* replica = known.corrupt_end ? context_.replicas.find(uid) : nullptr;
    if (replica == nullptr || !known.corrupt_end || !replica->leads()) continue;
    if (context_.replicas.log_start(*replica) >= *known.corrupt_end) {
      known.corrupt_end.reset();
    } else {
      reporter_.conditions().raise(
          condition_kind("compaction-stopped"),
          "stops compacting " + stop_text(replica->spec, *known.corrupt_end));
    }
  }
}

void Compactor::take(const Replica& replica, store::ReadResult result) {
  if (!pass_) {
    const int64_t appended_ms =
        result.pieces.empty()
            ? 0
            : decode_entry_header(result.pieces.front(), replica.spec.group)->append_time_ms;
    known_[replica.spec.uid].oldest_dirty = {replica.stored->start.offset, appended_ms};
    return;
  }
  charge(result.bytes, counter_name("compaction_read_bytes_total"));
  if (worker_ == nullptr) return pass_->scan()->take(result);
  is_waiting_ = true;
  worker_->start([scan = pass_->scan(), result = std::move(result)] { scan->take(result); });
}

void Compactor::charge(uint64_t bytes, const char* counter) {
  if (bytes == 0) return;
  context_.metrics.counters[counter] += bytes;
  pace_.on_bytes(context_.turn.now, bytes);
}

void Compactor::finish(const Replica& replica) {
  const auto pass = end_pass();
  if (const CompactionPass::Totals& totals = pass->totals(); totals.steps > 0) {
    mark<"broker: a partition is compacted">();
    ++context_.metrics.counters[counter_name("compactions_total")];
    LOG(kInfo, "compacted a partition", kv("topic", replica.spec.topic_name),
        kv("partition", replica.spec.partition), kv("steps", totals.steps),
        kv("removed_records", totals.removed_records),
        kv("undecodable_batches", totals.undecodable_batches), kv("bytes", totals.written_bytes),
        kv("ms", (context_.turn.now.us - began_.us) / 1000));
  }
  Known& known = known_[replica.spec.uid];
  known.has_backlog = pass->is_partial();
  if (has_pass_stopped_ && known.corrupt_end)
    return fail(replica.spec.uid, stop_error(replica, *known.corrupt_end));
  if (pass->totals().steps > 0) known.corrupt_end.reset();
  // A pass that began before the request may have left out some of its records.
  const bool is_complete =
      pass->wanted_end() >= known.requested || pass->wanted_end() == replica.stable().end;
  if (known.requested && is_complete && !known.has_backlog) known.outcome.emplace();
}

void Compactor::fail(Uid uid, const Error& error) {
  if (pass_) end_pass();
  if (error.code == Code::kNotLeader) return;
  Known& known = known_[uid];
  known.retry_at = context_.turn.now.plus_ms(context_.config.cleaner.backoff_ms
                                             << std::min(++known.failures, kMaxBackoffDoublings));
  known.lacks_room = error.code == Code::kDiskFull;
  known.room = least_room(uid);
  // A client would retry kDiskFull, and each attempt reads all dirty records.
  if (known.requested)
    known.outcome = Error{known.lacks_room ? Code::kConflict : error.code, error.text};
  ++context_.metrics.counters[counter_name("compaction_failures_total")];
  reporter_.tell_of(uid, events::kCompactionFailed, {kv("why", error.text)});
}

std::unique_ptr<CompactionPass> Compactor::end_pass() {
  context_.replicas.trim_gate().release(pass_->uid(), kCompactionHold);
  return std::move(pass_);
}

}  // namespace strandlog::broker
