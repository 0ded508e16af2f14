#include "broker/queue/state_loader.h"

#include "base/crc32c.h"
#include "base/mutant.h"
#include "store/codec.h"

namespace strandlog::broker {

Result<void> StateLoader::apply(EntryKind kind, ByteView body) {
  CHECK(missing_.empty());
  ASSIGN(const std::vector<QueueUpdate> updates, decode_queue_updates(body));
  if (kind == EntryKind::kQueueSnapshot) {
    queues_.clear();
    first_page_entry_ = Index{UINT64_MAX};
  } else if (is_mutant(Mutant::kQueueSkipsChanges)) {
    return {};
  }
  for (const QueueUpdate& update : updates) {
    // A lost entry may have parked jobs, which the later changes would pass over.
    const auto known = queues_.find(update.queue);
    if (update.extension && !update.is_whole && has_lost_entry_ &&
        (known == queues_.end() || known->second.lacks_entry))
      continue;
    Loaded& queue = queues_[update.queue];
    if (queue.id != update.id || update.is_whole) queue = {update.id, DeliveryState()};
    queue.state.use_cache(cache_, page_rows_);
    queue.state.apply(update);
    if (!update.is_whole || !update.paging) continue;
    queue.state.waiting.index_keys();  // it then grows with each page, and not in one long step
    for (const PagedPart part : {kPagedWaiting, kPagedDead, kPagedWithdrawn}) {
      for (const StoredPage& page : update.paging->pages[part]) {
        if (page.entry == Index{})
          add_page({update.queue, part, {page.begin, page.end}}, page.bytes);
        if (page.entry != Index{}) missing_[page.entry].push_back({update.queue, part, page});
      }
    }
  }
  replace_lost_pages();
  first_page_entry_ =
      std::min(first_page_entry_, first_missing_entry().value_or(first_page_entry_));
  return {};
}

void StateLoader::skip_entry() {
  has_lost_entry_ = true;
  for (auto& [name, queue] : queues_) queue.lacks_entry = true;
}

std::vector<Index> StateLoader::missing_entries() const {
  std::vector<Index> entries;
  entries.reserve(missing_.size());
  for (const auto& [entry, pages] : missing_) entries.push_back(entry);
  return entries;
}

void StateLoader::add_pages(Index entry, ByteView body) {
  const auto wanted = missing_.extract(entry);
  if (wanted.empty()) return;
  std::map<std::pair<Offset, uint32_t>, ByteView> pages;
  for (store::FieldReader reader(body); reader.ok() && !reader.finished();) {
    const Offset first{reader.varint()};
    const ByteView bytes = reader.raw(reader.varint());
    pages[{first, crc32c(bytes)}] = bytes;
  }
  for (const MissingPage& one : wanted.mapped())
    add_page(one, pages[{one.page.begin, one.page.crc}]);
  replace_lost_pages();
}

void StateLoader::add_page(const MissingPage& wanted, ByteView bytes) {
  Loaded& queue = queues_.at(wanted.queue);
  if (queue.state.paged(wanted.part).adopt(wanted.page, bytes)) return;
  has_lost_page_ = queue.lacks_page = true;
  lost_.push_back(wanted);
}

void StateLoader::replace_lost_pages() {
  if (!missing_.empty()) return;
  for (const MissingPage& lost : std::exchange(lost_, {}))
    queues_.at(lost.queue).state.lose_page(lost.part, lost.page);
}

// A job may wait behind one of the lost page, whose record is gone too.
std::map<std::string, StateLoader::Loaded> StateLoader::take() {
  for (auto& [name, queue] : queues_) queue.state.facts.is_mixed |= queue.lacks_page;
  return std::move(queues_);
}

}  // namespace strandlog::broker
