// WriteCosts: learns from a disk's completed writes when a direct write is worth its flush.
#pragma once

#include <algorithm>

#include "base/env.h"

namespace strandlog::store {

/// The journal writes each byte a second time. A direct write needs more flushes instead. It wins
/// from the number of bytes that the disk writes in the time of those flushes. A disk that is
/// saturated or throttled takes longer for its bytes, so that number falls.
class WriteCosts {
 public:
  static constexpr uint64_t kMinThreshold = 32u << 10, kMaxThreshold = 4u << 20;
  static constexpr uint64_t kFirstThreshold = 64u << 10;  ///< until both costs are known

  void add(DiskOp::Lane lane, uint64_t bytes, uint64_t busy_us) {
    const bool is_journal = lane == DiskOp::Lane::kJournal;
    // The background lane also waits for the processor, because of its low priority.
    if (busy_us == 0 || (!is_journal && lane < DiskOp::Lane::kDirect)) return;
    const auto us = static_cast<double>(busy_us), size = static_cast<double>(bytes);
    // Most flushes of a busy disk wait behind other writes. The fastest show their own cost.
    if (is_journal && (bytes < kMinThreshold || us < flush_us_))
      flush_us_ = flush_us_ == 0 ? us : std::min(us, flush_us_ * kFlushDrift);
    if (bytes < kMinThreshold) return;
    const double kept = kWindowBytes / (kWindowBytes + size);
    bytes_ = bytes_ * kept + size;
    transfer_us_ = transfer_us_ * kept + std::max(us - (is_journal ? flush_us_ : direct_us()), 1.0);
  }

  uint64_t threshold() const {
    if (flush_us_ == 0 || bytes_ == 0) return kFirstThreshold;
    const double even = bytes_ / transfer_us_ * direct_us();
    return static_cast<uint64_t>(std::clamp<double>(even, kMinThreshold, kMaxThreshold));
  }

 private:
  /// What a direct write takes whatever its size. If that counted as transfer time, small direct
  /// writes would make the disk look slow, and so cause more of them.
  double direct_us() const { return kFlushes * flush_us_ + kProcessorUs; }

  static constexpr double kFlushes = 2;        // a segment grows, so its metadata is flushed too
  static constexpr double kProcessorUs = 300;  // the hand-offs, and the file system's allocation
  static constexpr double kFlushDrift = 1.002;
  static constexpr double kWindowBytes = 32u << 20;

  double flush_us_ = 0;
  double bytes_ = 0, transfer_us_ = 0;  ///< of recent large writes
};

}  // namespace strandlog::store
