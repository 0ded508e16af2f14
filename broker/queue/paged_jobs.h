// PagedJobs: any number of jobs with their states, in pages by offset (ADR 81). Pure, apart from
// its PageCache.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <set>

#include "broker/queue/delivery_range.h"
#include "broker/queue/key_pages.h"
#include "broker/queue/page_cache.h"

namespace strandlog::broker {

/// A page as a whole update names it.
struct StoredPage {
  Offset begin, end;  ///< its rows are in this range, which overlaps no other page's
  Index entry = {};   ///< the entry that has the bytes with this checksum; 0: they are here
  uint32_t crc = 0;
  std::vector<uint8_t> bytes = {};
  bool operator==(const StoredPage&) const = default;
};

/// Memory has a summary of each page, and the rows of the few that were used last. Calls that only
/// read may open a page too.
class PagedJobs {
 public:
  using Row = DeliveryRange;

  void use_cache(PageCache* cache, size_t page_rows);

  bool empty() const { return pages_.empty(); }
  uint64_t jobs() const { return jobs_; }
  uint64_t rows() const { return rows_; }
  size_t pages() const { return pages_.size(); }
  uint64_t deliveries() const { return deliveries_; }
  /// The highest offset if it is empty.
  Offset first() const { return empty() ? Offset{UINT64_MAX} : pages_.begin()->second.first; }
  Offset end() const { return empty() ? Offset{} : pages_.rbegin()->second.end; }

  /// The first `limit` rows in the range, cut to it.
  std::vector<Row> within(wire::JobRange range, size_t limit = SIZE_MAX) const;
  /// The first row from `from` on, cut to that.
  std::optional<Row> next(Offset from) const;
  /// A row with only this job.
  std::optional<Row> find(Offset offset) const;
  uint64_t count(wire::JobRange range) const;
  /// It opens no page.
  bool may_have(wire::JobRange range) const {
    const auto page = page_from(range.begin);
    return page != pages_.end() && page->second.first < range.end;
  }

  /// Replaces what it has at these offsets. It sets `is_behind` itself.
  void put(Row row);
  /// Returns the number of jobs. The next job of each key is no longer behind.
  uint64_t erase(wire::JobRange range);
  /// Changes only this row. kDone erases.
  void replace(const Row& row);

  // ---- finding jobs that can run: paged_jobs_search.cc
  void set_time(int64_t wall_ms);
  /// The first row of this priority from `from` on that is due, and is neither behind nor `held`.
  /// It passes over a held row until wake() is called.
  std::optional<Row> next_due(uint8_t priority, Offset from,
                              const std::function<bool(uint64_t key)>& is_held) const;
  void wake(const Row& row);
  /// No further row is due before it.
  std::optional<int64_t> next_due_ms() const;
  /// The jobs that are due later than this. It may count a long delay for 0.2% too long.
  uint64_t delayed(int64_t wall_ms) const;
  bool has_unread() const { return !unread_.empty(); }
  uint64_t unread_rows() const { return unread_rows_; }
  std::optional<Row> next_unread(Offset from) const;
  std::optional<Row> first_of(uint64_t key) const;
  bool has_before(uint64_t key, Offset offset) const;
  /// No delay has begun later. If this is in the future, a clock was wrong.
  int64_t latest_delay_ms() const { return latest_delay_ms_; }
  void set_latest_delay_ms(int64_t ms) { latest_delay_ms_ = ms; }
  /// The longest wait that the row's delay can explain.
  static int64_t longest_wait_ms(const Row& row);
  /// Reads every page, unless it is empty. The first search for a key does that otherwise.
  void index_keys() const;
  /// For a state whose first row of a key may be behind, pass false.
  std::optional<std::string> find_broken_invariant(bool checks_keys) const;

