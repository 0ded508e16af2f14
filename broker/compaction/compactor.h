// Compactor: compacts the partitions that this broker leads (ADR 52).
#pragma once

#include <deque>

#include "base/metrics.h"
#include "broker/common/event_reporter.h"
#include "broker/common/responder.h"
#include "broker/common/sweep.h"
#include "broker/compaction/cleaner.h"
#include "broker/compaction/schedule.h"
#include "broker/compaction/worker.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// It runs one pass at a time. It reads for the Cleaner, appends the parts to the partition's log,
/// and ends with a trim entry that lists them. A pass that does not get that far changes nothing
/// for readers. Followers only replicate.
class Compactor {
 public:
  /// Without a `worker`, the Cleaner runs on the event loop.
  Compactor(const BrokerConfig& config, const Turn& turn, store::Store& store, Replicas& replicas,
            const Catalog& catalog, const PartitionLocator& locator, const PeerHealth& health,
            Metrics& metrics, EventReporter& reporter, Worker* worker)
      : config_(config),
        turn_(turn),
        store_(store),
        replicas_(replicas),
        catalog_(catalog),
        locator_(locator),
        health_(health),
        metrics_(metrics),
        reporter_(reporter),
        worker_(worker) {}

  void handle(const ReplyTo& to, const wire::CompactRequest& request);
  void on_read(const store::ReadDone& event);
  /// Looks for partitions that are due, and takes the next step of the running pass.
  void run();
  Time next_deadline() const { return pass_ && !is_waiting_ ? resume_at_ : Time{INT64_MAX}; }

 private:
  struct Pass {
    Uid uid;
    Term term;
    Index start;  ///< of the log when the pass began
    Time began;
    Offset target = {};                     ///< the last stable offset then
    std::shared_ptr<Cleaner> cleaner = {};  ///< null while it reads the time of the oldest record
    std::vector<store::CompactedPrefix::Part> parts = {};  ///< appended so far
    uint64_t ticket = 0;                                   ///< of the read in progress
    /// Set during a dry run, which only adds up the size of the parts.
    std::optional<uint64_t> measured_bytes = {};
  };
  /// What the broker remembers of a partition that it leads.
  struct Known {
    std::optional<std::pair<Offset, int64_t>> oldest_dirty;  ///< an offset and its append time
    std::optional<Offset> requested;      ///< a client waits for compaction up to here
    std::optional<Result<void>> outcome;  ///< of the pass for that request
    bool is_queued = false;
    bool has_backlog = false;  ///< the last pass was partial
    Time retry_at;             ///< after a failure
    CatchUpWait catch_up;
  };

  std::optional<CompactionRule> rule_for(const Replica& replica) const;
  wire::TrimAnswer::Item request(const wire::TrimRequest::Item& asked);
  void enqueue(Uid uid);
  void begin_next();
  /// Starts the Cleaner, or a read of the oldest record, or ends a pass that is not due.
  void decide(Replica& replica, const CompactionRule& rule);
  /// The last entry of the slowest reachable replica that is a learner or lacks the prefix.
  std::optional<Index> slowest_copy(const Replica& replica) const;
  bool has_room_for(uint64_t bytes) const;
  Result<void> step(Replica& replica, const CompactionRule& rule);
  Result<void> measure();
  Result<void> read(store::ReadRequest request);
  void take(store::ReadResult result);
  Result<void> append_part(Replica& replica);
  Result<void> finish(Replica& replica, const CompactionRule& rule);
  void charge(uint64_t bytes, const char* counter);
  void fail(const Error& error);
  void end_pass();

  const BrokerConfig& config_;
  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PartitionLocator& locator_;
  const PeerHealth& health_;
  Metrics& metrics_;
  EventReporter& reporter_;
  Worker* worker_;

  Sweep<Uid> looking_;
  std::map<Uid, Known> known_;
  std::deque<Uid> queue_;
  std::optional<Pass> pass_;
  uint64_t last_ticket_ = kCompactionTickets;
  Time resume_at_;
  bool is_waiting_ = false;  ///< for the disk, the worker or a commit, which all cause a turn
};

}  // namespace strandlog::broker
