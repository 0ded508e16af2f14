#include "broker/kafka/fetched_partition.h"

#include <algorithm>

#include "base/record_batch.h"
#include "broker/common/accepted_corruption.h"
#include "broker/common/counters.h"
#include "broker/coordinator/offset_records.h"
#include "broker/kafka/partitions.h"
#include "broker/log/holes.h"

namespace strandlog::broker {

bool FetchedPartition::begin(const wire::FetchAnswer::Item& item, std::span<const Bytes> runs) {
  if (item.error && item.error->code == Code::kLost) {
    report_corruption(item);
    return false;
  }
  if (item.error && item.error->code != Code::kBusy) {
    response_.error = read_error(*item.error);
    return false;
  }
  add(item, runs);
  // A new leader's high watermark may be too low. The client must not take it for the end.
  if (is_recreated_ || (!item.error && !item.is_end && item.high_watermark == item.read_from)) {
    response_.records.pieces.clear();
    response_.aborted.clear();
    response_.error = kafka::ErrorCode::kNotLeaderOrFollower;
    return false;
  }
  if (item.follower != BrokerId{})
    response_.preferred_read_replica = static_cast<int32_t>(item.follower.value);
  return true;
}

bool FetchedPartition::add(const wire::FetchAnswer::Item& item, std::span<const Bytes> runs) {
  const Offset before = read_.end;
  for (const wire::Hole& hole : item.passed) add_hole(hole);
  read_.end = std::max(read_.end, item.read_from);
  for (const Bytes& run : runs) is_recreated_ = is_recreated_ || !add_entries(run);
  for (const wire::TransactionRange& range : item.aborted)
    response_.aborted.push_back({range.producer, kafka_offset(range.first)});
  response_.high_watermark = kafka_offset(item.high_watermark);
  response_.last_stable_offset = kafka_offset(item.stable_end);
  response_.log_start_offset = kafka_offset(item.log_start);
  read_.is_log_end = item.is_end && !is_recreated_;
  read_.ends_with_dropped_marker = item.ends_with_dropped_marker && read_.end == item.stable_end;
  return !is_recreated_ && read_.end > before;
}

// False if the partition was created again during the fetch.
bool FetchedPartition::add_entries(const Bytes& run) {
  for (size_t at = 0; at < run.size();) {
    const auto header = decode_entry_header(run.view().subspan(at), group_);
    if (!header.ok()) return false;
    Bytes batch = run.slice(at + kEntryHeaderBytes, header->body_bytes);
    at += kEntryHeaderBytes + header->body_bytes;
    const EntryContent content = classify(*header, batch);
    if (content == EntryContent::kNothing) continue;
    if (const auto hole = hole_of(*header, batch)) {
      add_hole(*hole);
      continue;
    }
    if (content == EntryContent::kGroupOffsets)
      batch = Bytes::take(offset_records(backend_.catalog(), *header, batch));
    Offset begin = header->base_offset;
    read_.end = header->next_offset();
    if (content == EntryContent::kCompactedRecords) {
      const BatchHeader part = decode_batch_header(batch).value();
      begin = part.base_offset;
      read_.end = begin.plus(static_cast<uint64_t>(part.last_offset_delta) + 1);
    }
    if (batch.empty()) continue;
    has_record_ |= begin >= read_.from ||
                   (content != EntryContent::kCompactedRecords && !is_thinned(*header, batch));
    response_.records.pieces.push_back(std::move(batch));
  }
  return true;
}

void FetchedPartition::add_hole(const wire::Hole& hole) {
  read_.end = std::max(read_.end, hole.end);
  if (!(is_reported(hole) || is_compared(hole, read_.from)) || hole.end <= read_.from) return;
  read_.reported.push_back(hole);
  if (hole.is_lost) ++backend_.metrics().counters[counter_name("kafka_lost_ranges_skipped_total")];
}

bool FetchedPartition::may_lack_record() const {
  return !has_record_ && !read_.is_log_end && read_.end > read_.from;
}

void FetchedPartition::finish(int16_t fetch_version) {
  read_.takes_empty_batches = fetch_version >= kFirstFetchWithEmptyBatches;
  serve_holes(response_.records, read_);
  // Nothing can move this client past the final hole, so the log ends where the client is.
  if (read_.is_log_end && read_.end > read_.from && response_.records.pieces.empty()) {
    response_.high_watermark = response_.last_stable_offset = kafka_offset(read_.from);
    response_.log_start_offset = std::min(response_.log_start_offset, response_.high_watermark);
  }
}

// OFFSET_OUT_OF_RANGE would reset the consumer to one end of the log.
void FetchedPartition::report_corruption(const wire::FetchAnswer::Item& item) {
  response_.error = kafka::ErrorCode::kCorruptMessage;
  const CatalogTopic* topic = backend_.catalog().topic(item.where.topic);
  if (topic == nullptr) return;
  backend_.conditions().raise(
      condition_kind("consumers-stopped"),
      "stops Kafka consumers of " + name_of(backend_.catalog(), item.where) + " at offset " +
          std::to_string(item.read_from.value) +
          ", because no replica has a good copy: to let them continue without those records, run "
          "`strandlog topic set " +
          topic->name + " " + kAcceptedCorruption + "=" +
          with_accepted_corruption(topic->settings, item.where.partition,
                                   item.log_start.previous()) +
          "`");
}

}  // namespace strandlog::broker
