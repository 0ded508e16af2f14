// ApiVersions, Metadata, FindCoordinator and the requests that describe the cluster.
#include "base/conditions/kinds.h"
#include "broker/catalog/kafka_features.h"
#include "broker/catalog/leader_epochs.h"
#include "broker/common/counters.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/topics.h"
#include "broker/security/authorized_operations.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

constexpr size_t kMaxAutoCreations = 100;  // per request
constexpr int64_t kAutoCreationMs = 5000;
constexpr size_t kPartitionsPerDescribe = 16'384;

/// Adds an error to `response` for each topic ID that is unknown.
std::set<std::string> names_in(const Catalog& catalog,
                               const std::vector<kafka::MetadataRequest::Topic>& topics,
                               kafka::MetadataResponse& response) {
  std::set<std::string> names;
  for (const auto& [id, name] : topics) {
    if (const CatalogTopic* topic = catalog.topic(TopicId{id})) {
      names.insert(topic->name);
    } else if (name && id == kafka::Uuid{}) {
      names.insert(translate_topic_name(*name));
    } else {
      response.topics.push_back({ErrorCode::kUnknownTopicId, name, id});
    }
  }
  return names;
}

/// Creates the topics that do not exist. True if it has tried any.
Task<bool> create_missing(Backend& backend, const wire::MetadataAnswer& metadata) {
  const Time deadline = backend.now().plus_ms(kAutoCreationMs);
  std::vector<std::string> created;
  uint64_t catalog_index = 0;
  for (const auto& topic : metadata.topics) {
    if (!topic.error || topic.error->code != Code::kNotFound || created.size() >= kMaxAutoCreations)
      continue;
    if (!backend.security().authorizer.allows(backend.principal(),
                                              Access::cluster(security::Operation::kCreate)) &&
        !backend.authorize(Access::topic(security::Operation::kCreate, topic.name)).ok())
      continue;
    auto task = backend.call_controller<wire::CreateTopicAnswer>(
        wire::CreateTopicRequest{topic.name, backend.config().kafka.default_partitions, 0, {}},
        deadline);
    const auto outcome = co_await task;
    catalog_index = std::max(catalog_index, outcome.answer.catalog_index);
    created.push_back(topic.name);
  }
  if (created.empty()) co_return false;
  co_await wait_for_leaders(backend, created, catalog_index, deadline);
  co_return true;
}

/// Creates the topic at its first use.
Task<wire::MetadataAnswer> describe_groups_topic(Backend& backend) {
  const std::set<std::string> names = {wire::kGroupsTopic};
  wire::MetadataAnswer metadata = co_await describe_topics(backend, names);
  const bool has_created = co_await create_missing(backend, metadata);
  if (has_created) metadata = co_await describe_topics(backend, names);
  co_return metadata;
}

// Any broker forwards to the controller, so this broker stands in while there is none.
template <class Response>
void describe_brokers(const wire::MetadataAnswer& metadata,
                      const std::map<int32_t, KafkaNode>& nodes, const Backend& client,
                      Response& response) {
  response.cluster_id = metadata.cluster.text();
  const bool has_controller =
      kafka_nodes(client, metadata).contains(node_id(metadata.catalog_leader));
  response.controller_id = node_id(has_controller ? metadata.catalog_leader : client.config().id);
  for (const auto& [id, node] : nodes)
    response.brokers.push_back({id, node.host, node.port, node.rack});
}

ErrorCode topic_error(Code code) {
  if (code == Code::kDenied) return ErrorCode::kTopicAuthorizationFailed;
  if (code == Code::kNotFound) return ErrorCode::kUnknownTopicOrPartition;
  return code == Code::kInvalidArgument ? ErrorCode::kInvalidTopic : ErrorCode::kLeaderNotAvailable;
}

