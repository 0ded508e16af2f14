// PagedJobs: its rows and pages.
#include "broker/queue/paged_jobs.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

constexpr size_t kOpenPages = 8;

auto row_from(auto& rows, Offset offset) {
  return std::ranges::upper_bound(rows, offset, {}, &DeliveryRange::end);
}

bool has_key(const std::vector<DeliveryRange>& rows, uint64_t key) {
  return std::ranges::find(rows, key, &DeliveryRange::key) != rows.end();
}

}  // namespace

void PagedJobs::use_cache(PageCache* cache, size_t page_rows) {
  cache_ = cache;
  page_rows_ = page_rows;
  for (auto& [key, page] : pages_) {
    if (cache != nullptr && page.encoded && !page.encoded->is_cached())
      page.encoded = std::make_shared<PageCache::Page>(cache, page.encoded->read());
  }
}

PagedJobs::Pages::const_iterator PagedJobs::page_from(Offset offset) const {
  const auto next = pages_.upper_bound(offset);
  return next != pages_.begin() && std::prev(next)->second.end > offset ? std::prev(next) : next;
}

// After a failed read, the state is never stored. It only has to stay usable until it is dropped.
std::vector<PagedJobs::Row> PagedJobs::rows_of(const Page& page) const {
  if (!page.rows.empty() || !page.encoded) return page.rows;
  std::vector<Row> rows = decode_rows(page.encoded->read()).value_or(std::vector<Row>());
  if (rows.empty()) rows.push_back({page.first, page.end, Row::Status::kRetry});
  return rows;
}

const PageCache::Page& PagedJobs::encode(const Page& page) const {
  if (!page.encoded)
    page.encoded = std::make_shared<PageCache::Page>(cache_, Bytes::copy(encode_rows(page.rows)));
  return *page.encoded;
}

std::vector<PagedJobs::Row>& PagedJobs::open(Pages::const_iterator page) const {
  if (!open_.empty() && open_.back() == page->first) return page->second.rows;
  if (std::erase(open_, page->first) == 0) page->second.rows = rows_of(page->second);
  open_.push_back(page->first);
  if (open_.size() > kOpenPages) {
    const Page& oldest = pages_.at(open_.front());
    encode(oldest);
    std::vector<Row>().swap(oldest.rows);
    open_.pop_front();
  }
  return page->second.rows;
}

std::vector<PagedJobs::Row> PagedJobs::within(wire::JobRange range, size_t limit) const {
  std::vector<Row> found;
  if (range.begin >= range.end) return found;
  for (auto page = page_from(range.begin);
       page != pages_.end() && page->second.first < range.end && found.size() < limit; ++page) {
    const std::vector<Row>& rows = open(page);
    for (auto row = row_from(rows, range.begin);
         row != rows.end() && row->begin < range.end && found.size() < limit; ++row)
      found.push_back(row->part(std::max(row->begin, range.begin), std::min(row->end, range.end)));
  }
  return found;
}

std::optional<PagedJobs::Row> PagedJobs::next(Offset from) const {
  const auto page = page_from(from);
  if (page == pages_.end()) return std::nullopt;
  const Row& row = *row_from(open(page), from);
  return row.part(std::max(row.begin, from), row.end);
}

std::optional<PagedJobs::Row> PagedJobs::find(Offset offset) const {
  if (offset >= end() || page_from(offset)->second.first > offset) return std::nullopt;
  const Row row = *next(offset);
  return row.begin == offset ? std::optional(row.part(offset, offset.plus(1))) : std::nullopt;
}

uint64_t PagedJobs::count(wire::JobRange range) const {
  uint64_t jobs = 0;
  for (auto page = page_from(range.begin); page != pages_.end() && page->second.first < range.end;
       ++page) {
    const auto& [key, one] = *page;
    if (range.begin <= one.first && one.end <= range.end) {
      jobs += one.jobs;
      continue;
    }
    for (const Row& row : within({std::max(range.begin, key), std::min(range.end, one.end)}))
      jobs += row.jobs();
  }
  return jobs;
}