  // ---- storing: paged_jobs_storing.cc
  const std::vector<Row>& changes() const { return changes_; }
  void forget_changes() { changes_ = std::vector<Row>(); }
  /// A change that was stored.
  void apply(const Row& change);
  /// False if the bytes are no rows within its range, or that overlaps a page.
  bool adopt(const StoredPage& page, ByteView bytes);
  /// With `has_all_bytes`, it names no entry.
  std::vector<StoredPage> directory(bool has_all_bytes) const;
  /// Of the pages that no entry has.
  uint64_t unwritten_bytes() const;
  /// Passes the first of these pages to `take`, with their first offsets, until it returns false.
  void visit_unwritten(const std::function<bool(Offset, const Bytes&)>& take) const;
  void set_written(Offset first, Index entry);
  /// Adds the size of each written page to its entry.
  void sum_entries(std::map<Index, uint64_t>& bytes) const;
  /// The pages in these entries must be written again.
  void forget_entries(const std::function<bool(Index)>& is_gone);
  /// Pages that are equal to one of `other` need not be written.
  void share_pages(const PagedJobs& other);

 private:
  static constexpr int64_t kNever = INT64_MAX;
  struct Page {
    Offset first, end;  ///< of its rows
    uint64_t jobs = 0;
    uint32_t row_count = 0;
    uint32_t unread_rows = 0;
    uint32_t number = 0;  ///< in `key_pages_`
    Index entry = {};
    /// For each priority, a lower bound of the times that next_due() looks for.
    mutable std::array<int64_t, wire::kPriorities> first_due{kNever, kNever, kNever, kNever};
    mutable std::shared_ptr<const PageCache::Page> encoded = {};  ///< null after a change
    mutable std::vector<Row> rows = {};                           ///< empty unless it is open
  };
  /// A page's key is at most its first offset, and at least the end of the page before.
  using Pages = std::map<Offset, Page>;

  /// The first page that ends after the offset.
  Pages::const_iterator page_from(Offset offset) const;
  /// Valid until a few other pages have been opened.
  std::vector<Row>& open(Pages::const_iterator page) const;
  std::vector<Row> rows_of(const Page& page) const;
  const PageCache::Page& encode(const Page& page) const;
  /// Call it before its rows change.
  std::vector<Row>& edit(Pages::iterator page);
  Pages::iterator add_page(Offset key);
  /// Call it after its rows have changed. It splits, joins or removes the page.
  void finish_edit(Pages::iterator page);
  void remove_page(Pages::iterator page);
  void move_rows(Pages::iterator from, size_t position, Pages::iterator to);
  void insert(const Row& row);
  /// Adds the keys of the removed rows that were not behind.
  void cut(wire::JobRange range, std::vector<uint64_t>* keys);
  /// Call them while the row is not among the page's.
  void count_in(Pages::iterator page, const Row& row);
  void count_out(Pages::iterator page, const Row& row);
  void count_jobs(Page& page, const Row& row, int64_t jobs);
  void set_first_due(Pages::const_iterator page, uint8_t priority, int64_t ms) const;
  std::optional<Row> find_key(Pages::const_iterator page, uint64_t key) const;

  PageCache* cache_ = nullptr;
  size_t page_rows_ = 256;
  Pages pages_;
  uint64_t jobs_ = 0, rows_ = 0, deliveries_ = 0, keyed_rows_ = 0, unread_rows_ = 0;
  mutable std::deque<Offset> open_;  ///< the one that was used last is at the end
  std::set<Offset> unread_, unwritten_;
  std::vector<Row> changes_;

  int64_t now_ms_ = 0, latest_delay_ms_ = 0;
  /// Each bound of `first_due` is in one of these.
  mutable std::array<std::set<Offset>, wire::kPriorities> due_;
  mutable std::set<std::tuple<int64_t, Offset, uint8_t>> not_due_;
  std::map<int64_t, uint64_t> delays_;  ///< jobs by their rounded times

  mutable std::optional<KeyPages> key_pages_;
  std::multimap<uint32_t, Offset> numbered_;  ///< the pages' keys; numbers repeat after a million
  uint32_t last_number_ = 0;
};

}  // namespace strandlog::broker
