// Fetch: stored batches go out as slices, without the entry headers between them.
#include <list>
#include <utility>

#include "broker/kafka/apis.h"
#include "broker/kafka/fetched_partition.h"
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

Offset offset_of(const FetchTarget& target) {
  return {static_cast<uint64_t>(target.asked->offset)};
}

wire::FetchRequest native_fetch(const kafka::FetchRequest& request, uint32_t max_bytes) {
  wire::FetchRequest native;
  native.max_wait_ms = 0;
  native.max_bytes = max_bytes;
  native.rack = request.rack.substr(0, wire::kMaxRackBytes);
  native.reads_compacted = true;
  native.reads_committed = request.isolation_level != 0;
  native.is_for_kafka = true;
  native.passes_holes = true;
  return native;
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
    fill_fetched_partition(call, targets[i].group, offset_of(targets[i]), item, runs, answered);
    // As in Kafka, only the response's first batch may exceed the limits.
    const size_t limit =
        has_records ? std::min(bytes_left, at_least_zero(targets[i].asked->max_bytes)) : SIZE_MAX;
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
