#include "broker/http/gateway.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <optional>
#include <utility>

namespace strandlog::http {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr milliseconds kInspectTimeout{3000};
constexpr milliseconds kOperationGrace{5000};
constexpr milliseconds kStalledAfter{30'000};
// Each task uses up ten times its CPU time of an allowance that grows with the clock.
constexpr int kTimePerWork = 10;
constexpr milliseconds kLargestAllowance{200};
// A request also costs the broker that it is forwarded to.
constexpr microseconds kSmallestCharge{500};

std::chrono::nanoseconds thread_cpu_time() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace

Gateway::Gateway() : wake_fd_(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) { CHECK(wake_fd_ >= 0); }

Gateway::~Gateway() { ::close(wake_fd_); }

void Gateway::attach() {
  last_turn_ = Clock::now();
  is_attached_ = true;
}

void Gateway::detach() {
  const std::lock_guard lock(mutex_);
  is_attached_ = false;
  tasks_.clear();
  running_.clear();
  changed_.notify_all();
}

bool Gateway::is_live() const {
  return !is_attached_ || Clock::now() < last_turn_.load() + kStalledAfter;
}

Error Gateway::why_unanswered() const {
  if (!is_attached_) return {Code::kStale, "the broker is starting or stopping"};
  return {Code::kTimeout, "the broker did not respond in time"};
}

void Gateway::enqueue(const void* owner, Task task) {
  tasks_.push_back({owner, std::move(task)});
  has_tasks_ = true;
  eventfd_write(wake_fd_, 1);
}

void Gateway::wait(std::unique_lock<std::mutex>& lock, const void* owner, milliseconds timeout,
                   const std::function<bool()>& is_done) {
  changed_.wait_for(lock, timeout, [&] { return is_done() || !is_attached_; });
  std::erase_if(tasks_, [owner](const Queued& queued) { return queued.owner == owner; });
}

Result<void> Gateway::inspect(const std::function<void(const broker::Inspector&)>& look) {
  return run([&](const Loop& loop) { look(loop.inspector); }, kInspectTimeout);
}

Result<void> Gateway::with_security(const std::function<void(broker::Security&)>& use) {
  return run([&](const Loop& loop) { use(loop.security); }, kInspectTimeout);
}

Result<void> Gateway::run(const Task& task, milliseconds timeout) {
  bool has_run = false;
  std::unique_lock lock(mutex_);
  enqueue(&has_run, [&](const Loop& loop) {
    task(loop);
    has_run = true;
    changed_.notify_all();
  });
  wait(lock, &has_run, timeout, [&] { return has_run; });
  if (has_run) return {};
  return why_unanswered();
}

Result<void> Gateway::run_operation(const Start& start, milliseconds timeout) {
  const auto is_done = std::make_shared<bool>(false);
  const auto begin = [&](const Loop& loop) {
    running_.push_back({start(loop.router), is_done});
    loop.client.exchange();  // the first handlers run inside the task, so that serve() charges them
  };
  TRY(run(begin, timeout));
  std::unique_lock lock(mutex_);
  wait(lock, is_done.get(), 3 * timeout + kOperationGrace, [&] { return *is_done; });
  if (*is_done) return {};
  return why_unanswered();
}

microseconds Gateway::serve(const Loop& loop) {
  const Clock::time_point now = Clock::now();
  last_turn_.store(now, std::memory_order_relaxed);
  const auto has_ended = [](const Running& one) { return one.task.is_done(); };
  if (!has_tasks_ && std::ranges::none_of(running_, has_ended)) return microseconds::max();
  const std::unique_lock lock(mutex_, std::try_to_lock);
  eventfd_t ignored = 0;
  eventfd_read(wake_fd_, &ignored);
  if (!lock.owns_lock()) return kSmallestCharge;
  for (const Running& one : running_) *one.is_done = has_ended(one);
  if (running_.remove_if(has_ended) > 0) changed_.notify_all();
  if (tasks_.empty()) {
    has_tasks_ = false;
    return microseconds::max();
  }
  if (now < rests_until_) return std::chrono::ceil<microseconds>(rests_until_ - now);
  const Task task = std::move(tasks_.front().task);
  tasks_.pop_front();
  const auto cpu_before = thread_cpu_time();
  task(loop);
  const auto charge = (thread_cpu_time() - cpu_before) * kTimePerWork;
  rests_until_ = std::max(rests_until_, now - kLargestAllowance) +
                 std::max<Clock::duration>(charge, kSmallestCharge);
  return microseconds::zero();
}

}  // namespace strandlog::http
