// What the adapters share about topics and brokers: lookup, creation, and Kafka's view of them.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/kafka/backend.h"
#include "wire/kafka/types.h"

namespace strandlog::broker {

/// A Kafka error with its explanation.
struct KafkaError {
  kafka::ErrorCode code = kafka::ErrorCode::kNone;
  std::optional<std::string> message = {};

  bool is_error() const { return code != kafka::ErrorCode::kNone; }
  /// For the responses that have both fields.
  template <class Response>
  void copy_to(Response& response) const {
    response.error = code;
    response.message = message;
  }
};

/// For an error of the controller. `invalid` stands for kInvalidArgument, and `conflict` for
/// kConflict.
KafkaError controller_error(const wire::WireError& error, kafka::ErrorCode invalid,
                            kafka::ErrorCode conflict);

/// The brokers, and the named topics in the order of their names; all topics without `names`.
/// A topic's error is kNotFound only if the controller has confirmed that.
Task<wire::MetadataAnswer> describe_topics(Backend& backend,
                                           std::optional<std::set<std::string>> names);
/// One topic. With an error, the result has no partitions.
Task<wire::MetadataAnswer::Topic> describe_topic(Backend& backend, std::string name);
/// Like describe_topic(), but as the controller knows the topic now. For a change that depends on
/// it.
Task<wire::MetadataAnswer::Topic> current_topic(Backend& backend, std::string name, Time deadline);

/// Waits until this broker knows the topics and a leader for each of their partitions, so that a
/// client can use them at once. Gives up after 5 s, or at the deadline.
Task<bool> wait_for_leaders(Backend& backend, std::vector<std::string> names,
                            uint64_t catalog_index, Time deadline);

struct KafkaNode {
  std::string host;
  int32_t port = 0;
  std::optional<std::string> rack = {};
};
/// The reachable brokers that have the listener of the client's connection, by ID.
std::map<int32_t, KafkaNode> kafka_nodes(const Backend& client,
                                         const wire::MetadataAnswer& metadata);
/// The same, and those that became unreachable a short while ago. All, if this broker may be cut
/// off.
std::map<int32_t, KafkaNode> recent_kafka_nodes(const Backend& client,
                                                const wire::MetadataAnswer& metadata);
/// Reachable or not.
std::map<int32_t, KafkaNode> all_kafka_nodes(const Backend& client,
                                             const wire::MetadataAnswer& metadata);

/// The voters in the order of the last reassignment. The first is Kafka's preferred leader.
std::vector<wire::MetadataAnswer::Replica> ordered_replicas(
    const wire::MetadataAnswer::Partition& partition);

/// Of a topic that is created without one.
inline size_t default_replication(const Catalog& catalog) {
  return std::min<size_t>(3, catalog.brokers().size());
}

inline int32_t node_id(BrokerId broker) { return static_cast<int32_t>(broker.value); }

}  // namespace strandlog::broker
