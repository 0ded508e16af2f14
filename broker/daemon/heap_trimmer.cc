#include "broker/daemon/heap_trimmer.h"

#include <malloc.h>

#include "base/background_thread.h"

namespace strandlog::broker {
namespace {

constexpr int kMmapThresholdBytes = 4 << 20;
constexpr int kTrimThresholdBytes = 16 << 20;
constexpr int kLowTrimThresholdBytes = 128 << 10;  // glibc's default

// malloc_trim() skips the free end of every arena but the main one. Only a free() shortens such an
// arena, and only if that end exceeds the threshold. So the threshold is low for a part of the
// time.
void trim_until(const std::future<void>& stopped, std::chrono::microseconds interval) {
  const auto low_time = interval / 30;
  while (stopped.wait_for(interval - low_time) == std::future_status::timeout) {
    ::malloc_trim(0);
    ::mallopt(M_TRIM_THRESHOLD, kLowTrimThresholdBytes);
    stopped.wait_for(low_time);
    ::mallopt(M_TRIM_THRESHOLD, kTrimThresholdBytes);
  }
}

}  // namespace

HeapTrimmer::HeapTrimmer(std::chrono::milliseconds interval) {
  ::mallopt(M_MMAP_THRESHOLD, kMmapThresholdBytes);
  ::mallopt(M_TRIM_THRESHOLD, kTrimThresholdBytes);
  thread_ = background_thread(
      "heap-trimmer", [interval, stopped = stop_.get_future()] { trim_until(stopped, interval); });
}

HeapTrimmer::~HeapTrimmer() {
  stop_.set_value();
  thread_.join();
}

}  // namespace strandlog::broker
