// LogComparison: whether a copy has the committed records of its source. No I/O.
#pragma once

#include <array>
#include <deque>

#include "broker/link/fetched_batch.h"
#include "broker/link/unmatched_keys.h"

namespace strandlog::broker {

/// Records at the same offset must be equal. In a compacted topic, one side may lack a tombstone,
/// or a record that a later one supersedes. If more than `max_keys` keys wait for that later
/// record, it reads the logs again for the others.
class LogComparison {
 public:
  enum Side : uint8_t { kSource = 0, kCopy = 1 };

  /// Compares [from, end). It may read further, to find superseding records.
  LogComparison(Offset from, Offset end, bool is_compacted, size_t max_keys);

  /// The side that must be read before the next step().
  std::optional<Side> needs() const;
  Offset position(Side side) const { return logs_[side].read_to; }
  /// The batches at its position, and the last stable offset of that read.
  void add(Side side, const std::vector<FetchedBatch>& batches, Offset stable_end);
  /// The side has no record from its position to its last stable offset.
  void skip_tail(Side side, Offset stable_end);
  /// Unpacks at most one batch, and returns the bytes of its records.
  Result<size_t> step();

  bool is_done() const { return is_done_ || !difference_.empty(); }
  /// The first one, with its offset.
  const std::string& difference() const { return difference_; }
  /// A later comparison can begin here.
  Offset settled_end() const { return settled_end_; }
  uint64_t settled_records() const { return settled_records_; }
  /// Those that it has looked at since, in all passes.
  uint64_t unsettled_records() const { return unsettled_records_; }
  /// Records of a compacted topic that differ only in their timestamps. Redpanda's compaction can
  /// shift those of the records that it keeps.
  uint64_t shifted_timestamps() const { return shifted_timestamps_; }

 private:
  struct Record {
    Offset offset;
    uint64_t digest = 0;
    uint64_t key = 0;  ///< its hash; 0: none
    bool is_tombstone = false;
    int64_t timestamp_ms = 0;
  };
  struct Log {
    Offset read_to;
    bool has_ended = false;
    std::deque<FetchedBatch> batches = {};
    std::deque<Record> records = {};  ///< they precede the batches
    UnmatchedKeys unmatched = {};

    bool is_drained() const { return batches.empty() && records.empty(); }
  };

  bool has_unmatched() const {
    return !logs_[kSource].unmatched.empty() || !logs_[kCopy].unmatched.empty();
  }
  bool pass_identical_batches();
  Result<size_t> unpack(Log& log) const;
  void compare_next();
  void take_unmatched(Side side, const Record& record);
  void report_unmatched(Side side, Offset offset);
  void settle(Offset end);
  void end_pass();

  const Offset from_, end_;
  const bool is_compacted_;
  const size_t max_keys_;
  std::array<Log, 2> logs_;
  uint64_t first_key_ = 0, last_key_ = UINT64_MAX;  ///< of this pass
  uint64_t records_ = 0, settled_records_ = 0, unsettled_records_ = 0, shifted_timestamps_ = 0;
  Offset settled_end_;
  bool is_done_ = false;
  std::string difference_;
};

}  // namespace strandlog::broker