kafka::MetadataResponse::Partition kafka_partition(const wire::MetadataAnswer::Partition& partition,
                                                   const LeaderEpochs& epochs,
                                                   const std::map<int32_t, KafkaNode>& nodes,
                                                   const std::set<BrokerId>& alive) {
  kafka::MetadataResponse::Partition described;
  described.index = static_cast<int32_t>(partition.partition);
  for (const auto& replica : ordered_replicas(partition)) {
    const bool serves = alive.contains(replica.broker) && !replica.lost && !replica.faulty;
    described.replicas.push_back(node_id(replica.broker));
    if (!serves) described.offline.push_back(node_id(replica.broker));
    if (replica.is_in_sync(alive.contains(replica.broker)))
      described.isr.push_back(node_id(replica.broker));
  }
  // In Kafka a new partition has a leader at once, and KafkaJS fails a whole response for one
  // partition without. A replica stands in until the first election ends, and clients retry there.
  const bool is_new =
      partition.term == Term{} && described.offline.empty() && !described.isr.empty();
  const int32_t leader = is_new ? described.isr.front() : node_id(partition.leader);
  if (!nodes.contains(leader)) {
    described.error = ErrorCode::kLeaderNotAvailable;
    return described;
  }
  described.leader = leader;
  described.leader_epoch = epochs.of(partition.term);
  return described;
}

// Clients keep asking a broker for as long as its connection works. So a broker that may be cut off
// closes the connection after a response that leaves the client waiting. It does respond first,
// because it may be the only broker that runs.
void send_elsewhere_if_cut_off(const KafkaCall& call) {
  if (call.backend.may_be_cut_off()) call.closes_after_response = true;
}

// librdkafka stays connected to the coordinator that it was given, and asks that one again. So a
// broker that may be cut off names the brokers that it cannot reach, in turn.
std::optional<std::pair<int32_t, KafkaNode>> stand_in_coordinator(
    const Backend& backend, const wire::MetadataAnswer& metadata) {
  const auto reachable = kafka_nodes(backend, metadata);
  auto others = all_kafka_nodes(backend, metadata);
  std::erase_if(others, [&](const auto& node) { return reachable.contains(node.first); });
  constexpr int64_t kTurnUs = 3'000'000;
  if (backend.may_be_cut_off() && !others.empty())
    return *std::next(others.begin(), backend.now().us / kTurnUs % std::ssize(others));
  const auto self = reachable.find(node_id(backend.config().id));
  if (self == reachable.end()) return std::nullopt;
  return *self;
}

bool lacks_leader(const kafka::MetadataResponse::Topic& topic) {
  return topic.error == ErrorCode::kLeaderNotAvailable ||
         topic.error == ErrorCode::kUnknownTopicId ||
         std::ranges::any_of(topic.partitions, [](const auto& partition) {
           return partition.error == ErrorCode::kLeaderNotAvailable;
         });
}

// KIP-1242: a client whose metadata has led it to another broker or cluster must bootstrap again.
ErrorCode check_destination(const Backend& backend, const kafka::ApiVersionsRequest& request) {
  if (request.cluster_id.has_value() != (request.node_id != -1)) return ErrorCode::kInvalidRequest;
  const auto& founding = backend.catalog().founding();
  if (!request.cluster_id || !founding) return ErrorCode::kNone;
  const bool is_meant = *request.cluster_id == founding->cluster.text() &&
                        request.node_id == node_id(backend.config().id);
  return is_meant ? ErrorCode::kNone : ErrorCode::kRebootstrapRequired;
}

std::set<BrokerId> alive_brokers(const wire::MetadataAnswer& metadata) {
  std::set<BrokerId> alive;
  for (const auto& broker : metadata.brokers) {
    if (broker.alive) alive.insert(broker.address.broker);
  }
  return alive;
}

