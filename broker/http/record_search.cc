#include "broker/http/record_search.h"

#include <algorithm>
#include <cstring>

#include "broker/http/body.h"

namespace strandlog::http {
namespace {

constexpr std::chrono::milliseconds kSearchStepTime{300};
constexpr size_t kMaxStepBytes = 1u << 20;   // of the matches in a response, and in a window
constexpr size_t kMaxHeldBytes = 16u << 20;  // of the matches of all partitions
constexpr uint32_t kSearchFetchBytes = 512u << 10;
constexpr uint32_t kBrowseFetchBytes = 64u << 10;
constexpr int kMaxFetchesPerWindow = 16;

bool passes(const std::optional<decoding::FieldMatcher>& matcher, NullableField& field) {
  return !matcher || (field && matcher->matches(*field));
}

}  // namespace

bool RecordFilter::matches(ShownRecord& shown) const {
  if (!passes(key, shown.key) || !passes(value, shown.value)) return false;
  if (!header_key && !header_value) return true;
  std::vector<HeaderView> headers;
  decode_headers(shown.record, kMaxSearchedHeaders, headers);
  return std::ranges::any_of(headers, [&](const HeaderView& header) {
    NullableField name = header_field(view_of(header.key)), data = header_field(header.value);
    return passes(header_key, name) && passes(header_value, data);
  });
}

void RecordSearch::skip_other_keys(SearchRange& range) {
  if (index_keys_.empty()) return;
  const wire::KeyPlacement placement{wire::partitioner_named(topic_.key_partitioner),
                                     static_cast<uint32_t>(topic_.partitions.size())};
  wire::ReadKeysRequest request;
  for (const std::string& key : index_keys_) {
    const uint32_t partition = placement.partition_of(key);
    // One lookup in any case, because it fails if the topic has misplaced keys.
    if (partition == range.partition || (request.items.empty() && !has_asked_index_))
      request.items.push_back({{topic_.id, partition}, key, 0, {}, Offset{range.to}, true});
  }
  has_asked_index_ = true;
  uint64_t end = range.from;
  for (const auto& item : cluster_.ask_leaders<wire::ReadKeysAnswer>(std::move(request), false)) {
    if (item.error || item.is_deferred) return index_keys_.clear();
    if (item.where.partition == range.partition && item.last_offset != wire::kAbsentKey)
      end = std::max(end, item.last_offset.value + 1);
  }
  constexpr uint64_t kWindowAfterSkip = 16;
  if (std::exchange(range.to, end) > end + range.window) range.window = kWindowAfterSkip;
}

// A window that takes too long or has too many matches is dropped, and the next is smaller.
Result<void> RecordSearch::read_window(Partition& partition) {
  SearchRange& range = partition.unread;
  skip_other_keys(range);
  if (range.from >= range.to) return {};
  const Offset first{range.to - std::min(range.window, range.to - range.from)}, end{range.to};
  std::deque<Match> matches;
  std::optional<int64_t> oldest_ms;
  size_t bytes = 0, unreadable = 0;
  const auto began = Gateway::Clock::now();
  bool is_late = false;
  const auto wants = [&](Offset next) {
    return next < end && !is_late && bytes < kMaxStepBytes && matches.size() < 2 * limit_;
  };
  const auto on_record = [&](const RecordView& record, const char* transaction) {
    const int64_t timestamp_ms = std::clamp<int64_t>(record.timestamp_ms, 0, Body::kMaxNumber);
    if (!oldest_ms) oldest_ms = timestamp_ms;
    is_late = decoder_ && Gateway::Clock::now() - began >= kMaxReadTime;
    if (!filter_.times.contains(record.timestamp_ms)) return;
    ShownRecord shown(record, topic_.name, decoder_);
    if (!filter_.matches(shown)) {
      for (const NullableField* field : {&shown.key, &shown.value}) {
        if (const Error* error = *field ? (*field)->decode_error() : nullptr)
          step_.decode_error = error->text;
      }
      return;
    }
    Match& match = matches.emplace_back(Match{record.offset, timestamp_ms, 0, {}});
    match.record = shown.json(transaction, kShownFieldBytes, match.bytes);
    match.record["partition"] = range.partition;
    bytes += match.bytes;
  };
  RecordReader reader(
      cluster_, topic_.id, topic_.partitions.at(range.partition), first,
      {wants, on_record, [&](const Json& note) { unreadable += note.count("error"); }});
  const bool is_browsing = filter_.is_empty() && !filter_.times.is_late(range.timestamp_ms);
  int fetches = 0;
  bool is_too_large = false;
  for (; wants(reader.next()) && fetches < kMaxFetchesPerWindow && !is_too_large; ++fetches) {
    const auto fetched = reader.fetch(is_browsing ? kBrowseFetchBytes : kSearchFetchBytes);
    is_too_large = !fetched.ok() && fetched.error().code == Code::kTooLarge;
    if (!fetched.ok() && !is_too_large) return fetched.error();
  }
  range.from = std::max(range.from, reader.log_start().value);
  if (reader.next() < end && range.window > 1) {
    range.window = std::max<uint64_t>((end.value - first.value) / 4, 1);
    return {};
  }
  if (reader.next() < end && !is_too_large)
    return Error{Code::kStale,
                 "the leader does not have offset " + std::to_string(first.value) + ": retry"};
  if (fetches <= kMaxFetchesPerWindow / 4 && matches.size() <= limit_ / 2 &&
      bytes < kMaxStepBytes / 4 && !is_too_large &&
      (!decoder_ || Gateway::Clock::now() - began < kSearchStepTime))
    range.window = 2 * (end.value - first.value);
  range.to = first.value;
  range.timestamp_ms = oldest_ms.value_or(range.timestamp_ms);
  partition.matches = std::move(matches);
  held_bytes_ += bytes;
  step_.unreadable += is_too_large ? 1 : unreadable;
  return {};
}

Result<RecordSearch::Step> RecordSearch::step(const std::vector<SearchRange>& ranges) {
  const auto deadline = Gateway::Clock::now() + kSearchStepTime;
  std::vector<Partition> partitions(ranges.size());
  std::multimap<int64_t, Partition*> by_time;
  for (size_t i = 0; i < ranges.size(); ++i) {
    partitions[i].unread = ranges[i];
    if (!partitions[i].is_done()) by_time.emplace(ranges[i].timestamp_ms, &partitions[i]);
  }
  bool may_read = true;
  for (size_t bytes = 0;
       !by_time.empty() && step_.records.size() < limit_ && bytes < kMaxStepBytes;) {
    Partition& newest = *by_time.extract(std::prev(by_time.end())).mapped();
    if (newest.matches.empty()) {
      if (!may_read) break;
      TRY(read_window(newest));
      may_read = Gateway::Clock::now() < deadline && held_bytes_ < kMaxHeldBytes;
    } else {
      bytes += newest.matches.back().bytes;
      step_.records.push_back(std::move(newest.matches.back().record));
      newest.matches.pop_back();
    }
    if (!newest.is_done()) by_time.emplace(newest.newest_ms(), &newest);
  }
  for (const Partition& partition : partitions) {
    if (partition.is_done()) continue;
    SearchRange& rest = step_.rest.emplace_back(partition.unread);
    rest.timestamp_ms = partition.newest_ms();
    if (!partition.matches.empty()) rest.to = partition.matches.back().offset.value + 1;
  }
  return std::move(step_);
}

}  // namespace strandlog::http
