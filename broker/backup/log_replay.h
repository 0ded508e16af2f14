// LogReplay: appends an archived partition to a new Raft log, with the same offsets.
#pragma once

#include "broker/backup/backup_context.h"
#include "broker/queue/state_loader.h"

namespace strandlog::broker {

/// Nothing else appends meanwhile. Each step reads its progress from the log, so any later leader
/// can continue.
class LogReplay {
 public:
  static constexpr size_t kObjectsAtOnce = 3;

  LogReplay(BackupContext& context, Replica& replica, std::string folder,
            store::PartitionPoint point)
      : context_(context),
        replica_(replica),
        log_(*replica.stored),
        folder_(std::move(folder)),
        point_(std::move(point)) {}

  /// Succeeds when all is committed.
  Async<> run();

 private:
  using Choose = std::function<bool(const store::LogObject&)>;
  using Visit = std::function<Result<void>(const EntryView&, bool is_lost)>;

  /// Visits the entries of the chosen objects, each when the log has room for it.
  Async<> scan(Choose choose, Visit visit);
  Async<> scan(Index first, Index last, Visit visit);
  Result<void> room_for(uint64_t bytes) const { return context_.room_to_append(replica_, bytes); }
  /// kDiskFull.
  Async<> await_room(uint64_t bytes);
  Result<EntryHeader> append(EntryKind kind, uint32_t offsets, ByteView body, int64_t time_ms = 0);

  Async<> restore_start();
  store::LogStart log_end() const {
    return {log_.last, log_.end().term, log_.next_offset, log_.chain};
  }
  Async<> trim_to(store::LogStart start, store::SharedPrefix prefix);
  Async<store::SharedPrefix> restore_prefix();
  Async<> restore_records();
  Result<void> append_batch(const EntryView& entry);
  Async<> abort_transactions();
  Async<> load_queues(StateLoader& loader);
  Async<> restore_queues();

  BackupContext& context_;
  Replica& replica_;
  const store::ReplicaState& log_;
  const std::string folder_;
  const store::PartitionPoint point_;
  std::vector<store::LogObject> objects_;
  std::vector<uint8_t> batch_;
};

}  // namespace strandlog::broker
