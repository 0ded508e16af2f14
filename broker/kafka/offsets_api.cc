// ListOffsets, OffsetForLeaderEpoch and DeleteRecords: the ends of partitions.
#include <utility>

#include "broker/catalog/leader_epochs.h"
#include "broker/catalog/link_rows.h"
#include "broker/common/topic_settings.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/partitions.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

constexpr int64_t kLatestTimestamp = -1;
constexpr int64_t kEarliestTimestamp = -2;
constexpr int64_t kEarliestLocalTimestamp = -4;
constexpr int64_t kEarliestPendingUploadTimestamp = -6;
constexpr size_t kPartitionsPerLookup = 4096;
constexpr int64_t kConfirmEndsMs = 5000;
constexpr int64_t kTimeLookupMs = 20'000;  // clients give up after 30 s

/// Versions 8, 9 and 11 each add one timestamp about tiered storage.
bool is_tier_timestamp(int64_t timestamp, int16_t version) {
  const int64_t lowest =
      version >= 11 ? kEarliestPendingUploadTimestamp : std::max(4 - version, -5);
  return timestamp <= kEarliestLocalTimestamp && timestamp >= lowest;
}

int64_t tier_offset(int64_t timestamp, const wire::ListOffsetsAnswer::Item& log) {
  if (timestamp == kEarliestLocalTimestamp)
    return kafka_offset(std::max(log.start, log.local_start));
  if (log.remote_end == Offset{}) return -1;
  return timestamp == kEarliestPendingUploadTimestamp
             ? kafka_offset(std::max(log.start, log.remote_end))
             : kafka_offset(log.remote_end) - 1;
}

/// Asks for quorum-confirmed ends. Sets the error of each target that has none, and removes that
/// target. Returns the ends of the others.
template <class Target>
Task<std::vector<wire::ListOffsetsAnswer::Item>> confirmed_ends(Backend& backend,
                                                                std::vector<Target>& targets) {
  std::vector<wire::ListOffsetsAnswer::Item> ends;
  const Time deadline = backend.now().plus_ms(kConfirmEndsMs);
  for (const auto& chunk : in_chunks(targets, kPartitionsPerLookup)) {
    wire::ListOffsetsRequest native;
    for (const Target& target : chunk) native.items.push_back({target.where});
    auto task = backend.call<wire::ListOffsetsAnswer>(std::move(native), deadline);
    const auto outcome = co_await task;
    for (size_t i = 0; i < chunk.size(); ++i) {
      if (const wire::WireError* error = error_at(outcome, i)) {
        chunk[i].answered->error = read_error(*error);
      } else {
        ends.push_back(outcome.answer.items[i]);
      }
    }
  }
  std::erase_if(targets,
                [](const Target& target) { return target.answered->error != ErrorCode::kNone; });
  co_return ends;
}

}  // namespace

Task<kafka::ListOffsetsResponse> serve(const KafkaCall& call, kafka::ListOffsetsRequest request) {
  kafka::ListOffsetsResponse response;
  auto targets = resolve_partitions(call.backend.catalog(), request, response);
  const auto ends = co_await confirmed_ends(call.backend, targets);
  const bool reads_committed = request.isolation_level != 0;
  std::map<wire::TopicPartition, Offset> readable;
  decltype(targets) by_time;
  for (size_t i = 0; i < targets.size(); ++i) {
    const int64_t timestamp = targets[i].asked->timestamp;
    const Offset end =
        reads_committed ? std::max(ends[i].stable_end(), ends[i].start) : ends[i].end;
    if (reads_committed) readable[targets[i].where] = end;
    if (timestamp == kLatestTimestamp || timestamp == kEarliestTimestamp) {
      targets[i].answered->offset =
          kafka_offset(timestamp == kLatestTimestamp ? end : ends[i].start);
    } else if (timestamp >= 0 || timestamp == wire::kMaxTimestamp) {
      by_time.push_back(targets[i]);
    } else if (is_tier_timestamp(timestamp, call.client.version)) {
      targets[i].answered->offset = tier_offset(timestamp, ends[i]);
    } else {
      targets[i].answered->error = ErrorCode::kUnsupportedVersion;
    }
  }
  const Time deadline = call.backend.now().plus_ms(kTimeLookupMs);
  for (const auto& chunk : in_chunks(by_time, kPartitionsPerLookup)) {
    wire::OffsetsForTimesRequest native;
    for (const auto& target : chunk)
      native.items.push_back({target.where, target.asked->timestamp});
    auto task = call.backend.call<wire::OffsetsForTimesAnswer>(std::move(native), deadline);
    const auto outcome = co_await task;
    for (size_t i = 0; i < chunk.size(); ++i) {
      if (const wire::WireError* error = error_at(outcome, i)) {
        chunk[i].answered->error = read_error(*error);
      } else if (const auto& item = outcome.answer.items[i];
                 item.timestamp_ms && (!reads_committed || item.offset < readable[item.where])) {
        chunk[i].answered->offset = kafka_offset(item.offset);
        chunk[i].answered->timestamp = *item.timestamp_ms;
      }
    }
  }
  co_return response;
}

