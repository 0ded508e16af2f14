// KeyMap: the position of the latest record of each key, in a fixed amount of memory.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace strandlog::broker {

/// 88 bits of a key's SHA-256.
struct KeyHash {
  uint64_t high = 0;
  uint32_t low = 0;  ///< 24 bits
};

/// The map tracks only the keys whose hashes lie in its current range. When it fills, it halves the
/// range. So any number of keys takes the same memory, and more scans of the log.
class KeyMap {
 public:
  static constexpr uint64_t kMaxPosition = (uint64_t{1} << 40) - 2;

  /// Takes at most `max_bytes`, and less if `max_keys` need less.
  KeyMap(uint64_t max_bytes, uint64_t max_keys);

  /// Returns the key's previous position. A key outside the range changes nothing.
  std::optional<uint64_t> put(KeyHash key, uint64_t position);
  bool contains(KeyHash key) const;
  /// Starts to load the key's slot into the processor's cache.
  void prefetch(KeyHash key) const { __builtin_prefetch(&slots_[home_of(key)]); }
  bool has_next_range() const { return last_ != UINT64_MAX; }
  /// Empties the map and moves on to the next hashes. Only if there is a next range.
  void next_range();

 private:
  struct Slot {
    uint64_t high = 0;
    uint64_t low : 24 = 0;
    uint64_t position_after : 40 = 0;  ///< 0: the slot is free
  };

  bool is_in_range(uint64_t high) const { return high >= first_ && high <= last_; }
  /// The range fixes the hash's upper bits, so its lower bits choose the slot.
  size_t home_of(KeyHash key) const { return ((key.high & UINT32_MAX) * slots_.size()) >> 32; }
  /// The key's slot, or the free one where it belongs.
  size_t find(KeyHash key) const;
  void halve_range();

  std::vector<Slot> slots_;
  size_t capacity_;
  size_t size_ = 0;
  uint64_t first_ = 0, last_ = UINT64_MAX;
};

}  // namespace strandlog::broker
