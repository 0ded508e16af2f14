// Worker: runs computations outside the event loop.
#pragma once

#include <functional>

namespace strandlog::broker {

/// Used by the event loop's thread.
class Worker {
 public:
  virtual ~Worker() = default;
  /// Only while it is not busy. The caller must not touch what `work` uses until then. The worker
  /// wakes the event loop afterwards.
  virtual void start(std::function<void()> work) = 0;
  virtual bool is_busy() const = 0;
};

}  // namespace strandlog::broker
