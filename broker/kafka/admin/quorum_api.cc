// DescribeQuorum, UpdateFeatures and UnregisterBroker: the catalog's Raft group and the cluster.
#include "broker/catalog/kafka_features.h"
#include "broker/catalog/leader_epochs.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/topics.h"
#include "wire/host_address.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;
using Quorum = kafka::DescribeQuorumResponse;

constexpr const char* kMetadataTopic = "__cluster_metadata";

// The entries' indexes stand for Kafka's offsets.
void add_voters(const Backend& backend, const wire::DescribePartitionsAnswer::Item& catalog,
                Quorum::Partition& quorum) {
  std::vector<int64_t> ends;
  for (const auto& replica : catalog.replicas) {
    const bool is_in_sync = replica.condition == wire::ReplicaCondition::kInSync;
    const bool is_alive = is_in_sync || replica.condition == wire::ReplicaCondition::kBehind;
    ends.push_back(static_cast<int64_t>(replica.match.value));
    quorum.voters.push_back({node_id(replica.broker),
                             {},
                             ends.back(),
                             is_alive ? backend.wall_ms() : -1,
                             is_in_sync ? backend.wall_ms() : -1});
  }
  std::ranges::sort(ends, std::greater());
  if (!ends.empty()) quorum.high_watermark = ends[ends.size() / 2];
  quorum.leader_epoch = LeaderEpochs(backend.catalog(), kCatalogPartition.topic).of(catalog.term);
}

Task<Quorum::Replica> describe_observer(Backend& backend, BrokerId broker, Time deadline) {
  auto task = backend.call_broker<wire::MetadataAnswer>(broker, wire::MetadataRequest{}, deadline);
  const auto known = co_await task;
  Quorum::Replica observer{node_id(broker)};
  if (known.error) co_return observer;
  observer.log_end_offset = static_cast<int64_t>(known.answer.catalog_index);
  observer.last_fetch_ms = backend.wall_ms();
  co_return observer;
}

}  // namespace

Task<Quorum> serve(const KafkaCall& call, kafka::DescribeQuorumRequest request) {
  constexpr int32_t kDescribeQuorumMs = 5000;
  Quorum response;
  if (request.topics.size() != 1 || request.topics.front().partitions.size() != 1) {
    response.error = ErrorCode::kInvalidRequest;
    co_return response;
  }
  response.topics.push_back({request.topics.front().name});
  Quorum::Partition& quorum = response.topics.front().partitions.emplace_back();
  quorum.index = request.topics.front().partitions.front().index;
  if (request.topics.front().name != kMetadataTopic || quorum.index != 0) {
    quorum.error = ErrorCode::kUnknownTopicOrPartition;
    co_return response;
  }
  const Time deadline = call.broker.deadline_after(kDescribeQuorumMs);
  auto listing = describe_topics(call.broker, std::set<std::string>());
  const wire::MetadataAnswer metadata = co_await listing;
  wire::DescribePartitionsRequest native{{kCatalogPartition}};
  auto task = call.broker.call_broker<wire::DescribePartitionsAnswer>(metadata.catalog_leader,
                                                                      std::move(native), deadline);
  const auto outcome = co_await task;
  if (error_at(outcome, 0) != nullptr) {
    quorum.error = ErrorCode::kNotLeaderOrFollower;
    co_return response;
  }
  quorum.leader = node_id(metadata.catalog_leader);
  add_voters(call.broker, outcome.answer.items.front(), quorum);
  for (const auto& broker : metadata.brokers) {
    const int32_t id = node_id(broker.address.broker);
    if (std::ranges::count(quorum.voters, id, &Quorum::Replica::id) == 0) {
      auto asking = describe_observer(call.broker, broker.address.broker, deadline);
      quorum.observers.push_back(co_await asking);
    } else if (const auto address = wire::parse_host_port(broker.address.peer_address);
               address.ok()) {
      response.nodes.push_back({id, {{"CONTROLLER", address->host, address->port}}});
    }
  }
  co_return response;
}

// As in Kafka, it is no error to ask for the level that a feature has.
Task<kafka::UpdateFeaturesResponse> serve(const KafkaCall& call,
                                          kafka::UpdateFeaturesRequest request) {
  const std::vector<KafkaFeature> features = kafka_features(call.backend.catalog());
  kafka::UpdateFeaturesResponse response;
  for (const auto& update : request.updates) {
    response.results.push_back({update.feature});
    const auto known = std::ranges::find_if(
        features, [&](const KafkaFeature& one) { return update.feature == one.name; });
    if (update.level == (known == features.end() ? 0 : known->level)) continue;
    response = {0, ErrorCode::kInvalidUpdateVersion,
                "the controller raises the feature level by itself, up to the brokers' setting "
                "feature.level.max; see `strandlog broker list`"};
    break;
  }
  co_return response;
}

// Kafka only forgets the broker. Here that moves its replicas, which the caller may not expect.
Task<kafka::UnregisterBrokerResponse> serve(const KafkaCall&, kafka::UnregisterBrokerRequest) {
  co_return kafka::UnregisterBrokerResponse{
      0, ErrorCode::kInvalidRequest,
      "run `strandlog broker remove`, which first moves the broker's replicas to others"};
}

}  // namespace strandlog::broker
