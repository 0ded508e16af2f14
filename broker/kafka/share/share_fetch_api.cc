// What the members of a share group send: ShareGroupHeartbeat, ShareFetch and ShareAcknowledge.
#include "broker/catalog/queue_registry.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/group_lookup.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/served_batches.h"
#include "broker/kafka/topics.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

constexpr int32_t kMaxShareWaitMs = 120'000, kMaxShareWaitWhileShortMs = 500;
constexpr int32_t kShareBytesWhileShort = 64 << 10;
constexpr int64_t kShareCommitMs = 10'000;

struct SharePartition {
  std::vector<wire::Acknowledgement> acknowledgements;
  bool acknowledges = false;
  bool is_malformed = false;
};
/// What ShareFetch and ShareAcknowledge have in common.
struct ShareRequest {
  wire::QueueFetchRequest native;
  int32_t epoch = 0;
  std::map<wire::TopicPartition, SharePartition> named = {};
  ShareSessions::Partitions changes = {};
};

/// One type stands for all offsets. Otherwise each offset has its own.
bool add_acknowledgements(int64_t first, int64_t last, const std::vector<int8_t>& types,
                          bool renews, std::vector<wire::Acknowledgement>& all) {
  using Kind = wire::Acknowledgement::Kind;
  if (first < 0 || last < first || last - first >= INT32_MAX) return false;
  const auto count = static_cast<uint32_t>(last - first + 1);
  if (types.size() != 1 && types.size() != count) return false;
  for (size_t i = 0; i < types.size(); ++i) {
    const auto kind = static_cast<Kind>(types[i]);
    if (kind > (renews ? Kind::kRenew : Kind::kReject)) return false;
    all.push_back({{static_cast<uint64_t>(first) + i}, types.size() == 1 ? count : 1, kind});
  }
  return true;
}

template <class Request>
ShareRequest read_share_request(const Request& request) {
  ShareRequest read{{request.group.value_or(""), request.member_id.value_or("")},
                    request.session_epoch};
  read.native.leaves = read.epoch == ShareSessions::kClose;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      SharePartition& named =
          read.named[{TopicId{topic.id}, static_cast<uint32_t>(partition.index)}];
      for (const auto& [first, last, types] : partition.acknowledgements) {
        named.acknowledges = true;
        named.is_malformed |=
            !add_acknowledgements(first, last, types, request.renews, named.acknowledgements);
      }
    }
  }
  return read;
}

/// Completes the native request from the session.
KafkaError use_share_session(const KafkaCall& call, ShareRequest& request) {
  wire::QueueFetchRequest& native = request.native;
  if (native.queue.empty() || native.member.empty() ||
      std::max(native.queue.size(), native.member.size()) > 255)
    return {ErrorCode::kInvalidRequest, "the group and member IDs must have 1 to 255 bytes"};
  if (request.named.size() > wire::kMaxQueueItems)
    return {ErrorCode::kInvalidRequest, "a request can name at most 4096 partitions"};
  const auto acknowledges = [](const auto& one) { return one.second.acknowledges; };
  if (request.epoch == ShareSessions::kOpen && std::ranges::any_of(request.named, acknowledges))
    return {ErrorCode::kInvalidRequest, "a session's first request cannot acknowledge records"};
  const ErrorCode error = call.backend.share_sessions().use(
      {native.queue, native.member}, request.epoch, call.connection, request.changes);
  if (error != ErrorCode::kNone) return {error};
  native.may_park = native.max_records > 0 && !native.leaves;
  if (native.may_park) {
    native.session = call.backend.share_sessions().begin_fetch(
        {native.queue, native.member}, request.changes,
        [&](uint64_t id) { return call.backend.has_queue_session(id); });
  }
  for (const auto& [where, named] : request.named) request.changes.try_emplace(where, false);
  for (const auto& [where, is_in_session] : request.changes) {
    wire::QueueFetchRequest::Item item{where, is_in_session && native.max_records > 0};
    const auto named = request.named.find(where);
    if (named == request.named.end() && !item.fetches && !native.leaves) continue;
    if (named != request.named.end() && !named->second.is_malformed)
      item.acknowledgements = std::move(named->second.acknowledgements);
    native.items.push_back(std::move(item));
  }
  return {};
}

