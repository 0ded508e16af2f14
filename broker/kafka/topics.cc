#include "broker/kafka/topics.h"

#include <algorithm>
#include <utility>

#include "broker/kafka/partitions.h"
#include "wire/host_address.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kDescribeTopicsMs = 2000;
constexpr int64_t kWaitForLeadersMs = 5000;

wire::MetadataAnswer::Topic failed_topic(const std::string& name, Code code,
                                         const std::string& text) {
  return {name, {}, wire::WireError{code, text, {}, {}}, {}, {}};
}

void add_topics(Outcome<wire::MetadataAnswer>& outcome, std::span<const std::string> names,
                wire::MetadataAnswer& metadata) {
  std::ranges::move(outcome.answer.topics, std::back_inserter(metadata.topics));
  if (!outcome.error) return;
  for (const std::string& name : names)
    metadata.topics.push_back(failed_topic(name, Code::kNoLeader, outcome.error->text));
}

/// Sorts topics that consist of a few sorted runs.
void merge_by_name(std::vector<wire::MetadataAnswer::Topic>& topics) {
  const auto by_name = [](const auto& a, const auto& b) { return a.name < b.name; };
  for (auto middle = topics.begin(); middle != topics.end();) {
    const auto end = std::is_sorted_until(middle, topics.end(), by_name);
    std::inplace_merge(topics.begin(), middle, end, by_name);
    middle = end;
  }
}
}  // namespace

KafkaError controller_error(const wire::WireError& error, kafka::ErrorCode invalid,
                            kafka::ErrorCode conflict) {
  if (error.code == Code::kInvalidArgument) return {invalid, error.text};
  if (error.code == Code::kConflict) return {conflict, error.text};
  return {kafka_errors_of(error.code).controller, error.text};
}

Task<wire::MetadataAnswer> describe_topics(Backend& backend,
                                           std::optional<std::set<std::string>> names) {
  const Time deadline = backend.now().plus_ms(kDescribeTopicsMs);
  wire::MetadataRequest request;
  request.all = !names;
  auto task = backend.call<wire::MetadataAnswer>(request, deadline);
  auto outcome = co_await task;
  wire::MetadataAnswer metadata = std::move(outcome.answer);
  if (!names) co_return metadata;

  metadata.topics.reserve(names->size());
  std::vector<std::string> known, unknown;
  for (const std::string& name : *names) {
    if (backend.catalog().topic_named(name)) {
      known.push_back(name);
    } else if (const auto valid = check_topic_name(name);
               valid.ok() || name == wire::kGroupsTopic) {
      unknown.push_back(name);
    } else {
      metadata.topics.push_back(failed_topic(name, Code::kInvalidArgument, valid.error().text));
    }
  }
  for (const auto& chunk : in_chunks(known, wire::kMaxTopicsAsked)) {
    request.topics.assign(chunk.begin(), chunk.end());
    auto local = backend.call<wire::MetadataAnswer>(request, deadline);
    outcome = co_await local;
    add_topics(outcome, chunk, metadata);
  }
  for (const auto& chunk : in_chunks(unknown, wire::kMaxTopicsAsked)) {
    request.topics.assign(chunk.begin(), chunk.end());
    auto confirmed = backend.call_controller<wire::MetadataAnswer>(
        request, backend.has_controller() ? deadline : Time{});
    outcome = co_await confirmed;
    add_topics(outcome, chunk, metadata);
  }
  merge_by_name(metadata.topics);
  co_return metadata;
}

Task<wire::MetadataAnswer::Topic> describe_topic(Backend& backend, std::string name) {
  auto task = describe_topics(backend, std::set<std::string>{std::move(name)});
  wire::MetadataAnswer metadata = co_await task;
  co_return std::move(metadata.topics.at(0));
}

Task<wire::MetadataAnswer::Topic> current_topic(Backend& backend, std::string name, Time deadline) {
  if (const auto valid = check_topic_name(name); !valid.ok())
    co_return failed_topic(name, Code::kInvalidArgument, valid.error().text);
  wire::MetadataRequest request;
  request.topics = {name};
  auto task = backend.call_controller<wire::MetadataAnswer>(std::move(request), deadline);
  auto outcome = co_await task;
  if (outcome.error) co_return failed_topic(name, outcome.error->code, outcome.error->text);
  co_return std::move(outcome.answer.topics.at(0));
}

