// DirectWrites: writes the large appends of one group commit to their segments, before the journal
// (ADR 45).
#pragma once

#include <vector>

#include "store/journal/journal.h"
#include "store/segment/segment_filer.h"

namespace strandlog::store {

/// For each group commit: add() for some replicas, wait for is_done(), then finish().
class DirectWrites {
 public:
  /// Each replica costs a flush, so one group commit has at most this many.
  static constexpr size_t kMaxReplicas = 32;
  /// Older entries that are in no segment yet go with a direct write. This limits the bytes of one
  /// replica, and of all.
  static constexpr uint64_t kMaxReplicaBytes = 16u << 20;
  static constexpr uint64_t kMaxBytes = 32u << 20;

  explicit DirectWrites(SegmentFiler& filer) : filer_(filer) {}

  bool empty() const { return writes_.empty(); }
  bool has_room_for(const ReplicaLog& log) const;
  /// Starts the write of `log`, whose entries from `first` on belong to the group commit.
  Result<void> add(ReplicaLog& log, Index first);
  /// Each write is durable, or the disk had no room for it.
  bool is_done() const;
  /// Replaces the entries that are durable in segments by references. The others stay in `content`.
  /// Returns the bytes of the replaced entries.
  uint64_t finish(RoundContent& content, ReplicaTable& table);

 private:
  struct Write {
    Item item;
    std::vector<uint8_t> payload;
  };
  bool is_durable(const Write& write) const;

  SegmentFiler& filer_;
  std::vector<Write> writes_;
  uint64_t bytes_ = 0;
};

}  // namespace strandlog::store
