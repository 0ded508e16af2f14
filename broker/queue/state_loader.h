// StateLoader: builds the states of a partition's queues from its entries. Pure, apart from its
// PageCache.
#pragma once

#include <map>

#include "base/entry.h"
#include "broker/queue/delivery_state.h"

namespace strandlog::broker {

/// Without an entry or a page, records are delivered again, and none is skipped.
class StateLoader {
 public:
  struct Loaded {
    Index id;
    DeliveryState state;
    bool lacks_entry = false;
    bool lacks_page = false;
  };

  StateLoader(PageCache* cache, size_t page_rows) : cache_(cache), page_rows_(page_rows) {}

  /// The next snapshot or changes. Requires that no pages are missing. kCorruption.
  Result<void> apply(EntryKind kind, ByteView body);
  /// In place of apply(), for an entry that cannot be read.
  void skip_entry();
  /// The entries with the pages that the last one has named, ascending.
  std::vector<Index> missing_entries() const;
  std::optional<Index> first_missing_entry() const {
    return missing_.empty() ? std::nullopt : std::optional(missing_.begin()->first);
  }
  /// `body` is empty if the entry cannot be read.
  void add_pages(Index entry, ByteView body);

  bool has_lost_entry() const { return has_lost_entry_; }
  bool has_lost_page() const { return has_lost_page_; }
  /// The first entry with a page that the last snapshot or a later entry names.
  Index first_page_entry() const { return first_page_entry_; }
  std::map<std::string, Loaded> take();

 private:
  struct MissingPage {
    std::string queue;
    PagedPart part = kPagedWaiting;
    StoredPage page;
  };
  void add_page(const MissingPage& wanted, ByteView bytes);
  void replace_lost_pages();

  PageCache* const cache_;
  const size_t page_rows_;
  std::map<std::string, Loaded> queues_;
  std::map<Index, std::vector<MissingPage>> missing_;
  std::vector<MissingPage> lost_;
  Index first_page_entry_{UINT64_MAX};
  bool has_lost_entry_ = false, has_lost_page_ = false;
};

}  // namespace strandlog::broker
