// ElectLeaders, and the requests that start, cancel and list reassignments.
#include <algorithm>
#include <list>

#include "broker/controller/reassignment.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/topics.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

constexpr int8_t kPreferredElection = 0;
constexpr size_t kConcurrentElections = 64;

/// The topics of a request as a list of all partitions, if the request names none.
template <class Topic>
std::vector<Topic> named_or_all(const Catalog& catalog, std::optional<std::vector<Topic>> named) {
  if (named) {
    merge_repeats(*named);
    return std::move(*named);
  }
  std::vector<Topic> all;
  for (const auto& [id, topic] : catalog.topics()) {
    Topic& listed = all.emplace_back();
    listed.name = translate_topic_name(topic.name);
    for (size_t number = 0; number < topic.partitions.size(); ++number)
      listed.partitions.push_back(static_cast<int32_t>(number));
  }
  return all;
}

/// Raft never elects a replica that lacks committed records, so no election is unclean.
Task<KafkaError> elect(Backend& backend, const wire::MetadataAnswer::Topic& topic, int32_t index,
                       int8_t type, Time deadline) {
  if (type < 0 || type > 1)
    co_return KafkaError{ErrorCode::kInvalidRequest, "the election type is unknown"};
  if (index < 0 || index >= std::ssize(topic.partitions))
    co_return KafkaError{ErrorCode::kUnknownTopicOrPartition};
  const auto& partition = topic.partitions[static_cast<size_t>(index)];
  if (partition.leader == BrokerId{}) {
    co_return KafkaError{type == kPreferredElection ? ErrorCode::kPreferredLeaderNotAvailable
                                                    : ErrorCode::kEligibleLeadersNotAvailable,
                         "the partition has no majority; see `strandlog restore plan`"};
  }
  const BrokerId preferred = ordered_replicas(partition).front().broker;
  if (type != kPreferredElection || partition.leader == preferred)
    co_return KafkaError{ErrorCode::kElectionNotNeeded};
  auto task = backend.call_broker<wire::DoneAnswer>(
      partition.leader, wire::TransferLeaderRequest{{topic.id, partition.partition}, preferred},
      deadline);
  const auto outcome = co_await task;
  if (!outcome.error) co_return KafkaError{};
  co_return KafkaError{ErrorCode::kPreferredLeaderNotAvailable, outcome.error->text};
}

KafkaError reassignment_error(const wire::WireError& error) {
  if (error.code == Code::kUnsupported) return {ErrorCode::kUnsupportedVersion, error.text};
  return controller_error(error, ErrorCode::kInvalidReplicaAssignment,
                          ErrorCode::kNoReassignmentInProgress);
}

/// The controller refuses a request as a whole, but Kafka clients expect an error per partition.
KafkaError check_locally(const Catalog& catalog, const wire::Reassignment& item,
                         bool allows_replication_change) {
  if (const auto valid = check_reassignments(catalog, {item}); !valid.ok())
    return reassignment_error({valid.error().code, valid.error().text, {}, {}});
  const bool changes_replication = item.action == wire::Reassignment::Action::kAssign &&
                                   item.brokers.size() != catalog.partition(item.where)->copies;
  if (changes_replication && !allows_replication_change)
    return {ErrorCode::kInvalidReplicationFactor, "the request does not allow another factor"};
  return {};
}

wire::Reassignment reassignment_of(const wire::TopicPartition& where,
                                   const std::optional<std::vector<int32_t>>& replicas) {
  if (!replicas) return {where, wire::Reassignment::Action::kCancel};
  wire::Reassignment item{where, wire::Reassignment::Action::kAssign};
  for (const int32_t id : *replicas) item.brokers.push_back({static_cast<uint64_t>(id)});
  return item;
}

}  // namespace