// A cluster without Kafka clients needs no such addresses, so only their requests raise this.
void report_unusable_addresses(Backend& backend, const std::map<int32_t, KafkaNode>& nodes,
                               const std::set<BrokerId>& alive) {
  const auto report = [&](BrokerId broker, const std::string& why) {
    backend.conditions().raise(condition_kind("kafka-address-unusable"),
                               "cannot send Kafka clients to " + name_of(broker) + ": " + why);
  };
  std::map<std::pair<std::string_view, int32_t>, BrokerId> owners;
  for (const BrokerId broker : alive) {
    const auto node = nodes.find(node_id(broker));
    if (node == nodes.end()) {
      report(broker, "its listen.kafka lacks their listener");
      continue;
    }
    const auto [owner, is_new] = owners.try_emplace({node->second.host, node->second.port}, broker);
    if (!is_new) report(broker, "it has the same advertise.kafka as " + name_of(owner->second));
  }
}

/// The leader of a key's partition is being elected, and no broker's failure is the cause.
bool is_electing(const wire::MetadataAnswer& metadata, const std::vector<std::string>& keys) {
  const auto& partitions = metadata.topics.at(0).partitions;
  const auto count = static_cast<uint32_t>(partitions.size());
  const std::set<BrokerId> alive = alive_brokers(metadata);
  return count > 0 && std::ranges::any_of(keys, [&](const std::string& key) {
           const auto& partition = partitions[wire::partition_of_group(key, count)];
           return partition.leader == BrokerId{} &&
                  std::ranges::all_of(partition.replicas, [&](const auto& replica) {
                    return replica.is_in_sync(alive.contains(replica.broker));
                  });
         });
}

/// Waits for such elections, because librdkafka fails a commit that reaches the wrong broker.
Task<wire::MetadataAnswer> describe_coordinators(Backend& backend,
                                                 const std::vector<std::string>& keys) {
  const Time deadline = backend.now().plus_ms(kAutoCreationMs);
  for (;;) {
    wire::MetadataAnswer metadata = co_await describe_groups_topic(backend);
    if (!is_electing(metadata, keys)) co_return metadata;
    const bool may_retry = co_await backend.pause(deadline);
    if (!may_retry) co_return metadata;
  }
}

// After a start, the catalog may lack topics. Kafka's responses cannot say that a list is
// incomplete, so the client has to ask another broker.
Task<bool> require_all_topics(const KafkaCall& call) {
  constexpr int64_t kCatchUpMs = 3000;
  const Time deadline = call.backend.now().plus_ms(kCatchUpMs);
  const wire::MetadataRequest empty_page{
      .topics = {}, .all = true, .complete = true, .page_partitions = 1, .after = "~"};
  for (;;) {
    auto asking = call.broker.call<wire::MetadataAnswer>(empty_page, deadline);
    const auto outcome = co_await asking;
    if (!outcome.error) co_return true;
    const bool may_retry = co_await call.backend.pause(deadline);
    if (may_retry) continue;
    call.refusal = Error{outcome.error->code, outcome.error->text};
    co_return false;
  }
}

/// Kafka's names of the topics from the cursor on, and of one more than `limit` partitions need.
std::set<std::string> page_of_topics(const Backend& backend,
                                     const kafka::DescribeTopicPartitionsRequest& request,
                                     size_t limit) {
  std::set<std::string> names;
  for (const auto& topic : request.topics) names.insert(topic.name);
  if (names.empty()) {
    for (const auto& [name, id] : backend.catalog().topic_names()) {
      if (backend.security().authorizer.allows(backend.principal(),
                                               Access::topic(security::Operation::kDescribe, name)))
        names.insert(translate_topic_name(name));
    }
  }
  if (request.cursor) names.erase(names.begin(), names.lower_bound(request.cursor->topic));
  auto next = names.begin();
  for (size_t partitions = 0; next != names.end() && partitions <= limit; ++next) {
    const CatalogTopic* topic = backend.catalog().topic_named(translate_topic_name(*next));
    if (!request.cursor || *next != request.cursor->topic)
      partitions += topic ? topic->partitions.size() : 1;
  }
  names.erase(next, names.end());
  return names;
}

