// Fetch: stored batches go out as slices, without the entry headers between them.
#include <list>
#include <utility>

#include "base/record_batch.h"
#include "broker/common/counters.h"
#include "broker/coordinator/offset_records.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/served_batches.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

using FetchTarget = Target<kafka::FetchRequest::Partition, kafka::FetchResponse::Partition>;

constexpr uint32_t kMaxFetchWaitMs = 120'000;
constexpr uint32_t kConfirmEndMs = 2000;  // for a quorum to confirm that an offset is out of range
constexpr uint32_t kMaxFetchWaitWhileShortMs = 500;
constexpr uint32_t kFetchBytesWhileShort = 64u << 10;
// These entries are converted on the event loop, and their records may be ten times as large.
constexpr uint32_t kGroupEntriesBytes = 64u << 10;

uint32_t at_least_zero(int32_t value) { return static_cast<uint32_t>(std::max(value, 0)); }

// OFFSET_OUT_OF_RANGE would reset the consumer to one end of the log. An empty batch moves it past
// just the offsets whose records are lost.
void skip_lost(Metrics& metrics, Offset from, Offset to, kafka::Records& records) {
  ++metrics.counters[counter_name("kafka_lost_ranges_skipped_total")];
  const auto count = static_cast<int32_t>(std::min<uint64_t>(to.value - from.value, INT32_MAX));
  records.pieces.push_back(Bytes::take(empty_batch(from, count)));
}

bool append_batches(Backend& backend, const Bytes& run, const GroupId& group,
                    kafka::Records& records) {
  for (size_t at = 0; at < run.size();) {
    const auto header = decode_entry_header(run.view().subspan(at), group);
    if (!header.ok()) return false;  // the partition was created again during the fetch
    at += kEntryHeaderBytes;
    const ByteView body = run.view().subspan(at, header->body_bytes);
    switch (classify(*header, body)) {
      case EntryContent::kRecords:
      case EntryContent::kCompactedRecords:
      case EntryContent::kTransactionMarker:
        records.pieces.push_back(run.slice(at, body.size()));
        break;
      case EntryContent::kGroupOffsets:
        records.pieces.push_back(Bytes::take(offset_records(backend.catalog(), *header, body)));
        break;
      case EntryContent::kSkippedOffsets:
        records.pieces.push_back(Bytes::take(
            empty_batch(header->base_offset, static_cast<int32_t>(header->record_count))));
        break;
      case EntryContent::kLostOffsets:
      case EntryContent::kUnknown:
        skip_lost(backend.metrics(), header->base_offset, header->next_offset(), records);
        break;
      case EntryContent::kNothing:
        break;
    }
    at += header->body_bytes;
  }
  return true;
}

Offset offset_of(const FetchTarget& target) {
  return {static_cast<uint64_t>(target.asked->offset)};
}

void set_fetched(Backend& backend, const FetchTarget& target, const wire::FetchAnswer::Item& item,
                 std::span<const Bytes> runs) {
  kafka::FetchResponse::Partition& answered = *target.answered;
  const Offset from = offset_of(target);
  const bool is_lost = item.error && item.error->code == Code::kLost;
  if (item.error && !is_lost && item.error->code != Code::kBusy) {
    answered.error = read_error(*item.error);
    return;
  }
  // A new leader's high watermark may be too low. The client must not take it for the end.
  bool is_valid = item.error || item.is_end || item.high_watermark != from;
  if (item.follower != BrokerId{})
    answered.preferred_read_replica = static_cast<int32_t>(item.follower.value);
  for (const Bytes& run : runs)
    is_valid = is_valid && append_batches(backend, run, target.group, answered.records);
  if (!is_valid) {
    answered.records.pieces.clear();
    answered.error = ErrorCode::kNotLeaderOrFollower;
    return;
  }
  answered.high_watermark = kafka_offset(item.high_watermark);
  answered.last_stable_offset = kafka_offset(item.stable_end);
  for (const wire::TransactionRange& range : item.aborted)
    answered.aborted.push_back({range.producer, kafka_offset(range.first)});
  if (is_lost) return skip_lost(backend.metrics(), from, item.log_start, answered.records);
  answered.log_start_offset = kafka_offset(item.log_start);
}

