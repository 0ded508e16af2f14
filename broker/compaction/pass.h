// CompactionPass: one pass over one partition, from the scan of its keys to its last trim entry.
#pragma once

#include "base/metrics.h"
#include "broker/compaction/cleaner.h"
#include "broker/compaction/step_gate.h"

namespace strandlog::broker {

/// Each step appends its parts, and then a trim entry that lists them and frees what they replace.
/// A step that does not get that far changes nothing for readers. The list names the pass, so that
/// the next leader continues it.
class CompactionPass {
 public:
  /// What its owner does next.
  enum class Next {
    kRead,         ///< reads for scan()
    kRunAgain,     ///< it has appended an entry
    kAwaitCommit,  ///< which causes a turn
    kPause,        ///< for a few milliseconds
    kSuspend,      ///< it is blocked, so another partition may run
    kEnd,
  };
  struct Totals {
    uint64_t steps = 0;
    uint64_t written_bytes = 0;
    uint64_t removed_records = 0;
    uint64_t undecodable_batches = 0;
  };

  /// Null if an open transaction leaves nothing to do. With `continues`, it takes up the unfinished
  /// pass of the log, if there is one.
  static std::unique_ptr<CompactionPass> begin(const CompactionContext& context,
                                               const Replica& replica, const CompactionRule& rule,
                                               bool continues);
  CompactionPass(const CompactionContext& context, Uid uid, PassInput input);

  Uid uid() const { return uid_; }
  /// The offset that it was to reach before min.compaction.lag.ms and its memory limited it.
  Offset wanted_end() const { return wanted_end_; }
  const Totals& totals() const { return totals_; }
  bool awaits_commit(const Replica& replica) const {
    return !written_.empty() && replica.commit < written_.back().index;
  }

  // ---- only while no worker has its scan
  /// False once the topic's settings have changed, somebody else has changed the log start, or the
  /// TrimGate would refuse its expiry.
  bool applies_to(const Replica& replica, const CompactionRule& rule) const;
  bool is_partial() const { return keys_->is_partial(); }
  std::shared_ptr<LogScan> scan() const;
  /// As KeyScan::stop_before().
  bool stop_before(Index first) { return !cleaner_ && keys_->stop_before(first); }
  /// A replica that no longer leads finishes its scan of the keys, in case it leads again.
  Result<Next> run(Replica& replica, Laggards& laggards);
  /// Keeps only the result of that scan.
  void drop_step();

 private:
  Result<Next> begin_step(const Replica& replica);
  Result<void> check_plan(const Replica& replica) const;
  uint64_t peak_bytes(uint64_t step_bytes) const;
  Result<Next> write(Replica& replica);
  Result<Next> finish_step(Replica& replica);
  Next pause();

  const CompactionContext& context_;
  Uid uid_;
  Offset wanted_end_;
  std::shared_ptr<KeyScan> keys_;
  StepGate gate_;
  Totals totals_;
  std::optional<Time> paused_since_;

  // ---- the running step
  std::shared_ptr<Cleaner> cleaner_;
  Term term_;
  bool is_checked_ = false, is_admitted_ = false;
  std::vector<Cleaner::Part> written_;
};

}  // namespace strandlog::broker
