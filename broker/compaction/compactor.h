// Compactor: compacts the partitions that this broker leads (ADR 52).
#pragma once

#include <deque>

#include "broker/common/event_reporter.h"
#include "broker/common/responder.h"
#include "broker/compaction/compaction_pace.h"
#include "broker/compaction/pass.h"
#include "broker/compaction/worker.h"
#include "broker/replication/replica_sweep.h"
#include "broker/view/partition_locator.h"

namespace strandlog::broker {

/// It chooses the partitions that are due, runs one pass at a time, and reads for that pass at a
/// limited rate. Followers only replicate.
class Compactor {
 public:
  /// Without a `worker`, the scans run on the event loop.
  Compactor(const CompactionContext& context, const PartitionLocator& locator,
            EventReporter& reporter, Worker* worker)
      : context_(context), locator_(locator), reporter_(reporter), worker_(worker) {}

  /// Responds at once, with an item for each partition. The client repeats its request until the
  /// partition is compacted up to the requested offset, or the item has the pass's error.
  void handle(const ReplyTo& to, const wire::CompactRequest& request);
  /// Ignores a read that is not the latest one.
  void on_read(const store::ReadDone& event);
  /// A new leader continues an unfinished pass without waiting for the next search.
  void on_elected(Uid uid);
  /// Looks for partitions that are due, and advances the running pass.
  void run();
  Time next_deadline() const { return pass_ && !is_waiting_ ? pace_.resume_at() : Time{INT64_MAX}; }

 private:
  /// What the broker remembers of a partition that it leads.
  struct Known {
    Time next_erasure;  ///< until then, a few trimmed records in the prefix start no pass
    std::optional<std::pair<Offset, int64_t>> oldest_dirty;  ///< an offset and its append time
    std::optional<Offset> requested;      ///< a client waits for compaction up to here
    std::optional<Result<void>> outcome;  ///< of the pass for that request
    bool is_queued = false;
    bool has_backlog = false;  ///< the last pass was partial
    int failures = 0;          ///< since the last step
    bool lacks_room = false;   ///< the reason of the last failure
    uint64_t room = 0;         ///< on the fullest of its disks, at that time
    /// Passes stop at corrupt records, which end at this offset. Without them, an older value of
    /// their keys would become the latest.
    std::optional<Offset> corrupt_end;
    bool accepts_loss = false;  ///< the waiting client lets the pass drop those records
    Time retry_at;
    Laggards laggards;
  };
  struct Read {
    uint64_t ticket = 0;
    Uid uid;
    Index start;  ///< of the log then
  };

  std::optional<CompactionRule> rule_for(const Replica* replica) const;
  wire::TrimAnswer::Item request(const wire::TrimRequest::Item& asked);
  void look_around();
  void enqueue(Uid uid);
  void begin_next();
  /// Begins or resumes a pass if one is due, or begins a read of the oldest dirty record.
  void decide(Replica& replica, const CompactionRule& rule);
  bool knows_oldest_dirty(const Replica& replica, Known& known);
  Result<void> advance(Replica& replica);
  Result<void> read(const Replica& replica, store::ReadRequest request);
  void take(const Replica& replica, store::ReadResult result);
  /// No replica can read the entries from `first` up to offset `next`.
  void on_lost(const Replica& replica, Index first, Offset next);
  void report_corruption();
  uint64_t least_room(Uid uid) const;
  void watch_room();
  void charge(uint64_t bytes, const char* counter);
  void finish(const Replica& replica);
  void fail(Uid uid, const Error& error);
  std::unique_ptr<CompactionPass> end_pass();

  CompactionContext context_;
  const PartitionLocator& locator_;
  EventReporter& reporter_;
  Worker* worker_;

  ReplicaSweep looking_{context_.replicas};
  std::map<Uid, Known> known_;
  std::set<Uid> elected_;  ///< until they have committed an entry in their term
  std::deque<Uid> queue_;
  std::unique_ptr<CompactionPass> pass_;
  bool has_pass_stopped_ = false;  ///< at corrupt records
  Time next_report_;
  /// A suspended pass keeps the result of its scan until another pass needs the memory.
  std::unique_ptr<CompactionPass> suspended_;
  Time began_, suspended_until_;
  std::optional<Read> read_;  ///< for pass_, or else for an oldest dirty record
  CompactionPace pace_{context_.config.cleaner};
  bool is_waiting_ = false;  ///< for the disk, the worker or a commit, which all cause a turn
};

}  // namespace strandlog::broker
