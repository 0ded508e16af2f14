// Gateway: the only way from the HTTP threads to the event loop.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <vector>

#include "base/metrics.h"
#include "broker/catalog/catalog.h"
#include "broker/common/internal_client.h"
#include "broker/security/security.h"

namespace strandlog::broker {
class Inspector;
}

namespace strandlog::http {

/// HTTP threads queue small tasks and wait. The event loop runs one task between two turns, and
/// spends a tenth of its time on tasks at most, after a burst of 20 ms.
class Gateway {
 public:
  using Clock = std::chrono::steady_clock;
  using Reply = broker::Outcome<wire::AnswerBody>;
  struct Call {
    BrokerId broker;  ///< 0: this one
    wire::RequestBody request;
    std::vector<Bytes> frames = {};
  };
  /// What tasks can use.
  struct Loop {
    const broker::Inspector& inspector;
    broker::InternalClient& client;
    broker::Security& security;
  };

  Gateway();
  ~Gateway();
  Gateway(const Gateway&) = delete;
  Gateway& operator=(const Gateway&) = delete;

  // ---- HTTP threads
  /// Sends all requests, and waits for their responses up to `timeout`.
  std::vector<Reply> call(const broker::Principal& principal, std::vector<Call> calls,
                          std::chrono::milliseconds timeout);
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

  Result<void> run(const Task& task);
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
  std::deque<Queued> tasks_;  ///< each waiting thread has at most one task per broker
};

}  // namespace strandlog::http
