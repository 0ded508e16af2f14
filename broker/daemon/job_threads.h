// JobThreads: the JobPool of a real broker, and the threads of its other workers.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "broker/common/job_pool.h"

namespace strandlog::broker {

class JobThreads : public JobPool {
 public:
  /// A nice value with which the threads do not crowd out the event loop.
  static constexpr int kLowPriority = 10;

  /// The threads call `wake` after each job.
  JobThreads(size_t count, std::function<void()> wake, const char* name = "worker", int nice = 0);
  /// Waits for the running jobs, and drops the others.
  ~JobThreads() override;

  void submit(std::function<void()> job) override;

 private:
  void run(int nice);

  const std::function<void()> wake_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> jobs_;
  bool is_stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace strandlog::broker
