// Kafka's topic configs, as topic settings and back.
#pragma once

#include <string>
#include <vector>

#include "broker/common/config.h"
#include "broker/common/config_type.h"
#include "broker/common/topic_settings.h"

namespace strandlog::broker {

/// Kafka's codes for where a value comes from.
enum class ConfigSource : int8_t { kTopic = 1, kBrokerFile = 4, kDefault = 5 };

struct KafkaConfigValue {
  std::string name;
  std::string value;
  ConfigType type = ConfigType::kString;
  ConfigSource source = ConfigSource::kDefault;
};

/// Every config of a topic that has `replicas` replicas, with the value that is in effect.
std::vector<KafkaConfigValue> topic_configs(const BrokerConfig& config, const SettingMap& settings,
                                            size_t replicas);
std::vector<KafkaConfigValue> broker_configs(const BrokerConfig& config);

/// Checks one config, and adds it to `settings` if Strandlog has such a setting. A config that only
/// states what always holds here, or that could have no effect, is accepted and not stored.
/// kInvalidArgument otherwise.
Result<void> add_topic_config(const std::string& name, const std::string& value, size_t replicas,
                              SettingMap& settings);
/// True for the configs that add_topic_config() accepts and does not store.
bool is_unstored_config(const std::string& name);

}  // namespace strandlog::broker