/// The offset after compacted batches that may have no record from `from` on.
std::optional<Offset> end_of_possible_hole(const kafka::Records& records, Offset from) {
  std::optional<Offset> end;
  for (const Bytes& batch : records.pieces) {
    const auto header = decode_batch_header(batch);
    if (!header.ok() || (header->base_offset >= from && header->record_count > 0))
      return std::nullopt;
    end = header->base_offset.plus(static_cast<uint64_t>(header->last_offset_delta) + 1);
  }
  return end;
}

wire::FetchRequest native_fetch(const kafka::FetchRequest& request, uint32_t max_bytes) {
  wire::FetchRequest native;
  native.max_wait_ms = 0;
  native.max_bytes = max_bytes;
  native.rack = request.rack.substr(0, wire::kMaxRackBytes);
  native.reads_compacted = true;
  native.reads_committed = request.isolation_level != 0;
  native.is_for_kafka = true;
  return native;
}

// KafkaJS advances one offset per fetch through a hole, unless the response has a later record.
Task<bool> append_next_batch(Backend& backend, wire::FetchRequest native, FetchTarget target,
                             Offset from, size_t max_bytes) {
  native.items.push_back({target.where, from, 1});
  auto task =
      backend.call<wire::FetchAnswer>(std::move(native), backend.now().plus_ms(kConfirmEndMs));
  const auto outcome = co_await task;
  if (error_at(outcome, 0) != nullptr || total_bytes(outcome.records) > max_bytes) co_return false;
  for (const wire::TransactionRange& range : outcome.answer.items[0].aborted)
    target.answered->aborted.push_back({range.producer, kafka_offset(range.first)});
  for (const Bytes& run : outcome.records)
    append_batches(backend, run, target.group, target.answered->records);
  co_return true;
}

/// Tells the connection's session what is parked now, and adds a target for each woken partition.
/// The target of a deleted topic is empty: the next request names all partitions, and gets its
/// error.
void follow_session(const KafkaCall& call, const wire::FetchAnswer& answer,
                    std::vector<FetchTarget>& targets, std::list<WokenPartition>& woken) {
  const size_t named = targets.size();
  targets.resize(answer.items.size());
  bool has_lost_track = answer.continues != call.fetch_session.native_id();
  call.fetch_session.set_native_id(answer.session);
  for (size_t i = 0; i < answer.items.size(); ++i) {
    const wire::FetchAnswer::Item& item = answer.items[i];
    if (i < named && !item.is_parked) continue;
    const CatalogTopic* topic = call.backend.catalog().topic(item.where.topic);
    std::string name = topic ? translate_topic_name(topic->name) : "";
    const auto* asked =
        topic ? call.fetch_session.set_parked(item.where, name, item.is_parked) : nullptr;
    has_lost_track |= asked == nullptr;
    if (i < named || asked == nullptr) continue;
    woken.push_back({std::move(name), *asked, {.index = asked->index}});
    targets[i] = {item.where, topic->partitions.at(item.where.partition).group, &woken.back().asked,
                  &woken.back().answered};
  }
  if (has_lost_track || answer.session == 0) call.fetch_session.unpark_all();
}

}  // namespace

