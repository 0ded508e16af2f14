// EventHeap: the pending events of a Schedule, the earliest first.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <tuple>
#include <vector>

#include "base/env.h"

namespace strandlog::sim {

/// The heap has only the keys, so that sifting moves little memory and allocates none.
class EventHeap {
 public:
  /// The time, a random number that breaks ties, and a unique number.
  using Key = std::tuple<Time, uint64_t, uint64_t>;

  void push(const Key& key, std::function<void()> action) {
    if (free_slots_.empty()) {
      free_slots_.push_back(actions_.size());
      actions_.emplace_back();
    }
    const size_t slot = free_slots_.back();
    free_slots_.pop_back();
    actions_[slot] = std::move(action);
    heap_.push_back({key, slot});
    std::push_heap(heap_.begin(), heap_.end(), IsLater());
  }

  bool empty() const { return heap_.empty(); }
  /// These two require an event.
  Time next_time() const { return std::get<0>(heap_.front().key); }
  std::function<void()> pop() {
    std::pop_heap(heap_.begin(), heap_.end(), IsLater());
    const size_t slot = heap_.back().slot;
    heap_.pop_back();
    free_slots_.push_back(slot);
    return std::move(actions_[slot]);
  }

 private:
  struct Event {
    Key key;
    size_t slot = 0;  ///< in actions_
  };
  struct IsLater {
    bool operator()(const Event& a, const Event& b) const { return b.key < a.key; }
  };

  std::vector<Event> heap_;
  std::vector<std::function<void()>> actions_;
  std::vector<size_t> free_slots_;
};

}  // namespace strandlog::sim
