// ReadPacer: keeps reads below the disk's bandwidth while acknowledgements wait for writes.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace strandlog::store {

/// A cloud volume has one queue and one bandwidth, so a write waits for the reads before it.
/// on_write() is for any thread, and the rest for the thread that reads. Times are microseconds.
class ReadPacer {
 public:
  /// A paced read goes in pieces of this size.
  static constexpr uint64_t kPieceBytes = 256u << 10;

  void on_write(int64_t now) { writes_until_.store(now + kWriteWindow, std::memory_order_relaxed); }
  void on_read(uint64_t bytes, int64_t busy) {
    const double kept = kWindowBytes / (kWindowBytes + static_cast<double>(bytes));
    bytes_ = bytes_ * kept + static_cast<double>(bytes);
    busy_ = busy_ * kept + static_cast<double>(busy);
  }

  /// False while nobody writes, and if reads are so fast that they delay no write for long.
  bool paces(int64_t now) const {
    return now < writes_until_.load(std::memory_order_relaxed) && bytes_ < busy_ * kFastBandwidth;
  }
  /// The pause after a piece. It leaves a fifth of the disk's time to the writes.
  static int64_t pause_after(int64_t busy) { return std::min(busy / 4, kLongestPause); }

 private:
  static constexpr int64_t kWriteWindow = 1'000'000;
  static constexpr int64_t kLongestPause = 20'000;
  static constexpr double kFastBandwidth = 400;  // MB/s
  static constexpr double kWindowBytes = 16u << 20;

  std::atomic<int64_t> writes_until_{INT64_MIN};
  double bytes_ = 0, busy_ = 0;  ///< of recent reads
};

}  // namespace strandlog::store
