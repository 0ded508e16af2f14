// Walks over entries that the store has read and verified.
#pragma once

#include <vector>

#include "base/endian.h"
#include "base/entry.h"

namespace strandlog::broker {

/// Calls `visit` for each entry that the store has read, until it returns false. The store has
/// verified the entries.
template <class Visit>
void for_each_entry(const std::vector<Bytes>& pieces, const GroupId& group, Visit visit) {
  for (const Bytes& piece : pieces) {
    for (ByteView rest = piece; !rest.empty();) {
      const EntryHeader header = decode_entry_header(rest, group).value();
      const ByteView whole = rest.first(kEntryHeaderBytes + header.body_bytes);
      if (!visit(EntryView{header, whole.subspan(kEntryHeaderBytes), whole})) return;
      rest = rest.subspan(whole.size());
    }
  }
}

/// Slices of `pieces` with the entries that `wants` accepts. It gets the kind of each, in order.
template <class Predicate>
std::vector<Bytes> select_entries(const std::vector<Bytes>& pieces, Predicate wants) {
  std::vector<Bytes> selected;
  for (const Bytes& piece : pieces) {
    size_t begin = 0;
    for (size_t at = 0; at < piece.size();) {
      const size_t end =
          at + kEntryHeaderBytes + load_le<uint32_t>(piece.data() + at + kEntryAtBodyBytes);
      if (!wants(static_cast<EntryKind>(piece.data()[at + kEntryAtKind]))) {
        if (at > begin) selected.push_back(piece.slice(begin, at - begin));
        begin = end;
      }
      at = end;
    }
    if (begin < piece.size()) selected.push_back(piece.slice(begin, piece.size() - begin));
  }
  return selected;
}

}  // namespace strandlog::broker
