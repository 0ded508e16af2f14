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
  enum class Type { kInt, kLong, kRatio, kBoolean, kChoice, kPolicies, kReplicas, kText };

  std::string_view name;
  Type type = Type::kLong;
  bool has_effect = true;  ///< false: it is only stored and read back
  int64_t min = 0;         ///< these two limit a kInt or kLong without `values`
  int64_t max = INT64_MAX;
  std::string_view values = {};  ///< as a sentence would list them
  std::string_view fallback = {};
  int64_t (*broker_fallback)(const BrokerConfig&) = nullptr;  ///< instead of `fallback`
  std::string_view synonym = {};  ///< Kafka's broker config for the default

  constexpr bool is_list() const { return type == Type::kPolicies || type == Type::kReplicas; }
};

namespace topic_config_table {

using enum TopicConfig::Type;

/// The topic configs of Kafka 4.4 with its ranges, in the order of their names.
inline constexpr TopicConfig kRows[] = {
    // Kafka lacks accepted.corruption, archive.enable, deletion.protection, key.*, link.*,
    // message.id.window.ms and restore.id.
    {.name = "accepted.corruption",
     .type = kReplicas,
     .values = "*, or a list of PARTITION:OFFSET"},
    {.name = "archive.enable", .type = kBoolean, .values = "true or false"},
    {.name = "cleanup.policy",
     .type = kPolicies,
     .values = "delete, compact, both or neither",
     .fallback = "delete",
     .synonym = "log.cleanup.policy"},
    {.name = "compression.gzip.level",
     .type = kInt,
     .has_effect = false,
     .values = "-1, 1, 2, 3, 4, 5, 6, 7, 8 or 9",
     .fallback = "-1",
     .synonym = "compression.gzip.level"},
    {.name = "compression.lz4.level",
     .type = kInt,
     .has_effect = false,
     .min = 1,
     .max = 17,
     .fallback = "9",
     .synonym = "compression.lz4.level"},
    {.name = "compression.type",
     .type = kChoice,
     .has_effect = false,
     .values = "producer, uncompressed, gzip, snappy, lz4 or zstd",
     .fallback = "producer",
     .synonym = "compression.type"},
    {.name = "compression.zstd.level",
     .type = kInt,
     .has_effect = false,
     .min = -131072,
     .max = 22,
     .fallback = "3",
     .synonym = "compression.zstd.level"},
    {.name = "delete.retention.ms",
     .fallback = "86400000",
     .synonym = "log.cleaner.delete.retention.ms"},
    // Kafka has no such config. Without a default, its clients see it only where it is set.
    {.name = "deletion.protection", .type = kBoolean, .values = "true or false"},
    {.name = "errors.deadletterqueue.group.enable",
     .type = kBoolean,
     .values = "true or false",
     .fallback = "false"},
    {.name = "file.delete.delay.ms",
     .has_effect = false,
     .fallback = "60000",
     .synonym = "log.segment.delete.delay.ms"},
    {.name = "flush.messages",
     .has_effect = false,
     .min = 1,
     .fallback = "9223372036854775807",
     .synonym = "log.flush.interval.messages"},
    {.name = "flush.ms",
     .has_effect = false,
     .fallback = "9223372036854775807",
     .synonym = "log.flush.interval.ms"},
    {.name = "follower.replication.throttled.replicas",
     .type = kReplicas,
     .values = "*, or a list of PARTITION:BROKER"},
    {.name = "index.interval.bytes",
     .type = kInt,
     .has_effect = false,
     .max = INT32_MAX,
     .fallback = "4096",
     .synonym = "log.index.interval.bytes"},
    {.name = "internal.segment.bytes",
     .type = kInt,
     .has_effect = false,
     .min = INT32_MIN,
     .max = INT32_MAX},
    {.name = "key.expiry.allowed", .type = kBoolean, .values = "true or false"},
    {.name = "key.index", .type = kBoolean, .values = "true or false"},
    {.name = "key.partitioner", .type = kChoice, .values = "murmur2, crc32 or fnv1a"},
    {.name = "leader.replication.throttled.replicas",
     .type = kReplicas,
     .values = "*, or a list of PARTITION:BROKER"},
    {.name = "link.adopted.ms"},
    {.name = "link.ages.from.copy", .type = kBoolean, .values = "true or false"},
    {.name = "link.id"},
    {.name = "link.source.topic.id", .type = kText, .values = "text"},
    {.name = "link.stopped", .type = kText, .values = "text"},
    {.name = "link.unverified", .type = kBoolean, .values = "true or false"},
    {.name = "local.retention.bytes",
     .min = -2,
     .fallback = "-2",
     .synonym = "log.local.retention.bytes"},
    {.name = "local.retention.ms",
     .min = -2,
     .fallback = "-2",
     .synonym = "log.local.retention.ms"},
    {.name = "max.compaction.lag.ms",
     .min = 1,
     .fallback = "9223372036854775807",
     .synonym = "log.cleaner.max.compaction.lag.ms"},
    {.name = "max.decompressed.message.bytes",
     .type = kInt,
     .has_effect = false,
     .min = 1,
     .max = 2147483639,
     .fallback = "2147483639",
     .synonym = "max.decompressed.message.bytes"},
    {.name = "max.message.bytes",
     .type = kInt,
     .max = INT32_MAX,
     .broker_fallback =
         [](const BrokerConfig& broker) { return int64_t{broker.max_message_bytes}; },
     .synonym = "message.max.bytes"},
    {.name = "message.id.window.ms", .min = 1, .max = int64_t{1} << 50},
    {.name = "message.timestamp.after.max.ms",
     .fallback = "3600000",
     .synonym = "log.message.timestamp.after.max.ms"},
    {.name = "message.timestamp.before.max.ms",
     .fallback = "9223372036854775807",
     .synonym = "log.message.timestamp.before.max.ms"},
    {.name = "message.timestamp.type",
     .type = kChoice,
     .values = "CreateTime or LogAppendTime",
     .fallback = "CreateTime",
     .synonym = "log.message.timestamp.type"},
    {.name = "min.cleanable.dirty.ratio",
     .type = kRatio,
     .values = "a number from 0 to 1",
     .fallback = "0.5",
     .synonym = "log.cleaner.min.cleanable.ratio"},
    {.name = "min.compaction.lag.ms",
     .fallback = "0",
     .synonym = "log.cleaner.min.compaction.lag.ms"},
    {.name = "min.insync.replicas",
     .type = kInt,
     .min = 1,
     .max = INT32_MAX,
     .fallback = "1",
     .synonym = "min.insync.replicas"},
    {.name = "preallocate",
     .type = kBoolean,
     .has_effect = false,
     .values = "true or false",
     .fallback = "false",
     .synonym = "log.preallocate"},
    {.name = "remote.copy.lag.bytes",
     .has_effect = false,
     .min = -1,
     .fallback = "-1",
     .synonym = "log.remote.copy.lag.bytes"},
    {.name = "remote.copy.lag.ms",
     .has_effect = false,
     .min = -1,
     .fallback = "0",
     .synonym = "log.remote.copy.lag.ms"},
    {.name = "remote.log.copy.disable",
     .type = kBoolean,
     .values = "true or false",
     .fallback = "false"},
    {.name = "remote.log.delete.on.disable",
     .type = kBoolean,
     .values = "true or false",
     .fallback = "false"},
    {.name = "remote.storage.enable",
     .type = kBoolean,
     .values = "true or false",
     .fallback = "false"},
    {.name = "restore.id"},
    {.name = "retention.bytes",
     .min = INT64_MIN,
     .broker_fallback = [](const BrokerConfig& broker) { return broker.lifetimes.retention_bytes; },
     .synonym = "log.retention.bytes"},
    {.name = "retention.ms",
     .min = -1,
     .broker_fallback = [](const BrokerConfig& broker) { return broker.lifetimes.retention_ms; },
     .synonym = "log.retention.ms"},
    {.name = "segment.bytes",
     .type = kInt,
     .min = 1 << 20,
     .max = INT32_MAX,
     .broker_fallback =
         [](const BrokerConfig& broker) {
           return static_cast<int64_t>(broker.store.segment_bytes);
         },
     .synonym = "log.segment.bytes"},
    {.name = "segment.index.bytes",
     .type = kInt,
     .has_effect = false,
     .min = 4,
     .max = INT32_MAX,
     .fallback = "10485760",
     .synonym = "log.index.size.max.bytes"},
    {.name = "segment.jitter.ms",
     .has_effect = false,
     .fallback = "0",
     .synonym = "log.roll.jitter.ms"},
    {.name = "segment.ms", .min = 1, .fallback = "604800000", .synonym = "log.roll.ms"},
    {.name = "unclean.leader.election.enable",
     .type = kBoolean,
     .has_effect = false,
     .values = "true or false",
     .fallback = "false",
     .synonym = "unclean.leader.election.enable"},
};

}  // namespace topic_config_table

/// Null if there is none of that name.
constexpr const TopicConfig* find_topic_config(std::string_view name) {
  for (const TopicConfig& row : topic_config_table::kRows) {
    if (row.name == name) return &row;
  }
  return nullptr;
}

/// The topic config whose default is this broker config. Null if there is none.
constexpr const TopicConfig* find_topic_config_by_synonym(std::string_view name) {
  for (const TopicConfig& row : topic_config_table::kRows) {
    if (!name.empty() && row.synonym == name) return &row;
  }
  return nullptr;
}

}  // namespace strandlog::broker
