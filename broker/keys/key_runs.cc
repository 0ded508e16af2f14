#include "broker/keys/key_runs.h"

#include <algorithm>
#include <mutex>

#include "base/endian.h"

namespace strandlog::broker {
namespace {

Error unreadable_run(uint64_t run, const char* why) {
  return {Code::kCorruption, "a page of run " + std::to_string(run) + " of the index " + why};
}

/// The last page that does not begin after the name at that offset; nothing if all do. It reads
/// pages only if they begin with the name's hash.
Result<std::optional<uint32_t>> find_page(const KeyRows& rows, const KeyRun& run,
                                          const KeyName& name, Offset offset) {
  const auto [first, last] = std::equal_range(run.fences->begin(), run.fences->end(), name.hash);
  auto low = static_cast<uint32_t>(first - run.fences->begin());
  auto high = static_cast<uint32_t>(last - run.fences->begin());
  while (low < high) {
    const uint32_t middle = low + (high - low) / 2;
    ASSIGN(Bytes bytes, rows.read(run.id, middle));
    PageReader page(std::move(bytes));
    if (!page.next()) return unreadable_run(run.id, "is malformed");
    if (page.posting().is_after(name, offset)) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return low == 0 ? std::nullopt : std::optional(low - 1);
}

Result<std::optional<KeyHit>> find_last_in(const KeyRows& rows, const KeyRun& run,
                                           const KeyName& name, Offset last) {
  ASSIGN(const auto number, find_page(rows, run, name, last));
  std::optional<KeyHit> found;
  if (!number) return found;
  ASSIGN(Bytes bytes, rows.read(run.id, *number));
  PageReader page(std::move(bytes));
  while (page.next() && !page.posting().is_after(name, last)) {
    const Posting& posting = page.posting();
    if (posting.name == name && posting.hit.offset >= run.begin) found = posting.hit;
  }
  if (!page.ok()) return unreadable_run(run.id, "is malformed");
  return found;
}

}  // namespace

Result<std::optional<Bytes>> SharedStateReader::get(std::string_view machine,
                                                    std::string_view key) const {
  const std::shared_lock lock(mutex_);
  if (store_ == nullptr) return Error{Code::kClosed, "the broker has stopped"};
  return store_->get(machine, key);
}

void SharedStateReader::close() {
  const std::unique_lock lock(mutex_);
  store_ = nullptr;
}

std::string KeyRows::row_key(uint64_t run, uint32_t page) {
  std::array<uint8_t, 1 + sizeof run + sizeof page> key{'p'};
  store_be(key.data() + 1, run);
  store_be(key.data() + 1 + sizeof run, page);
  return std::string(text_of(key));
}

Result<Bytes> KeyRows::read(uint64_t run, uint32_t page) const {
  ASSIGN(std::optional<Bytes> row, reader->get(machine, row_key(run, page)));
  if (!row) return unreadable_run(run, "is missing");
  return std::move(*row);
}

Result<bool> RunCursor::next() {
  for (;;) {
    while (page_.next()) {
      if (posting().hit.offset >= run_->begin) return true;
    }
    if (!page_.ok()) return unreadable_run(run_->id, "is malformed");
    if (next_page_ >= run_->pages) return false;
    ASSIGN(Bytes bytes, rows_->read(run_->id, next_page_++));
    page_ = PageReader(std::move(bytes));
  }
}

Result<std::optional<KeyHit>> find_last(const KeyRows& rows, std::span<const KeyRun> runs,
                                        const KeyName& name, Offset to, int64_t since_ms) {
  for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
    if (run->begin >= to || (name.is_id && run->newest_id_ms < std::max<int64_t>(since_ms, 1)))
      continue;
    ASSIGN(const auto found, find_last_in(rows, *run, name, to.previous()));
    if (found) return found;
  }
  return std::optional<KeyHit>();
}

Result<void> find_all(const KeyRows& rows, std::span<const KeyRun> runs, const KeyName& name,
                      Offset from, Offset to, size_t limit, std::vector<Offset>& found) {
  for (const KeyRun& whole : runs) {
    if (whole.end <= from || whole.begin >= to || found.size() >= limit) continue;
    const Offset first = std::max(from, whole.begin);
    ASSIGN(const auto number, find_page(rows, whole, name, first));
    // It must stop at the next name, even if that one's postings no longer count.
    KeyRun run = whole;
    run.begin = {};
    for (RunCursor cursor(rows, run, number.value_or(0)); found.size() < limit;) {
      ASSIGN(const bool has_posting, cursor.next());
      if (!has_posting || cursor.posting().is_after(name, to.previous())) break;
      const Posting& posting = cursor.posting();
      if (posting.name == name && posting.hit.offset >= first) found.push_back(posting.hit.offset);
    }
  }
  return {};
}

Result<bool> RunMerge::step(uint64_t bytes) {
  constexpr int kHashShift = 32;
  const auto is_later = [this](uint64_t a, uint64_t b) {
    if (a >> kHashShift != b >> kHashShift) return a > b;
    const Posting& other = cursors_[b & UINT32_MAX].posting();
    return cursors_[a & UINT32_MAX].posting().is_after(other.name, other.hit.offset);
  };
  const auto advance = [&](size_t position) -> Result<void> {
    ASSIGN(const bool has_posting, cursors_[position].next());
    if (!has_posting) return {};
    heap_.push_back(uint64_t{cursors_[position].posting().name.hash} << kHashShift | position);
    std::push_heap(heap_.begin(), heap_.end(), is_later);
    return {};
  };
  while (cursors_.size() < runs_.size()) {
    cursors_.emplace_back(rows_, runs_[cursors_.size()]);
    TRY(advance(cursors_.size() - 1));
  }
  for (const uint64_t end = output_.bytes() + bytes; !heap_.empty() && output_.bytes() < end;) {
    std::pop_heap(heap_.begin(), heap_.end(), is_later);
    const size_t position = heap_.back() & UINT32_MAX;
    heap_.pop_back();
    output_.add(cursors_[position].posting());
    TRY(advance(position));
  }
  if (heap_.empty()) output_.finish();
  return !heap_.empty();
}

// A run is merged with its successors once they are several times as large. So each posting is
// rewritten a logarithmic number of times, and a search reads a logarithmic number of pages.
std::pair<size_t, size_t> choose_merge(std::span<const KeyRun> runs, Offset boundary) {
  constexpr uint64_t kGrowth = 6, kMaxRunBytes = 256u << 20;
  constexpr size_t kMaxMergedRuns = 64;
  for (size_t first = 0; first < runs.size(); ++first) {
    uint64_t bytes = 0;
    size_t end = first;
    for (; end < std::min(runs.size(), first + kMaxMergedRuns); ++end) {
      const bool spans = runs[first].begin < boundary && runs[end].end > boundary;
      if (spans || bytes + runs[end].bytes > kMaxRunBytes) break;
      bytes += runs[end].bytes;
    }
    if (end > first + 1 && bytes >= kGrowth * runs[first].bytes) return {first, end};
  }
  return {};
}

}  // namespace strandlog::broker
