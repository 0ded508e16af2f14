// Gate: a lock and its condition, which a signal handler can notify.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>

namespace strandlog::client {

/// In a simulation, a thread that waits lets the others run.
class Turns {
 public:
  virtual ~Turns() = default;
  /// Until `ready`, or the time is over (then false).
  virtual bool wait_ms(int64_t ms, const std::function<bool()>& ready) = 0;
};

/// A condition variable is not async-signal-safe, so this waits on a futex. The futexes are a fixed
/// table, which lets notify_every_gate() work without a lock.
class Gate {
 public:
  /// `turns`: as Runtime::turns().
  explicit Gate(Turns* turns = nullptr);

  /// Runs `body` under the lock.
  template <class Body>
  auto with(Body&& body) {
    const std::lock_guard lock(mutex_);
    return body();
  }
  /// Waits until `ready`, which runs under the lock, or until the time is over (then false).
  bool wait_ms(int64_t ms, const std::function<bool()>& ready);
  void wait(const std::function<bool()>& ready);

  // These are async-signal-safe. Call them after a change under the lock, or of an atomic.
  void notify() { futex_.wake(); }
  static void notify_every_gate();

 private:
  struct alignas(64) Futex {
    std::atomic<uint32_t> changes{0};
    std::atomic<uint32_t> waiters{0};
    void wake();
  };
  static Futex& futex_at(size_t index);

  std::mutex mutex_;
  Futex& futex_;
  Turns* turns_;
};

}  // namespace strandlog::client
