// PagedJobs: finding jobs by their times and their keys.
#include <algorithm>

#include "broker/queue/paged_jobs.h"

namespace strandlog::broker {

// Times are rounded up by at most an eighth.
int64_t PagedJobs::longest_wait_ms(const Row& row) {
  const int64_t ms = int64_t{1} << row.delay_bits;
  return ms + ms / 8;
}

void PagedJobs::set_first_due(Pages::const_iterator page, uint8_t priority, int64_t ms) const {
  const int64_t before = std::exchange(page->second.first_due[priority], ms);
  if (before != kNever && due_[priority].erase(page->first) == 0)
    not_due_.erase({before, page->first, priority});
  if (ms <= now_ms_) {
    due_[priority].insert(page->first);
  } else if (ms != kNever) {
    not_due_.emplace(ms, page->first, priority);
  }
}

void PagedJobs::set_time(int64_t wall_ms) {
  now_ms_ = std::max<int64_t>(wall_ms, 0);
  for (; next_due_ms().value_or(kNever) <= now_ms_; not_due_.erase(not_due_.begin())) {
    const auto [ms, page, priority] = *not_due_.begin();
    due_[priority].insert(page);
  }
}

std::optional<int64_t> PagedJobs::next_due_ms() const {
  return not_due_.empty() ? std::nullopt : std::optional(std::get<0>(*not_due_.begin()));
}

uint64_t PagedJobs::delayed(int64_t wall_ms) const {
  uint64_t jobs = 0;
  for (auto at = delays_.upper_bound(wall_ms); at != delays_.end(); ++at) jobs += at->second;
  return jobs;
}

std::optional<PagedJobs::Row> PagedJobs::next_due(
    uint8_t priority, Offset from, const std::function<bool(uint64_t)>& is_held) const {
  const std::set<Offset>& due = due_[priority];
  if (due.empty() || from >= end()) return std::nullopt;
  for (auto next = due.lower_bound(page_from(from)->first); next != due.end();) {
    const auto page = pages_.find(*next++);
    int64_t bound = kNever;
    for (const Row& row : open(page)) {
      if (row.priority != priority || row.is_behind) continue;
      const bool is_due = row.retry_at_ms <= now_ms_;
      if (is_due && row.key != 0 && is_held(row.key)) continue;
      if (is_due && row.end > from) return row.part(std::max(row.begin, from), row.end);
      bound = std::min(bound, row.retry_at_ms);
    }
    set_first_due(page, priority, bound);
  }
  return std::nullopt;
}

void PagedJobs::wake(const Row& row) {
  const auto page = std::prev(pages_.upper_bound(row.begin));
  if (!row.is_behind && row.retry_at_ms < page->second.first_due[row.priority])
    set_first_due(page, row.priority, row.retry_at_ms);
}

std::optional<PagedJobs::Row> PagedJobs::next_unread(Offset from) const {
  if (unread_.empty() || from >= end()) return std::nullopt;
  for (auto at = unread_.lower_bound(page_from(from)->first); at != unread_.end(); ++at) {
    for (const Row& row : open(pages_.find(*at))) {
      if (row.is_unread && row.end > from) return row.part(std::max(row.begin, from), row.end);
    }
  }
  return std::nullopt;
}

void PagedJobs::index_keys() const {
  if (key_pages_) return;
  key_pages_.emplace();
  if (keyed_rows_ == 0) return;
  for (const auto& [first, page] : pages_) {
    std::set<uint64_t> keys;
    for (const Row& row : rows_of(page)) {
      if (row.key != 0 && keys.insert(row.key).second) key_pages_->add(row.key, page.number);
    }
  }
}

std::optional<PagedJobs::Row> PagedJobs::find_key(Pages::const_iterator page, uint64_t key) const {
  const std::vector<Row>& rows = open(page);
  const auto found = std::ranges::find(rows, key, &Row::key);
  return found == rows.end() ? std::nullopt : std::optional(*found);
}

std::optional<PagedJobs::Row> PagedJobs::first_of(uint64_t key) const {
  if (keyed_rows_ == 0) return std::nullopt;
  index_keys();
  std::vector<Offset> candidates;
  key_pages_->visit(key, [&](uint32_t number) {
    for (auto [at, end] = numbered_.equal_range(number); at != end; ++at)
      candidates.push_back(at->second);
    return true;
  });
  while (!candidates.empty()) {
    const auto first = std::ranges::min_element(candidates);
    if (auto row = find_key(pages_.find(*first), key)) return row;
    candidates.erase(first);
  }
  return std::nullopt;
}

bool PagedJobs::has_before(uint64_t key, Offset offset) const {
  if (keyed_rows_ == 0) return false;
  index_keys();
  bool has_one = false;
  key_pages_->visit(key, [&](uint32_t number) {
    for (auto [at, end] = numbered_.equal_range(number); at != end && !has_one; ++at) {
      const auto row = at->second < offset ? find_key(pages_.find(at->second), key) : std::nullopt;
      has_one = row && row->begin < offset;
    }
    return !has_one;
  });
  return has_one;
}

std::optional<std::string> PagedJobs::find_broken_invariant(bool checks_keys) const {
  uint64_t jobs = 0, rows = 0, delayed_jobs = 0;
  std::set<uint64_t> keys;
  Offset at;
  for (const auto& [key, page] : pages_) {
    const std::vector<Row> all = rows_of(page);
    if (key < at || all.empty() || all.front().begin != page.first || all.back().end != page.end ||
        all.size() != page.row_count || (page.entry == Index{}) != unwritten_.contains(key))
      return "a page differs from its summary";
    at = key;
    for (const Row& row : all) {
      const std::string job = "paged job " + std::to_string(row.begin.value);
      if (row.begin < std::exchange(at, row.end)) return job + " is out of order";
      if (row.is_unread && !unread_.contains(key)) return job + " would never be read";
      if (row.key == 0 && row.retry_at_ms < page.first_due[row.priority])
        return job + " would not be found when it is due";
      if (checks_keys && row.key != 0 && keys.insert(row.key).second && row.is_behind)
        return job + " waits behind no job";
      jobs += row.jobs();
      delayed_jobs += row.retry_at_ms != 0 && !row.is_behind ? row.jobs() : 0;
    }
    rows += all.size();
  }
  if (jobs != jobs_ || rows != rows_ || delayed_jobs != delayed(0))
    return "the paged jobs differ from their counts";
  return std::nullopt;
}

}  // namespace strandlog::broker
