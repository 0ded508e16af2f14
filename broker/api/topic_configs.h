// Kafka's topic configs, as topic settings and back.
#pragma once

#include <string>
#include <vector>

#include "broker/catalog/dynamic_configs.h"
#include "broker/common/config.h"
#include "broker/common/config_type.h"
#include "broker/common/topic_settings.h"

namespace strandlog::broker {

/// Kafka's codes for where a value comes from.
enum class ConfigSource : int8_t {
  kTopic = 1,
  kBroker = 2,
  kCluster = 3,
  kBrokerFile = 4,
  kDefault = 5,
  kGroup = 8
};

/// As the command and the console show it.
const char* origin_name(ConfigSource source);

struct KafkaConfigValue {
  struct Synonym {
    std::string name;
    std::string value;
    ConfigSource source;
  };
  std::string name;
  std::string value;
  ConfigType type = ConfigType::kString;
  ConfigSource source = ConfigSource::kDefault;
  std::vector<Synonym> synonyms = {};  ///< the one that is in effect comes first

  /// `synonym` takes effect, in front of the values so far.
  void override_with(Synonym synonym) {
    value = synonym.value;
    source = synonym.source;
    synonyms.insert(synonyms.begin(), std::move(synonym));
  }
};

/// Every config of a topic that has `replicas` replicas, with the value that is in effect.
std::vector<KafkaConfigValue> topic_configs(const BrokerConfig& config,
                                            const DynamicConfigs& dynamic,
                                            const SettingMap& settings, size_t replicas);
/// `replicas` is the default replication factor.
std::vector<KafkaConfigValue> broker_configs(const BrokerConfig& config,
                                             const DynamicConfigs& dynamic, size_t replicas);
/// Only those that are set for all brokers.
std::vector<KafkaConfigValue> cluster_configs(const DynamicConfigs& dynamic);
std::vector<KafkaConfigValue> group_configs(const DynamicConfigs& dynamic,
                                            const std::string& group);

/// A value of a broker or group config as Kafka would print it. An invalid one stays invalid.
std::string dynamic_spelling(const std::string& name, const std::string& value);

/// Takes every spelling that Kafka takes, and adds the config as Kafka would print it.
/// kInvalidArgument otherwise.
Result<void> add_topic_config(const std::string& name, const std::string& value,
                              SettingMap& settings);
/// Kafka's rules between the configs of one topic.
Result<void> check_combination(const SettingMap& settings);

}  // namespace strandlog::broker
