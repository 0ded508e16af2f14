// Tiering: runs the TierSteps of the partitions that this broker leads, a few at a time.
#pragma once

#include "broker/replication/replica_sweep.h"
#include "broker/tiering/tier_step.h"

namespace strandlog::broker {

class Tiering {
 public:
  Tiering(BackupContext& context, Uploader& uploader) : context_(context), uploader_(uploader) {}

  void tick();
  /// Ends and starts steps. Call it before and after the scheduler runs.
  void run();

 private:
  using Leadership = std::pair<Uid, Term>;
  struct Log {
    Index indexed_to;
    bool is_due = false;  ///< it is queued or running
    int failures = 0;
    Time retry_at, next_expiry;
  };
  struct Running {
    std::unique_ptr<TierStep> step;
    Async<> task;
  };

  /// Null unless it leads a tiered partition.
  Replica* find(const Leadership& leadership) const;
  void start(const Leadership& leadership);
  void finish(const Leadership& leadership, const Result<void>& result);

  BackupContext& context_;
  Uploader& uploader_;
  std::map<Leadership, Log> logs_;
  std::deque<Leadership> due_;
  std::map<Leadership, Running> running_;
  ReplicaSweep sweep_{context_.replicas};
  Time next_event_;
};

}  // namespace strandlog::broker
