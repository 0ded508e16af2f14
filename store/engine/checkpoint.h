// Checkpoint: freezes the state shown by a round, sees its entries into segments, and makes the
// base image of it and of the short tails, so that the journal before that round may be used again.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "store/engine/tail_plan.h"
#include "store/journal/journal.h"
#include "store/segment/segment_filer.h"

namespace strandlog::store {

/// kIdle → begin() → kFiling → kReady → end() → kIdle. It takes the state of a few replicas in each
/// step, and that of any other replica before it changes.
class Checkpoint {
 public:
  enum class Phase { kIdle, kFiling, kReady };
  Checkpoint(const StoreOptions& options, const Disk& disk) : options_(options), disk_(disk) {}
  Phase phase() const { return phase_; }
  RoundNumber shows() const { return shows_; }

  /// Freezes the table, which holds what rounds up to `shows` did and nothing later.
  void begin(RoundNumber shows, TailPlan tails, ReplicaTable& table, SegmentFiler& filer);
  /// Call it before each change of a log.
  void preserve(ReplicaLog& log, SegmentFiler& filer) {
    if (phase_ == Phase::kFiling && log.checkpoint != number_) take(log, filer);
  }
  /// The log was created just now.
  void exclude(ReplicaLog& log) const { log.checkpoint = number_; }
  /// advance() has work that waits for nothing.
  bool is_scanning() const { return next_.has_value(); }
  bool has_entries_to_file() const { return phase_ == Phase::kFiling && !to_file_.empty(); }
  /// The number of segments that the last checkpoint flushed, and the size of its image.
  size_t flushed_segments() const { return flushed_segments_; }
  uint64_t image_bytes() const { return image_bytes_; }
  /// The logs for which the last checkpoint had more than a short tail to write.
  size_t busy_logs() const { return busy_logs_; }
  /// Files and flushes what is missing, as far as pieces are free. Once round `shows` is durable.
  Result<void> advance(ReplicaTable& table, SegmentFiler& filer);
  /// Of the log as the image will show it; 0: it shows none.
  Index last_of(Uid uid) const {
    auto part = parts_.find(uid);
    return part == parts_.end() ? Index{} : part->second.last;
  }
  /// Whether entries of the replica wait to be filed for the image: until then nobody else may
  /// file any, for the ranges in the image end where its log ends.
  bool files(Uid uid) const { return phase_ == Phase::kFiling && to_file_.contains(uid); }
  /// The log was cut to its present end: later rounds tell why, so the image may show it already.
  void on_cut(const ReplicaLog& log, const SegmentFiler& filer);
  /// The replica is out of service, and the image may show entries that no round will tell of.
  void on_fault(Uid uid, const std::string& why);
  /// The replica died.
  void on_dead(Uid uid);
  /// Something of this replica was written or flushed.
  void on_filed(Uid uid, const SegmentFiler& filer);

  struct Image {
    std::vector<Item> items;  ///< positions from the image's first byte
    Bytes payload;            ///< whole pages
    uint64_t bytes = 0;       ///< without the last padding
  };
  Image image() const;
  /// Its image has a place.
  void end();

 private:
  struct Part {
    Index last;
    Index filed;                   ///< the later entries are the tail
    std::vector<uint8_t> encoded;  ///< empty while the replica is in to_file_
    std::vector<uint8_t> tail;
    Term last_term;
  };

  void scan(ReplicaTable& table, SegmentFiler& filer);
  void take(ReplicaLog& log, SegmentFiler& filer);
  void capture(ImageReplica part, const ReplicaLog& log, const SegmentFiler& filer);
  void keep(const ImageReplica& part);
  /// Removes the replica from to_file_, if it is there.
  ImageReplica reopen(Uid uid);
  void flush(SegmentFiler& filer);
  void finish_if_done();

  const StoreOptions& options_;
  const Disk& disk_;
  uint64_t number_ = 0;
  std::optional<Uid> next_;  ///< where the scan of the table continues
  size_t flushed_segments_ = 0;
  size_t busy_logs_ = 0;
  uint64_t image_bytes_ = 0;
  Phase phase_ = Phase::kIdle;
  RoundNumber shows_;
  TailPlan tails_;
  std::map<Uid, Part> parts_;
  std::map<std::string, Bytes> notes_;
  std::map<Uid, ImageReplica> to_file_;  ///< entries are not all handed over
  /// By the chunk of their oldest unfiled entry, so that the cache shrinks all the while. It may
  /// list replicas that have left to_file_.
  std::set<std::pair<uint64_t, Uid>> filing_order_;
  std::set<Uid> to_flush_;               ///< handed over, not durable yet
  std::set<Uid> unflushed_;              ///< of those: no flush was asked for yet
};

}  // namespace strandlog::store
