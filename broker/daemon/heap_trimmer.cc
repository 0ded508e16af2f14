#include "broker/daemon/heap_trimmer.h"

#include <malloc.h>

#include "base/background_thread.h"

namespace strandlog::broker {

HeapTrimmer::HeapTrimmer(std::chrono::milliseconds interval)
    : thread_(background_thread("heap-trimmer", [interval, stopped = stop_.get_future()] {
        while (stopped.wait_for(interval) == std::future_status::timeout) ::malloc_trim(0);
      })) {}

HeapTrimmer::~HeapTrimmer() {
  stop_.set_value();
  thread_.join();
}

}  // namespace strandlog::broker
