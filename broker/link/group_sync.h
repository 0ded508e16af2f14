// GroupSync: copies the positions of a source's consumer groups and queues.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// No position passes the end of the copy. It never replaces an offset that a consumer has
/// committed here since the link began, and changes no group or queue that has members here.
class GroupSync {
 public:
  struct Position {
    Offset offset;
    std::string metadata = {};
    int64_t unfinished = -1;  ///< jobs of a queue, if the source tells
  };
  using Positions = std::map<SourcePartition, Position>;

  /// Sets the round's `positions` and `group_waits`.
  Async<> follow(SyncRound& round);
  /// Removes the copied offsets that the source has deleted. While the source is down, it keeps
  /// them from expiring instead. An ordinary round does so once a minute.
  Async<> sweep(SyncRound& round);

 private:
  struct Copied {
    uint64_t digest = 0;
    Time renew_at;
    std::string note;
    size_t partitions = 0;
    Positions queue = {};
  };

  Async<> sweep_group(SyncRound& round, std::string name);
  Async<> follow_broker(SyncRound& round, std::string address);
  Async<> follow_group(SyncRound& round, std::string address,
                       kafka::ListGroupsResponse::Group group);

  std::map<std::string, Copied> copied_;
  Time sweep_at_;
};

// ---- queue_sync.cc
/// The offsets below which a share group has finished all records.
Async<GroupSync::Positions> read_source_queue(SyncRound& round, std::string address,
                                              std::string name);
Async<bool> has_other_queue_configs(SyncRound& round, std::string name);
/// Creates the queue with its configs, and starts it at those offsets. `earlier` are the positions
/// of the last copy. Returns why its workers could skip or repeat jobs.
Async<std::string> copy_queue(SyncRound& round, std::string name,
                              std::vector<wire::CommittedOffset> starts,
                              const GroupSync::Positions& positions,
                              const GroupSync::Positions& earlier);

}  // namespace strandlog::broker
