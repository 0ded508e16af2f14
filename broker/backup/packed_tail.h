// PackedTail: the entries of a partition that only packs have. Pure.
#pragma once

#include "store/archive/layout.h"

namespace strandlog::broker {

/// Each restore point lists all slices. To keep them few, the next slice replaces seven of equal
/// level, as a counter carries. So an entry is uploaded about four times, until it gets an object
/// in its partition's folder.
class PackedTail {
 public:
  static constexpr size_t kFanIn = 8;
  static constexpr uint64_t kMinClaims = 256;

  const std::vector<store::LogObject>& slices() const { return slices_; }
  bool empty() const { return slices_.empty(); }
  /// Drops the slices that the next one replaces. That one must begin where the rest ends.
  void begin_slice();
  void end_slice(const store::LogObject& slice);
  /// It keeps packs from expiring, and should become an object. Partitions reach that age at
  /// different times.
  bool is_old(uint64_t claim, const GroupId& group) const;

 private:
  std::vector<store::LogObject> slices_;
  uint64_t count_ = 0;  ///< of all slices so far; its digits count those of each level
  uint64_t first_claim_ = UINT64_MAX;
};

}  // namespace strandlog::broker
