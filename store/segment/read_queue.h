// ReadQueue: the order in which waiting reads go to the disk.
#pragma once

#include <algorithm>
#include <array>
#include <deque>
#include <optional>

#include "store/store.h"

namespace strandlog::store {

/// While several classes wait, they share the bytes in the ratio 4 : 2 : 1, in the order of
/// ReadClass. A class saves no credit while it has nothing to read.
class ReadQueue {
 public:
  /// A read that `has_begun` continues before the others of its class, because it holds memory.
  void push(ReadClass read_class, uint64_t ticket, uint64_t bytes, bool has_begun) {
    const auto number = static_cast<size_t>(read_class);
    Class& own = classes_[number];
    if (own.waiting.empty()) own.served = std::max(own.served, served_);
    const Waiting read{ticket, std::max(bytes, kLeastCost) << number};
    own.waiting.insert(has_begun ? own.waiting.begin() : own.waiting.end(), read);
  }

  std::optional<uint64_t> pop() {
    Class* next = nullptr;
    for (Class& one : classes_) {
      if (!one.waiting.empty() && (next == nullptr || one.served < next->served)) next = &one;
    }
    if (next == nullptr) return std::nullopt;
    const Waiting read = next->waiting.front();
    next->waiting.pop_front();
    served_ = next->served;
    next->served += read.cost;
    return read.ticket;
  }

 private:
  static constexpr uint64_t kLeastCost = 64u << 10;  // a short read costs an operation too
  struct Waiting {
    uint64_t ticket;
    uint64_t cost;
  };
  struct Class {
    std::deque<Waiting> waiting;
    uint64_t served = 0;  ///< the sum of its costs
  };

  std::array<Class, kReadClasses> classes_;
  uint64_t served_ = 0;  ///< of the class of the last read, before that read
};

}  // namespace strandlog::store
