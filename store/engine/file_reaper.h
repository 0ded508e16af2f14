// FileReaper: deletes the segment files of dead replicas and of trimmed logs.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "base/env.h"
#include "store/engine/segment_rewriter.h"
#include "store/format/segment_format.h"
#include "store/memory/replica_table.h"
#include "store/segment/segment_filer.h"
#include "store/segment/segment_reads.h"

namespace strandlog::store {

/// A file is deleted only when no recovery can need it. For a dead replica, that is when its death
/// is durable. For a trimmed log, it is when both checkpoints know of the trim, because redo from
/// the older one may walk through the segment. A file that is still being written or read waits.
///
/// Nothing here is durable. After a restart, the store reports its dead replicas and trimmed logs
/// again. Used by the store's thread.
class FileReaper {
 public:
  /// The bit that marks the tickets of its disk operations.
  static constexpr uint64_t kTicket = uint64_t{1} << 59;

  FileReaper(Disk& disk, ReplicaTable& table, SegmentFiler& filer, const SegmentReads& reads,
             const SegmentRewriter& rewriter)
      : disk_(disk), table_(table), filer_(filer), reads_(reads), rewriter_(rewriter) {}

  /// Deletes the replica's directory once `round` is durable.
  void on_dead(Uid uid, RoundNumber round);
  /// Deletes the segments of `before` that `log` no longer has. `round` contains the trim.
  void on_trimmed(ReplicaLog& log, const std::vector<SegmentRange>& before, RoundNumber round);
  /// An earlier process may have left files below the start of this log.
  void look_at_later(Uid uid) { not_looked_at_.push_back(uid); }
  /// From now on, a dead replica leaves the table when the removal of its files is durable.
  void forget_dead_replicas() { forgets_dead_ = true; }

  /// Reads one directory that look_at_later() has named, if there is one.
  void look_for_dropped(RoundNumber durable);
  /// Does a bounded amount of work. `older_image` is the last round in the older checkpoint.
  void step(RoundNumber durable, RoundNumber older_image);
  /// Requires a ticket with kTicket. A failed removal is logged, and repeated after a restart.
  void on_done(const DiskDone& done);

  bool may_have_died(Uid uid) const { return uid <= highest_dead_; }
  bool has_dead() const { return !dead_.empty(); }
  bool has_dropped() const { return !dropped_.empty(); }
  /// True if only further checkpoints can release the next segments.
  bool waits_for_checkpoint(RoundNumber older_image) const {
    return has_dropped() && dropped_.front().round > older_image;
  }
  /// Of the trimmed segments that are still on the disk.
  uint64_t dropped_bytes() const { return dropped_bytes_; }
  /// The replicas that have left the table since on_checkpoint().
  uint64_t forgotten() const { return forgotten_; }
  void on_checkpoint() { forgotten_ = 0; }

 private:
  struct Dead {
    Uid uid;
    RoundNumber round;
  };
  /// Segment files that no log needs any more, but perhaps a checkpoint.
  struct Dropped {
    Uid uid;
    std::vector<SegmentName> names;
    RoundNumber round;  ///< contains the trim
    uint64_t bytes = 0;
  };

  /// Adds the files below the log start that are neither in `known` nor in the log. True if such
  /// files are left above the start.
  bool add_strays(const ReplicaLog& log, std::vector<SegmentRange> known, Dropped& dropped);
  void remove_dead(RoundNumber durable);
  void remove_directory(Uid uid);
  void remove_dropped(RoundNumber older_image);
  void submit_removals();
  void forget_removed();

  Disk& disk_;
  ReplicaTable& table_;
  SegmentFiler& filer_;
  const SegmentReads& reads_;
  const SegmentRewriter& rewriter_;
  std::deque<Dead> dead_;  ///< oldest first
  /// Dead replicas, in the order of their steps: the removal of their files has begun; a flush of
  /// the directory above them has begun; nothing is left of them on the disk.
  std::vector<Uid> being_removed_, being_flushed_, removed_;
  Uid highest_dead_;
  bool forgets_dead_ = false;
  uint64_t forgotten_ = 0;
  std::deque<Dropped> dropped_;
  uint64_t dropped_bytes_ = 0;
  std::deque<std::string> to_remove_;  ///< paths that are not submitted yet
  size_t removing_ = 0;                ///< submitted
  std::deque<Uid> not_looked_at_;
};

}  // namespace strandlog::store