void PagedJobs::put(Row row) {
  if (row.begin < end()) erase({row.begin, row.end});
  row.is_behind = row.key != 0 && has_before(row.key, row.begin);
  replace(row);
}

uint64_t PagedJobs::erase(wire::JobRange range) {
  range = {std::max(range.begin, first()), std::min(range.end, end())};
  const uint64_t before = jobs_;
  std::vector<uint64_t> keys;
  cut(range, &keys);
  if (jobs_ == before) return 0;
  note_change(changes_, {range.begin, range.end});
  for (const uint64_t key : keys) {
    std::optional<Row> following = first_of(key);
    if (following && std::exchange(following->is_behind, false)) replace(*following);
  }
  return before - jobs_;
}

void PagedJobs::replace(const Row& row) {
  if (row.begin >= row.end) return;
  note_change(changes_, row);
  apply(row);
}

void PagedJobs::apply(const Row& change) {
  cut({change.begin, change.end}, nullptr);
  if (change.status == Row::Status::kDone) return;
  for (Offset at = change.begin; at < change.end;) {
    const auto next = pages_.upper_bound(at);
    const Offset end = next == pages_.end() ? change.end : std::min(change.end, next->first);
    insert(change.part(std::exchange(at, end), end));
  }
}

void PagedJobs::insert(const Row& row) {
  auto page = pages_.upper_bound(row.begin);
  const bool has_room = page != pages_.begin() && (std::prev(page)->second.row_count < page_rows_ ||
                                                   std::prev(page)->second.end > row.begin);
  // A new page also takes the offsets before its row, which may come next.
  page = has_room ? std::prev(page)
                  : add_page(page == pages_.begin() ? Offset{} : std::prev(page)->second.end);
  std::vector<Row>& rows = edit(page);
  const auto at = row_from(rows, row.begin);
  if (at != rows.begin() && std::prev(at)->is_continued_by(row)) {
    count_jobs(page->second, row, static_cast<int64_t>(row.jobs()));
    std::prev(at)->end = row.end;
    wake(row);
  } else {
    count_in(page, row);
    rows.insert(at, row);
  }
  finish_edit(page);
}

void PagedJobs::cut(wire::JobRange range, std::vector<uint64_t>* keys) {
  if (range.begin >= range.end || range.begin >= end()) return;
  if (pages_.size() > 1 && range.begin <= first() && end() <= range.end) {
    PagedJobs none;
    none.use_cache(cache_, page_rows_);
    none.now_ms_ = now_ms_;
    none.changes_ = std::move(changes_);
    *this = std::move(none);
    return index_keys();
  }
  for (auto found = page_from(range.begin);
       found != pages_.end() && found->second.first < range.end; found = page_from(range.begin)) {
    const std::vector<Row>& seen = open(found);
    if (row_from(seen, range.begin)->begin >= range.end) return;
    const auto page = pages_.erase(found, found);  // makes the iterator mutable
    std::vector<Row>& rows = edit(page);
    const auto begin = row_from(rows, range.begin);
    const auto end = std::ranges::lower_bound(begin, rows.end(), range.end, {}, &Row::begin);
    const std::array rests{begin->part(begin->begin, range.begin),
                           std::prev(end)->part(range.end, std::prev(end)->end)};
    for (auto at = begin; at != end; ++at) {
      const Row gone = std::exchange(*at, {});
      count_out(page, gone);
      if (keys != nullptr && gone.key != 0 && !gone.is_behind) keys->push_back(gone.key);
    }
    auto at = rows.erase(begin, end);
    for (const Row& rest : rests) {
      if (rest.begin >= rest.end) continue;
      count_in(page, rest);
      at = std::next(rows.insert(at, rest));
    }
    finish_edit(page);
  }
}

std::vector<PagedJobs::Row>& PagedJobs::edit(Pages::iterator page) {
  std::vector<Row>& rows = open(page);
  if (page->second.encoded || rows.empty()) unwritten_.insert(page->first);
  page->second.encoded.reset();
  page->second.entry = {};
  return rows;
}

