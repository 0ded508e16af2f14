#include "store/format/entry_finder.h"

#include <array>

#include "base/crc32c.h"

namespace strandlog::store {
namespace {

constexpr size_t kEntryCrcAt = 8;

/// A CRC is linear. So the difference between a header's CRC and the one that it would have in the
/// nil group depends only on its group, and finds that among any number of them.
uint32_t group_key_of(ByteView header) {
  std::array<uint8_t, sizeof(GroupId::bytes) + kEntryHeaderBytes> covered{};
  uint8_t* copy = covered.data() + sizeof(GroupId::bytes);
  std::ranges::copy(header.first(kEntryHeaderBytes), copy);
  store_le<uint32_t>(copy + kEntryCrcAt, 0);
  return crc32c(covered) ^ load_le<uint32_t>(header.data() + kEntryCrcAt);
}

}  // namespace

void EntryFinder::add(const GroupId& group, Take take) {
  std::array<uint8_t, kEntryHeaderBytes> header{};
  encode_entry_header({}, group, header);
  by_key_.emplace(group_key_of(header), std::pair(group, std::move(take)));
}

void EntryFinder::search(ByteView bytes) const {
  for_each_possible_entry(bytes, [this](ByteView rest) {
    size_t taken = 0;
    for (auto [at, end] = by_key_.equal_range(group_key_of(rest)); at != end; ++at) {
      const auto& [group, take] = at->second;
      const auto entry = decode_entry(rest, group);
      if (!entry.ok()) continue;
      take(*entry);
      taken = entry->whole.size();
    }
    return taken;
  });
}

}  // namespace strandlog::store
