#include "broker/kafka/fetched_partition.h"

#include <algorithm>

#include "base/record_batch.h"
#include "broker/common/accepted_corruption.h"
#include "broker/common/counters.h"
#include "broker/common/kafka_names.h"
#include "broker/coordinator/offset_records.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/served_holes.h"
#include "broker/log/holes.h"

namespace strandlog::broker {
namespace {

void add_hole(const wire::Hole& hole, ReadRange& read) {
  read.end = std::max(read.end, hole.end);
  read.end_timestamp_ms = hole.timestamp_ms;
  if (!read.reported.empty() && extend_loss(read.reported.back(), hole)) return;
  if (hole.end > read.from && (is_reported(hole) || is_compared(hole, read.from)))
    read.reported.push_back(hole);
}

// False if the partition was created again during the fetch.
bool add_entries(const Catalog& catalog, const Bytes& run, const GroupId& group, ReadRange& read,
                 bool tells_times, kafka::FetchResponse::Partition& response) {
  for (size_t at = 0; at < run.size();) {
    const auto header = decode_entry_header(run.view().subspan(at), group);
    if (!header.ok()) return false;
    Bytes batch = run.slice(at + kEntryHeaderBytes, header->body_bytes);
    at += kEntryHeaderBytes + header->body_bytes;
    const EntryContent content = classify(*header, batch);
    if (content == EntryContent::kNothing) continue;
    if (const auto hole = hole_of(*header, batch)) {
      add_hole(*hole, read);
      continue;
    }
    auto& times = response.append_times;
    if (tells_times && (times.empty() || times.back().time_ms != header->append_time_ms))
      times.push_back({kafka_offset(read.end), header->append_time_ms});
    read.end = header->next_offset();
    read.end_timestamp_ms = 0;
    if (content == EntryContent::kCompactedRecords) {
      const BatchHeader part = decode_batch_header(batch).value();
      read.end = part.base_offset.plus(static_cast<uint64_t>(part.last_offset_delta) + 1);
    }
    if (content == EntryContent::kGroupOffsets)
      batch = Bytes::take(offset_records(catalog, *header, batch));
    if (!batch.empty()) response.records.pieces.push_back(std::move(batch));
  }
  return true;
}

void report_corruption(Backend& backend, const wire::FetchAnswer::Item& item) {
  const CatalogTopic* topic = backend.catalog().topic(item.where.topic);
  if (topic == nullptr) return;
  std::string advice = "move their offsets to " + std::to_string(item.log_start.value);
  if (!is_internal_topic(topic->name) && backend.catalog().feature_level() >= kLevelSalvage) {
    advice =
        "run `strandlog topic set " + topic->name + " " + kAcceptedCorruption + "=" +
        with_accepted_corruption(topic->settings, item.where.partition, item.log_start.previous()) +
        "`";
  }
  backend.conditions().raise(
      condition_kind("consumers-stopped"),
      "stops Kafka consumers of " + name_of(backend.catalog(), item.where) + " at offset " +
          std::to_string(item.read_from.value) +
          ", because no replica has a good copy: to let them continue without those records, " +
          advice);
}

}  // namespace

void fill_fetched_partition(const KafkaCall& call, const GroupId& group, Offset from,
                            const wire::FetchAnswer::Item& item, std::span<const Bytes> runs,
                            kafka::FetchResponse::Partition& response) {
  if (item.error && item.error->code != Code::kBusy) {
    // OFFSET_OUT_OF_RANGE would reset the consumer to one end of the log.
    const bool is_lost = item.error->code == Code::kLost;
    response.error = is_lost ? kafka::ErrorCode::kCorruptMessage : read_error(*item.error);
    if (is_lost) report_corruption(call.backend, item);
    return;
  }
  ReadRange read{from, std::max(from, item.read_from)};
  for (const wire::Hole& hole : item.passed) add_hole(hole, read);
  read.end_timestamp_ms = item.passed_timestamp_ms;
  // A new leader's high watermark may be too low. The client must not take it for the end.
  bool is_valid = item.error || item.is_end || item.high_watermark != item.read_from;
  const bool is_link = call.client.id == kLinkClientId;
  for (const Bytes& run : runs)
    is_valid = is_valid && add_entries(call.backend.catalog(), run, group, read, is_link, response);
  if (item.follower != BrokerId{})
    response.preferred_read_replica = static_cast<int32_t>(item.follower.value);
  if (!is_valid) {
    response.records.pieces.clear();
    response.error = kafka::ErrorCode::kNotLeaderOrFollower;
    return;
  }
  for (const wire::TransactionRange& range : item.aborted)
    response.aborted.push_back({range.producer, kafka_offset(range.first)});
  if (const auto losses = std::ranges::count_if(read.reported, &wire::Hole::is_lost); losses > 0)
    call.backend.metrics().counters[counter_name("kafka_lost_ranges_skipped_total")] +=
        static_cast<uint64_t>(losses);

  read.ends_with_dropped_marker = item.ends_with_dropped_marker && read.end == item.stable_end;
  read.takes_empty_batches = call.client.version >= kFirstFetchWithEmptyBatches;
  serve_holes(response.records, read);
  // If nothing can move the client past a final hole, the log ends where the client is.
  const bool stays = item.is_end && read.end > from && response.records.pieces.empty();
  response.high_watermark = kafka_offset(stays ? from : item.high_watermark);
  response.last_stable_offset = kafka_offset(stays ? from : item.stable_end);
  response.log_start_offset = std::min(kafka_offset(item.log_start), response.high_watermark);
}

}  // namespace strandlog::broker
