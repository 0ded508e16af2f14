// QueueLog: loads and appends the delivery state of one partition, during one term of its leader.
#pragma once

#include <deque>
#include <map>

#include "broker/queue/delivery_state.h"
#include "broker/queue/queue_context.h"

namespace strandlog::broker {

/// A barrier passes when all changes made before it are committed, and a majority has accepted this
/// leader since. Without the second half, an accepted record could come again:
///   1. The leader is cut off, and does not know it yet.
///   2. Its successor delivers a record, and confirms the accept.
///   3. The old leader delivers the same record.
class QueueLog {
 public:
  using Barrier = uint64_t;
  struct Loaded {
    Index id;
    DeliveryState state;
    bool lacks_entry = false;
  };

  explicit QueueLog(QueueContext& context) : context_(context) {}

  /// Call it until it returns the queues. Requires that the leader has committed in its term.
  std::optional<std::map<std::string, Loaded>> load(const Replica& replica);
  /// False if the read is another's.
  bool on_read(const Replica& replica, const store::ReadDone& event);
  /// No replica could read one of the entries.
  bool has_lost_state() const { return has_lost_state_; }

  /// `ranges` is the size of the state.
  static bool is_snapshot_due(const Replica& replica, size_t ranges);
  /// kBusy, or kDiskFull when the allowance for full disks is used up.
  Result<void> admit(const Replica& replica, size_t bytes);
  Result<void> append(Replica& replica, EntryKind kind, ByteView body);

  Barrier barrier() { return requested_ = started_ + 1; }
  /// Requires that all changes are appended. `has_appended`: after the last call of barrier().
  void start_barrier(Replica& replica, bool has_appended);
  void on_read_index(const raft::ReadReady& ready);
  void on_commit(Index commit);
  bool has_passed(Barrier one) const { return one <= passed_; }

 private:
  struct Waiting {
    Barrier barrier = 0;
    Index index;
    uint64_t token = 0;  ///< of the read_index() that it waits for
  };
  void apply(const Replica& replica, const store::ReadResult& result);
  void skip_lost(const Replica& replica);

  QueueContext& context_;
  std::map<std::string, Loaded> loaded_;
  std::optional<Index> loaded_to_;
  Index reading_;
  uint64_t ticket_ = 0;
  Time read_again_;
  bool has_lost_state_ = false;

  Index last_appended_;
  Barrier requested_ = 0, started_ = 0, passed_ = 0;
  std::deque<Waiting> waiting_;
};

}  // namespace strandlog::broker