// A consumer asks this to find out whether records that it has read were truncated. It reads only
// committed records, and Raft never truncates those, so the confirmed end serves for every epoch.
// An epoch from before the topic took its name may belong to a deleted topic, and a consumer that
// moved to the end would skip the new one's records. So that epoch has no end. The consumer keeps
// its position, and follows `auto.offset.reset` if that is out of range, as it does with Kafka.
Task<kafka::OffsetForLeaderEpochResponse> serve(const KafkaCall& call,
                                                kafka::OffsetForLeaderEpochRequest request) {
  kafka::OffsetForLeaderEpochResponse response;
  auto targets = resolve_partitions(call.backend.catalog(), request, response);
  const auto ends = co_await confirmed_ends(call.backend, targets);
  for (size_t i = 0; i < targets.size(); ++i) {
    const int32_t epoch = targets[i].asked->leader_epoch;
    const LeaderEpochs epochs(call.backend.catalog(), targets[i].where.topic);
    // Every base is at least kUnheardTerms, so lower epochs are bare terms or another cluster's.
    const bool is_former = std::cmp_greater(epoch, kUnheardTerms) && epoch < epochs.of(Term{});
    targets[i].answered->leader_epoch = epoch;
    targets[i].answered->end_offset = is_former ? INT64_MAX : kafka_offset(ends[i].end);
  }
  co_return response;
}

Task<kafka::DeleteRecordsResponse> serve(const KafkaCall& call,
                                         kafka::DeleteRecordsRequest request) {
  kafka::DeleteRecordsResponse response;
  const Time deadline = call.backend.deadline_after(request.timeout_ms);
  auto targets = resolve_partitions(call.backend.catalog(), request, response);
  const auto ends = co_await confirmed_ends(call.backend, targets);
  const CatalogTopic* groups = call.backend.catalog().topic_named(wire::kGroupsTopic);
  wire::SetLogStartRequest native;
  decltype(targets) deleting;
  for (size_t i = 0; i < targets.size(); ++i) {
    const int64_t asked = targets[i].asked->offset;
    const Offset before =
        asked == kLatestTimestamp ? ends[i].end : Offset{static_cast<uint64_t>(asked)};
    if (groups && targets[i].where.topic == groups->id) {
      targets[i].answered->error = ErrorCode::kInvalidTopic;
    } else if (const CatalogTopic* topic = call.backend.catalog().topic(targets[i].where.topic);
               topic && (is_linked(*topic) ||
                         !cleanup_policy_of(call.backend.settings_of(*topic)).deletes)) {
      targets[i].answered->error = ErrorCode::kPolicyViolation;
    } else if (before > ends[i].end) {
      targets[i].answered->error = ErrorCode::kOffsetOutOfRange;
    } else {
      targets[i].answered->low_watermark = kafka_offset(std::max(before, ends[i].start));
      if (before <= ends[i].start) continue;
      native.items.push_back({targets[i].where, before});
      deleting.push_back(targets[i]);
    }
  }
  if (deleting.empty()) co_return response;
  auto task = call.backend.call_controller<wire::DoneAnswer>(std::move(native), deadline);
  const auto outcome = co_await task;
  const bool is_applied =
      co_await call.backend.wait_for_catalog(outcome.answer.catalog_index, deadline);
  if (!outcome.error && is_applied) co_return response;
  for (const auto& target : deleting)
    *target.answered = {target.asked->index, -1, ErrorCode::kRequestTimedOut};
  co_return response;
}

}  // namespace strandlog::broker