KafkaError share_error(const Catalog& catalog, const wire::QueueFetchAnswer::Item& item) {
  if (!item.error) return {};
  if (catalog.topic(item.where.topic) == nullptr) return {ErrorCode::kUnknownTopicId};
  if (item.error->code == Code::kDenied) return {ErrorCode::kTopicAuthorizationFailed};
  if (item.error->code == Code::kDiskFull) return {ErrorCode::kKafkaStorageError, item.error->text};
  return {read_error(*item.error), item.error->text};
}

KafkaError acknowledge_error(const Catalog& catalog, const SharePartition& named,
                             const wire::QueueFetchAnswer::Item& item) {
  if (!named.acknowledges) return {};
  if (named.is_malformed)
    return {ErrorCode::kInvalidRequest, "an acknowledgement has invalid offsets or types"};
  if (!item.refusal) return share_error(catalog, item);
  return {item.refusal->code == Code::kInvalidArgument ? ErrorCode::kInvalidRequest
                                                       : ErrorCode::kInvalidRecordState,
          item.refusal->text};
}

Task<kafka::ShareFetchResponse> serve_share_request(const KafkaCall& call, ShareRequest request) {
  kafka::ShareFetchResponse response;
  use_share_session(call, request).copy_to(response);
  if (response.error != ErrorCode::kNone) co_return response;
  ShareSessions& sessions = call.backend.share_sessions();
  const uint64_t use = sessions.last_use();
  auto task = call.backend.call<wire::QueueFetchAnswer>(
      request.native, call.backend.now().plus_ms(request.native.max_wait_ms + kShareCommitMs));
  auto outcome = co_await task;
  if (request.native.may_park)
    sessions.end_fetch({request.native.queue, request.native.member}, outcome.answer, use);
  for (size_t i = 0; outcome.error && i < request.native.items.size(); ++i)
    outcome.answer.items.push_back({request.native.items[i].where, outcome.error});
  if (outcome.answer.lock_ms == 0)
    outcome.answer.lock_ms = queue_rule_of(call.backend.catalog(), request.native.queue).lock_ms;
  response.lock_ms = static_cast<int32_t>(outcome.answer.lock_ms);
  auto batch = outcome.records.begin();
  for (const auto& item : outcome.answer.items) {
    const auto named = request.named.find(item.where);
    const bool has_news = !request.native.leaves && (item.error || item.frames > 0);
    if (named == request.named.end() && !has_news) continue;
    if (response.topics.empty() || response.topics.back().id != item.where.topic.bytes)
      response.topics.push_back({item.where.topic.bytes});
    auto& answered = response.topics.back().partitions.emplace_back();
    answered.index = static_cast<int32_t>(item.where.partition);
    share_error(call.backend.catalog(), item).copy_to(answered);
    if (named != request.named.end()) {
      const KafkaError error = acknowledge_error(call.backend.catalog(), named->second, item);
      answered.acknowledge_error = error.code;
      answered.acknowledge_message = error.message;
    }
    answered.records.pieces.assign(batch, batch + item.frames);
    batch += item.frames;
    stamp_leader_epochs(answered.records, LeaderEpochs(call.backend.catalog(), item.where.topic));
    for (const auto& [first, count, deliveries] : item.acquired) {
      answered.acquired.push_back(
          {kafka_offset(first), kafka_offset(first) + count - 1, static_cast<int16_t>(deliveries)});
    }
  }
  co_return response;
}

Task<kafka::ShareFetchResponse> start_acknowledging(const KafkaCall& call,
                                                    const kafka::ShareAcknowledgeRequest& request) {
  return serve_share_request(call, read_share_request(request));
}

}  // namespace

