// WorkerThread: the Worker of a real broker.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "broker/compaction/worker.h"

namespace strandlog::broker {

/// Its thread has a low scheduling priority.
class WorkerThread : public Worker {
 public:
  explicit WorkerThread(std::function<void()> wake);
  ~WorkerThread() override;

  void start(std::function<void()> work) override;
  bool is_busy() const override { return is_busy_; }

 private:
  void run();

  const std::function<void()> wake_;
  std::atomic<bool> is_busy_ = false;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_stopping_ = false;
  std::function<void()> work_;
  std::thread thread_;
};

}  // namespace strandlog::broker
