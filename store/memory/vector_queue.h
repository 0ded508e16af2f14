// VectorQueue: a queue with random access that takes no memory while it is empty.
#pragma once

#include <cstddef>
#include <vector>

namespace strandlog::store {

/// An empty std::deque allocates about 600 bytes, which is too much for each of 100,000 logs.
/// Any change invalidates references.
template <class T>
class VectorQueue {
 public:
  bool empty() const { return size() == 0; }
  size_t size() const { return items_.size() - head_; }
  auto begin() const { return items_.begin() + static_cast<std::ptrdiff_t>(head_); }
  auto end() const { return items_.end(); }
  T& operator[](size_t position) { return items_[head_ + position]; }
  const T& operator[](size_t position) const { return items_[head_ + position]; }
  const T& front() const { return items_[head_]; }
  const T& back() const { return items_.back(); }

  void push_back(const T& item) { items_.push_back(item); }
  void pop_back() { items_.pop_back(); }
  /// Takes amortized constant time.
  void pop_front() {
    if (++head_ < size()) return;
    items_ = std::vector<T>(begin(), end());
    head_ = 0;
  }
  void clear() { *this = {}; }

 private:
  std::vector<T> items_;
  size_t head_ = 0;
};

}  // namespace strandlog::store
