// The one table of topic configs. Validation, DescribeConfigs and the reference page derive from
// it.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/version.h"
#include "broker/common/config.h"
#include "broker/common/topic_settings.h"

namespace strandlog::broker {

struct TopicConfig {
  enum class Type { kInt, kLong, kRatio, kBoolean, kChoice, kPolicies };
  enum class Effect {
    kStored,
    kReported,  ///< a Kafka client may set it; it is not stored, and reads as its default
    kIgnored,   ///< the same, but DescribeConfigs omits it
  };

  std::string_view name;
  Type type = Type::kLong;
  Effect effect = Effect::kStored;
  int64_t min = 0;  ///< these two limit a stored kInt or kLong
  int64_t max = INT64_MAX;
  /// The values, as a sentence would list them. Empty: a number in its range, or anything if it is
  /// not stored.
  std::string_view values = {};
  std::string_view fallback = {};
  int64_t (*broker_fallback)(const BrokerConfig&) = nullptr;  ///< instead of `fallback`
  /// A broker below this feature level would reject or ignore it.
  uint32_t level = kFirstFeatureLevel;
};

namespace topic_config_table {

using enum TopicConfig::Type;
using enum TopicConfig::Effect;
constexpr int64_t kMaxRetention = int64_t{1} << 60;

/// In the order of their names. min.insync.replicas depends on the topic's replication factor, so
/// the Kafka adapter supplies its range and its value.
inline constexpr TopicConfig kRows[] = {
    {.name = "cleanup.policy",
     .type = kPolicies,
     .values = "delete, compact or compact,delete",
     .fallback = "delete"},
    {.name = "compression.type",
     .type = kChoice,
     .effect = kReported,
     .values = "producer",
     .fallback = "producer"},
    {.name = "delete.retention.ms", .fallback = "86400000", .level = kLevelCompaction},
    {.name = "flush.messages", .effect = kReported, .fallback = "1"},
    {.name = "flush.ms", .effect = kIgnored},
    {.name = "index.interval.bytes", .type = kInt, .effect = kIgnored},
    {.name = "max.compaction.lag.ms",
     .min = 1,
     .fallback = "9223372036854775807",
     .level = kLevelCompaction},
    {.name = "max.message.bytes",
     .type = kInt,
     .min = 1024,
     .max = kMaxBatchBytes,
     .broker_fallback = [](const BrokerConfig& broker) -> int64_t {
       return broker.max_message_bytes;
     }},
    {.name = "message.timestamp.type",
     .type = kChoice,
     .values = "CreateTime or LogAppendTime",
     .fallback = "CreateTime",
     .level = kLevelKafka},
    {.name = "min.cleanable.dirty.ratio",
     .type = kRatio,
     .values = "a number from 0 to 1",
     .fallback = "0.5",
     .level = kLevelCompaction},
    {.name = "min.compaction.lag.ms", .fallback = "0", .level = kLevelCompaction},
    {.name = "min.insync.replicas", .type = kInt, .effect = kReported},
    {.name = "preallocate", .type = kBoolean, .effect = kIgnored},
    {.name = "remote.storage.enable", .type = kBoolean, .effect = kIgnored, .values = "false"},
    {.name = "retention.bytes",
     .min = -1,
     .max = kMaxRetention,
     .broker_fallback = [](const BrokerConfig& broker) { return broker.retention_bytes; }},
    {.name = "retention.ms",
     .min = -1,
     .max = kMaxRetention,
     .broker_fallback = [](const BrokerConfig& broker) { return broker.retention_ms; }},
    {.name = "segment.bytes",
     .type = kInt,
     .min = 1 << 20,
     .max = 1 << 30,
     .broker_fallback =
         [](const BrokerConfig& broker) {
           return static_cast<int64_t>(broker.store.segment_bytes);
         }},
    {.name = "segment.index.bytes", .type = kInt, .effect = kIgnored},
    {.name = "segment.ms", .min = 1, .fallback = "604800000", .level = kLevelCompaction},
    {.name = "unclean.leader.election.enable",
     .type = kBoolean,
     .effect = kReported,
     .values = "false",
     .fallback = "false"},
};

}  // namespace topic_config_table

/// Null if there is none of that name.
constexpr const TopicConfig* find_topic_config(std::string_view name) {
  for (const TopicConfig& row : topic_config_table::kRows) {
    if (row.name == name) return &row;
  }
  return nullptr;
}

}  // namespace strandlog::broker
