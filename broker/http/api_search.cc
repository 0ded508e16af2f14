// The endpoint that searches a topic.
#include <algorithm>

#include "broker/http/api.h"
#include "broker/http/body.h"
#include "broker/http/record_search.h"
#include "broker/operations/time_starts.h"

namespace strandlog::http {
namespace {

constexpr int64_t kDefaultMatches = 50;
constexpr int64_t kMaxMatches = 500;
constexpr uint64_t kFirstSearchWindow = 1024;

Result<RecordFilter> filter_in(const Body& body) {
  RecordFilter filter;
  ASSIGN(const bool is_exact, body.flag("exact"));
  for (const auto& [name, field] :
       {std::pair("key", &filter.key), std::pair("value", &filter.value),
        std::pair("header_key", &filter.header_key),
        std::pair("header_value", &filter.header_value)}) {
    ASSIGN(const auto text, body.text(name));
    if (text && !text->empty()) field->emplace(*text, is_exact);
  }
  ASSIGN(const auto from_ms, body.number("from_time", 0, Body::kMaxNumber));
  ASSIGN(const auto before_ms, body.number("to_time", 0, Body::kMaxNumber));
  filter.times = {from_ms.value_or(INT64_MIN), before_ms.value_or(INT64_MAX)};
  if (filter.times.is_swapped()) return Error{Code::kInvalidArgument, "from_time is after to_time"};
  return filter;
}

/// A list with at most two rows per partition. Each row has `width` numbers, the partition first.
Result<std::vector<std::vector<uint64_t>>> rows_in(const Body& body, const std::string& name,
                                                   size_t width, size_t partitions) {
  Error invalid{Code::kInvalidArgument, name + " is not from a search of this topic"};
  if (body[name].size() > 2 * partitions) return invalid;
  std::vector<std::vector<uint64_t>> rows;
  for (const Json& row : body[name]) {
    auto& numbers = rows.emplace_back();
    for (const Json& number : row) {
      if (!number.is_number_unsigned() || number.get<uint64_t>() > Body::kMaxNumber) return invalid;
      numbers.push_back(number.get<uint64_t>());
    }
    if (numbers.size() != width || numbers[0] >= partitions) return invalid;
  }
  return rows;
}

Result<std::vector<SearchRange>> continued_ranges(const Body& body, const Metadata::Topic& topic) {
  ASSIGN(const auto rows, rows_in(body, "cursor", 5, topic.partitions.size()));
  std::vector<SearchRange> ranges;
  ranges.reserve(rows.size());
  for (const auto& row : rows)
    ranges.push_back({static_cast<uint32_t>(row[0]), row[1], row[2], static_cast<int64_t>(row[3]),
                      std::max<uint64_t>(row[4], 1)});
  return ranges;
}

/// Where the ranges' logs reach that timestamp. Only for a start does it look for deleted records.
Result<broker::TimeStarts> find_time(ClusterReader& cluster, const Metadata::Topic& topic,
                                     int64_t time_ms, bool is_start,
                                     const std::vector<SearchRange>& ranges) {
  constexpr size_t kPartitionsPerRequest = 256;
  broker::TimeStarts all;
  for (size_t first = 0; first < ranges.size(); first += kPartitionsPerRequest) {
    std::vector<wire::TopicPartition> partitions;
    for (size_t i = first; i < std::min(first + kPartitionsPerRequest, ranges.size()); ++i)
      partitions.push_back({topic.id, ranges[i].partition});
    broker::TimeStarts found;
    if (is_start) {
      ASSIGN(found, cluster.run<broker::TimeStarts>(
                        [=](const broker::Router& router, const broker::RouteLimits& limits) {
                          return find_time_starts(router, partitions, time_ms, limits);
                        }));
    } else {
      ASSIGN(found.offsets,
             cluster.run<std::vector<Offset>>(
                 [=](const broker::Router& router, const broker::RouteLimits& limits) {
                   return find_timestamp(router, partitions, time_ms, limits);
                 }));
    }
    std::ranges::copy(found.offsets, std::back_inserter(all.offsets));
    std::ranges::copy(found.after_deleted, std::back_inserter(all.after_deleted));
  }
  return all;
}

/// Timestamps can be out of order, so the offsets after the first later one must be searched too.
/// They get a range of their own, which comes last, because it seldom has a match.
void split_at_end(const std::vector<Offset>& offsets, int64_t before_ms,
                  std::vector<SearchRange>& ranges) {
  for (size_t i = 0; i < offsets.size(); ++i) {
    SearchRange later = ranges[i];
    later.from = ranges[i].to = std::clamp(offsets[i].value, later.from, later.to);
    later.timestamp_ms = 0;
    later.window = kFirstSearchWindow;
    ranges[i].timestamp_ms = std::max<int64_t>(before_ms - 1, 0);
    if (later.from < later.to) ranges.push_back(later);
  }
}

/// Adds `ends`, `unavailable` and `deleted` to the response.
Result<std::vector<SearchRange>> first_ranges(const Body& body, ClusterReader& cluster,
                                              const Metadata::Topic& topic, const TimeWindow& times,
                                              uint64_t window, Json& response) {
  ASSIGN(const auto only, body.number("partition", 0, std::ssize(topic.partitions) - 1));
  ASSIGN(const auto since, rows_in(body, "since", 2, topic.partitions.size()));
  std::map<uint64_t, uint64_t> seen;
  for (const auto& row : since) seen[row[0]] = row[1];
  std::vector<wire::TopicPartition> searched;
  for (const auto& partition : topic.partitions) {
    if (!only || partition.partition == *only) searched.push_back({topic.id, partition.partition});
  }
  // A live tail does not wait: its next round reads what this one misses.
  const PartitionDetails logs = cluster.describe(searched, since.empty());
  std::vector<SearchRange> ranges;
  Json ends = Json::array(), unavailable = Json::array();
  for (const wire::TopicPartition& where : searched) {
    uint64_t end = seen[where.partition];
    if (const auto log = logs.find(where); log != logs.end()) {
      const uint64_t from = std::max(end, log->second.start.value);
      end = std::max(end, log->second.high_watermark.value);
      ranges.push_back({where.partition, from, end, Body::kMaxNumber, window});
    } else {
      unavailable.push_back(where.partition);
    }
    ends.push_back({where.partition, end});
  }
  if (times.has_start()) {
    ASSIGN(const auto found, find_time(cluster, topic, times.from_ms, since.empty(), ranges));
    if (since.empty()) response["deleted"] = Json::array();
    for (const wire::TopicPartition& where : found.after_deleted)
      response["deleted"].push_back(where.partition);
    for (size_t i = 0; i < ranges.size(); ++i)
      ranges[i].from = std::clamp(found.offsets[i].value, ranges[i].from, ranges[i].to);
  }
  if (times.has_end()) {
    ASSIGN(const auto found, find_time(cluster, topic, times.before_ms, false, ranges));
    split_at_end(found.offsets, times.before_ms, ranges);
  }
  response["ends"] = std::move(ends);
  response["unavailable"] = std::move(unavailable);
  return ranges;
}

uint64_t offsets_of(const std::vector<SearchRange>& ranges) {
  uint64_t sum = 0;
  for (const SearchRange& range : ranges) sum += range.to - std::min(range.from, range.to);
  return sum;
}

}  // namespace

Result<Json> post_search(ClusterReader& cluster, decoding::RecordDecoder* decoder,
                         const std::string& name, const std::string& text) {
  ASSIGN(const Body body,
         Body::parse(text, {"key", "value", "header_key", "header_value", "exact", "partition",
                            "limit", "since", "cursor", "from_time", "to_time"}));
  ASSIGN(const RecordFilter filter, filter_in(body));
  ASSIGN(const auto given_limit, body.number("limit", 1, kMaxMatches));
  const auto limit = static_cast<size_t>(given_limit.value_or(kDefaultMatches));
  TRY(cluster.require(broker::Access::topic(security::Operation::kRead, name)));
  if (broker::is_internal_topic(name))
    return Error{Code::kDenied, "an internal topic has no records to search"};
  ASSIGN(const Metadata metadata, cluster.topic(name));
  const Metadata::Topic& topic = metadata.topics.front();
  Json response = {{"topic", name}, {"id", topic.id.text()}};
  const uint64_t window =
      filter.is_empty() ? limit / topic.partitions.size() + 1 : kFirstSearchWindow;
  ASSIGN(const auto ranges, body["cursor"].is_null()
                                ? first_ranges(body, cluster, topic, filter.times, window, response)
                                : continued_ranges(body, topic));
  ASSIGN(auto step, RecordSearch(cluster, decoder, topic, filter, limit).step(ranges));
  Json cursor;
  for (const SearchRange& rest : step.rest)
    cursor.push_back({rest.partition, rest.from, rest.to, rest.timestamp_ms, rest.window});
  response["searched"] = offsets_of(ranges) - offsets_of(step.rest);
  response["remaining"] = offsets_of(step.rest);
  response["unreadable"] = step.unreadable;
  if (!step.decode_error.empty()) response["decode_error"] = step.decode_error;
  response["cursor"] = std::move(cursor);
  response["records"] = std::move(step.records);
  return response;
}

}  // namespace strandlog::http
