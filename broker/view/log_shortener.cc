#include "broker/view/log_shortener.h"

#include <algorithm>
#include <cstdlib>

#include "base/log.h"
#include "base/mark.h"
#include "broker/replication/log_snapshot.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kCheckLengthMs = 100;
constexpr int64_t kSnapshotStallMs = 2000;
constexpr int64_t kRetrySnapshotMs = 5000;
// The state may have shrunk, and a quiet log should not keep the slack of a busy one.
constexpr int64_t kTidyLogMs = 600'000;
constexpr uint64_t kTidySlackBytes = 2 * kInternalSegmentBytes;
}  // namespace

void LogShortener::step(Replica& leader, Index applied) {
  const auto advanced = advance(leader, applied);
  if (advanced.ok()) return;
  if (is_writing() && parts_ > 0) {
    backoff_ms_ = std::clamp(2 * backoff_ms_, kRetrySnapshotMs, kTidyLogMs);
    next_attempt_ = context_.turn.now.plus_ms(backoff_ms_);
  }
  unwritten_.clear();
  phase_ = Phase::kIdle;
  next_check_ = context_.turn.now.plus_ms(kRetrySnapshotMs);
  context_.reporter.conditions().raise(condition_kind("snapshot-failing"),
                                       "cannot take a snapshot of " + leader.spec.topic_name + "/" +
                                           std::to_string(leader.spec.partition) + ": " +
                                           advanced.error().text);
}

Result<void> LogShortener::advance(Replica& leader, Index applied) {
  const store::ReplicaState& log = *leader.stored;
  if (phase_ == Phase::kIdle) begin_if_due(leader);
  if (phase_ == Phase::kMeasuring) TRY(measure(log));
  if (phase_ == Phase::kDraining && applied == leader.group->last()) {
    start_ = {log.last, log.end().term, log.next_offset, log.chain};
    parts_ = 0;
    has_read_all_ = false;
    enter(Phase::kWriting);
  }
  if (phase_ == Phase::kWriting) TRY(write(leader));
  if (needs_quiet_log() && context_.turn.now >= deadline_)
    return Error{Code::kTimeout, "the log's entries are not being committed"};
  return {};
}

void LogShortener::enter(Phase phase) {
  phase_ = phase;
  reader_ = source_.read_rows();
  deadline_ = context_.turn.now.plus_ms(kSnapshotStallMs);
}

void LogShortener::begin_if_due(const Replica& leader) {
  const Turn& turn = context_.turn;
  if (turn.now < next_check_ || !leader.stored->trims.empty()) return;
  next_check_ = turn.now.plus_ms(kCheckLengthMs);
  slack_bytes_ = context_.config.snapshot_slack_bytes;
  const bool needs_space =
      turn.now >= next_check_for_space_ &&
      std::ranges::any_of(leader.group->membership().voters, [this](const raft::Member& voter) {
        return context_.health.is_crowded(voter.broker);
      });
  const bool is_tidying = std::abs(turn.wall_ms - tidied_ms_) >= kTidyLogMs;
  if (is_tidying) {
    tidied_ms_ = turn.wall_ms;
    state_bytes_ = 0;
  }
  if (needs_space || is_tidying) {
    next_check_for_space_ = turn.now.plus_ms(kRetrySnapshotMs);
    slack_bytes_ = std::min(slack_bytes_, kTidySlackBytes);
  }
  if (!is_long(*leader.stored)) return;
  state_bytes_ = 0;
  enter(Phase::kMeasuring);
}

// Twice the state, so that snapshots at most double the bytes that are written.
bool LogShortener::is_long(const store::ReplicaState& log) const {
  return log.bytes >= 2 * state_bytes_ + slack_bytes_ ||
         log.last.value - log.start.index.value >= context_.config.catalog_entries + parts_;
}

// The snapshot may use the reserve, because nothing else can free this log.
Result<void> LogShortener::measure(const store::ReplicaState& log) {
  if (context_.turn.now < next_attempt_)
    return Error{Code::kBusy, "the last attempts were interrupted"};
  std::vector<std::string> rows;
  ASSIGN(const bool is_last, reader_(context_.config.snapshot_step_bytes, rows));
  for (const std::string& row : rows) state_bytes_ += row.size();
  if (!is_last) return {};
  phase_ = Phase::kIdle;
  if (!is_long(log)) return {};
  const auto room = context_.store.room_at_last(state_bytes_);
  if (!room.ok() && room.error().code == Code::kDiskFull) return room.error();
  enter(Phase::kDraining);
  return {};
}

Result<void> LogShortener::read_parts() {
  std::vector<std::string> rows;
  ASSIGN(has_read_all_, reader_(context_.config.snapshot_step_bytes, rows));
  for (wire::SnapshotPart& part : in_parts(std::move(rows))) unwritten_.push_back(std::move(part));
  return {};
}

Result<void> LogShortener::write(Replica& leader) {
  if (leader.group->last() != start_.index.plus(parts_))
    return Error{Code::kConflict, "the replicas have changed meanwhile"};
  const size_t bytes = context_.config.snapshot_step_bytes;
  if (!context_.store.room_at_last(std::min<uint64_t>(bytes, state_bytes_)).ok() ||
      !context_.replicas.room_for_more(leader).ok())
    return {};
  deadline_ = context_.turn.now.plus_ms(kSnapshotStallMs);
  if (unwritten_.empty()) TRY(read_parts());
  const uint32_t total = has_read_all_ ? parts_ + static_cast<uint32_t>(unwritten_.size()) : 0;
  for (size_t written = 0; !unwritten_.empty() && written < bytes; unwritten_.pop_front()) {
    std::vector<std::string>& rows = unwritten_.front().rows;
    for (const std::string& row : rows) written += row.size();
    ASSIGN(const EntryHeader header, source_.propose(leader, {parts_++, total, std::move(rows)}));
    if (header.index != start_.index.plus(parts_))
      return Error{Code::kConflict, "the replicas have changed meanwhile"};
  }
  if (!has_read_all_ || !unwritten_.empty()) return {};
  backoff_ms_ = 0;
  TRY(context_.replicas.trim_gate().propose(leader,
                                            {TrimReason::kSnapshot, leader.stored->start, start_}));
  phase_ = Phase::kIdle;
  mark<"broker: a machine's log begins anew behind a snapshot">();
  LOG(kInfo, "trimming a log up to its new snapshot", kv("topic", leader.spec.topic_name),
      kv("partition", leader.spec.partition), kv("start", start_.index), kv("snapshot", parts_));
  return {};
}

}  // namespace strandlog::broker