PagedJobs::Pages::iterator PagedJobs::add_page(Offset key) {
  last_number_ = (last_number_ + 1) & KeyPages::kPageMask;
  numbered_.emplace(last_number_, key);
  const auto [page, is_new] =
      pages_.emplace(key, Page{.first = key, .end = key, .number = last_number_});
  CHECK(is_new);
  return page;
}

void PagedJobs::remove_page(Pages::iterator page) {
  const Offset key = page->first;
  for (uint8_t priority = 0; priority < wire::kPriorities; ++priority)
    set_first_due(page, priority, kNever);
  auto numbered = numbered_.lower_bound(page->second.number);
  while (numbered->second != key) ++numbered;
  numbered_.erase(numbered);
  std::erase(open_, key);
  unread_.erase(key);
  unwritten_.erase(key);
  pages_.erase(page);
}

// Pages that most jobs have left are joined, so that memory follows the number of jobs.
void PagedJobs::finish_edit(Pages::iterator page) {
  const std::vector<Row>& rows = page->second.rows;
  if (rows.size() > page_rows_) {
    move_rows(page, rows.size() / 2, add_page(rows[rows.size() / 2].begin));
  } else if (!rows.empty() && page != pages_.begin() &&
             std::prev(page)->second.row_count + rows.size() <= page_rows_ / 2) {
    move_rows(page, 0, std::prev(page));
  }
  if (rows.empty()) return remove_page(page);
  page->second.first = rows.front().begin;
  page->second.end = rows.back().end;
}

void PagedJobs::move_rows(Pages::iterator from, size_t position, Pages::iterator to) {
  std::vector<Row>& source = edit(from);
  std::vector<Row>& target = edit(to);
  for (size_t at = position; at < source.size(); ++at) {
    const Row row = std::exchange(source[at], {});
    count_out(from, row);
    count_in(to, row);
    target.push_back(row);
  }
  source.resize(position);
  to->second.first = target.front().begin;
  to->second.end = target.back().end;
}

void PagedJobs::count_in(Pages::iterator page, const Row& row) {
  Page& one = page->second;
  count_jobs(one, row, static_cast<int64_t>(row.jobs()));
  ++rows_;
  ++one.row_count;
  unread_rows_ += row.is_unread ? 1 : 0;
  if (row.is_unread && one.unread_rows++ == 0) unread_.insert(page->first);
  if (!row.is_behind && row.retry_at_ms < one.first_due[row.priority])
    set_first_due(page, row.priority, row.retry_at_ms);
  if (row.delay_bits != 0)
    latest_delay_ms_ = std::max(latest_delay_ms_, row.retry_at_ms - longest_wait_ms(row));
  if (row.key == 0) return;
  ++keyed_rows_;
  if (key_pages_ && !has_key(one.rows, row.key)) key_pages_->add(row.key, one.number);
}

void PagedJobs::count_out(Pages::iterator page, const Row& row) {
  Page& one = page->second;
  count_jobs(one, row, -static_cast<int64_t>(row.jobs()));
  --rows_;
  --one.row_count;
  unread_rows_ -= row.is_unread ? 1 : 0;
  if (row.is_unread && --one.unread_rows == 0) unread_.erase(page->first);
  if (row.key == 0) return;
  --keyed_rows_;
  if (key_pages_ && !has_key(one.rows, row.key)) key_pages_->remove(row.key, one.number);
}

void PagedJobs::count_jobs(Page& page, const Row& row, int64_t jobs) {
  constexpr int kExactBits = 10;
  const auto step = static_cast<uint64_t>(jobs);
  page.jobs += step;
  jobs_ += step;
  deliveries_ += step * row.deliveries;
  if (row.retry_at_ms == 0 || row.is_behind) return;
  const int64_t unit = int64_t{1} << std::max(row.delay_bits - kExactBits, 0);
  const auto delay = delays_.try_emplace((row.retry_at_ms + unit - 1) / unit * unit).first;
  if ((delay->second += step) == 0) delays_.erase(delay);
}

}  // namespace strandlog::broker
