// StoredLog: the entries of one queue's state, in memory.
#pragma once

#include "broker/queue/page_entries.h"
#include "broker/queue/state_loader.h"

namespace strandlog::broker {

/// It does not depend on where the pages and the rows begin.
inline std::map<Offset, DeliveryRange> single_rows(const PagedJobs& jobs) {
  std::map<Offset, DeliveryRange> rows;
  for (const DeliveryRange& row : jobs.within({{}, jobs.end()})) {
    for (Offset at = row.begin; at < row.end; at = at.plus(1)) rows[at] = row.part(at, at.plus(1));
  }
  return rows;
}

class StoredLog {
 public:
  explicit StoredLog(const QueueSizes& sizes) : sizes_(sizes), pages_(sizes) {}

  void snapshot(DeliveryState& state) {
    const auto append_pages = [this](ByteView body) -> Result<Index> {
      page_bytes_ += body.size();
      entries_.push_back({EntryKind::kQueuePages, {body.begin(), body.end()}});
      return Index{entries_.size()};
    };
    pages_.collect({&state});
    while (!pages_.write({&state}, sizes_.entry_bytes, append_pages).value()) {
    }
    snapshot_ = entries_.size();
    append(EntryKind::kQueueSnapshot, state.whole("q", {}), state);
  }
  void change(DeliveryState& state) {
    append(EntryKind::kQueueChanges, state.changes("q", {}), state);
  }
  void lose(Index entry) { entries_.at(entry.value - 1).body.clear(); }

  DeliveryState load() {
    StateLoader loader(nullptr, sizes_.page_rows);
    loaded_bytes_ = 0;
    for (size_t at = snapshot_; at < entries_.size(); ++at) {
      CHECK(loader.apply(entries_[at].kind, entries_[at].body).ok());
      for (const Index entry : loader.missing_entries()) {
        const std::vector<uint8_t>& body = entries_.at(entry.value - 1).body;
        loader.add_pages(entry, body);
        pages_.add(entry, body.size());
        loaded_bytes_ += body.size();
      }
    }
    return loader.take()["q"].state;
  }

  uint64_t page_bytes() const { return page_bytes_; }
  /// Of pages, by the last load().
  uint64_t loaded_bytes() const { return loaded_bytes_; }

 private:
  struct Entry {
    EntryKind kind;
    std::vector<uint8_t> body;
  };
  void append(EntryKind kind, const QueueUpdate& update, DeliveryState& state) {
    entries_.push_back({kind, encode_queue_updates({update})});
    state.forget_changes();
  }

  const QueueSizes sizes_;
  PageEntries pages_;
  std::vector<Entry> entries_;
  size_t snapshot_ = 0;
  uint64_t page_bytes_ = 0, loaded_bytes_ = 0;
};

}  // namespace strandlog::broker
