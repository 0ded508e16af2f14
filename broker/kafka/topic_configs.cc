#include "broker/kafka/topic_configs.h"

#include "base/decimal.h"

namespace strandlog::broker {
namespace {
constexpr const char* kMinInSync = "min.insync.replicas";

/// Each with the only value that holds here; empty: any value does.
const SettingMap& unstored_configs() {
  static const SettingMap kConfigs = {
      {"compression.type", "producer"},
      {"unclean.leader.election.enable", "false"},
      {"remote.storage.enable", "false"},
      // Every append is flushed.
      {"flush.messages", ""},
      {"flush.ms", ""},
      // These tune Kafka's own files.
      {"index.interval.bytes", ""},
      {"segment.index.bytes", ""},
      {"preallocate", ""},
  };
  return kConfigs;
}
}  // namespace

std::vector<KafkaConfigValue> topic_configs(const BrokerConfig& config, const SettingMap& settings,
                                            size_t replicas) {
  const CleanupPolicy cleanup;
  std::vector<KafkaConfigValue> configs = {
      {"cleanup.policy", "delete", ConfigType::kList},
      {"compression.type", "producer"},
      {kDeleteRetentionMs, std::to_string(cleanup.delete_retention_ms), ConfigType::kLong},
      {"flush.messages", "1", ConfigType::kLong},
      {kMaxCompactionLagMs, std::to_string(cleanup.max_lag_ms), ConfigType::kLong},
      {"max.message.bytes", std::to_string(config.max_message_bytes), ConfigType::kInt},
      {kTimestampType, "CreateTime"},
      {kMinDirtyRatio, "0.5", ConfigType::kDouble},
      {kMinCompactionLagMs, std::to_string(cleanup.min_lag_ms), ConfigType::kLong},
      {kMinInSync, std::to_string(replicas / 2 + 1), ConfigType::kInt},
      {kRetentionBytes, std::to_string(config.retention_bytes), ConfigType::kLong},
      {kRetentionMs, std::to_string(config.retention_ms), ConfigType::kLong},
      {"segment.bytes", std::to_string(config.store.segment_bytes), ConfigType::kInt},
      {kSegmentMs, std::to_string(cleanup.segment_ms), ConfigType::kLong},
      {"unclean.leader.election.enable", "false", ConfigType::kBoolean},
  };
  for (KafkaConfigValue& one : configs) {
    const auto own = settings.find(one.name);
    if (own == settings.end()) continue;
    one.value = own->second;
    one.source = ConfigSource::kTopic;
  }
  return configs;
}

std::vector<KafkaConfigValue> broker_configs(const BrokerConfig& config) {
  std::vector<KafkaConfigValue> configs = {
      {"advertised.listeners", "PLAINTEXT://" + config.kafka.advertise},
      {"auto.create.topics.enable", config.kafka.auto_creates_topics ? "true" : "false",
       ConfigType::kBoolean},
      {"broker.id", std::to_string(config.id.value), ConfigType::kInt},
      {"group.min.session.timeout.ms", std::to_string(config.kafka.min_session_ms),
       ConfigType::kInt},
      {"log.cleaner.backoff.ms", std::to_string(config.cleaner.backoff_ms), ConfigType::kLong},
      {"log.cleanup.policy", "delete", ConfigType::kList},
      {"log.dirs", config.data_dir},
      {"log.retention.bytes", std::to_string(config.retention_bytes), ConfigType::kLong},
      {"log.retention.ms", std::to_string(config.retention_ms), ConfigType::kLong},
      {"log.segment.bytes", std::to_string(config.store.segment_bytes), ConfigType::kInt},
      {"max.connections", std::to_string(config.kafka.max_connections), ConfigType::kInt},
      {"message.max.bytes", std::to_string(config.max_message_bytes), ConfigType::kInt},
      {"num.partitions", std::to_string(config.kafka.default_partitions), ConfigType::kInt},
      {"socket.request.max.bytes", std::to_string(config.kafka.max_request_bytes),
       ConfigType::kInt},
      {"transaction.max.timeout.ms", std::to_string(config.transactions.max_timeout_ms),
       ConfigType::kInt},
  };
  for (KafkaConfigValue& one : configs) one.source = ConfigSource::kBrokerFile;
  return configs;
}

bool is_unstored_config(const std::string& name) {
  return name == kMinInSync || unstored_configs().contains(name);
}

Result<void> add_topic_config(const std::string& name, const std::string& value, size_t replicas,
                              SettingMap& settings) {
  if (name == kMinInSync) {
    const auto count = parse_decimal<int64_t>(value);
    const auto majority = static_cast<int64_t>(replicas / 2 + 1);
    if (count && *count >= 1 && *count <= majority) return {};
    return Error{Code::kInvalidArgument, name + " must be 1 to " + std::to_string(majority) +
                                             ": acks=all waits for a majority of the replicas"};
  }
  if (const auto known = unstored_configs().find(name); known != unstored_configs().end()) {
    if (known->second.empty() || known->second == value) return {};
    return Error{Code::kInvalidArgument, name + " supports only " + known->second};
  }
  TRY(check_topic_settings({{name, value}}));
  settings[name] = value;
  return {};
}

}  // namespace strandlog::broker
