// The endpoints about topics and their replicas.
#include <array>

#include "broker/api/inspector.h"
#include "broker/api/topic_configs.h"
#include "broker/common/topic_config_table.h"
#include "broker/http/api.h"

namespace strandlog::http {
namespace {

PartitionDetails describe_all(ClusterReader& cluster, const Metadata& metadata) {
  std::vector<wire::TopicPartition> led;
  for (const auto& topic : metadata.topics) {
    for (const auto& partition : topic.partitions) led.push_back({topic.id, partition.partition});
  }
  return cluster.describe(led);
}

RecordCounts count_all(ClusterReader& cluster, const Metadata& metadata) {
  std::set<CountFrom> led;
  for (const auto& topic : metadata.topics) {
    if (topic.name == broker::kCatalogName) continue;
    for (const auto& partition : topic.partitions)
      led.emplace(wire::TopicPartition{topic.id, partition.partition}, Offset{});
  }
  return cluster.count(led);
}

Json topic_summary(const Metadata& metadata, const Metadata::Topic& topic,
                   const PartitionDetails& details, const RecordCounts& counts) {
  uint64_t leaderless = 0, under_replicated = 0, records = 0, bytes = 0;
  for (const auto& partition : topic.partitions) {
    leaderless += partition.leader == BrokerId{} ? 1 : 0;
    under_replicated += is_under_replicated(metadata, partition) ? 1 : 0;
    const auto log = details.find({topic.id, partition.partition});
    if (log == details.end()) continue;
    const auto counted = counts.find({log->first, {}});
    if (counted != counts.end()) records += counted->second.records;
    bytes += log->second.bytes;
  }
  const Metadata::Partition& first = topic.partitions.front();
  return {{"topic", topic.name},
          {"id", topic.id.text()},
          {"internal", broker::is_internal_topic(topic.name)},
          {"partition_count", topic.partitions.size()},
          {"replication", first.copies > 0 ? first.copies : first.replicas.size()},
          {"leaderless", leaderless},
          {"under_replicated", under_replicated},
          {"records", records},
          {"bytes", bytes}};
}

/// `log` is null if the leader is unknown or has not responded.
Json replicas_json(const Metadata& metadata, const Metadata::Partition& partition,
                   const wire::DescribePartitionsAnswer::Item* log) {
  constexpr std::array kConditions = {"in_sync", "behind", "lost", "faulty", "offline"};
  Json list = Json::array();
  if (!log) {
    for (const auto& replica : partition.replicas) {
      const char* state = replica.lost                         ? "lost"
                          : replica.faulty                     ? "faulty"
                          : is_alive(metadata, replica.broker) ? "unknown"
                                                               : "offline";
      list.push_back({{"broker", replica.broker.value}, {"state", state}, {"bytes", nullptr}});
    }
    return list;
  }
  for (const auto& replica : log->replicas) {
    const bool is_learner = partition.move && (partition.move->uid == replica.uid ||
                                               partition.move->second_uid == replica.uid);
    list.push_back(
        {{"broker", replica.broker.value},
         {"state", is_learner ? "learner" : kConditions.at(static_cast<size_t>(replica.condition))},
         {"bytes", replica.bytes}});
  }
  return list;
}

}  // namespace

Result<Json> get_topics(ClusterReader& cluster) {
  ASSIGN(const Metadata metadata, cluster.everything());
  const PartitionDetails details = describe_all(cluster, metadata);
  const RecordCounts counts = count_all(cluster, metadata);
  Json list = Json::array();
  for (const auto& topic : metadata.topics) {
    if (!topic.partitions.empty() && topic.name != broker::kCatalogName)
      list.push_back(topic_summary(metadata, topic, details, counts));
  }
  return Json{{"topics", std::move(list)}};
}

Result<Json> get_topic(ClusterReader& cluster, const std::string& name) {
  ASSIGN(const Metadata metadata, cluster.topic(name));
  const Metadata::Topic& topic = metadata.topics.front();
  const PartitionDetails details = describe_all(cluster, metadata);
  Json partitions = Json::array();
  for (const auto& partition : topic.partitions) {
    const auto found = details.find({topic.id, partition.partition});
    const auto* log = found == details.end() ? nullptr : &found->second;
    partitions.push_back(
        {{"partition", partition.partition},
         {"leader", broker_or_null(partition.leader)},
         {"term", partition.term.value},
         {"start", log ? Json(log->start.value) : Json()},
         {"end", log ? Json(log->high_watermark.value) : Json()},
         {"bytes", log ? Json(log->bytes) : Json()},
         {"remote_bytes", log ? Json(log->remote_bytes) : Json()},
         {"local_start", log ? Json(std::max(log->start, log->local_start).value) : Json()},
         {"compacted_to",
          log && log->compacted_to != Offset{} ? Json(log->compacted_to.value) : Json()},
         {"first_open_transaction", log && !log->open_transactions.empty()
                                        ? Json(log->open_transactions.front().first.value)
                                        : Json()},
         {"replicas", replicas_json(metadata, partition, log)}});
  }
  Json document = topic_summary(metadata, topic, details, count_all(cluster, metadata));
  document["settings"] = topic.settings;
  document["brokers"] = Json::array();
  for (const auto& broker : metadata.brokers)
    document["brokers"].push_back(broker.address.broker.value);
  document["partitions"] = std::move(partitions);
  return document;
}

Result<Json> get_topic_settings(ClusterReader& cluster, const std::string& name) {
  TRY(cluster.require(broker::Access::topic(security::Operation::kDescribeConfigs, name)));
  ASSIGN(const Metadata metadata, cluster.topic(name));
  const Metadata::Topic& topic = metadata.topics.front();
  std::vector<broker::KafkaConfigValue> configs;
  TRY(cluster.gateway().inspect([&](const broker::Inspector& here) {
    configs = broker::topic_configs(here.config(), here.catalog().configs(), topic.settings,
                                    topic.partitions.front().copies);
  }));
  Json list = Json::array();
  for (const auto& config : configs) {
    list.push_back({{"name", config.name},
                    {"value", config.value},
                    {"source", broker::origin_name(config.source)},
                    {"has_effect", broker::find_topic_config(config.name)->has_effect}});
  }
  return Json{{"topic", name}, {"settings", std::move(list)}};
}

}  // namespace strandlog::http
