// DeliveryState: what a partition's log keeps of one queue. Pure, apart from its PageCache.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "broker/queue/queue_update.h"

namespace strandlog::broker {

/// Everything below start() is done. An offset in no range has not been delivered. Parked, paged
/// and dead jobs count as done in the ranges, and return from there when they get another status.
class DeliveryState {
 public:
  explicit DeliveryState(Offset start = {}) : start_(start) {}

  void assign(DeliveryRange range);
  void finish_below(Offset offset) { assign({start_, offset}); }
  /// As assign(), and it notes the change. It drops what only a page can store.
  void change(DeliveryRange range);
  /// Call it after changing one of the plain fields below.
  void touch() { is_touched_ = true; }
  /// The pages of a whole update come afterwards, through PagedJobs::adopt().
  void apply(const QueueUpdate& update);
  /// All its offsets count as jobs, so none is skipped. Call it after the intact pages are adopted.
  void lose_page(PagedPart part, const StoredPage& page);
  void use_cache(PageCache* cache, size_t page_rows);
  /// From now on, it is stored as from feature level 24. Only a whole update can begin that.
  void begin_paging();
  /// The reverse, for another cluster. kUnsupported if older formats cannot describe it.
  Result<void> end_paging();

  /// An update that replaces any other state by this one. With `has_all_bytes`, it names no entry.
  QueueUpdate whole(const std::string& queue, Index id, bool has_all_bytes = false) const;
  /// What has happened since forget_changes().
  QueueUpdate changes(const std::string& queue, Index id) const;
  bool has_changes() const;
  /// The rows that changes() would have.
  size_t change_count() const;
  void forget_changes();

  Offset start() const { return start_; }
  /// Like start(), but also below the parked and paged jobs.
  Offset first_unfinished() const;
  /// No range goes beyond it.
  Offset end() const { return ranges_.empty() ? start_ : ranges_.rbegin()->first; }
  /// Null if the offset is in no range.
  const DeliveryRange* find(Offset offset) const;
  /// The first done offsets from this one on. It begins at the highest offset if there are none.
  DeliveryRange done_from(Offset offset) const;
  /// The offsets that are done, including those below start().
  uint64_t done_count() const { return start_.value + done_above_start_; }
  size_t range_count() const { return ranges_.size(); }
  /// The items that it has in memory.
  size_t size() const;
  /// The same with the rows of its pages.
  uint64_t row_count() const;
  std::vector<DeliveryRange> ranges() const;
  /// No part of it names this offset or a later one.
  Offset extent() const;
  /// The spans, unless the schedule has taken over their jobs.
  const std::map<Offset, ParkedSpan>& active_spans() const;
  /// It changes when jobs are delivered, finished or revived, but not when they are only added.
  uint64_t progress_digest() const;

  uint64_t dead = 0;
  QueueOrigin origin;
  /// Otherwise it is stored as below feature level 15, and the following parts are empty.
  bool is_extended = false;
  ParkedSpans spans;
  Schedule schedule;  ///< from feature level 22
  ParkedKeys keys;
  /// Below feature level 24, the ranges have the waiting jobs too, and their pages are not stored.
  bool is_paged = false;
  PagedFacts facts;
  PagedJobs waiting;    ///< jobs without a slot that no rule describes
  PagedJobs dead_jobs;  ///< those that a redrive can return
  PagedJobs withdrawn;  ///< the schedule's rule includes them, but they have left it
  PagedJobs& paged(size_t part) { return *std::array{&waiting, &dead_jobs, &withdrawn}[part]; }
  const PagedJobs& paged(size_t part) const {
    return *std::array{&waiting, &dead_jobs, &withdrawn}[part];
  }
  std::vector<DeadHold> dead_holds;
  uint64_t forgotten = 0;       ///< dead jobs that can no longer be revived, until a redrive tells
  uint32_t partitions = 0;      ///< of the topic, as an ordered queue last saw it
  std::vector<Growth> growths;  ///< whose earlier jobs are unfinished in some partition

 private:
  using Ranges = std::map<Offset, DeliveryRange>;
  void insert(const DeliveryRange& range);
  DeliveryRange remove(Ranges::iterator at);
  void lower_start(Offset start);

  Offset start_;
  Ranges ranges_;  ///< by their ends; no two could be merged
  uint64_t done_above_start_ = 0;
  std::vector<DeliveryRange> changes_;
  bool is_touched_ = false;
  PageCache* cache_ = nullptr;
  size_t page_rows_ = 0;
};

/// For another cluster, whose workers hold none of the locks. It does not count as a failure.
void release_locks(QueueUpdate& whole);
/// The state as another cluster takes it: one whole update, without locks and origin.
std::string export_delivery(const DeliveryState& state);
/// kCorruption.
Result<DeliveryState> import_delivery(std::string_view bytes);

}  // namespace strandlog::broker
