// Scheduler: resumes coroutines on the event loop when what they wait for has happened.
#pragma once

#include <algorithm>
#include <coroutine>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/env.h"

namespace strandlog::broker {

/// A value may arrive from deep inside a handler. The coroutine that waits for it is resumed only
/// in run(), so it never re-enters that handler. The order is deterministic. The Scheduler must
/// outlive its Pending objects.
class Scheduler {
  struct Wait;
  using Timers = std::multimap<Time, std::weak_ptr<Wait>>;
  struct Wait {
    std::coroutine_handle<> waiter;
    std::optional<Timers::iterator> timer;  ///< nothing: the wait is over
  };

 public:
  /// `co_await` gives the value, or nothing at the deadline.
  template <class T>
  class Pending {
    struct State : Wait {
      std::optional<T> value;
    };

   public:
    Pending(Scheduler& scheduler, Time deadline)
        : scheduler_(scheduler), state_(std::make_shared<State>()) {
      state_->timer = scheduler.timers_.emplace(deadline, state_);
    }
    Pending(const Pending&) = delete;
    Pending& operator=(const Pending&) = delete;
    ~Pending() {
      if (state_->timer) scheduler_.timers_.erase(*state_->timer);
    }

    /// Delivers the value. It does nothing once the wait is over or this object is gone.
    std::function<void(T)> resolver() const {
      return [&scheduler = scheduler_, weak = std::weak_ptr(state_)](T value) {
        const auto state = weak.lock();
        if (!state || !state->timer) return;
        state->value = std::move(value);
        scheduler.end(state);
      };
    }

    bool is_over() const { return !state_->timer; }

    struct Awaiter {
      State& state;
      bool await_ready() const { return !state.timer; }
      void await_suspend(std::coroutine_handle<> waiter) { state.waiter = waiter; }
      std::optional<T> await_resume() { return std::move(state.value); }
    };
    Awaiter operator co_await() { return {*state_}; }

   private:
    Scheduler& scheduler_;
    std::shared_ptr<State> state_;
  };

  /// `co_await` waits until the condition holds. Each run() polls it, so there must be few. Prefer
  /// Pending where somebody can deliver a value.
  class Until {
   public:
    Until(Scheduler& scheduler, std::function<bool()> holds)
        : scheduler_(scheduler), holds_(std::move(holds)) {}
    Until(const Until&) = delete;
    Until& operator=(const Until&) = delete;
    ~Until() { std::erase(scheduler_.polled_, this); }

    struct Awaiter {
      Until& until;
      bool await_ready() const { return until.holds_(); }
      void await_suspend(std::coroutine_handle<> waiter) {
        until.waiter_ = waiter;
        until.scheduler_.polled_.push_back(&until);
      }
      void await_resume() {}
    };
    Awaiter operator co_await() { return {*this}; }

   private:
    friend class Scheduler;
    Scheduler& scheduler_;
    std::function<bool()> holds_;
    std::coroutine_handle<> waiter_;
  };

  /// Resumes every coroutine whose wait is over.
  void run(Time now) {
    while (!timers_.empty() && timers_.begin()->first <= now) end(timers_.begin()->second.lock());
    while (const std::coroutine_handle<> waiter = take_ready()) waiter.resume();
  }
  Time next_deadline() const {
    if (!ready_.empty()) return {};
    return timers_.empty() ? Time{INT64_MAX} : timers_.begin()->first;
  }

 private:
  void end(const std::shared_ptr<Wait>& wait) {
    timers_.erase(*std::exchange(wait->timer, std::nullopt));
    if (wait->waiter) ready_.push_back(wait);
  }
  std::coroutine_handle<> take_ready() {
    while (!ready_.empty()) {
      const auto wait = ready_.front().lock();
      ready_.pop_front();
      if (wait) return wait->waiter;
    }
    const auto over = std::ranges::find_if(polled_, [](const Until* one) { return one->holds_(); });
    if (over == polled_.end()) return nullptr;
    const std::coroutine_handle<> waiter = (*over)->waiter_;
    polled_.erase(over);
    return waiter;
  }

  Timers timers_;
  std::deque<std::weak_ptr<Wait>> ready_;
  std::vector<Until*> polled_;
};

}  // namespace strandlog::broker
