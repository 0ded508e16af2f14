// PartitionRestores: runs the restores of the partitions that this broker leads, a few at a time.
#pragma once

#include "broker/backup/log_replay.h"

namespace strandlog::broker {

class PartitionRestores {
 public:
  explicit PartitionRestores(BackupContext& context) : context_(context) {}

  /// Succeeds once all is committed. Until then it gives kBusy, or the error of the last attempt.
  Result<void> advance(Replica& replica, const std::string& url, const store::PartitionPoint& point,
                       uint64_t& bytes);
  /// Ends replays. Call it before the scheduler runs.
  void run();
  /// Forgets old results.
  void tick();

 private:
  struct Running {
    Term term;
    uint64_t memory = 0;
    std::unique_ptr<LogReplay> replay;
    Async<> task;
  };
  struct Ended {
    Result<void> result;
    Time at;
    Index last;
  };

  BackupContext& context_;
  std::map<Uid, Running> running_;
  std::map<Uid, Ended> ended_;
};

}  // namespace strandlog::broker
