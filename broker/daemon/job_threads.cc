#include "broker/daemon/job_threads.h"

#include <sys/resource.h>
#include <unistd.h>

#include <utility>

#include "base/background_thread.h"

namespace strandlog::broker {

JobThreads::JobThreads(size_t count, std::function<void()> wake, const char* name, int nice)
    : wake_(std::move(wake)) {
  while (threads_.size() < count)
    threads_.push_back(background_thread(name, [this, nice] { run(nice); }));
}

JobThreads::~JobThreads() {
  std::unique_lock lock(mutex_);
  is_stopping_ = true;
  lock.unlock();
  changed_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void JobThreads::submit(std::function<void()> job) {
  std::unique_lock lock(mutex_);
  jobs_.push_back(std::move(job));
  lock.unlock();
  changed_.notify_one();
}

void JobThreads::run(int nice) {
  if (nice != 0) setpriority(PRIO_PROCESS, static_cast<id_t>(gettid()), nice);
  for (;;) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return is_stopping_ || !jobs_.empty(); });
    if (is_stopping_) return;
    const auto job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    job();
    wake_();
  }
}

}  // namespace strandlog::broker
