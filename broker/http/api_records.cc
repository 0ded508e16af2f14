// The endpoint that reads a page of records.
#include <algorithm>

#include "base/decimal.h"
#include "base/entry.h"
#include "base/printable.h"
#include "base/record_batch.h"
#include "broker/http/api.h"
#include "store/transactions.h"

namespace strandlog::http {
namespace {

constexpr uint64_t kDefaultRecords = 50;
constexpr uint64_t kMaxRecords = 500;
constexpr size_t kMaxFieldBytes = 16u << 10;  // of a key, a value or a header
constexpr size_t kMaxHeaders = 64;            // of a record
constexpr size_t kMaxPageBytes = 256u << 10;  // a page ends after the record that reaches this
constexpr size_t kMaxUnpackedBytes = 16u << 20;
constexpr uint32_t kFetchBytes = 256u << 10;
constexpr int kMaxFetches = 8;

struct Query {
  uint64_t partition = 0;
  std::optional<uint64_t> offset, time;
  uint64_t limit = kDefaultRecords;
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
    } else {
      return Error{Code::kInvalidArgument,
                   "unknown parameter \"" + name + "\": use partition, offset, time or limit"};
    }
  }
  if (query.offset && query.time)
    return Error{Code::kInvalidArgument, "give either offset or time, not both"};
  if (query.limit == 0 || query.limit > kMaxRecords)
    return Error{Code::kInvalidArgument, "limit must be 1 to 500"};
  return query;
}

/// Collects records from `next` on.
class Page {
 public:
  Page(Offset from, uint64_t limit) : next_(from), limit_(limit) {}

  Offset next() const { return next_; }
  bool is_full() const { return items_.size() >= limit_ || bytes_ >= kMaxPageBytes; }
  Json take() { return std::move(items_); }

  Result<void> add_run(ByteView run, const GroupId& group) {
    while (!run.empty() && !is_full()) {
      ASSIGN(const EntryView entry, decode_entry(run, group));
      run = run.subspan(entry.whole.size());
      if (entry.header.kind == EntryKind::kCompacted) {
        add_compacted(entry);
      } else if (entry.header.next_offset() > next_) {
        add_entry(entry);
      }
    }
    return {};
  }
  /// The records up to `end` cannot be shown.
  void add_gap(Offset end, const std::string& why) {
    items_.push_back({{"offset", next_.value}, {"error", why}});
    next_ = end;
  }

 private:
  void add_compacted(const EntryView& entry) {
    const auto header = decode_batch_header(entry.body);
    if (!header.ok()) return;
    const Offset end =
        header->base_offset.plus(static_cast<uint64_t>(header->last_offset_delta) + 1);
    add_batch(entry.body, end);
  }

  void add_entry(const EntryView& entry) {
    if (entry.header.kind == EntryKind::kMarker) {
      const auto marker = store::Marker::decode(entry.body);
      items_.push_back(
          {{"offset", next_.value}, {"marker", marker && marker->commits ? "commit" : "abort"}});
      next_ = entry.header.next_offset();
      return;
    }
    if (entry.header.kind != EntryKind::kData)
      return add_gap(entry.header.next_offset(), "these records were lost in a forced recovery");
    add_batch(entry.body, entry.header.next_offset());
  }

  void add_batch(ByteView batch, Offset end) {
    bool is_whole = true;
    const auto visited =
        visit_records(batch, kMaxUnpackedBytes, scratch_, [&](const RecordView& record) {
          is_whole = !is_full();
          if (is_whole && record.offset >= next_) add_record(record);
          return is_whole;
        });
    if (!visited.ok()) return add_gap(end, visited.error().text);
    if (is_whole) next_ = std::max(next_, end);
  }

