// DeliveryState: what a partition's log keeps of one queue. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "broker/queue/queue_update.h"

namespace strandlog::broker {

/// Everything below start() is done. An offset in no range has not been delivered. Parked and dead
/// jobs count as done in the ranges, and return from there when they get another status.
class DeliveryState {
 public:
  explicit DeliveryState(Offset start = {}) : start_(start) {}

  void assign(DeliveryRange range);
  void finish_below(Offset offset) { assign({start_, offset}); }
  void apply(const QueueUpdate& update);
  /// For another cluster, whose workers hold none of the locks. It does not count as a failure.
  void release_locks();
  /// An update that replaces any other state by this one.
  QueueUpdate whole(const std::string& queue, Index id) const;
  /// An update with these ranges, and what the other parts have noted since forget_changes().
  QueueUpdate changes(const std::string& queue, Index id, std::vector<DeliveryRange> ranges) const;
  bool has_changes() const;
  void forget_changes();

  Offset start() const { return start_; }
  /// Like start(), but also below the parked jobs.
  Offset first_unfinished() const;
  /// No range goes beyond it.
  Offset end() const { return ranges_.empty() ? start_ : ranges_.rbegin()->first; }
  /// Null if the offset is in no range.
  const DeliveryRange* find(Offset offset) const;
  /// The offsets that are done, including those below start().
  uint64_t done_count() const { return start_.value + done_above_start_; }
  size_t range_count() const { return ranges_.size(); }
  /// The items that describe unfinished jobs.
  size_t size() const {
    return ranges_.size() + spans.all().size() + keys.all().size() + schedule.behind.word_count();
  }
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
  DeadJobs dead_jobs;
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
};

/// The state as another cluster takes it: one whole update, without locks and origin.
std::string export_delivery(DeliveryState state);
/// kCorruption.
Result<DeliveryState> import_delivery(std::string_view bytes);

}  // namespace strandlog::broker
