// QueueLog: loads and appends the delivery state of one partition, during one term of its leader.
#pragma once

#include <deque>
#include <map>

#include "broker/queue/page_entries.h"
#include "broker/queue/queue_context.h"
#include "broker/queue/state_loader.h"

namespace strandlog::broker {

/// A barrier passes when all changes made before it are committed, and a majority has accepted this
/// leader since. Without the second half, an accepted record could come again:
///   1. The leader is cut off, and does not know it yet.
///   2. Its successor delivers a record, and confirms the accept.
///   3. The old leader delivers the same record.
class QueueLog {
 public:
  using Barrier = uint64_t;
  using Loaded = StateLoader::Loaded;

  explicit QueueLog(QueueContext& context) : context_(context) {}

  /// Call it until it returns the queues. Requires that the leader has committed in its term.
  std::optional<std::map<std::string, Loaded>> load(const Replica& replica);
  /// False if the read is another's.
  bool on_read(const Replica& replica, const store::ReadDone& event);
  /// No replica could read one of the entries.
  bool has_lost_state() const { return loader_.has_lost_entry(); }

  /// A truncation must leave one of the last two.
  static bool may_append_snapshot(const Replica& replica) {
    return replica.stored->queue_entries.newest_snapshot().index <= replica.commit;
  }
  /// `rows` is the size of the state.
  bool is_snapshot_due(const Replica& replica, size_t rows) const;
  /// kBusy or kDiskFull.
  Result<void> check_room(const Replica& replica, size_t bytes) const;
  /// The same, but with an allowance for full disks.
  Result<void> admit(const Replica& replica, size_t bytes);
  Result<Index> append(Replica& replica, EntryKind kind, ByteView body);
  PageEntries& pages() { return pages_; }
  /// Call it with the updates of each entry that was appended.
  void note_pages(const std::vector<QueueUpdate>& updates, bool is_snapshot);
  /// A new leader would need no earlier entry for its pages.
  Index first_page_entry() const { return first_page_entry_; }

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
  void report_loss(const Replica& replica);

  QueueContext& context_;
  StateLoader loader_{&context_.pages, context_.config.queues.page_rows};
  PageEntries pages_{context_.config.queues};
  Index first_page_entry_{UINT64_MAX};
  std::optional<Index> loaded_to_;
  Index reading_;
  uint64_t ticket_ = 0;
  Time read_again_;
  bool has_reported_loss_ = false;
  uint64_t loaded_bytes_ = 0;

  Index last_appended_;
  Barrier requested_ = 0, started_ = 0, passed_ = 0;
  std::deque<Waiting> waiting_;
};

}  // namespace strandlog::broker
