#include "client/replay/bound_finder.h"

#include <algorithm>

#include "client/replay/record_counting.h"
#include "client/rpc/error.h"
#include "strandlog/admin.h"

namespace strandlog::client {
namespace {

std::string first_few(const std::vector<std::string>& items) {
  constexpr size_t kMaxNamed = 5;
  std::string text;
  for (size_t i = 0; i < std::min(items.size(), kMaxNamed); ++i)
    text += (i == 0 ? "" : ", ") + items[i];
  if (items.size() > kMaxNamed)
    text += " and " + std::to_string(items.size() - kMaxNamed) + " more";
  return text;
}

}  // namespace

Result<FoundEnds> BoundFinder::look_up(const std::vector<TopicPartition>& partitions) const {
  FoundEnds found;
  if (context_.config.copy_at.empty()) {
    found = find_ends(context_.port, partitions, request_timeout_.count());
    if (found.missing) return *found.missing;
    if (context_.config.isolation_level == IsolationLevel::kReadCommitted) return found;
  } else {
    ASSIGN(Consumer consumer, context_.client.consumer(context_.config));
    ASSIGN(found.ends, consumer.log_ends(partitions));
  }
  for (const auto& [where, ends] : found.ends) found.stable_ends[where] = ends.end;
  return found;
}

Result<void> BoundFinder::open(const std::vector<TopicPartition>& partitions) {
  ASSIGN(const FoundEnds found, look_up(partitions));
  for (const auto& [where, ends] : found.ends)
    logs_[where] = {ends.start, found.stable_ends.at(where), ends.end};
  return {};
}

Result<void> BoundFinder::await_transactions() {
  constexpr int64_t kLongestPauseMs = 200;
  const Time deadline = context_.port.now().plus_ms(context_.patience.count());
  for (int64_t pause_ms = 5;; pause_ms = std::min(2 * pause_ms, kLongestPauseMs)) {
    std::vector<TopicPartition> held;
    for (const auto& [where, log] : logs_) {
      if (log.readable_end < log.end) held.push_back(where);
    }
    if (held.empty() || context_.port.now() >= deadline) return {};
    context_.port.pause(pause_ms);
    ASSIGN(const FoundEnds found, look_up(held));
    for (const auto& [where, stable] : found.stable_ends)
      logs_.at(where).readable_end = std::min(stable, logs_.at(where).end);
  }
}

Result<Offsets> BoundFinder::find_time(const std::vector<TopicPartition>& partitions,
                                       const Bound& bound) const {
  const Position position = bound.kind == Bound::Kind::kTime
                                ? Position::at_time(bound.value)
                                : Position::at_record_time(bound.value);
  std::map<TopicPartition, Position> positions;
  for (const TopicPartition& where : partitions) positions[where] = position;
  ASSIGN(Consumer consumer, context_.client.consumer(context_.config));
  ASSIGN(Offsets offsets, consumer.offsets(positions));
  for (auto& [where, offset] : offsets) offset = std::min(offset, logs_.at(where).end);
  return offsets;
}

Result<Offsets> BoundFinder::find(const std::vector<TopicPartition>& partitions,
                                  const Bound& bound) {
  using Kind = Bound::Kind;
  if (bound.is_time()) return find_time(partitions, bound);
  if (bound.value < 0)
    return public_error(strandlog::Code::kInvalidArgument,
                        "an offset or a number of records cannot be negative");
  std::vector<ReplayRange> ranges;
  ranges.reserve(partitions.size());
  for (const TopicPartition& where : partitions)
    ranges.push_back({where, logs_.at(where).start, logs_.at(where).readable_end});
  if (bound.kind == Kind::kAfterStart) return skip_records(context_, ranges, bound.value);
  if (bound.kind == Kind::kBeforeEnd) return find_last_records(context_, ranges, bound.value);
  GroupDescription group;
  if (bound.kind == Kind::kGroup) {
    ASSIGN(group, context_.client.admin().describe_group(bound.group));
  }
  Offsets offsets;
  for (const ReplayRange& range : ranges) {
    int64_t& offset = offsets[range.where] = bound.kind == Kind::kEnd ? range.to : range.from;
    if (bound.kind == Kind::kOffset) offset = bound.value;
    if (const auto committed = group.offsets.find(range.where); committed != group.offsets.end())
      offset = committed->second;
  }
  return offsets;
}

// It asks after the lookup by time, so that it also sees a trim between the two.
Result<std::set<TopicPartition>> BoundFinder::find_deleted(const Bound& bound,
                                                           const Offsets& found) const {
  ASSIGN(const FoundEnds now, look_up(partitions_of(found)));
  Offsets firsts;
  for (const auto& [where, times] : now.deleted) firsts[where] = now.ends.at(where).start;
  const bool is_by_timestamp = bound.kind == Bound::Kind::kRecordTime;
  if (is_by_timestamp && !firsts.empty()) {  // a log can begin with offsets that have no record
    ASSIGN(firsts, find_time(partitions_of(firsts), Bound::at_record_time(0)));
  }
  std::set<TopicPartition> deleted;
  for (const auto& [where, times] : now.deleted) {
    const bool finds_first = found.at(where) <= firsts.at(where);
    if (is_by_timestamp ? times.reaches_timestamp(bound.value, finds_first)
                        : times.reaches_append_time(bound.value, finds_first))
      deleted.insert(where);
  }
  return deleted;
}

Result<BoundFinder::Starts> BoundFinder::find_start(const std::vector<TopicPartition>& partitions,
                                                    const Bound& bound, bool skip_deleted) {
  Starts starts;
  ASSIGN(starts.offsets, find(partitions, bound));
  if (bound.kind == Bound::Kind::kOffset)
    TRY(check_inside(partitions, bound.value, skip_deleted, false));
  if (bound.is_time()) {
    ASSIGN(starts.skipping, find_deleted(bound, starts.offsets));
  }
  if (!skip_deleted && !starts.skipping.empty()) {
    std::vector<std::string> names;
    names.reserve(starts.skipping.size());
    for (const TopicPartition& where : starts.skipping) names.push_back(partition_text(where));
    return public_error(
        strandlog::Code::kOutOfRange,
        "that time is out of range: retention or a trim may have deleted later "
        "records of " +
            first_few(names) +
            "; choose a later time, or accept the loss with the skip_deleted option");
  }
  for (auto& [where, offset] : starts.offsets) {
    if (!skip_deleted || offset >= logs_.at(where).start) continue;
    offset = logs_.at(where).start;
    starts.skipping.insert(where);
  }
  return starts;
}

Result<void> BoundFinder::check_inside(const std::vector<TopicPartition>& partitions,
                                       int64_t offset, bool may_be_below,
                                       bool may_be_beyond) const {
  std::vector<std::string> outside;
  for (const TopicPartition& where : partitions) {
    const Log& log = logs_.at(where);
    if ((offset < log.start && !may_be_below) || (offset > log.end && !may_be_beyond))
      outside.push_back(partition_text(where) + " has " + std::to_string(log.start) + " to " +
                        std::to_string(log.end));
  }
  if (outside.empty()) return {};
  return public_error(strandlog::Code::kOutOfRange, "offset " + std::to_string(offset) +
                                                        " is out of range: " + first_few(outside));
}

Result<Offsets> BoundFinder::shift(const Offsets& offsets, int64_t records) {
  std::vector<ReplayRange> ranges;
  for (const auto& [where, offset] : offsets) {
    const Log& log = logs_.at(where);
    const int64_t inside = std::clamp(offset, log.start, std::max(log.start, log.end));
    if (records >= 0) {
      ranges.push_back({where, inside, log.readable_end});
    } else {
      ranges.push_back({where, log.start, std::min(inside, log.readable_end)});
    }
  }
  if (records >= 0) return skip_records(context_, ranges, records);
  return find_last_records(context_, ranges, -std::max(records, -INT64_MAX));
}

}  // namespace strandlog::client
