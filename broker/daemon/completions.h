// Completions: passes results from other threads to callbacks on the event loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

namespace strandlog::broker {

template <class Value>
class Completions {
 public:
  using Done = std::function<void(Value)>;

  /// On the event loop. Returns the ID for `complete`.
  uint64_t expect(Done done) {
    waiting_[++last_id_] = std::move(done);
    return last_id_;
  }

  /// On any thread, once for each ID.
  void complete(uint64_t id, Value value) {
    const std::lock_guard lock(mutex_);
    ended_.emplace_back(id, std::move(value));
  }

  /// On the event loop. It runs the callbacks.
  void poll() {
    if (waiting_.empty()) return;
    std::unique_lock lock(mutex_);
    auto ended = std::exchange(ended_, {});
    lock.unlock();
    for (auto& [id, value] : ended) waiting_.extract(id).mapped()(std::move(value));
  }

 private:
  uint64_t last_id_ = 0;
  std::map<uint64_t, Done> waiting_;
  std::mutex mutex_;
  std::vector<std::pair<uint64_t, Value>> ended_;  ///< under the mutex
};

}  // namespace strandlog::broker
