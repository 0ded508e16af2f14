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
  return run([&](const Loop& loop) { look(loop.inspector); });
}

Result<void> Gateway::with_security(const std::function<void(broker::Security&)>& use) {
  return run([&](const Loop& loop) { use(loop.security); });
}

Result<void> Gateway::run(const Task& task) {
  bool has_run = false;
  std::unique_lock lock(mutex_);
  enqueue(&has_run, [&](const Loop& loop) {
    task(loop);
    has_run = true;
    changed_.notify_all();
  });
  wait(lock, &has_run, kInspectTimeout, [&] { return has_run; });
  if (has_run) return {};
  return why_unanswered();
}

std::vector<Gateway::Reply> Gateway::call(const broker::Principal& principal,
                                          std::vector<Call> calls, milliseconds timeout) {
  // A response may arrive after this function has returned.
  const auto slots = std::make_shared<std::vector<std::optional<Reply>>>(calls.size());
  std::unique_lock lock(mutex_);
  for (size_t i = 0; i < calls.size(); ++i) {
    enqueue(slots.get(), [&, i](const Loop& loop) {
      // The handler must run inside the task, so that serve() charges its CPU time.
      auto immediate =
          loop.client.send_now({calls[i].broker, std::move(calls[i].request), principal,
                                static_cast<uint32_t>(timeout.count()), std::move(calls[i].frames)},
                               [this, slots, i](Reply reply) {
                                 const std::lock_guard held(mutex_);
                                 (*slots)[i] = std::move(reply);
                                 changed_.notify_all();
                               });
      if (!immediate) return;
      (*slots)[i] = std::move(immediate);  // serve() holds the mutex
      changed_.notify_all();
    });
  }
  wait(lock, slots.get(), timeout, [&] {
    return std::ranges::all_of(*slots, [](const auto& slot) { return slot.has_value(); });
  });
  const Error why = why_unanswered();
  std::vector<Reply> replies(calls.size());
  for (size_t i = 0; i < calls.size(); ++i) {
    if (auto& slot = (*slots)[i]) {
      replies[i] = std::move(*slot);
    } else {
      replies[i].error = wire::WireError{why.code, why.text, {}, {}};
    }
  }
  return replies;
}

microseconds Gateway::serve(const Loop& loop) {
  const Clock::time_point now = Clock::now();
  last_turn_.store(now, std::memory_order_relaxed);
  if (!has_tasks_) return microseconds::max();
  const std::unique_lock lock(mutex_, std::try_to_lock);
  eventfd_t ignored = 0;
  eventfd_read(wake_fd_, &ignored);
  if (!lock.owns_lock()) return kSmallestCharge;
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