std::vector<wire::TopicPartition> local_partitions(const Backend& backend,
                                                   const kafka::DescribeLogDirsRequest& request) {
  std::map<std::string, std::set<int32_t>> wanted;
  if (request.topics) {
    for (const auto& [name, partitions] : *request.topics)
      wanted[name].insert(partitions.begin(), partitions.end());
  }
  std::vector<wire::TopicPartition> local;
  for (const auto& [id, topic] : backend.catalog().topics()) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      const bool is_wanted = !request.topics || wanted[translate_topic_name(topic.name)].contains(
                                                    static_cast<int32_t>(number));
      const auto is_local = [&](const auto& replica) {
        return replica.broker == backend.config().id;
      };
      if (is_wanted && std::ranges::any_of(topic.partitions[number].replicas, is_local))
        local.push_back({id, number});
    }
  }
  return local;
}

}  // namespace

Task<kafka::ApiVersionsResponse> serve(const KafkaCall& call, kafka::ApiVersionsRequest request) {
  kafka::ApiVersionsResponse response;
  call.backend.set_software(request.software_name);
  response.error = check_destination(call.backend, request);
  if (response.error != ErrorCode::kNone) co_return response;
  kafka::AllRequests::for_each([&](auto type) {
    constexpr kafka::Api api = decltype(type)::type::kApi;
    if (!api.is_private()) response.apis.push_back({api.key, api.min_version, api.max_version});
  });
  response.features_epoch = call.backend.catalog().feature_level();
  for (const auto& [name, level, max_level] : kafka_features(call.backend.catalog())) {
    response.supported_features.push_back({name, 1, max_level});
    response.features.push_back({name, level, level});
  }
  co_return response;
}

Task<kafka::MetadataResponse> serve(const KafkaCall& call, kafka::MetadataRequest request) {
  Backend& backend = call.backend;
  kafka::MetadataResponse response;
  std::optional<std::set<std::string>> names;
  if (request.topics && (!request.topics->empty() || call.client.version > 0)) {
    names = names_in(backend.catalog(), *request.topics, response);
  } else if (const bool knows_all = co_await require_all_topics(call); !knows_all) {
    co_return response;
  }
  wire::MetadataAnswer metadata = co_await describe_topics(backend, names);
  if (request.allow_auto_creation && backend.config().kafka.auto_creates_topics) {
    const bool has_created = co_await create_missing(backend, metadata);
    if (has_created) metadata = co_await describe_topics(backend, names);
  }
  const auto nodes = kafka_nodes(call.backend, metadata);
  describe_brokers(metadata, recent_kafka_nodes(backend, metadata), backend, response);
  if (request.include_cluster_operations)
    response.cluster_operations =
        cluster_operations(backend.security().authorizer, backend.principal());
  const std::set<BrokerId> alive = alive_brokers(metadata);
  report_unusable_addresses(backend, nodes, alive);
  response.topics.reserve(response.topics.size() + metadata.topics.size());
  for (const auto& topic : metadata.topics) {
    auto& described = response.topics.emplace_back();
    described.name = translate_topic_name(topic.name);
    described.id = topic.id.bytes;
    described.is_internal = topic.name == wire::kGroupsTopic;
    if (topic.error) described.error = topic_error(topic.error->code);
    if (request.include_topic_operations)
      described.operations =
          topic_operations(backend.security().authorizer, backend.principal(), topic.name);
    const LeaderEpochs epochs(backend.catalog(), topic.id);
    for (const auto& partition : topic.partitions)
      described.partitions.push_back(kafka_partition(partition, epochs, nodes, alive));
  }
  if (std::ranges::any_of(response.topics, lacks_leader)) send_elsewhere_if_cut_off(call);
  co_return response;
}

