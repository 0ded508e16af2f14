// WholeQueues: copies the queues of a Strandlog source with the state of all their jobs.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// It applies a state only when all copies have reached the ends that the source had after that
/// state. Otherwise a finished job could lack its output or its dead letter after a failover.
class WholeQueues {
 public:
  /// It must precede the round's `source_ends`.
  Async<> capture(SyncRound& round);
  /// Adds the queues to the round's `groups` and `positions`.
  Async<> follow(SyncRound& round);

 private:
  struct Capture {
    SourceState state;
    std::map<std::string, uint64_t> digests = {};  ///< of the queues that can be copied
    std::map<SourcePartition, Offset> ends = {};
    Time since = {};
  };
  struct Copied {
    std::map<SourcePartition, uint64_t> deliveries;  ///< the hashes of what the leaders have taken
    GroupUse use;
  };

  void list_queues(SyncRound& round, const Capture& capture);
  Async<> apply_reached(SyncRound& round, std::optional<Capture> fresh);
  static Async<> forget_start_offsets(SyncRound& round, const Capture& capture);
  Async<> find_local_use(SyncRound& round, const Capture& capture);
  Async<> apply(SyncRound& round, const Capture& capture);
  Async<> copy_jobs(SyncRound& round, const Capture& capture, std::string name);

  std::optional<Capture> fresh_, held_;
  std::map<std::string, Copied> copied_;
  std::set<std::string> missed_;  ///< listed by the source, but not in its last state
};

}  // namespace strandlog::broker
