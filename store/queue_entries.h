// QueueEntries: where a log keeps the delivery state of its queues.
#pragma once

#include <algorithm>
#include <vector>

#include "base/entry.h"

namespace strandlog::store {

/// Lists the entries from the second-newest snapshot on. A leader appends a snapshot only after the
/// previous one is committed, so a truncation leaves one of the two. It needs only headers. Entries
/// with pages are not listed, because the others name them.
struct QueueEntries {
  struct Entry {
    Index index;
    uint32_t bytes = 0;
    bool is_snapshot = false;
    bool operator==(const Entry&) const = default;
  };
  std::vector<Entry> list;

  /// The default Entry if there is none.
  Entry newest_snapshot() const {
    const auto found =
        std::find_if(list.rbegin(), list.rend(), [](const Entry& one) { return one.is_snapshot; });
    return found == list.rend() ? Entry{} : *found;
  }
  void add(const EntryHeader& header) {
    if (!is_queue_state(header.kind) || header.kind == EntryKind::kQueuePages) return;
    const bool is_snapshot = header.kind == EntryKind::kQueueSnapshot;
    if (is_snapshot && newest_snapshot().is_snapshot) trim(newest_snapshot().index.previous());
    list.push_back({header.index, header.body_bytes, is_snapshot});
  }
  /// The entries after `last` are gone.
  void cut(Index last) {
    std::erase_if(list, [last](const Entry& one) { return one.index > last; });
  }
  /// The entries up to `last` are gone.
  void trim(Index last) {
    std::erase_if(list, [last](const Entry& one) { return one.index <= last; });
  }
};

}  // namespace strandlog::store