Task<kafka::ElectLeadersResponse> serve(const KafkaCall& call, kafka::ElectLeadersRequest request) {
  const Time deadline = call.backend.deadline_after(request.timeout_ms);
  const bool names_partitions = request.topics.has_value();
  const auto topics = named_or_all(call.backend.catalog(), std::move(request.topics));
  kafka::ElectLeadersResponse response;
  for (const auto& asked : topics) {
    auto described = describe_topic(call.broker, translate_topic_name(asked.name));
    const auto topic = co_await described;
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    std::list<Task<KafkaError>> elections;
    size_t started = 0;
    for (const int32_t index : asked.partitions) {
      for (; started < asked.partitions.size() && elections.size() < kConcurrentElections;
           ++started)
        elections.push_back(
            elect(call.backend, topic, asked.partitions[started], request.election_type, deadline));
      Task<KafkaError>& oldest = elections.front();
      const KafkaError error = co_await oldest;
      elections.pop_front();
      if (names_partitions || error.code != ErrorCode::kElectionNotNeeded)
        answered.partitions.push_back({index, error.code, error.message});
    }
  }
  co_return response;
}

Task<kafka::AlterPartitionReassignmentsResponse> serve(
    const KafkaCall& call, kafka::AlterPartitionReassignmentsRequest request) {
  const Time deadline = call.backend.deadline_after(request.timeout_ms);
  const Catalog& catalog = call.backend.catalog();
  kafka::AlterPartitionReassignmentsResponse response;
  response.allow_replication_change = request.allow_replication_change;
  auto targets = resolve_partitions(catalog, request, response);
  std::erase_if(targets, [&](const auto& target) {
    const KafkaError error =
        check_locally(catalog, reassignment_of(target.where, target.asked->replicas),
                      request.allow_replication_change);
    error.copy_to(*target.answered);
    return error.is_error();
  });
  for (const auto& chunk : in_chunks(targets, kMaxReassignments)) {
    wire::ReassignRequest native;
    for (const auto& target : chunk)
      native.items.push_back(reassignment_of(target.where, target.asked->replicas));
    auto task = call.backend.call_controller<wire::DoneAnswer>(std::move(native), deadline);
    const auto outcome = co_await task;
    for (const auto& target : chunk) {
      if (outcome.error) reassignment_error(*outcome.error).copy_to(*target.answered);
    }
    co_await call.backend.wait_for_catalog(outcome.answer.catalog_index, deadline);
  }
  co_return response;
}

// A broker has one directory. The rollback file of kafka-reassign-partitions names it.
Task<kafka::AlterReplicaLogDirsResponse> serve(const KafkaCall& call,
                                               kafka::AlterReplicaLogDirsRequest request) {
  kafka::AlterReplicaLogDirsResponse response;
  for (const auto& directory : request.directories) {
    const bool is_own = directory.path == call.backend.config().data_dir;
    for (const auto& asked : directory.topics) {
      auto& answered = response.topics.emplace_back();
      answered.name = asked.name;
      for (const int32_t index : asked.partitions)
        answered.partitions.push_back(
            {index, is_own ? ErrorCode::kNone : ErrorCode::kLogDirNotFound});
    }
  }
  co_return response;
}

Task<kafka::ListPartitionReassignmentsResponse> serve(
    const KafkaCall& call, kafka::ListPartitionReassignmentsRequest request) {
  const Catalog& catalog = call.backend.catalog();
  kafka::ListPartitionReassignmentsResponse response;
  for (const auto& asked : named_or_all(catalog, std::move(request.topics))) {
    const CatalogTopic* topic = catalog.topic_named(translate_topic_name(asked.name));
    if (!topic) continue;
    std::vector<kafka::ListPartitionReassignmentsResponse::Partition> ongoing;
    for (const int32_t index : asked.partitions) {
      const CatalogPartition* partition =
          catalog.partition({topic->id, static_cast<uint32_t>(index)});
      // Not the controller's own moves: Kafka's tool starts nothing while any is listed.
      if (!partition || !partition->is_reassigning()) continue;
      const std::vector<BrokerId>& destination = partition->assigned;
      auto& listed = ongoing.emplace_back();
      listed.index = index;
      for (const BrokerId broker : destination) {
        listed.replicas.push_back(node_id(broker));
        if (!partition->on(broker)) listed.adding.push_back(node_id(broker));
      }
      for (const auto& replica : partition->replicas) {
        if (std::ranges::count(destination, replica.broker) > 0) continue;
        listed.replicas.push_back(node_id(replica.broker));
        listed.removing.push_back(node_id(replica.broker));
      }
    }
    if (!ongoing.empty()) response.topics.push_back({asked.name, std::move(ongoing)});
  }
  co_return response;
}

}  // namespace strandlog::broker
