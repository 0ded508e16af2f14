// CreateTopics, DeleteTopics and CreatePartitions.
#include "broker/api/topic_configs.h"
#include "broker/common/tier_settings.h"
#include "broker/controller/reassignment.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/topics.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

std::vector<BrokerId> broker_ids(const std::vector<int32_t>& nodes) {
  std::vector<BrokerId> brokers;
  brokers.reserve(nodes.size());
  for (const int32_t node : nodes) brokers.push_back({static_cast<uint64_t>(std::max(node, 0))});
  return brokers;
}

KafkaError assignment_error(const Result<void>& checked) {
  if (checked.ok()) return {};
  return {ErrorCode::kInvalidReplicaAssignment, checked.error().text};
}

KafkaError plan_assignments(const Catalog& catalog, const kafka::CreateTopicsRequest::Topic& asked,
                            wire::CreateTopicRequest& native) {
  if (asked.partitions != -1 || asked.replication_factor != -1)
    return {ErrorCode::kInvalidRequest,
            "with a replica assignment, the partition count and the replication factor must be -1"};
  native.assignments.resize(asked.assignments.size());
  for (const auto& [index, brokers] : asked.assignments) {
    const auto number = static_cast<size_t>(index);
    if (number >= native.assignments.size() || !native.assignments[number].empty())
      return {ErrorCode::kInvalidReplicaAssignment,
              "the partitions must be numbered from 0, without gaps"};
    native.assignments[number] = broker_ids(brokers);
  }
  native.partitions = static_cast<uint32_t>(native.assignments.size());
  native.replication = static_cast<uint32_t>(native.assignments.front().size());
  return assignment_error(check_new_assignments(catalog, native.assignments, native.partitions, 0));
}

size_t replica_count(const Catalog& catalog, const wire::CreateTopicRequest& request) {
  return request.replication != 0 ? request.replication : default_replication(catalog);
}

/// Fills `native`, and checks what needs no controller. -1 means the default count.
KafkaError plan_topic(const Backend& backend, const kafka::CreateTopicsRequest::Topic& asked,
                      wire::CreateTopicRequest& native) {
  const BrokerConfig& config = backend.config();
  if (const auto valid = check_topic_name(asked.name); !valid.ok())
    return {ErrorCode::kInvalidTopic, valid.error().text};
  native.name = asked.name;
  native.partitions = asked.partitions == -1 ? config.kafka.default_partitions
                                             : static_cast<uint32_t>(asked.partitions);
  native.replication = static_cast<uint32_t>(std::max<int16_t>(asked.replication_factor, 0));
  if (!asked.assignments.empty()) {
    if (KafkaError error = plan_assignments(backend.catalog(), asked, native); error.is_error())
      return error;
  }
  if (native.partitions == 0 || native.partitions > config.max_partitions) {
    return {ErrorCode::kInvalidPartitions,
            "a topic must have 1 to " + std::to_string(config.max_partitions) + " partitions"};
  }
  const auto brokers = std::ssize(backend.catalog().brokers());
  if (asked.replication_factor != -1 &&
      (asked.replication_factor < 1 || asked.replication_factor > brokers)) {
    return {ErrorCode::kInvalidReplicationFactor, "the replication factor must be 1 to " +
                                                      std::to_string(brokers) +
                                                      ", the number of brokers"};
  }
  for (const auto& [name, value] : asked.configs) {
    if (!value) return {ErrorCode::kInvalidConfig, "a topic config cannot be null"};
    const auto added = add_topic_config(name, *value, native.settings);
    if (!added.ok()) return {ErrorCode::kInvalidConfig, added.error().text};
  }
  if (const auto fit = check_combination(native.settings); !fit.ok())
    return {ErrorCode::kInvalidConfig, fit.error().text};
  const SettingMap effective =
      backend.catalog().configs().with_defaults(native.settings, config.id);
  if (const auto fit = check_tier_change({}, effective, config); !fit.ok())
    return {ErrorCode::kInvalidConfig, fit.error().text};
  return {};
}

