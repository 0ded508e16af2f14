// WholeQueues: copies the queues of a Strandlog source with the state of all their jobs.
#pragma once

#include "broker/link/source_moment.h"

namespace strandlog::broker {

class WholeQueues {
 public:
  /// Sets the moment's `queues`, if the source tells their state.
  static Async<> capture(SyncRound& round, SourceMoment& moment);
  /// Adds the queues to the round's `groups` and `positions`.
  void list(SyncRound& round, const QueueCapture& capture);
  /// `capture` may be that of an earlier round.
  Async<> apply(SyncRound& round, const QueueCapture& capture);
  /// Says of the round's queues who owns them, and whether they are behind.
  void settle(SyncRound& round) const;

 private:
  struct Copied {
    std::map<SourcePartition, uint64_t> deliveries;  ///< the hashes of what the leaders have taken
    GroupUse use;
  };

  Async<> find_local_use(SyncRound& round, const std::vector<std::string>& names);
  Async<> copy_jobs(SyncRound& round, const QueueCapture& capture, std::string name);

  std::map<std::string, Copied> copied_;
  std::set<std::string> missed_;  ///< listed by the source, but not in its last state
};

/// Deletes the unchanged copies of the queues that `state` lacks.
Async<> follow_queue_deletions(SyncRound& round, const SourceState& state);

}  // namespace strandlog::broker