  void add_record(const RecordView& record) {
    Json headers = Json::array();
    std::vector<HeaderView> first;
    const size_t header_count = decode_headers(record, kMaxHeaders, first);
    for (const HeaderView& header : first) {
      if (bytes_ >= 2 * kMaxPageBytes) break;
      headers.push_back({{"key", field(view_of(header.key))}, {"value", field(header.value)}});
    }
    items_.push_back({{"offset", record.offset.value},
                      {"timestamp_ms", record.timestamp_ms},
                      {"key", field(record.key)},
                      {"value", field(record.value)},
                      {"header_count", header_count},
                      {"headers", std::move(headers)}});
    next_ = record.offset.plus(1);
  }

  Json field(const std::optional<ByteView>& bytes) {
    constexpr size_t kOverhead = 64;
    if (!bytes) return {};
    const std::string_view whole = text_of(*bytes);
    const bool is_text = is_utf8(whole);
    std::string_view shown = whole.substr(0, kMaxFieldBytes);
    while (is_text && !is_utf8(shown)) shown.remove_suffix(1);  // not inside a character
    bytes_ += shown.size() + kOverhead;
    return {{"data", is_text ? std::string(shown) : base64(shown)},
            {"encoding", is_text ? "utf8" : "base64"},
            {"bytes", whole.size()},
            {"truncated", shown.size() < whole.size()}};
  }

  Offset next_;
  uint64_t limit_;
  Json items_ = Json::array();
  size_t bytes_ = 0;
  std::vector<uint8_t> scratch_;
};

Result<void> fill(ClusterReader& cluster, const Metadata::Partition& partition,
                  const wire::TopicPartition& where, Offset end, Page& page) {
  for (int i = 0; i < kMaxFetches && !page.is_full() && page.next() < end; ++i) {
    std::vector<Bytes> runs;
    auto request = wire::FetchRequest{0, 1, kFetchBytes, {{where, page.next(), kFetchBytes}}};
    request.reads_compacted = true;
    request.reads_large = true;
    const auto fetched = cluster.call<wire::FetchAnswer>(partition.leader, request, &runs);
    if (!fetched.ok() && fetched.error().code == Code::kTooLarge) {
      return Error{Code::kTooLarge, "this batch is too large to forward: use the HTTP port of " +
                                        broker::name_of(partition.leader)};
    }
    if (!fetched.ok()) return fetched.error();
    const auto& item = fetched->items.at(0);
    if (item.error && item.log_start <= page.next())
      return Error{item.error->code, item.error->text};
    if (item.error) page.add_gap(item.log_start, item.error->text);
    for (const Bytes& run : runs) TRY(page.add_run(run.view(), partition.group));
  }
  return {};
}

}  // namespace

Result<Json> get_records(ClusterReader& cluster, const std::string& topic,
                         const std::map<std::string, std::string>& parameters) {
  ASSIGN(const Query query, parse_query(parameters));
  ASSIGN(const Metadata metadata, cluster.topic(topic));
  const auto& partitions = metadata.topics.front().partitions;
  if (query.partition >= partitions.size())
    return Error{Code::kNotFound, "the topic has no partition " + std::to_string(query.partition)};
  const Metadata::Partition& partition = partitions[query.partition];
  const wire::TopicPartition where{metadata.topics.front().id, partition.partition};
  ASSIGN(const auto log, only_item(cluster.call<wire::ListOffsetsAnswer>(
                             partition.leader, wire::ListOffsetsRequest{{{where}}})));
  Offset from{query.offset.value_or(log.end.value - std::min(log.end.value, query.limit))};
  if (query.time) {
    const wire::OffsetsForTimesRequest request{{{where, static_cast<int64_t>(*query.time)}}};
    ASSIGN(const auto found,
           only_item(cluster.call<wire::OffsetsForTimesAnswer>(partition.leader, request)));
    from = found.offset;
  }
  Page page(std::min(std::max(from, log.start), log.end), query.limit);
  TRY(fill(cluster, partition, where, log.end, page));
  return Json{
      {"topic", topic},       {"partition", partition.partition}, {"start", log.start.value},
      {"end", log.end.value}, {"next", page.next().value},        {"records", page.take()}};
}

}  // namespace strandlog::http
