// WorkerThread: the Worker of a real broker.
#pragma once

#include <atomic>
#include <utility>

#include "broker/compaction/worker.h"
#include "broker/daemon/job_threads.h"

namespace strandlog::broker {

/// Its thread has a low scheduling priority.
class WorkerThread : public Worker {
 public:
  explicit WorkerThread(std::function<void()> wake)
      : thread_(1, std::move(wake), "compaction", JobThreads::kLowPriority) {}

  void start(std::function<void()> work) override {
    is_busy_ = true;
    thread_.submit([this, owned = std::move(work)]() mutable {
      std::exchange(owned, {})();  // frees what it has captured before the caller resumes
      is_busy_ = false;
    });
  }
  bool is_busy() const override { return is_busy_; }

 private:
  std::atomic<bool> is_busy_ = false;
  JobThreads thread_;
};

}  // namespace strandlog::broker
