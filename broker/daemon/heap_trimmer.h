// HeapTrimmer: returns the free pages of the heap to the system at an interval.
#pragma once

#include <chrono>
#include <future>
#include <thread>

namespace strandlog::broker {

/// glibc shrinks an arena only from its end. Without this, a few long-lived allocations keep the
/// pages of every burst resident, and the process grows with each new peak.
class HeapTrimmer {
 public:
  /// A trim locks one arena at a time, and pages that are used again must be cleared again.
  static constexpr std::chrono::seconds kInterval{30};

  explicit HeapTrimmer(std::chrono::milliseconds interval = kInterval);
  HeapTrimmer(const HeapTrimmer&) = delete;
  HeapTrimmer& operator=(const HeapTrimmer&) = delete;
  ~HeapTrimmer();

 private:
  std::promise<void> stop_;
  std::thread thread_;
};

}  // namespace strandlog::broker
