// LogApplier: feeds a replicated log to its state machine, for the catalog and for groups.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/common/broker_state.h"
#include "broker/common/event_reporter.h"
#include "broker/common/turn.h"
#include "broker/replication/log_snapshot.h"
#include "broker/replication/replicas.h"
#include "store/store.h"

namespace strandlog::broker {

/// State that is a function of a log's entries.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  /// The last entry that apply() or restore() has taken.
  virtual Index applied() const = 0;
  /// False if the entry belongs to another history than the applied entries. Only a forced
  /// recovery can cause that.
  virtual bool continues_with(const EntryHeader& next) const = 0;
  /// Applies entry applied() + 1. An error means that this build does not understand the entry;
  /// the state must then be unchanged.
  virtual Result<void> apply(const EntryView& entry) = 0;
  /// The part of a snapshot that the entry holds, if any.
  virtual std::optional<wire::SnapshotPart> snapshot_part(const EntryView& entry) const = 0;
  /// Replaces the state by the snapshot that ends with entry `last`. kUnsupported stops the
  /// applier. After any error the state must be unchanged.
  virtual Result<void> restore(const std::vector<std::string>& rows, const EntryHeader& last) = 0;
  /// Discards the state, because its history was replaced.
  virtual void reset() = 0;
  /// Called after a run of entries has moved applied().
  virtual void finish_run() = 0;
};

/// Applies each entry once, in order, and only when it is both committed and durable here, so that
/// a state store is never ahead of its log. If the log begins after applied(), the applier looks
/// for the snapshot that the log begins with. It stops for good at an entry that the state machine
/// does not understand: skipping the entry would make this broker differ from the others.
class LogApplier {
 public:
  struct Log {
    std::string name;  ///< for messages
    GroupId group;
    std::optional<Uid> replica;  ///< nothing: whichever local replica the group has at the time
  };

  LogApplier(const Turn& turn, BrokerState& broker_state, store::Store& store, Replicas& replicas,
             EventReporter& reporter, StateMachine& machine, Log log)
      : turn_(turn),
        broker_state_(broker_state),
        store_(store),
        replicas_(replicas),
        reporter_(reporter),
        machine_(machine),
        log_(std::move(log)) {}

  /// The last entry of a replica in service that may be applied.
  static Index limit(const Replica& replica) {
    return std::min(replica.commit, replica.group->durable());
  }

  /// Applies entries of the local replica up to limit(), as far as it can without waiting for the
  /// disk. Call it when the commit or durable index moves, and periodically to retry a read.
  void advance();
  /// False if the read is another's, or brought no progress; a later advance() tries again.
  bool on_read(const store::ReadDone& event);
  /// Applies committed entries up to `up_to`, for example those that another broker sent. Entries
  /// of another history reset the state machine only if `is_authoritative`. False: no progress.
  bool apply(const std::vector<Bytes>& pieces, Index up_to, bool is_authoritative);
  /// Resets the state machine and starts again from the beginning of the log.
  void reset();
  /// Restarts a search for a snapshot that makes no progress, because a part may have been lost.
  void restart_stuck_search();

  /// The last entry that was applied, or was read in search of a snapshot.
  Index read_to() const { return std::max(machine_.applied(), searched_to_); }
  bool is_stopped() const { return is_stopped_; }

 private:
  /// False if the run belongs to another history.
  bool apply_run(ByteView run, Index up_to);
  void search_snapshot(const EntryView& entry);
  void stop(Index index, const Error& why);
  void log_unreadable(const Error& why);

  const Turn& turn_;
  BrokerState& broker_state_;
  store::Store& store_;
  Replicas& replicas_;
  EventReporter& reporter_;
  StateMachine& machine_;
  Log log_;
  const uint64_t ticket_ = replicas_.new_ticket();  ///< of its one read at a time
  bool is_reading_ = false;
  bool is_stopped_ = false;
  std::optional<Index> logged_unreadable_;  ///< applied() when a read error was last logged
  SnapshotParts snapshot_;
  Index searched_to_;
  Index searched_to_before_;  ///< at the last restart_stuck_search()
  Time search_advanced_at_;
};

}  // namespace strandlog::broker
