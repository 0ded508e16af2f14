// PointerIndex: finds objects that another container owns, by their ID.
#pragma once

#include <bit>
#include <utility>
#include <vector>

#include "base/ids.h"

namespace strandlog {

/// An open-addressing hash table, so a lookup usually reads one cache line. It cannot be iterated,
/// so its order cannot affect the simulator. Clients must not be able to choose the stored keys.
template <class Key, class T>
class PointerIndex {
 public:
  /// Null if the key is unknown.
  T* find(const Key& key) const { return slots_[place_of(key)].object; }

  void set(const Key& key, T& object) {
    Slot& slot = slots_[place_of(key)];
    if (slot.object == nullptr) ++size_;
    slot = {key, &object};
    if (2 * size_ > slots_.size()) resize(2 * slots_.size());
  }

  void erase(const Key& key) {
    size_t place = place_of(key);
    if (std::exchange(slots_[place], {}).object == nullptr) return;
    // The following entries may have been displaced past the one that is gone.
    for (place = after(place); slots_[place].object != nullptr; place = after(place))
      put(std::exchange(slots_[place], {}));
    if (8 * --size_ < slots_.size() && slots_.size() > kMinSlots) resize(slots_.size() / 2);
  }

 private:
  static constexpr size_t kMinSlots = 16;
  struct Slot {
    Key key = {};
    T* object = nullptr;
  };

  size_t after(size_t place) const { return (place + 1) & (slots_.size() - 1); }
  /// The key's slot, or the free one that it would get.
  size_t place_of(const Key& key) const {
    constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
    size_t place = (std::hash<Key>{}(key)*kGoldenRatio) >> std::countl_zero(slots_.size() - 1);
    while (slots_[place].object != nullptr && slots_[place].key != key) place = after(place);
    return place;
  }
  void put(const Slot& slot) { slots_[place_of(slot.key)] = slot; }
  void resize(size_t count) {
    for (const Slot& slot : std::exchange(slots_, std::vector<Slot>(count))) {
      if (slot.object != nullptr) put(slot);
    }
  }

  std::vector<Slot> slots_ = std::vector<Slot>(kMinSlots);  ///< a power of two, at most half full
  size_t size_ = 0;
};

}  // namespace strandlog