// A topic with an error counts as one partition, so that a page always ends.
Task<kafka::DescribeTopicPartitionsResponse> serve(const KafkaCall& call,
                                                   kafka::DescribeTopicPartitionsRequest request) {
  constexpr int32_t kMaxPartitionsPerPage = 2000;
  if (request.topics.empty()) {
    const bool knows_all = co_await require_all_topics(call);
    if (!knows_all) co_return kafka::DescribeTopicPartitionsResponse{};
  }
  auto left = static_cast<size_t>(std::clamp(request.partition_limit, 1, kMaxPartitionsPerPage));
  std::set<std::string> names;
  for (const std::string& name : page_of_topics(call.backend, request, left))
    names.insert(translate_topic_name(name));
  wire::MetadataAnswer metadata = co_await describe_topics(call.backend, names);
  std::ranges::sort(metadata.topics, {},
                    [](const auto& topic) { return translate_topic_name(topic.name); });
  const auto nodes = kafka_nodes(call.backend, metadata);
  const std::set<BrokerId> alive = alive_brokers(metadata);
  kafka::DescribeTopicPartitionsResponse response;
  for (const auto& topic : metadata.topics) {
    const std::string name = translate_topic_name(topic.name);
    const bool continues = request.cursor && request.cursor->topic == name;
    size_t next = continues ? static_cast<size_t>(std::max(request.cursor->partition, 0)) : 0;
    if (left == 0) {
      response.next = kafka::DescribeTopicPartitionsResponse::Cursor{name, 0};
      break;
    }
    response.topics.push_back({topic.error ? topic_error(topic.error->code) : ErrorCode::kNone,
                               name,
                               topic.id.bytes,
                               topic.name == wire::kGroupsTopic,
                               {},
                               topic_operations(call.backend.security().authorizer,
                                                call.backend.principal(), topic.name)});
    if (topic.partitions.empty()) --left;
    const LeaderEpochs epochs(call.backend.catalog(), topic.id);
    for (; next < topic.partitions.size() && left > 0; ++next, --left) {
      auto one = kafka_partition(topic.partitions[next], epochs, nodes, alive);
      response.topics.back().partitions.push_back({ErrorCode::kNone,
                                                   one.index,
                                                   one.leader,
                                                   one.leader_epoch,
                                                   std::move(one.replicas),
                                                   std::move(one.isr),
                                                   {},
                                                   {},
                                                   std::move(one.offline)});
    }
    if (next >= topic.partitions.size()) continue;
    response.next =
        kafka::DescribeTopicPartitionsResponse::Cursor{name, static_cast<int32_t>(next)};
    break;
  }
  co_return response;
}

Task<kafka::FindCoordinatorResponse> serve(const KafkaCall& call,
                                           kafka::FindCoordinatorRequest request) {
  constexpr int16_t kFirstVersionWithKeys = 4;
  constexpr int8_t kGroupKey = 0, kTransactionKey = 1, kShareKey = 2;
  const bool is_coordinated = request.key_type == kGroupKey || request.key_type == kTransactionKey;
  if (call.client.version < kFirstVersionWithKeys) request.keys = {request.key};
  wire::MetadataAnswer metadata;
  if (is_coordinated && !request.keys.empty())
    metadata = co_await describe_coordinators(call.broker, request.keys);
  const auto nodes = kafka_nodes(call.backend, metadata);
  // After three errors in a row, which one election can cause, librdkafka stops looking for a
  // group's coordinator, and its transaction hangs. It does retry after NOT_COORDINATOR. So a
  // broker stands in for a missing leader, as the former leader does during Kafka's failover.
  constexpr int16_t kLibrdkafkaVersion = 2;
  const bool stands_in = request.key_type == kGroupKey && call.client.version == kLibrdkafkaVersion;
  const auto stand_in = stands_in ? stand_in_coordinator(call.backend, metadata) : std::nullopt;
  kafka::FindCoordinatorResponse response;
  for (const std::string& key : request.keys) {
    auto& found = response.coordinators.emplace_back();
    found.key = key;
    if (!is_coordinated && request.key_type != kShareKey) {
      KafkaError{ErrorCode::kInvalidRequest, "the key type is unknown"}.copy_to(found);
      continue;
    }
    if (!is_coordinated) {
      KafkaError{ErrorCode::kUnsupportedVersion, "a partition's leader keeps its share state"}
          .copy_to(found);
      continue;
    }
    const auto& partitions = metadata.topics.at(0).partitions;
    const auto count = static_cast<uint32_t>(partitions.size());
    auto node = count == 0
                    ? nodes.end()
                    : nodes.find(node_id(partitions[wire::partition_of_group(key, count)].leader));
    if (node == nodes.end()) send_elsewhere_if_cut_off(call);
    if (node == nodes.end() && count > 0 && stand_in) {
      found = {key, stand_in->first, stand_in->second.host, stand_in->second.port};
    } else if (node == nodes.end()) {
      found.error = ErrorCode::kCoordinatorNotAvailable;
    } else {
      found = {key, node->first, node->second.host, node->second.port};
    }
  }
  if (call.client.version >= kFirstVersionWithKeys) co_return response;
  const auto& only = response.coordinators.front();
  co_return kafka::FindCoordinatorResponse{0,         only.error, only.message, only.node_id,
                                           only.host, only.port};
}

