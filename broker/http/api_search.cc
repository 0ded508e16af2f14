// The endpoint that searches a topic.
#include <algorithm>

#include "broker/http/api.h"
#include "broker/http/body.h"
#include "broker/http/record_search.h"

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
  return filter;
}

/// A list with at most one row per partition. Each row has `width` numbers, the partition first.
Result<std::vector<std::vector<uint64_t>>> rows_in(const Body& body, const std::string& name,
                                                   size_t width, size_t partitions) {
  Error invalid{Code::kInvalidArgument, name + " is not from a search of this topic"};
  if (body[name].size() > partitions) return invalid;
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

/// Moves one `bound` of each range to the first record with at least that timestamp.
Result<void> narrow_by_time(ClusterReader& cluster, const Metadata::Topic& topic, int64_t time_ms,
                            uint64_t SearchRange::*bound, std::vector<SearchRange>& ranges) {
  constexpr size_t kPartitionsPerRequest = 256;
  wire::OffsetsForTimesRequest request;
  std::vector<SearchRange*> asked;
  for (SearchRange& range : ranges) {
    if (range.from >= range.to) continue;
    request.items.push_back({{topic.id, range.partition}, time_ms});
    asked.push_back(&range);
  }
  const auto found =
      cluster.ask_leaders<wire::OffsetsForTimesAnswer>(request, true, kPartitionsPerRequest);
  for (size_t i = 0; i < asked.size(); ++i) {
    if (found[i].error) return broker::to_error(*found[i].error);
    asked[i]->*bound = std::clamp(found[i].offset.value, asked[i]->from, asked[i]->to);
  }
  return {};
}

/// Adds `ends` and `unavailable` to the response.
Result<std::vector<SearchRange>> first_ranges(const Body& body, ClusterReader& cluster,
                                              const Metadata::Topic& topic, uint64_t window,
                                              Json& response) {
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
  for (const auto& [name, bound] :
       {std::pair("from_time", &SearchRange::from), std::pair("to_time", &SearchRange::to)}) {
    ASSIGN(const auto time_ms, body.number(name, 0, Body::kMaxNumber));
    if (time_ms) TRY(narrow_by_time(cluster, topic, *time_ms, bound, ranges));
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
                                ? first_ranges(body, cluster, topic, window, response)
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