/// Returns the catalog index of the creation; 0 if there was none.
Task<uint64_t> create_one(const KafkaCall& call, const kafka::CreateTopicsRequest::Topic& asked,
                          bool validates_only, Time deadline,
                          kafka::CreateTopicsResponse::Topic& answered) {
  wire::CreateTopicRequest native;
  KafkaError error = plan_topic(call.backend, asked, native);
  size_t replicas = replica_count(call.backend.catalog(), native);
  uint64_t catalog_index = 0;
  if (!error.is_error() && validates_only) {
    const auto existing = co_await current_topic(call.broker, asked.name, deadline);
    if (!existing.error) {
      error = {ErrorCode::kTopicAlreadyExists, "topic \"" + asked.name + "\" already exists"};
    } else if (existing.error->code != Code::kNotFound) {
      error = {ErrorCode::kRequestTimedOut, existing.error->text};
    }
  } else if (!error.is_error()) {
    auto task = call.backend.call_controller<wire::CreateTopicAnswer>(native, deadline);
    const auto outcome = co_await task;
    if (outcome.error) {
      error = controller_error(*outcome.error, ErrorCode::kInvalidReplicationFactor,
                               ErrorCode::kTopicAlreadyExists);
    } else {
      answered.id = outcome.answer.topic.bytes;
      replicas = outcome.answer.replication;
      catalog_index = outcome.answer.catalog_index;
    }
  }
  error.copy_to(answered);
  if (error.is_error()) co_return 0;
  answered.partitions = static_cast<int32_t>(native.partitions);
  answered.replication_factor = static_cast<int16_t>(replicas);
  for (const auto& config : topic_configs(call.backend.config(), call.backend.catalog().configs(),
                                          native.settings, replicas))
    answered.configs.push_back(
        {config.name, config.value, false, static_cast<int8_t>(config.source)});
  co_return catalog_index;
}

/// Returns the catalog index of the deletion; 0 if there was none.
Task<uint64_t> delete_one(const KafkaCall& call, Time deadline,
                          kafka::DeleteTopicsResponse::Topic& topic) {
  wire::DeleteTopicRequest native{topic.name.value_or("")};
  if (!topic.name) {
    // This broker's catalog may lag. The name must still belong to that ID on the controller.
    const CatalogTopic* known = call.backend.catalog().topic(TopicId{topic.id});
    if (known) native.name = known->name;
    const auto current = co_await current_topic(call.broker, native.name, deadline);
    if (current.id != TopicId{topic.id} || current.error) {
      topic.error = current.error && is_retriable(current.error->code) ? ErrorCode::kRequestTimedOut
                                                                       : ErrorCode::kUnknownTopicId;
      co_return 0;
    }
    topic.name = native.name;
  } else if (const CatalogTopic* known = call.backend.catalog().topic_named(native.name)) {
    topic.id = known->id.bytes;
  }
  auto task = call.backend.call_controller<wire::DeleteTopicAnswer>(std::move(native), deadline);
  const auto outcome = co_await task;
  constexpr int16_t kFirstVersionWithDisabled = 3;
  const ErrorCode disabled = call.client.version >= kFirstVersionWithDisabled
                                 ? ErrorCode::kTopicDeletionDisabled
                                 : ErrorCode::kInvalidRequest;
  if (outcome.error)
    controller_error(*outcome.error, ErrorCode::kInvalidTopic, disabled).copy_to(topic);
  co_return outcome.answer.catalog_index;
}

/// Starts the changes 0 to count - 1, a hundred at a time, because the controller's queues are
/// shared with other clients. Returns the highest catalog index.
Task<uint64_t> run_together(Backend& backend, size_t count,
                            const std::function<Task<uint64_t>(size_t)>& start) {
  constexpr size_t kChangesAtOnce = 100;
  uint64_t highest = 0;
  for (size_t next = 0; next < count;) {
    if (next > 0) co_await backend.pause(backend.deadline_after(0));
    std::vector<Task<uint64_t>> running;
    while (next < count && running.size() < kChangesAtOnce) running.push_back(start(next++));
    for (Task<uint64_t>& task : running) {
      const uint64_t index = co_await task;
      highest = std::max(highest, index);
    }
  }
  co_return highest;
}

constexpr const char* kNamedTwice = "the request names this topic twice";

}  // namespace

