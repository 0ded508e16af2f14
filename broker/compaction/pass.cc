#include "broker/compaction/pass.h"

#include <algorithm>

#include "base/mark.h"
#include "base/version.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kMaxPauseMs = 5000;

// A follower that is given the log start needs the configuration that is in force there.
Index first_possible_start(const store::ReplicaState& log) {
  const auto known = std::ranges::find_if(
      log.configurations, [&](const auto& one) { return one.index >= log.forgotten; });
  return known == log.configurations.end() ? log.last : known->index;
}

Error forgotten_configuration() {
  return {Code::kConflict, "the partition's replicas changed too often during the pass"};
}
}  // namespace

std::unique_ptr<CompactionPass> CompactionPass::begin(const CompactionContext& context,
                                                      const Replica& replica,
                                                      const CompactionRule& rule, bool continues) {
  const store::ReplicaState& log = *replica.stored;
  const Replica::Stable stable = replica.stable();
  PassInput input{.group = replica.spec.group,
                  .start = log.start,
                  .prefix = log.prefix,
                  .last = stable.last,
                  .end = stable.end,
                  .stable_end = stable.end,
                  .min_last = log.start.index,
                  .aborted = log.producers.transactions().aborted_in(log.start.offset, stable.end),
                  .rule = rule,
                  .now_ms = context.turn.expiry_ms(),
                  .config = context.config.cleaner,
                  .max_unpacked_bytes = context.config.max_unpacked_bytes,
                  .max_part_bytes = kMaxBatchBytes};
  if (continues && log.prefix && log.prefix->pass &&
      log.prefix->pass->last >= first_possible_start(log)) {
    input.continues = true;
    input.last = input.min_last = log.prefix->pass->last;
    input.end = log.prefix->pass->target;
  } else {
    input.min_last = std::max(input.min_last, std::min(first_possible_start(log), stable.last));
    for (size_t i = 0; log.prefix && i < log.prefix->parts.size(); ++i)
      input.min_last = std::max(input.min_last, log.prefix->parts[i].index);
  }
  if (stable.last <= log.start.index || stable.last < input.min_last) return nullptr;
  return std::make_unique<CompactionPass>(context, replica.spec.uid, std::move(input));
}

CompactionPass::CompactionPass(const CompactionContext& context, Uid uid, PassInput input)
    : context_(context),
      uid_(uid),
      wanted_end_(input.end),
      keys_(std::make_shared<KeyScan>(std::move(input))),
      gate_(context) {}

bool CompactionPass::applies_to(const Replica& replica, const CompactionRule& rule) const {
  const store::ReplicaState& log = *replica.stored;
  return rule.has_settings_of(keys_->input().rule) &&
         context_.replicas.trim_gate().may_age(replica, keys_->aged_to()) &&
         (log.start.index == keys_->input().start.index ||
          (keys_->is_done() && log.prefix && log.prefix->pass == keys_->pass()));
}

std::shared_ptr<LogScan> CompactionPass::scan() const {
  return cleaner_ ? std::shared_ptr<LogScan>(cleaner_) : keys_;
}

void CompactionPass::drop_step() {
  cleaner_.reset();
  written_.clear();
  is_checked_ = is_admitted_ = false;
  paused_since_.reset();
}

Result<CompactionPass::Next> CompactionPass::run(Replica& replica, Laggards& laggards) {
  const store::ReplicaState& log = *replica.stored;
  if (cleaner_ && (!replica.leads() || replica.group->term() != term_ || !log.trims.empty() ||
                   log.start != cleaner_->old_start()))
    drop_step();
  if (const auto& error = scan()->error()) return *error;
  if (!keys_->is_done()) return Next::kRead;
  if (keys_->input().last <= log.start.index) return Next::kEnd;  // all records are too young
  if (!cleaner_) return begin_step(replica);
  if (!cleaner_->is_planned()) return Next::kRead;
  if (!is_checked_) TRY(check_plan(replica));
  is_checked_ = true;
  if (!is_admitted_) {
    uint64_t bytes = 0;
    for (const Cleaner::Part& part : cleaner_->planned()) bytes += part.bytes;
    ASSIGN(const StepGate::Verdict verdict,
           gate_.admit(replica, {bytes, peak_bytes(bytes), cleaner_->new_start().index}, laggards));
    if (verdict == StepGate::Verdict::kGiveWay) return Next::kSuspend;
    if (verdict == StepGate::Verdict::kWait) return pause();
    is_admitted_ = true;
  }
  auto next = write(replica);
  if (!next.ok() && next.error().code == Code::kBusy) return Next::kPause;
  paused_since_.reset();
  return next;
}

