// Gateway: the only way from the HTTP threads to the event loop.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <vector>

#include "base/metrics.h"
#include "broker/catalog/catalog.h"
#include "broker/security/security.h"
#include "broker/view/router.h"

namespace strandlog::broker {
class Inspector;
}

namespace strandlog::http {

/// HTTP threads queue small tasks and wait. The event loop runs one task between two turns, and
/// spends a tenth of its time on tasks at most, after a burst of 20 ms.
class Gateway {
 public:
  using Clock = std::chrono::steady_clock;
  /// It must call a coroutine, and own all that this uses: the coroutine may outlive its caller.
  using Start = std::function<broker::Async<>(const broker::Router&)>;
  /// What tasks can use.
  struct Loop {
    const broker::Inspector& inspector;
    broker::InternalClient& client;
    const broker::Router& router;
    broker::Security& security;
  };

  Gateway();
  ~Gateway();
  Gateway(const Gateway&) = delete;
  Gateway& operator=(const Gateway&) = delete;

  // ---- HTTP threads
  /// Waits up to `timeout` for the operation to start on the event loop. Its steps have their own
  /// deadlines, and it waits for three such steps and 5 s. After kTimeout, it may still be running.
  Result<void> run_operation(const Start& start, std::chrono::milliseconds timeout);
  /// Runs `look` on the event loop. After an error it has not run, and never will.
  Result<void> inspect(const std::function<void(const broker::Inspector&)>& look);
  /// Like inspect(), for logins and permissions.
  Result<void> with_security(const std::function<void(broker::Security&)>& use);
  /// False if an event loop is attached and has not made a turn for 30 s.
  bool is_live() const;

  // ---- the event loop
  /// While no loop is attached, every call fails at once.
  void attach();
  void detach();
  /// Readable when a task has arrived.
  int wake_fd() const { return wake_fd_; }
  /// Call it after every turn. Returns the longest time that the loop may wait before the next.
  std::chrono::microseconds serve(const Loop& loop);

 private:
  /// Runs with the mutex held.
  using Task = std::function<void(const Loop&)>;
  struct Queued {
    const void* owner;
    Task task;
  };

  struct Running {
    broker::Async<> task;
    std::shared_ptr<bool> is_done;  ///< under the mutex
  };

  Result<void> run(const Task& task, std::chrono::milliseconds timeout);
  void enqueue(const void* owner, Task task);
  /// Waits until `is_done`, and then removes the owner's tasks that have not run.
  void wait(std::unique_lock<std::mutex>& lock, const void* owner,
            std::chrono::milliseconds timeout, const std::function<bool()>& is_done);
  Error why_unanswered() const;

  const int wake_fd_;
  std::atomic<bool> is_attached_ = false;
  std::atomic<bool> has_tasks_ = false;
  std::atomic<Clock::time_point> last_turn_;
  Clock::time_point rests_until_;  ///< of the loop's thread
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Queued> tasks_;    ///< each waiting thread has one
  std::list<Running> running_;  ///< of the loop's thread
};

}  // namespace strandlog::http
