// LogShortener: replaces the beginning of an internal log by a snapshot of its state (ADR 21).
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "broker/view/shard_context.h"
#include "wire/snapshot_part.h"

namespace strandlog::broker {

/// A trim frees whole segments, so those of internal logs are small.
constexpr uint64_t kInternalSegmentBytes = 256u << 10;

/// It runs on the leader, for one term. When the log may be much larger than its state, it
///   1. measures the state, and checks that the disk has room for it;
///   2. waits until the whole log is applied;
///   3. appends the state in consecutive entries, and then a trim.
/// Steps 1 and 3 read BrokerConfig::snapshot_step_bytes at a time. Any other entry during step 3
/// voids the attempt, and the next trim frees what it wrote.
class LogShortener {
 public:
  /// Appends about `bytes` of further rows, and returns true after the last. The state may change
  /// between calls.
  using RowReader = std::function<Result<bool>(size_t bytes, std::vector<std::string>& rows)>;
  struct Source {
    std::function<RowReader()> read_rows;
    std::function<Result<EntryHeader>(Replica&, wire::SnapshotPart)> propose;
  };

  LogShortener(const ShardContext& context, Source source)
      : context_(context), source_(std::move(source)) {}

  /// `applied` is the state's index. It is cheap while there is nothing to do.
  void step(Replica& leader, Index applied);
  /// Proposals would delay or void the snapshot.
  bool needs_quiet_log() const { return phase_ == Phase::kDraining || is_writing(); }
  bool is_writing() const { return phase_ == Phase::kWriting; }
  bool is_idle() const { return phase_ == Phase::kIdle; }

 private:
  enum class Phase : uint8_t { kIdle, kMeasuring, kDraining, kWriting };

  Result<void> advance(Replica& leader, Index applied);
  void enter(Phase phase);
  void begin_if_due(const Replica& leader);
  bool is_long(const store::ReplicaState& log) const;
  Result<void> measure(const store::ReplicaState& log);
  Result<void> write(Replica& leader);
  Result<void> read_parts();

  const ShardContext context_;
  Source source_;
  RowReader reader_;
  Phase phase_ = Phase::kIdle;
  uint64_t state_bytes_ = 0;  ///< as last measured
  uint64_t slack_bytes_ = 0;
  store::LogStart start_;
  uint32_t parts_ = 0;  ///< written by the current or last attempt
  Time deadline_;       ///< for the next progress
  std::deque<wire::SnapshotPart> unwritten_;  ///< one group may take many steps
  bool has_read_all_ = false;
  int64_t backoff_ms_ = 0;  ///< after attempts that left their parts in the log
  Time next_attempt_;
  Time next_check_;
  Time next_check_for_space_;
  int64_t tidied_ms_ = context_.turn.wall_ms;
};

}  // namespace strandlog::broker
