// The one table of dynamic configs, apart from the brokers' defaults for topic configs.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/version.h"
#include "broker/common/config_type.h"
#include "wire/queue/messages.h"

namespace strandlog::broker {

constexpr const char* kGroupSessionMs = "consumer.session.timeout.ms";
constexpr const char* kGroupHeartbeatMs = "consumer.heartbeat.interval.ms";
constexpr const char* kQueueAllowsGrowth = "share.partition.growth.enable";
constexpr const char* kLeaderThrottle = "leader.replication.throttled.rate";
constexpr const char* kFollowerThrottle = "follower.replication.throttled.rate";
constexpr const char* kProducerByteRate = "producer_byte_rate";
constexpr const char* kConsumerByteRate = "consumer_byte_rate";

struct DynamicConfig {
  wire::ConfigEntity::Kind kind;  ///< kClient stands for kUserClient too
  std::string_view name;
  ConfigType type;  ///< the range applies to a number, and to each item of a list
  int64_t min = 0;
  int64_t max = INT32_MAX;
  std::string_view fallback = {};

  constexpr bool is_for_queues() const {
    return name.starts_with("share.") || name.starts_with("errors.");
  }
};

namespace dynamic_config_table {

using enum wire::ConfigEntity::Kind;
using enum ConfigType;

/// The ranges are those of Kafka 4.4 with its default broker configs, or wider for queues. Only the
/// rows with a constant as their name have an effect. The others tune parts that only Kafka has.
inline constexpr auto kRows = std::to_array<DynamicConfig>({
    {kBroker, "background.threads", kInt, 1},
    {kBroker, kFollowerThrottle, kLong, 0, INT64_MAX},
    {kBroker, kLeaderThrottle, kLong, 0, INT64_MAX},
    {kBroker, "log.cleaner.io.buffer.size", kInt},
    {kBroker, "log.cleaner.threads", kInt},
    {kBroker, "num.io.threads", kInt, 1},
    {kBroker, "num.network.threads", kInt, 1},
    {kBroker, "num.recovery.threads.per.data.dir", kInt, 1},
    {kBroker, "num.replica.fetchers", kInt, 1},
    {kBroker, "replica.alter.log.dirs.io.max.bytes.per.second", kLong, 0, INT64_MAX},
    {kGroup, "consumer.assignment.interval.ms", kInt, 0, 15'000, "1000"},
    {kGroup, kGroupHeartbeatMs, kInt, 5000, 15'000, "1000"},
    {kGroup, kGroupSessionMs, kInt, 45'000, 60'000, "45000"},
    {kGroup, wire::kDeadLetterCopies, kBoolean, 0, 0, "false"},
    {kGroup, wire::kDeadLetterTopic, kString},
    {kGroup, wire::kQueueAssignsAll, kBoolean, 0, 0, "false"},
    {kGroup, "share.assignment.interval.ms", kInt, 0, 15'000, "1000"},
    {kGroup, wire::kQueueReset, kString, 0, 0, "latest"},
    {kGroup, wire::kQueueCountsFailures, kBoolean, 0, 0, "false"},
    {kGroup, wire::kQueueDeliveryLimit, kInt, 1, 1000, "5"},
    {kGroup, wire::kQueueFixesTopics, kBoolean, 0, 0, "false"},
    {kGroup, wire::kQueueHeartbeatMs, kInt, 1000, 15'000, "1000"},
    {kGroup, wire::kQueueIsolation, kString, 0, 0, "read_uncommitted"},
    {kGroup, wire::kQueueKeyOrder, kBoolean, 0, 0, "false"},
    {kGroup, wire::kQueueReplacesByKey, kBoolean, 0, 0, "false"},
    {kGroup, wire::kQueueAcceptsLate, kBoolean, 0, 0, "false"},
    {kGroup, wire::kQueueHandsOverLocks, kBoolean, 0, 0, "false"},
    {kGroup, kQueueAllowsGrowth, kBoolean, 0, 0, "false"},
    {kGroup, wire::kQueueMaxLocks, kInt, 1, 20'000, "2000"},
    {kGroup, wire::kQueuePaused, kBoolean, 0, 0, "false"},
    {kGroup, wire::kQueuePriorities, kBoolean, 0, 0, "false"},
    {kGroup, wire::kQueueLockMs, kInt, 1000, 43'200'000, "30000"},
    {kGroup, wire::kQueueRenews, kBoolean, 0, 0, "true"},
    {kGroup, wire::kQueueHoldsRetention, kBoolean, 0, 0, "false"},
    {kGroup, wire::kQueueRetryDelays, kList, 0, 604'800'000},
    {kGroup, wire::kQueueSessionMs, kInt, 45'000, 60'000, "45000"},
    {kClient, kConsumerByteRate, kLong, 1, INT64_MAX},
    {kClient, kProducerByteRate, kLong, 1, INT64_MAX},
});

}  // namespace dynamic_config_table

/// Null if that kind of entity has no such config.
constexpr const DynamicConfig* find_dynamic_config(wire::ConfigEntity::Kind kind,
                                                   std::string_view name) {
  if (kind == wire::ConfigEntity::Kind::kUserClient) kind = wire::ConfigEntity::Kind::kClient;
  for (const DynamicConfig& row : dynamic_config_table::kRows) {
    if (row.kind == kind && row.name == name) return &row;
  }
  return nullptr;
}

}  // namespace strandlog::broker
