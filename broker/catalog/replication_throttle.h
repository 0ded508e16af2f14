// Kafka's replication throttles, as kafka-reassign-partitions --throttle sets them.
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "broker/catalog/catalog.h"
#include "broker/common/dynamic_config_table.h"

namespace strandlog::broker {

/// The bytes per second at which `leader` may send to a new replica on `follower`. Nothing: no
/// limit. A broker's rate counts if the topic lists the broker's replica of this partition.
inline std::optional<uint64_t> replication_throttle(const Catalog& catalog,
                                                    const wire::TopicPartition& where,
                                                    BrokerId leader, BrokerId follower) {
  const CatalogTopic* topic = catalog.topic(where.topic);
  std::optional<uint64_t> lowest;
  const auto consider = [&](BrokerId broker, const char* rate_name, const char* list_name) {
    const auto rate = catalog.configs().broker_number(broker, rate_name);
    if (!rate || topic == nullptr) return;
    const auto list = topic->settings.find(list_name);
    if (list == topic->settings.end()) return;
    const std::string item = std::to_string(where.partition) + ":" + std::to_string(broker.value);
    if (list->second != "*" &&
        ("," + list->second + ",").find("," + item + ",") == std::string::npos)
      return;
    lowest =
        std::min(lowest.value_or(UINT64_MAX), static_cast<uint64_t>(std::max<int64_t>(*rate, 1)));
  };
  consider(leader, kLeaderThrottle, "leader.replication.throttled.replicas");
  consider(follower, kFollowerThrottle, "follower.replication.throttled.replicas");
  return lowest;
}

}  // namespace strandlog::broker
