// PagedJobs: which entries of the log have its pages.
#include "broker/queue/paged_jobs.h"

namespace strandlog::broker {

bool PagedJobs::adopt(const StoredPage& stored, ByteView bytes) {
  const auto rows = decode_rows(bytes);
  if (!rows || rows->empty() || rows->back().end > stored.end) return false;
  Offset at = stored.begin;
  for (const Row& row : *rows) {
    if (row.begin < std::exchange(at, row.end) || row.status != Row::Status::kRetry) return false;
  }
  if (const auto next = page_from(stored.begin); next != pages_.end() && next->first < stored.end)
    return false;
  const auto page = add_page(stored.begin);
  std::vector<Row>& own = open(page);
  own.reserve(rows->size());
  for (const Row& row : *rows) {
    count_in(page, row);
    own.push_back(row);
  }
  page->second.first = own.front().begin;
  page->second.end = own.back().end;
  page->second.encoded = std::make_shared<PageCache::Page>(cache_, Bytes::copy(bytes));
  page->second.entry = stored.entry;
  if (stored.entry == Index{}) unwritten_.insert(stored.begin);
  return true;
}

std::vector<StoredPage> PagedJobs::directory(bool has_all_bytes) const {
  std::vector<StoredPage> all;
  all.reserve(pages_.size());
  for (const auto& [key, page] : pages_) {
    if (page.entry != Index{} && !has_all_bytes) {
      all.push_back({page.first, page.end, page.entry, page.encoded->crc()});
    } else {
      const Bytes bytes = encode(page).read();
      all.push_back({page.first, page.end, {}, 0, {bytes.view().begin(), bytes.view().end()}});
    }
  }
  return all;
}

uint64_t PagedJobs::unwritten_bytes() const {
  uint64_t bytes = 0;
  for (const Offset key : unwritten_) bytes += encode(pages_.at(key)).size();
  return bytes;
}

void PagedJobs::visit_unwritten(const std::function<bool(Offset, const Bytes&)>& take) const {
  for (const Offset key : unwritten_) {
    const Page& page = pages_.at(key);
    if (!take(page.first, encode(page).read())) return;
  }
}

void PagedJobs::set_written(Offset first, Index entry) {
  const auto page = std::prev(pages_.upper_bound(first));
  page->second.entry = entry;
  unwritten_.erase(page->first);
}

void PagedJobs::sum_entries(std::map<Index, uint64_t>& bytes) const {
  for (const auto& [key, page] : pages_) {
    if (page.entry != Index{}) bytes[page.entry] += page.encoded->size();
  }
}

void PagedJobs::forget_entries(const std::function<bool(Index)>& is_gone) {
  for (auto& [key, page] : pages_) {
    if (page.entry == Index{} || !is_gone(page.entry)) continue;
    page.entry = {};
    unwritten_.insert(key);
  }
}

void PagedJobs::share_pages(const PagedJobs& other) {
  for (auto& [key, page] : pages_) {
    const auto found = other.page_from(page.first);
    if (found == other.pages_.end()) return;
    const Page& same = found->second;
    if (same.entry == Index{} || same.first != page.first || same.end != page.end ||
        same.jobs != page.jobs || same.encoded->size() != encode(page).size() ||
        same.encoded->crc() != page.encoded->crc())
      continue;
    page.encoded = same.encoded;
    set_written(page.first, same.entry);
  }
}

}  // namespace strandlog::broker
