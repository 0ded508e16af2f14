// Finds entries by their checksums, in bytes whose structure is lost.
#pragma once

#include <algorithm>
#include <functional>
#include <map>

#include "base/endian.h"
#include "base/entry.h"

namespace strandlog::store {

/// Calls `take` where an entry may begin. It returns how many bytes it has taken.
template <class Take>
void for_each_possible_entry(ByteView bytes, const Take& take) {
  constexpr uint8_t kFirstByte = EntryHeader::kMagic & 0xff;
  while (true) {
    bytes = {std::ranges::find(bytes, kFirstByte), bytes.end()};
    if (bytes.size() < kEntryHeaderBytes) return;
    const bool has_magic = load_le<uint16_t>(bytes.data()) == EntryHeader::kMagic;
    bytes = bytes.subspan(std::max<size_t>(has_magic ? take(bytes) : 0, 1));
  }
}

/// One pass over the bytes serves any number of Raft groups.
class EntryFinder {
 public:
  using Take = std::function<void(const EntryView&)>;

  /// `take` gets each intact entry of the group.
  void add(const GroupId& group, Take take);
  bool empty() const { return by_key_.empty(); }
  void search(ByteView bytes) const;

 private:
  std::multimap<uint32_t, std::pair<GroupId, Take>> by_key_;
};

}  // namespace strandlog::store
