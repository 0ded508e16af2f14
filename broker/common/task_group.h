// TaskGroup: runs coroutines a few at a time, and gives their results in order.
#pragma once

#include <functional>
#include <list>

#include "broker/common/async.h"

namespace strandlog::broker {

/// Tasks start only in next(), so a result that nobody has taken counts toward the limit.
/// Destroying the group cancels the running tasks, and the others never start.
template <class T = void>
class TaskGroup {
 public:
  explicit TaskGroup(size_t limit) : limit_(limit) {}

  /// `start` is destroyed after its call. It must call a coroutine, and not be one itself.
  void add(std::function<Async<T>()> start) { waiting_.push_back(std::move(start)); }
  size_t size() const { return waiting_.size() + running_.size(); }
  bool empty() const { return size() == 0; }

  /// The oldest task. Await it before the next call.
  Async<T> next() {
    for (; !waiting_.empty() && running_.size() < limit_; waiting_.pop_front())
      running_.push_back(waiting_.front()());
    CHECK(!running_.empty());
    Async<T> oldest = std::move(running_.front());
    running_.pop_front();
    return oldest;
  }

 private:
  const size_t limit_;
  std::list<std::function<Async<T>()>> waiting_;
  std::list<Async<T>> running_;
};

}  // namespace strandlog::broker
