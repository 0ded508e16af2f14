// The endpoint that reads a page of records.
#include <algorithm>

#include "base/decimal.h"
#include "broker/http/api.h"
#include "broker/http/record_reader.h"
#include "broker/http/shown_record.h"

namespace strandlog::http {
namespace {

constexpr uint64_t kDefaultRecords = 50;
constexpr uint64_t kMaxRecords = 500;
constexpr size_t kMaxPageBytes = 256u << 10;  // a page ends after the record that reaches this
constexpr uint32_t kFetchBytes = 256u << 10;
constexpr int kMaxFetches = 8;

struct Query {
  uint64_t partition = 0;
  std::optional<uint64_t> offset, time;
  uint64_t limit = kDefaultRecords;
  size_t field_bytes = kShownFieldBytes;
  decoding::RecordDecoder* decoder = nullptr;
  std::string topic = {};
};

Result<Query> parse_query(const std::map<std::string, std::string>& parameters) {
  Query query;
  for (const auto& [name, text] : parameters) {
    const auto number = parse_decimal<int64_t>(text);
    if (!number || *number < 0)
      return Error{Code::kInvalidArgument, name + " must be a whole number, 0 or more"};
    const auto value = static_cast<uint64_t>(*number);
    if (name == "partition") {
      query.partition = value;
    } else if (name == "offset") {
      query.offset = value;
    } else if (name == "time") {
      query.time = value;
    } else if (name == "limit") {
      query.limit = value;
    } else if (name == "field_bytes") {
      query.field_bytes = std::min<uint64_t>(value, kMaxUnpackedBytes);
    } else {
      return Error{
          Code::kInvalidArgument,
          "unknown parameter \"" + name + "\": use partition, offset, time, limit or field_bytes"};
    }
  }
  if (query.offset && query.time)
    return Error{Code::kInvalidArgument, "give either offset or time, not both"};
  if (query.limit == 0 || query.limit > kMaxRecords)
    return Error{Code::kInvalidArgument, "limit must be 1 to 500"};
  return query;
}

struct Page {
  Json records = Json::array();
  Offset next;
};

Result<Page> read_page(ClusterReader& cluster, const TopicId& topic,
                       const Metadata::Partition& partition, const Query& query, Offset from,
                       Offset end) {
  Json records = Json::array();
  size_t bytes = 0;
  // From the first record on, which may have waited for the registry.
  auto deadline = Gateway::Clock::time_point::max();
  const auto has_room = [&](Offset) {
    return records.size() < query.limit && bytes < kMaxPageBytes &&
           Gateway::Clock::now() < deadline;
  };
  const auto on_record = [&](const RecordView& record, const char* transaction) {
    records.push_back(ShownRecord(record, query.topic, query.decoder)
                          .json(transaction, query.field_bytes, bytes));
    deadline = std::min(deadline, Gateway::Clock::now() + kMaxReadTime);
  };
  RecordReader reader(cluster, topic, partition, from, {has_room, on_record, [&](Json note) {
                                                          records.push_back(std::move(note));
                                                        }});
  for (int i = 0; i < kMaxFetches && has_room(reader.next()) && reader.next() < end; ++i)
    TRY(reader.fetch(kFetchBytes));
  return Page{std::move(records), reader.next()};
}

struct Rows {
  std::vector<Offset> offsets;
  Offset next;
};

/// Of the records and notes in [from, end), as far as a few fetches reach.
Result<Rows> list_rows(ClusterReader& cluster, const TopicId& topic,
                       const Metadata::Partition& partition, Offset from, Offset end) {
  std::vector<Offset> offsets;
  Offset next;
  const auto wants = [&](Offset offset) { return (next = offset) < end; };
  const auto add = [&](const auto&...) { offsets.push_back(next); };
  RecordReader reader(cluster, topic, partition, from, {wants, add, add});
  for (int i = 0; i < kMaxFetches && reader.next() < end; ++i) TRY(reader.fetch(kFetchBytes));
  return Rows{std::move(offsets), reader.next()};
}

/// Where the last `rows` before `end` begin. The leader cannot count the holes of a copied log.
Result<Offset> reach_back(ClusterReader& cluster, const TopicId& topic,
                          const Metadata::Partition& partition, uint64_t rows, Offset start,
                          Offset end) {
  constexpr uint64_t kGrowth = 8;
  Offset from = end;
  for (uint64_t back = kGrowth * rows; from > start && back <= UINT32_MAX; back *= kGrowth) {
    const Offset earlier{end.value - std::min(back, end.value - start.value)};
    ASSIGN(const Rows found, list_rows(cluster, topic, partition, earlier, end));
    if (found.next < end) break;
    if (found.offsets.size() >= rows) return found.offsets[found.offsets.size() - rows];
    from = earlier;
  }
  return from;
}

/// Where the page of the newest records begins.
Result<Offset> find_newest(ClusterReader& cluster, const TopicId& topic,
                           const Metadata::Partition& partition, uint32_t limit, Offset end) {
  const wire::CountRecordsRequest request{{{{topic, partition.partition}, end, limit}}};
  const auto tail =
      only_item(cluster.ask_leader<wire::CountRecordsAnswer>(request.items[0].where, request));
  // Without a count, each offset is taken for a record.
  const uint64_t back = tail.ok() && tail->offsets_back > 0 ? tail->offsets_back : limit;
  const Offset from{end.value - std::min(end.value, back)};
  if (back <= limit || tail->records <= limit) return from;

  // It begins with a whole compacted entry, whose first records are too old.
  ASSIGN(const Rows found, list_rows(cluster, topic, partition, from, end));
  // The leader's count includes the records of that entry that lie below the log start.
  const uint64_t total = found.next >= end ? found.offsets.size() : tail->records;
  const uint64_t older = total - std::min<uint64_t>(total, limit);
  return older < found.offsets.size() ? found.offsets[older] : found.next;
}

/// A page that its size cuts short would lack the newest records, so it is read again with fewer.
Result<Page> read_newest(ClusterReader& cluster, const TopicId& topic,
                         const Metadata::Partition& partition, Query query, Offset start,
                         Offset end) {
  constexpr int kGentleRounds = 3;
  for (int round = 0;; ++round) {
    ASSIGN(const Offset from,
           find_newest(cluster, topic, partition, static_cast<uint32_t>(query.limit), end));
    ASSIGN(Page page,
           read_page(cluster, topic, partition, query, std::min(std::max(from, start), end), end));
    if (page.next >= end && page.records.size() < query.limit && from > start) {
      ASSIGN(const Offset earlier, reach_back(cluster, topic, partition, query.limit, start, end));
      ASSIGN(page, read_page(cluster, topic, partition, query, std::min(earlier, from), end));
    }
    const uint64_t shown = page.records.size();
    if (page.next >= end || shown == 0 || shown >= query.limit) return page;
    query.limit = round < kGentleRounds ? shown : (shown + 1) / 2;
  }
}

}  // namespace

Result<Json> get_records(ClusterReader& cluster, decoding::RecordDecoder* decoder,
                         const std::string& topic,
                         const std::map<std::string, std::string>& parameters) {
  ASSIGN(Query query, parse_query(parameters));
  query.decoder = decoder;
  query.topic = topic;
  ASSIGN(const Metadata metadata, cluster.topic(topic));
  const auto& partitions = metadata.topics.front().partitions;
  if (query.partition >= partitions.size())
    return Error{Code::kNotFound, "the topic has no partition " + std::to_string(query.partition)};
  const Metadata::Partition& partition = partitions[query.partition];
  const wire::TopicPartition where{metadata.topics.front().id, partition.partition};
  ASSIGN(const auto log, only_item(cluster.ask_leader<wire::ListOffsetsAnswer>(
                             where, wire::ListOffsetsRequest{{{where}}})));
  Offset from{query.offset.value_or(0)};
  if (query.time) {
    const wire::OffsetsForTimesRequest request{{{where, static_cast<int64_t>(*query.time)}}};
    ASSIGN(const auto found,
           only_item(cluster.ask_leader<wire::OffsetsForTimesAnswer>(where, request)));
    from = found.offset;
  }
  from = std::min(std::max(from, log.start), log.end);
  ASSIGN(Page page, query.offset || query.time
                        ? read_page(cluster, where.topic, partition, query, from, log.end)
                        : read_newest(cluster, where.topic, partition, query, log.start, log.end));
  return Json{{"topic", topic},           {"partition", partition.partition},
              {"start", log.start.value}, {"end", log.end.value},
              {"next", page.next.value},  {"records", std::move(page.records)}};
}

}  // namespace strandlog::http
