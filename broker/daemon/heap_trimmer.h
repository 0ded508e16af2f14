// HeapTrimmer: lets malloc keep freed memory, and returns it to the system at an interval.
#pragma once

#include <chrono>
#include <future>
#include <thread>

namespace strandlog::broker {

/// Requests and frames are allocated and freed at the rate of the traffic. With glibc's thresholds,
/// the kernel would take their pages back, and clear them again for the next ones. With higher
/// thresholds alone, each arena would stay at its peak, and the process would grow with each new
/// one.
///
/// The thresholds belong to the process, so it has at most one HeapTrimmer.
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