// Both acquire modes get at most max_records, and the first record ends the wait.
// NOLINTNEXTLINE(performance-unnecessary-value-param): every adapter takes its request by value
Task<kafka::ShareFetchResponse> serve(const KafkaCall& call, kafka::ShareFetchRequest request) {
  const auto limited = [](int32_t value, int32_t limit) {
    return static_cast<uint32_t>(std::clamp(value, 0, limit));
  };
  ShareRequest read = read_share_request(request);
  for (const auto& [where, named] : read.named) read.changes[where] = true;
  for (const auto& [id, partitions] : request.forgotten) {
    for (const int32_t index : partitions)
      read.changes[{TopicId{id}, static_cast<uint32_t>(index)}] = false;
  }
  read.native.max_records = request.renews ? 0 : limited(request.max_records, INT32_MAX);
  read.native.max_bytes =
      limited(request.max_bytes, call.is_short_of_memory ? kShareBytesWhileShort : INT32_MAX);
  read.native.max_wait_ms = limited(
      request.max_wait_ms, call.may_wait_long ? kMaxShareWaitMs : kMaxShareWaitWhileShortMs);
  return serve_share_request(call, std::move(read));
}

Task<kafka::ShareAcknowledgeResponse> serve(const KafkaCall& call,
                                            kafka::ShareAcknowledgeRequest request) {
  if (request.session_epoch == ShareSessions::kOpen)
    co_return kafka::ShareAcknowledgeResponse{0, ErrorCode::kInvalidShareSessionEpoch};
  auto task = start_acknowledging(call, request);
  const kafka::ShareFetchResponse served = co_await task;
  kafka::ShareAcknowledgeResponse response{0, served.error, served.message, served.lock_ms};
  for (const auto& topic : served.topics) {
    response.topics.push_back({topic.id});
    for (const auto& one : topic.partitions)
      response.topics.back().partitions.push_back(
          {one.index, one.acknowledge_error, one.acknowledge_message});
  }
  co_return response;
}

Task<kafka::ShareGroupHeartbeatResponse> serve(const KafkaCall& call,
                                               kafka::ShareGroupHeartbeatRequest request) {
  using Action = wire::QueueHeartbeatRequest::Action;
  kafka::ShareGroupHeartbeatResponse response;
  const bool has_topics = request.topic_names && !request.topic_names->empty();
  if (request.member_epoch < -1 || (request.member_epoch == 0 && !has_topics)) {
    KafkaError{ErrorCode::kInvalidRequest, "the epoch is invalid, or a new member names no topics"}
        .copy_to(response);
    co_return response;
  }
  wire::QueueHeartbeatRequest native{request.group, request.member_id, Action::kKeep,
                                     call.client.id};
  if (request.member_epoch < 0) {
    native.action = Action::kLeave;
  } else if (request.topic_names) {
    native.action = Action::kSubscribe;
    native.topics = *request.topic_names;
  }
  auto task = call.backend.call<wire::QueueHeartbeatAnswer>(
      std::move(native), call.backend.now().plus_ms(kCoordinatorMs));
  const auto outcome = co_await task;
  if (outcome.error) {
    KafkaError{queue_coordinator_error(*outcome.error), outcome.error->text}.copy_to(response);
    if (outcome.error->code == Code::kDenied) response.error = ErrorCode::kTopicAuthorizationFailed;
    if (outcome.error->code == Code::kConflict) response.error = ErrorCode::kGroupIdNotFound;
    if (outcome.error->code == Code::kInvalidArgument) response.error = ErrorCode::kInvalidRequest;
    co_return response;
  }
  response.member_id = request.member_id;
  response.member_epoch = request.member_epoch;
  if (request.member_epoch < 0) co_return response;
  response.member_epoch = static_cast<int32_t>(outcome.answer.epoch);
  response.heartbeat_interval_ms = static_cast<int32_t>(outcome.answer.interval_ms);
  if (response.member_epoch == request.member_epoch && !request.topic_names) co_return response;
  response.assignment = kafka::ShareGroupHeartbeatResponse::Assignment{};
  auto& topics = response.assignment->topics;
  for (const wire::TopicPartition& where : outcome.answer.assigned) {
    if (topics.empty() || topics.back().id != where.topic.bytes)
      topics.push_back({where.topic.bytes});
    topics.back().partitions.push_back(static_cast<int32_t>(where.partition));
  }
  co_return response;
}

}  // namespace strandlog::broker