Task<bool> wait_for_leaders(Backend& backend, std::vector<std::string> names,
                            uint64_t catalog_index, Time deadline) {
  deadline = std::min(deadline, backend.now().plus_ms(kWaitForLeadersMs));
  const bool is_applied = co_await backend.wait_for_catalog(catalog_index, deadline);
  if (!is_applied) co_return false;
  while (!names.empty()) {
    const auto topic = co_await describe_topic(backend, names.back());
    if (std::ranges::none_of(topic.partitions, [](const auto& partition) {
          return partition.leader == BrokerId{};
        })) {
      names.pop_back();
      continue;
    }
    const bool may_retry = co_await backend.pause(deadline);
    if (!may_retry) co_return false;
  }
  co_return true;
}

namespace {
// A listener without a name matches the first one of a list, so a cluster can change to lists in a
// rolling restart.
std::string address_for(const Backend& client, const wire::Software& broker) {
  const std::string& name = client.config().kafka.listeners.at(client.listener()).name;
  if (const auto same = broker.kafka_listeners.find(name); same != broker.kafka_listeners.end())
    return same->second;
  const bool is_unnamed = name.empty() || broker.kafka_listeners.empty();
  return is_unnamed && client.listener() == 0 ? broker.kafka_address : "";
}

std::map<int32_t, KafkaNode> nodes_if(const Backend& client, const wire::MetadataAnswer& metadata,
                                      const std::function<bool(BrokerId)>& lists_dead) {
  std::map<int32_t, KafkaNode> nodes;
  for (const auto& broker : metadata.brokers) {
    const auto address = wire::parse_host_port(address_for(client, broker.software));
    if (!address.ok() || (!broker.alive && !lists_dead(broker.address.broker))) continue;
    const std::string& host = address->host;
    nodes[node_id(broker.address.broker)] = {
        host.starts_with('[') ? host.substr(1, host.size() - 2) : host, address->port};
    if (!broker.software.rack.empty())
      nodes[node_id(broker.address.broker)].rack = broker.software.rack;
  }
  return nodes;
}
}  // namespace

std::map<int32_t, KafkaNode> kafka_nodes(const Backend& client,
                                         const wire::MetadataAnswer& metadata) {
  return nodes_if(client, metadata, [](BrokerId) { return false; });
}

std::map<int32_t, KafkaNode> all_kafka_nodes(const Backend& client,
                                             const wire::MetadataAnswer& metadata) {
  return nodes_if(client, metadata, [](BrokerId) { return true; });
}

// librdkafka discards a broker that Metadata omits, and may then wait for it forever as the
// coordinator of a group. Kafka lists a broker until its session has expired. After a clean stop,
// clients need only the time to follow the transferred leaderships. Java's share consumer keeps
// fetching from a dead leader for as long as it is listed.
std::map<int32_t, KafkaNode> recent_kafka_nodes(const Backend& client,
                                                const wire::MetadataAnswer& metadata) {
  constexpr int64_t kListDeadBrokerMs = 30'000, kListStoppedBrokerMs = 3000;
  if (client.may_be_cut_off()) return all_kafka_nodes(client, metadata);
  return nodes_if(client, metadata, [&](BrokerId broker) {
    const bool is_brief = client.is_java_client() || client.health().links().is_stopping(broker);
    return client.health().unreachable_ms(broker) <
           (is_brief ? kListStoppedBrokerMs : kListDeadBrokerMs);
  });
}

std::vector<wire::MetadataAnswer::Replica> ordered_replicas(
    const wire::MetadataAnswer::Partition& partition) {
  auto replicas = partition.replicas;
  if (partition.assigned.empty()) return replicas;
  std::ranges::stable_sort(replicas, {}, [&](const auto& replica) {
    return std::ranges::find(partition.assigned, replica.broker);
  });
  return replicas;
}

}  // namespace strandlog::broker
