#include "broker/partition/deletion_times.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

void add_known_timestamp(int64_t timestamp_ms, DeletedTimes& times) {
  times.timestamp_ms = std::max(times.timestamp_ms, timestamp_ms);
  times.is_partial = false;
}

/// Adds what lies below `end` of a summary that reaches to `summary_end`, and moves `from` past it.
/// The highest timestamp of a divided summary may be that of a much later record, which is kept.
void add_summary(const auto& summary, Offset summary_end, Offset& from, Offset end,
                 DeletedTimes& times) {
  if (summary_end <= from || from >= end) return;
  times.appended_ms = std::max(times.appended_ms, summary.appended_ms);
  if (summary_end > end) {
    times.is_partial = true;
  } else if (summary.max_timestamp_ms >= 0) {
    add_known_timestamp(summary.max_timestamp_ms, times);
  }
  from = summary_end;
}

}  // namespace

DeletionTimes::DeletionTimes(const store::Store& store, Replicas& replicas, const Catalog& catalog,
                             TimeIndex& index, const BatchStarts& batch_starts)
    : store_(store), catalog_(catalog), index_(index), batch_starts_(batch_starts) {
  index.save_leads_if([&catalog] { return catalog.feature_level() >= kLevelDeletedTimes; });
  replicas.trim_gate().set_times_finder(
      [this](const Replica& replica, Offset end) { return below(replica, end); });
}

std::optional<DeletedTimes> DeletionTimes::below(const Replica& replica, Offset end) const {
  if (end == Offset{} || catalog_.feature_level() < kLevelDeletedTimes ||
      is_internal_topic(replica.spec.topic_name))
    return std::nullopt;
  const store::ReplicaState& log = *replica.stored;
  Offset from = first_kept(log.start, log.prefix);
  std::optional<DeletedTimes> stored = log.start.deleted;
  for (const store::WantedTrim& trim : log.trims) {
    if (trim.index > replica.commit || first_kept(trim.start, trim.prefix) <= from) continue;
    from = first_kept(trim.start, trim.prefix);
    stored = trim.start.deleted;
  }
  if (from >= end) return stored;
  // Append times never decrease, so those of the next records also cover an unknown past.
  DeletedTimes times = stored.value_or(DeletedTimes{.appended_ms = 0});
  if (log.start.has_remote()) {
    const store::RemoteLog& remote = *log.start.remote;
    add_summary(remote.first, remote.first.end.offset, from, end, times);
    for (const store::RemoteNode& node : remote.nodes)
      add_summary(node, node.end.offset, from, end, times);
  }
  if (log.prefix) {
    for (const auto& part : log.prefix->parts) add_summary(part, part.end, from, end, times);
  }
  if (from < end) add_local(replica, from, end, times);
  return times;
}

void DeletionTimes::add_local(const Replica& replica, Offset from, Offset end,
                              DeletedTimes& times) const {
  const int64_t appended_ms = std::max<int64_t>(appended_below(replica, end), 0);
  times.appended_ms = std::max(times.appended_ms, appended_ms);
  while (from < end) {
    const auto found = index_.find(replica.spec.group, from);
    if (!found) {
      times.is_partial = true;
      from = index_.next_after(replica.spec.group, from);
      continue;
    }
    const TimeIndex::Stretch& stretch = found->second;
    from = stretch.end;
    if (stretch.max_timestamp_ms < 0) continue;
    if (stretch.end <= end) {
      add_known_timestamp(stretch.max_timestamp_ms, times);
    } else if (stretch.lead_ms) {
      // The stretch of a slow topic can reach weeks beyond the deleted records.
      add_known_timestamp(
          appended_ms + std::min(*stretch.lead_ms, stretch.max_timestamp_ms - appended_ms), times);
    } else {
      times.is_partial = true;
    }
  }
}

int64_t DeletionTimes::appended_below(const Replica& replica, Offset end) const {
  if (const auto point = batch_starts_.find(replica, end); point && point->next_offset == end)
    return point->append_time_ms;
  for (const store::LogPiece& piece : store_.pieces(replica.spec.uid)) {
    if (piece.end.next_offset >= end) return piece.end.append_time_ms;
  }
  return replica.stored->last_append_time_ms;
}

}  // namespace strandlog::broker