// The connection's KafkaFetchSession has completed the request.
Task<kafka::FetchResponse> serve(const KafkaCall& call, kafka::FetchRequest request) {
  kafka::FetchResponse response;
  request.forgotten = decltype(request.forgotten)();
  auto targets = resolve_partitions(call.backend.catalog(), request, response);
  size_t asked = 0;
  for (const auto& topic : request.topics) asked += topic.partitions.size();
  std::erase_if(targets, [](const FetchTarget& target) {
    if (target.asked->offset < 0) target.answered->error = ErrorCode::kOffsetOutOfRange;
    return target.asked->offset < 0;
  });
  if (targets.empty() && call.fetch_session.native_id() == 0) co_return response;
  uint32_t bytes_left = at_least_zero(request.max_bytes);
  if (call.is_short_of_memory) bytes_left = std::min(bytes_left, kFetchBytesWhileShort);
  wire::FetchRequest native = native_fetch(request, bytes_left);
  native.may_park = call.fetch_session.is_open();
  native.session = call.fetch_session.native_id();
  native.items.reserve(targets.size());
  if (targets.size() == asked && request.min_bytes > 0) {
    native.max_wait_ms = std::min(at_least_zero(request.max_wait_ms),
                                  call.may_wait_long ? kMaxFetchWaitMs : kMaxFetchWaitWhileShortMs);
    native.min_bytes = at_least_zero(request.min_bytes);
  }
  const CatalogTopic* groups = call.backend.catalog().topic_named(wire::kGroupsTopic);
  for (const FetchTarget& target : targets) {
    uint32_t max_bytes = at_least_zero(target.asked->max_bytes);
    if (groups && target.where.topic == groups->id)
      max_bytes = std::min(max_bytes, kGroupEntriesBytes);
    native.items.push_back({target.where, offset_of(target), max_bytes});
  }
  const Time deadline = call.backend.now().plus_ms(native.max_wait_ms + kConfirmEndMs);
  auto task = call.backend.call<wire::FetchAnswer>(std::move(native), deadline);
  const auto outcome = co_await task;
  if (outcome.error) {
    call.fetch_session.unpark_all();
    for (const FetchTarget& target : targets) target.answered->error = read_error(*outcome.error);
    co_return response;
  }
  std::list<WokenPartition> woken;
  follow_session(call, outcome.answer, targets, woken);
  std::span<const Bytes> rest = outcome.records;
  bool has_records = false;
  for (size_t i = 0; i < targets.size(); ++i) {
    const wire::FetchAnswer::Item& item = outcome.answer.items[i];
    const std::span<const Bytes> runs =
        std::exchange(rest, rest.subspan(item.frames)).first(item.frames);
    if (targets[i].answered == nullptr) continue;
    kafka::FetchResponse::Partition& answered = *targets[i].answered;
    set_fetched(call.backend, targets[i], item, runs);
    // As in Kafka, only the response's first batch may exceed the limits.
    const size_t limit =
        has_records ? std::min(bytes_left, at_least_zero(targets[i].asked->max_bytes)) : SIZE_MAX;
    const auto hole_end =
        item.is_compacted && !item.is_end && total_bytes(answered.records.pieces) <= limit
            ? end_of_possible_hole(answered.records, offset_of(targets[i]))
            : std::nullopt;
    if (hole_end) {
      auto appending = append_next_batch(call.backend, native_fetch(request, 1), targets[i],
                                         *hole_end, limit - total_bytes(answered.records.pieces));
      co_await appending;
    }
    if (total_bytes(answered.records.pieces) <= limit)
      mark_empty_end(answered.records, item.stable_end);
    if (total_bytes(answered.records.pieces) > limit) {
      answered.records.pieces.clear();
      answered.aborted.clear();
    }
    const size_t bytes = total_bytes(answered.records.pieces);
    if (bytes > 0)
      stamp_leader_epochs(answered.records, LeaderEpochs(call.backend.catalog(), item.where.topic),
                          item.local_start, item.local_start_term);
    bytes_left -= static_cast<uint32_t>(std::min<size_t>(bytes, bytes_left));
    has_records |= bytes > 0;
  }
  for (WokenPartition& one : woken) {
    if (response.topics.empty() || response.topics.back().name != one.topic)
      response.topics.push_back({std::move(one.topic)});
    response.topics.back().partitions.push_back(std::move(one.answered));
  }
  co_return response;
}

}  // namespace strandlog::broker
