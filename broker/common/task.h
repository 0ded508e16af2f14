// Task: a coroutine that produces one value.
#pragma once

#include <coroutine>
#include <exception>
#include <optional>
#include <utility>

namespace strandlog::broker {

/// The coroutine starts when it is called, and runs until it has to wait. Destroying the Task
/// cancels it. At most one other coroutine may await it.
///
/// A reference parameter must outlive the Task.
template <class T>
class [[nodiscard]] Task {
 public:
  struct promise_type;
  using Handle = std::coroutine_handle<promise_type>;

  struct ResumeCaller : std::suspend_always {
    std::coroutine_handle<> await_suspend(Handle self) noexcept { return self.promise().caller; }
  };
  struct promise_type {
    promise_type() = default;  // keeps the coroutine's arguments from initializing the members
    Task get_return_object() { return Task(Handle::from_promise(*this)); }
    std::suspend_never initial_suspend() noexcept { return {}; }
    ResumeCaller final_suspend() noexcept { return {}; }
    void return_value(T result) { value.emplace(std::move(result)); }
    void unhandled_exception() { std::terminate(); }

    std::optional<T> value;
    std::coroutine_handle<> caller = std::noop_coroutine();
  };

  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  Task& operator=(Task&&) = delete;
  ~Task() {
    if (handle_) handle_.destroy();
  }

  bool is_done() const { return handle_.done(); }
  /// Requires is_done().
  T take() { return std::move(*handle_.promise().value); }

  /// Awaiting through this object keeps the compiler from copying the Task.
  struct Awaiter {
    Task& task;
    bool await_ready() const { return task.is_done(); }
    void await_suspend(std::coroutine_handle<> caller) { task.handle_.promise().caller = caller; }
    T await_resume() { return task.take(); }
  };
  Awaiter operator co_await() { return {*this}; }

 private:
  explicit Task(Handle handle) : handle_(handle) {}

  Handle handle_;
};

}  // namespace strandlog::broker
