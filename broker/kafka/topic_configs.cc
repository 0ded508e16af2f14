#include "broker/kafka/topic_configs.h"

#include <algorithm>

#include "base/decimal.h"
#include "broker/common/broker_settings.h"
#include "broker/common/topic_config_table.h"

namespace strandlog::broker {
namespace {
constexpr const char* kMinInSync = "min.insync.replicas";

ConfigType kafka_type_of(TopicConfig::Type type) {
  switch (type) {
    case TopicConfig::Type::kInt:
      return ConfigType::kInt;
    case TopicConfig::Type::kLong:
      return ConfigType::kLong;
    case TopicConfig::Type::kRatio:
      return ConfigType::kDouble;
    case TopicConfig::Type::kBoolean:
      return ConfigType::kBoolean;
    case TopicConfig::Type::kPolicies:
      return ConfigType::kList;
    case TopicConfig::Type::kChoice:
      break;
  }
  return ConfigType::kString;
}
}  // namespace

std::vector<KafkaConfigValue> topic_configs(const BrokerConfig& config, const SettingMap& settings,
                                            size_t replicas) {
  std::vector<KafkaConfigValue> configs;
  for (const TopicConfig& row : topic_config_table::kRows) {
    if (row.effect == TopicConfig::Effect::kIgnored) continue;
    KafkaConfigValue one{std::string(row.name), std::string(row.fallback), kafka_type_of(row.type)};
    if (row.broker_fallback) one.value = std::to_string(row.broker_fallback(config));
    if (row.name == kMinInSync) one.value = std::to_string(replicas / 2 + 1);
    if (const auto own = settings.find(one.name); own != settings.end()) {
      one.value = own->second;
      one.source = ConfigSource::kTopic;
    }
    configs.push_back(std::move(one));
  }
  return configs;
}

std::vector<KafkaConfigValue> broker_configs(const BrokerConfig& config) {
  std::vector<KafkaConfigValue> configs = {
      {"advertised.listeners",
       (config.security.admits_anonymous() ? "PLAINTEXT://" : "SASL_SSL://") +
           config.kafka.advertise},
      {"broker.id", std::to_string(config.id.value), ConfigType::kInt},
      {"log.cleanup.policy", "delete", ConfigType::kList},
      {"log.dirs", config.data_dir},
  };
  for (const auto& [option, use, in_kafka] : broker_settings()) {
    if (in_kafka.name.empty()) continue;
    const int64_t value = use.get(config);
    const char* flag = value != 0 ? "true" : "false";
    configs.push_back({std::string(in_kafka.name),
                       in_kafka.type == ConfigType::kBoolean ? flag : std::to_string(value),
                       in_kafka.type});
  }
  std::ranges::sort(configs, {}, &KafkaConfigValue::name);
  for (KafkaConfigValue& one : configs) one.source = ConfigSource::kBrokerFile;
  return configs;
}

bool is_unstored_config(const std::string& name) {
  const TopicConfig* known = find_topic_config(name);
  return known && known->effect != TopicConfig::Effect::kStored;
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
  if (is_unstored_config(name)) {
    const std::string only(find_topic_config(name)->values);
    if (only.empty() || only == value) return {};
    return Error{Code::kInvalidArgument, name + " supports only " + only};
  }
  TRY(check_topic_settings({{name, value}}));
  settings[name] = value;
  return {};
}

}  // namespace strandlog::broker