Task<kafka::CreateTopicsResponse> serve(const KafkaCall& call, kafka::CreateTopicsRequest request) {
  const Time deadline = call.backend.deadline_after(request.timeout_ms);
  std::map<std::string, size_t> mentions;
  for (const auto& asked : request.topics) ++mentions[asked.name];
  std::erase_if(request.topics, [&](const auto& asked) { return mentions[asked.name] > 1; });
  kafka::CreateTopicsResponse response;
  for (const auto& asked : request.topics) response.topics.push_back({asked.name});
  const std::function<Task<uint64_t>(size_t)> start = [&](size_t i) {
    return create_one(call, request.topics[i], request.validate_only, deadline, response.topics[i]);
  };
  const uint64_t catalog_index = co_await run_together(call.backend, request.topics.size(), start);
  std::vector<std::string> created;
  for (const auto& topic : response.topics) {
    if (topic.id != kafka::Uuid{}) created.push_back(topic.name);
  }
  for (const auto& [name, count] : mentions) {
    if (count > 1) response.topics.push_back({name, {}, ErrorCode::kInvalidRequest, kNamedTwice});
  }
  if (request.timeout_ms > 0)
    co_await wait_for_leaders(call.broker, created, catalog_index, deadline);
  co_return response;
}

Task<kafka::DeleteTopicsResponse> serve(const KafkaCall& call, kafka::DeleteTopicsRequest request) {
  const Time deadline = call.backend.deadline_after(request.timeout_ms);
  for (std::string& name : request.names) request.topics.push_back({std::move(name)});
  std::map<std::pair<std::optional<std::string>, kafka::Uuid>, size_t> mentions;
  for (const auto& asked : request.topics) ++mentions[{asked.name, asked.id}];
  kafka::DeleteTopicsResponse response;
  for (const auto& asked : request.topics) {
    if (mentions[{asked.name, asked.id}] == 1) response.topics.push_back({asked.name, asked.id});
  }
  const std::function<Task<uint64_t>(size_t)> start = [&](size_t i) {
    return delete_one(call, deadline, response.topics[i]);
  };
  const uint64_t catalog_index = co_await run_together(call.backend, response.topics.size(), start);
  for (const auto& [topic, count] : mentions) {
    if (count > 1)
      response.topics.push_back(
          {topic.first, topic.second, ErrorCode::kInvalidRequest, kNamedTwice});
  }
  co_await call.backend.wait_for_catalog(catalog_index, deadline);
  co_return response;
}

Task<kafka::CreatePartitionsResponse> serve(const KafkaCall& call,
                                            kafka::CreatePartitionsRequest request) {
  const Time deadline = call.backend.deadline_after(request.timeout_ms);
  kafka::CreatePartitionsResponse response;
  std::vector<std::string> grown;
  uint64_t catalog_index = 0;
  for (const auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    const auto topic = co_await current_topic(call.broker, asked.name, deadline);
    wire::AlterTopicRequest native{asked.name, {}, {}, static_cast<uint32_t>(asked.count)};
    KafkaError error;
    if (topic.error) {
      error = controller_error(*topic.error, ErrorCode::kUnknownTopicOrPartition,
                               ErrorCode::kInvalidRequest);
    } else if (asked.count <= std::ssize(topic.partitions)) {
      error = {ErrorCode::kInvalidPartitions, "the topic already has " +
                                                  std::to_string(topic.partitions.size()) +
                                                  " partitions; the count can only increase"};
    } else if (asked.assignments && !asked.assignments->empty()) {
      for (const auto& one : *asked.assignments)
        native.assignments.push_back(broker_ids(one.brokers));
      error = assignment_error(check_new_assignments(call.backend.catalog(), native.assignments,
                                                     native.partitions - topic.partitions.size(),
                                                     topic.partitions.front().copies));
    }
    if (!error.is_error() && !request.validate_only) {
      auto task = call.backend.call_controller<wire::DoneAnswer>(std::move(native), deadline);
      const auto outcome = co_await task;
      if (outcome.error)
        error = controller_error(*outcome.error, ErrorCode::kInvalidPartitions,
                                 ErrorCode::kInvalidPartitions);
      catalog_index = std::max(catalog_index, outcome.answer.catalog_index);
      grown.push_back(asked.name);
    }
    error.copy_to(answered);
  }
  if (request.timeout_ms > 0)
    co_await wait_for_leaders(call.broker, grown, catalog_index, deadline);
  co_return response;
}

}  // namespace strandlog::broker
