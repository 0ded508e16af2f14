#include "broker/compaction/key_map.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {
constexpr uint64_t kLeastSlots = 16;
}  // namespace

KeyMap::KeyMap(uint64_t max_bytes, uint64_t max_keys)
    : slots_(std::max(std::min(max_bytes / sizeof(Slot), std::min(max_keys, max_bytes) * 2),
                      kLeastSlots)),
      capacity_(slots_.size() / 8 * 7) {}

size_t KeyMap::find(KeyHash key) const {
  size_t at = home_of(key);
  while (slots_[at].position_after != 0 &&
         (slots_[at].high != key.high || slots_[at].low != key.low))
    at = at + 1 == slots_.size() ? 0 : at + 1;
  return at;
}

std::optional<uint64_t> KeyMap::put(KeyHash key, uint64_t position) {
  while (size_ >= capacity_) halve_range();
  if (!is_in_range(key.high)) return std::nullopt;
  Slot& slot = slots_[find(key)];
  const uint64_t before = slot.position_after;
  slot.high = key.high;
  slot.low = key.low & 0xffffff;
  slot.position_after = (position + 1) & (kMaxPosition + 1);
  if (before != 0) return before - 1;
  ++size_;
  return std::nullopt;
}

bool KeyMap::contains(KeyHash key) const {
  return is_in_range(key.high) && slots_[find(key)].position_after != 0;
}

// Beginning at a free slot, every key moves only to a slot that has had its turn.
void KeyMap::halve_range() {
  last_ = first_ + (last_ - first_) / 2;
  size_t start = 0;
  while (slots_[start].position_after != 0) ++start;
  for (size_t i = 1; i < slots_.size(); ++i) {
    const Slot slot = std::exchange(slots_[(start + i) % slots_.size()], Slot{});
    if (slot.position_after == 0) continue;
    if (is_in_range(slot.high)) {
      slots_[find({slot.high, static_cast<uint32_t>(slot.low)})] = slot;
    } else {
      --size_;
    }
  }
}

void KeyMap::next_range() {
  // Hashes are uniform, so the last range tells which width nearly fills the map.
  const double width = static_cast<double>(last_ - first_) * 0.95 * static_cast<double>(capacity_) /
                       static_cast<double>(size_ + 1);
  first_ = last_ + 1;
  last_ = width >= static_cast<double>(UINT64_MAX - first_) ? UINT64_MAX
                                                            : first_ + static_cast<uint64_t>(width);
  std::fill(slots_.begin(), slots_.end(), Slot{});
  size_ = 0;
}

}  // namespace strandlog::broker
