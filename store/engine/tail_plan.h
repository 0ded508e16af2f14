// TailPlan: which entries a checkpoint carries itself, instead of writing them to segments.
#pragma once

#include "store/memory/replica_table.h"

namespace strandlog::store {

/// The tails must not make a checkpoint longer than a journal file, because a full disk has only
/// such spare files. The longest tails go to their segments first, in whole pages if they can.
class TailPlan {
 public:
  /// Carries nothing.
  TailPlan() = default;
  /// `file_bytes` is what one journal file holds.
  TailPlan(const ReplicaTable& table, const StoreOptions& options, uint64_t file_bytes);

  /// The last entry up to `last` that must be in a segment. The later ones count as carried.
  Index take(const ReplicaLog& log, Index last);

 private:
  uint64_t short_limit_ = 0;
  uint64_t longest_ = 0;  ///< that is carried whole
  uint64_t room_ = 0;     ///< left in the checkpoint
  uint64_t spare_ = 0;    ///< of that, what the tails up to `longest_` do not need
};

}  // namespace strandlog::store