CompactionPass::Next CompactionPass::pause() {
  if (!paused_since_) paused_since_ = context_.turn.now;
  if (context_.turn.now < paused_since_->plus_ms(kMaxPauseMs)) return Next::kPause;
  gate_.release();
  return Next::kSuspend;
}

Result<CompactionPass::Next> CompactionPass::begin_step(const Replica& replica) {
  const store::ReplicaState& log = *replica.stored;
  if (!replica.leads()) {
    gate_.release();
    return Next::kSuspend;
  }
  if (!replica.group->committed_in_term() || !log.trims.empty() ||
      !context_.turn.clock.is_confirmed())
    return pause();
  const Index min_last = first_possible_start(log);
  if (min_last > keys_->input().last) return forgotten_configuration();
  term_ = replica.group->term();
  paused_since_.reset();
  cleaner_ = std::make_shared<Cleaner>(
      keys_, StepInput{log.start, log.prefix, min_last, context_.turn.expiry_ms(),
                       context_.turn.append_ms()});
  return Next::kRead;
}

// The list is tried with indexes that take no fewer bytes than the real ones.
Result<void> CompactionPass::check_plan(const Replica& replica) const {
  constexpr uint64_t kMaxIndexGap = 1u << 20;
  std::vector<Cleaner::Part> parts = cleaner_->planned();
  Index index = replica.stored->last;
  for (Cleaner::Part& part : parts) part.index = index = index.plus(kMaxIndexGap);
  const store::SharedPrefix prefix = cleaner_->new_prefix(parts, context_.turn.append_ms());
  if (!prefix) return {};
  if (prefix->parts.size() > store::CompactedPrefix::kMaxParts ||
      prefix->encode().size() > kLargeBatchBytes)
    return Error{Code::kTooLarge, "its live records exceed about 3 TB: use more partitions"};
  return {};
}

// A segment is freed only when the log start has passed all of it.
uint64_t CompactionPass::peak_bytes(uint64_t step_bytes) const {
  if (cleaner_->is_last_step()) return step_bytes;
  uint64_t segment_bytes = 0;
  for (const store::LogPiece& piece : context_.store.pieces(uid_))
    segment_bytes = std::max(segment_bytes, piece.bytes);
  const uint64_t left = keys_->live_bytes() - std::min(keys_->live_bytes(), totals_.written_bytes);
  return std::max(step_bytes, std::min(left, segment_bytes + step_bytes));
}

Result<CompactionPass::Next> CompactionPass::write(Replica& replica) {
  if (cleaner_->built().empty()) return cleaner_->is_done() ? finish_step(replica) : Next::kRead;
  // With one part in flight, a producer's batch waits behind at most one.
  if (awaits_commit(replica)) return Next::kAwaitCommit;
  const BuiltPart& built = cleaner_->built().front();
  if (context_.store.full()) return Error{Code::kBusy, "the group commit is full"};
  TRY(context_.store.room_for(built.part.bytes));
  TRY(context_.health.majority_has_room(replica));
  TRY(context_.replicas.room_for_more(replica));
  ASSIGN(const EntryHeader header,
         context_.replicas.propose(replica, EntryKind::kCompacted, 0, built.batch, 0));
  written_.push_back(built.part);
  written_.back().index = header.index;
  totals_.written_bytes += built.part.bytes;
  cleaner_->built().pop_front();
  return Next::kRunAgain;
}

Result<CompactionPass::Next> CompactionPass::finish_step(Replica& replica) {
  const store::LogStart& start = cleaner_->new_start();
  if (!replica.stored->knows_configuration_at(start.index)) return forgotten_configuration();
  TRY(context_.replicas.trim_gate().propose(
      replica, {TrimReason::kCompaction, cleaner_->old_start(), start,
                cleaner_->new_prefix(written_, context_.turn.append_ms()), keys_->aged_to()}));
  ++totals_.steps;
  totals_.removed_records += cleaner_->removed_records();
  totals_.undecodable_batches += cleaner_->undecodable_batches();
  ++context_.metrics.counters[counter_name("compaction_steps_total")];
  context_.metrics.counters[counter_name("compaction_removed_records_total")] +=
      cleaner_->removed_records();
  if (cleaner_->is_last_step()) return Next::kEnd;
  mark<"broker: a step of compaction leaves its pass unfinished">();
  drop_step();
  return Next::kRunAgain;
}

}  // namespace strandlog::broker
