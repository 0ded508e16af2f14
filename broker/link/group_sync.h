// GroupSync: copies the offsets of a source's consumer groups, and the starts of its share groups.
#pragma once

#include "broker/link/local_groups.h"
#include "broker/link/source_groups.h"

namespace strandlog::broker {

/// No position passes the end of the copy. It never replaces an offset that a consumer has
/// committed here since the link began, and changes no offset that members here can be reading.
class GroupSync {
 public:
  static Async<SourceGroups> read(SyncRound& round);
  /// Sets the round's `groups`, `local_groups` and `positions`.
  Async<> list(SyncRound& round, const SourceGroups& groups);
  /// `groups` may be those of an earlier round.
  Async<> apply(SyncRound& round, const SourceGroups& groups);
  /// Says of the round's `groups` who owns them, and whether they are behind.
  void settle(SyncRound& round) const;
  /// Removes the copied offsets that the source has deleted. While the source is down, it keeps
  /// them from expiring instead. An ordinary round does so once a minute.
  Async<> sweep(SyncRound& round);

 private:
  struct Copied {
    uint64_t digest = 0;  ///< of the offsets that were to be committed
    Time renew_at = {};
    int64_t used_ms = 0;  ///< of the group here, before that
    size_t partitions = 0;
    GroupUse use = {};
    SourcePositions queue = {};
    uint64_t positions = 0;  ///< their digest at the source
  };
  /// A group that the round must look at.
  struct Due {
    std::string name;
    const SourceGroup& source;
    std::vector<wire::CommittedOffset> offsets = {};
    uint64_t digest = 0;
    int64_t used_ms = 0;
    bool is_capped = false;
  };

  /// Nothing if neither side has changed.
  std::optional<Due> plan(SyncRound& round, const std::string& name, const SourceGroup& source,
                          int64_t used_ms);
  Async<> copy(SyncRound& round, const Due& due, const LocalOffsets& present);
  Async<> sweep_all(SyncRound& round);
  Async<> sweep_group(SyncRound& round, std::string name,
                      std::vector<wire::CommittedOffset> offsets);

  std::map<std::string, Copied> copied_;
  std::set<std::string> hidden_;  ///< copied groups that the source now denies
  Time sweep_at_;
};

// ---- queue_sync.cc
/// The offsets below which a share group has finished all records.
Async<> read_source_queue(SyncRound& round, std::string name, SourceGroup& group);
Async<bool> has_other_queue_configs(SyncRound& round, std::string name);
/// Creates the queue with its configs, and starts it at those offsets. `earlier` are the positions
/// of the last copy. True if workers have used the queue here, after which it keeps its configs.
Async<bool> copy_queue(SyncRound& round, std::string name,
                       std::vector<wire::CommittedOffset> starts, const SourcePositions& positions,
                       const SourcePositions& earlier, bool was_used);

}  // namespace strandlog::broker
