// Group membership: the classic protocol, and the consumer protocol of KIP-848.
#include "base/decimal.h"
#include "broker/common/dynamic_config_table.h"
#include "broker/common/kafka_names.h"
#include "broker/coordinator/coordinator_errors.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/topics.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

constexpr int32_t kLeaveEpoch = -1;
constexpr int32_t kStaticLeaveEpoch = -2;  // the member keeps its partitions until its session ends
constexpr uint32_t kJoinWaitMs = 1000;
constexpr int64_t kHeartbeatDeadlineMs = 5000;

KafkaError check_heartbeat(const kafka::ConsumerGroupHeartbeatRequest& request) {
  constexpr size_t kMaxId = 255;
  const auto is_valid = [](const std::string& id) { return !id.empty() && id.size() <= kMaxId; };
  if (!is_valid(request.group) || !is_valid(request.member_id) ||
      !is_valid(request.instance_id.value_or("none"))) {
    return {ErrorCode::kInvalidRequest,
            "the group, member and instance IDs must have 1 to 255 bytes"};
  }
  if (request.topic_names && !std::ranges::all_of(*request.topic_names, is_valid)) {
    return {ErrorCode::kInvalidRequest, "a topic name must have 1 to 255 bytes"};
  }
  if (request.member_epoch < kStaticLeaveEpoch)
    return {ErrorCode::kInvalidRequest, "the member epoch is invalid"};
  if (request.assignor && *request.assignor != "uniform" && *request.assignor != "range") {
    return {ErrorCode::kUnsupportedAssignor, "the assignors are uniform and range"};
  }
  return {};
}

int32_t group_config(const Catalog& catalog, const std::string& group, const char* name) {
  constexpr auto kGroup = wire::ConfigEntity::Kind::kGroup;
  const auto own = setting_of(catalog.configs().of({kGroup, group}), name);
  return static_cast<int32_t>(
      own ? *own : *parse_decimal<int64_t>(find_dynamic_config(kGroup, name)->fallback));
}

wire::GroupHeartbeatRequest native_heartbeat(const kafka::ConsumerGroupHeartbeatRequest& request,
                                             const KafkaClient& client, int32_t session_ms) {
  const bool joins = request.member_epoch == 0;
  wire::GroupHeartbeatRequest native;
  native.group = request.group;
  native.member = {.id = request.member_id,
                   .instance = request.instance_id.value_or(""),
                   .client = client.id,
                   .topics = request.topic_names.value_or(std::vector<std::string>()),
                   .session_ms = static_cast<uint32_t>(session_ms),
                   .host = client.host,
                   .assignor = request.assignor.value_or(""),
                   .pattern = request.topic_regex.value_or("")};
  for (std::string& topic : native.member.topics) topic = translate_topic_name(topic);
  // The coordinator must take a static leave for an existing member, never for a new one.
  native.generation = request.member_epoch < 0 ? 1 : static_cast<uint64_t>(request.member_epoch);
  // Only a join may wait. A waiting heartbeat would delay the member's commits.
  native.wait_ms = joins ? kJoinWaitMs : 0;
  native.leaves = request.member_epoch == kLeaveEpoch;
  native.is_incremental = true;
  native.releases_instance = request.member_epoch == kStaticLeaveEpoch;
  native.rebalance_ms = static_cast<uint32_t>(std::max(request.rebalance_timeout_ms, 0));
  native.keeps_topics = !joins && (!request.topic_names || request.member_epoch < 0);
  native.keeps_pattern = !joins && (!request.topic_regex || request.member_epoch < 0);
  native.keeps_owned = !request.owned;
  if (!request.owned) return native;
  for (const auto& [id, partitions] : *request.owned) {
    for (const int32_t number : partitions)
      native.owned.push_back({TopicId{id}, static_cast<uint32_t>(number)});
  }
  return native;
}

ErrorCode heartbeat_error(const wire::WireError& error, bool joins) {
  if (error.code == Code::kConflict)
    return joins ? ErrorCode::kUnreleasedInstanceId : ErrorCode::kFencedInstanceId;
  if (error.code == Code::kOutOfRange) return ErrorCode::kGroupMaxSizeReached;
  if (error.code == Code::kDenied) return ErrorCode::kGroupIdNotFound;
  if (error.code == Code::kInvalidArgument)
    return ErrorCode::kInvalidRegularExpression;  // the rest is checked
  if (error.code == Code::kTooLarge) return ErrorCode::kInvalidRequest;
  if (error.code == Code::kBusy) return ErrorCode::kCoordinatorLoadInProgress;
  return coordinator_error(error);
}

}  // namespace

Task<kafka::JoinGroupResponse> serve(const KafkaCall& call, kafka::JoinGroupRequest request) {
  return call.backend.call_classic(std::move(request), call.client);
}

Task<kafka::SyncGroupResponse> serve(const KafkaCall& call, kafka::SyncGroupRequest request) {
  return call.backend.call_classic(std::move(request), call.client);
}

Task<kafka::HeartbeatResponse> serve(const KafkaCall& call, kafka::HeartbeatRequest request) {
  return call.backend.call_classic(std::move(request), call.client);
}

Task<kafka::LeaveGroupResponse> serve(const KafkaCall& call, kafka::LeaveGroupRequest request) {
  return call.backend.call_classic(std::move(request), call.client);
}

// The native group protocol is KIP-848 already. A member's epoch is the group's generation.
Task<kafka::ConsumerGroupHeartbeatResponse> serve(const KafkaCall& call,
                                                  kafka::ConsumerGroupHeartbeatRequest request) {
  kafka::ConsumerGroupHeartbeatResponse response;
  if (request.member_id.empty() && request.member_epoch == 0 && call.client.version == 0)
    request.member_id = call.backend.new_id();
  if (const KafkaError error = check_heartbeat(request); error.is_error()) {
    error.copy_to(response);
    co_return response;
  }
  const int32_t session_ms = group_config(call.backend.catalog(), request.group, kGroupSessionMs);
  auto task = call.backend.call<wire::GroupHeartbeatAnswer>(
      native_heartbeat(request, call.client, session_ms),
      call.backend.now().plus_ms(kHeartbeatDeadlineMs));
  const auto outcome = co_await task;
  if (outcome.error) {
    KafkaError{heartbeat_error(*outcome.error, request.member_epoch == 0), outcome.error->text}
        .copy_to(response);
    co_return response;
  }
  response.member_id = request.member_id;
  response.member_epoch = request.member_epoch;
  if (request.member_epoch < 0) co_return response;
  response.member_epoch =
      static_cast<int32_t>(std::min<uint64_t>(outcome.answer.generation, INT32_MAX));
  response.heartbeat_interval_ms =
      group_config(call.backend.catalog(), request.group, kGroupHeartbeatMs);
  // A client sends every field again after an error, for example when it has missed a response.
  const bool is_full_request = request.rebalance_timeout_ms != -1;
  if (outcome.answer.is_unchanged && !is_full_request) co_return response;
  response.assignment = kafka::ConsumerGroupHeartbeatResponse::Assignment{};
  auto& topics = response.assignment->topics;
  for (const wire::TopicPartition& where : outcome.answer.assigned) {
    if (topics.empty() || topics.back().id != where.topic.bytes)
      topics.push_back({where.topic.bytes});
    topics.back().partitions.push_back(static_cast<int32_t>(where.partition));
  }
  co_return response;
}

}  // namespace strandlog::broker