Task<kafka::DescribeClusterResponse> serve(const KafkaCall& call,
                                           kafka::DescribeClusterRequest request) {
  constexpr int8_t kBrokerEndpoint = 1, kControllerEndpoint = 2;
  auto task = describe_topics(call.backend, std::set<std::string>());
  const wire::MetadataAnswer metadata = co_await task;
  kafka::DescribeClusterResponse response;
  if (request.include_operations)
    response.operations =
        cluster_operations(call.backend.security().authorizer, call.backend.principal());
  if (request.endpoint_type != kBrokerEndpoint) {
    response.error = request.endpoint_type == kControllerEndpoint
                         ? ErrorCode::kMismatchedEndpointType
                         : ErrorCode::kUnsupportedEndpointType;
    response.message = "the controller has no listener of its own: use --bootstrap-server";
    co_return response;
  }
  const auto reachable = kafka_nodes(call.backend, metadata);
  describe_brokers(metadata,
                   request.include_fenced ? all_kafka_nodes(call.backend, metadata) : reachable,
                   call.backend, response);
  for (auto& broker : response.brokers) broker.is_fenced = !reachable.contains(broker.id);
  co_return response;
}

Task<kafka::DescribeLogDirsResponse> serve(const KafkaCall& call,
                                           kafka::DescribeLogDirsRequest request) {
  auto local = local_partitions(call.backend, request);
  std::map<std::string, std::vector<kafka::DescribeLogDirsResponse::Partition>> topics;
  for (const auto& chunk : in_chunks(local, kPartitionsPerDescribe)) {
    wire::DescribePartitionsRequest native;
    native.items.assign(chunk.begin(), chunk.end());
    auto task = call.broker.call<wire::DescribePartitionsAnswer>(std::move(native),
                                                                 call.backend.deadline_after(0));
    const auto outcome = co_await task;
    for (const auto& item : outcome.answer.items) {
      const CatalogTopic* topic = call.backend.catalog().topic(item.where.topic);
      if (topic)
        topics[translate_topic_name(topic->name)].push_back(
            {static_cast<int32_t>(item.where.partition), static_cast<int64_t>(item.bytes)});
    }
  }
  auto asking =
      call.broker.call<wire::StatusAnswer>(wire::StatusRequest{}, call.backend.deadline_after(0));
  auto status = co_await asking;
  const uint64_t capacity = status.answer.counters[counter_name("disk_capacity_bytes")];
  const uint64_t used = std::min(capacity, status.answer.counters[counter_name("disk_logs_bytes")]);
  kafka::DescribeLogDirsResponse response;
  auto& directory = response.directories.emplace_back();
  directory.total_bytes = static_cast<int64_t>(capacity);
  directory.usable_bytes = static_cast<int64_t>(capacity - used);
  directory.is_cordoned =
      call.backend.catalog().wanted(call.backend.config().id) != wire::Wanted::kActive;
  directory.path = call.backend.config().data_dir;
  for (auto& [name, partitions] : topics) directory.topics.push_back({name, std::move(partitions)});
  co_return response;
}

}  // namespace strandlog::broker
