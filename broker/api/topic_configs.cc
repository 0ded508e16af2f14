#include "broker/api/topic_configs.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>

#include "base/decimal.h"
#include "base/option_types.h"
#include "broker/common/broker_settings.h"
#include "broker/common/dynamic_config_table.h"
#include "broker/common/tier_settings.h"
#include "broker/common/topic_config_table.h"

namespace strandlog::broker {
namespace {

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
    case TopicConfig::Type::kReplicas:
      return ConfigType::kList;
    case TopicConfig::Type::kChoice:
    case TopicConfig::Type::kText:
      break;
  }
  return ConfigType::kString;
}

std::string without_blanks(const std::string& text) {
  const size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string::npos) return "";
  return text.substr(first, text.find_last_not_of(" \t\r\n") + 1 - first);
}

/// As Java's Double.toString(), for a number from 0 to 1.
std::string java_text(double ratio) {
  const bool is_tiny = ratio > 0 && ratio < 0.001;
  std::array<char, 40> buffer{};
  std::to_chars(buffer.begin(), buffer.end() - 1, ratio,
                is_tiny ? std::chars_format::scientific : std::chars_format::fixed);
  const std::string text = buffer.data();
  const size_t exponent = text.find('e');
  std::string digits = text.substr(0, exponent);
  if (digits.find('.') == std::string::npos) digits += ".0";
  return is_tiny ? digits + "E" + std::to_string(std::stoi(text.substr(exponent + 1))) : digits;
}

std::string ratio_spelling(const std::string& text) {
  const bool has_suffix =
      !text.empty() && std::string_view("dDfF").find(text.back()) != std::string_view::npos;
  const char* end = text.data() + text.size() - (has_suffix ? 1 : 0);
  double ratio = -1;
  const bool is_number = std::from_chars(text.data(), end, ratio).ptr == end;
  return is_number && ratio >= 0 && ratio <= 1 ? java_text(ratio) : text;
}

// An empty item stays, so that the check refuses the list.
std::string list_spelling(const std::string& text) {
  const std::vector<std::string> items = split_list(text);
  if (std::ranges::count(text, ',') + 1 != std::ssize(items)) return text;
  std::set<std::string> seen;
  std::string joined;
  for (const std::string& item : items) {
    if (seen.insert(item).second) joined += (joined.empty() ? "" : ",") + item;
  }
  return joined;
}

/// An invalid value stays invalid.
std::string usual_spelling(TopicConfig::Type type, const std::string& value) {
  std::string text = without_blanks(value);
  const bool has_plus = text.starts_with('+') && !text.starts_with("+-");
  switch (type) {
    case TopicConfig::Type::kInt:
    case TopicConfig::Type::kLong: {
      const auto number = parse_decimal<int64_t>(text.substr(has_plus ? 1 : 0));
      return number ? std::to_string(*number) : text;
    }
    case TopicConfig::Type::kRatio:
      return ratio_spelling(text.substr(has_plus ? 1 : 0));
    case TopicConfig::Type::kBoolean:
      return lowercase(text);
    case TopicConfig::Type::kPolicies:
    case TopicConfig::Type::kReplicas:
      return list_spelling(text);
    case TopicConfig::Type::kChoice:
    case TopicConfig::Type::kText:
      break;
  }
  return text;
}

/// For a topic that does not set it. Its synonyms are the broker's.
KafkaConfigValue default_of(const TopicConfig& row, const BrokerConfig& config, size_t replicas) {
  static const BrokerConfig kShipped;
  KafkaConfigValue one{std::string(row.name), std::string(row.fallback), kafka_type_of(row.type)};
  if (row.name == kMinInSyncReplicas) one.value = std::to_string(replicas / 2 + 1);
  if (row.broker_fallback) one.value = std::to_string(row.broker_fallback(kShipped));
  if (row.synonym.empty()) return one;
  one.synonyms.push_back({std::string(row.synonym), one.value, ConfigSource::kDefault});
  if (row.broker_fallback && row.broker_fallback(config) != row.broker_fallback(kShipped)) {
    one.override_with({std::string(row.synonym), std::to_string(row.broker_fallback(config)),
                       ConfigSource::kBrokerFile});
  }
  return one;
}

/// `name` is that of the broker config.
void add_dynamic_values(const DynamicConfigs& dynamic, BrokerId broker, const std::string& name,
                        KafkaConfigValue& one) {
  for (const auto& [entity, source] :
       {std::pair(wire::ConfigEntity(), ConfigSource::kCluster),
        std::pair(DynamicConfigs::of_broker(broker), ConfigSource::kBroker)}) {
    const SettingMap& values = dynamic.of(entity);
    if (const auto set = values.find(name); set != values.end())
      one.override_with({name, set->second, source});
  }
}

ConfigType dynamic_type_of(const std::string& broker_config) {
  const DynamicConfig* row = find_dynamic_config(wire::ConfigEntity::Kind::kBroker, broker_config);
  const TopicConfig* for_topics = find_topic_config_by_synonym(broker_config);
  if (for_topics) return kafka_type_of(for_topics->type);
  return row ? row->type : ConfigType::kString;
}

}  // namespace

const char* origin_name(ConfigSource source) {
  using enum ConfigSource;
  static const std::map<ConfigSource, const char*> kNames = {
      {kTopic, "topic"},     {kBroker, "broker"},   {kCluster, "cluster"},
      {kBrokerFile, "file"}, {kDefault, "default"}, {kGroup, "group"}};
  return kNames.at(source);
}

std::vector<KafkaConfigValue> topic_configs(const BrokerConfig& config,
                                            const DynamicConfigs& dynamic,
                                            const SettingMap& settings, size_t replicas) {
  std::vector<KafkaConfigValue> configs;
  const SettingMap defaults = dynamic.with_defaults({}, config.id);
  for (const TopicConfig& row : topic_config_table::kRows) {
    KafkaConfigValue one = default_of(row, config, replicas);
    const std::string synonym(row.synonym);
    add_dynamic_values(dynamic, is_deleting_config(row.name) ? BrokerId{} : config.id, synonym,
                       one);
    if (const auto kept = defaults.find(one.name);
        kept != defaults.end() && kept->second != one.value)
      one.override_with({synonym, kept->second, ConfigSource::kBroker});
    if (const auto own = settings.find(one.name); own != settings.end())
      one.override_with({one.name, own->second, ConfigSource::kTopic});
    if (!one.value.empty() || row.is_list()) configs.push_back(std::move(one));
  }
  return configs;
}

std::vector<KafkaConfigValue> broker_configs(const BrokerConfig& config,
                                             const DynamicConfigs& dynamic, size_t replicas) {
  using enum ConfigType;
  using std::to_string;
  constexpr int64_t kMinuteMs = 60'000, kHourMs = 60 * kMinuteMs;
  const auto as_int = [](int64_t value) { return to_string(std::min<int64_t>(value, INT32_MAX)); };
  std::string listeners, advertised, protocols;
  for (const KafkaEndpoint& one : config.kafka.listeners) {
    std::string protocol = config.security.admits_anonymous() ? "PLAINTEXT" : "SASL_SSL";
    if (one.protocol != KafkaEndpoint::Protocol::kByMode)
      protocol = KafkaEndpoint::kProtocolNames.at(static_cast<size_t>(one.protocol));
    const std::string name =
        (listeners.empty() ? "" : ",") + (one.name.empty() ? protocol : one.name);
    listeners.append(name).append("://").append(one.listen);
    advertised.append(name).append("://").append(one.advertise);
    protocols.append(name).append(":").append(protocol);
  }
  std::vector<KafkaConfigValue> configs = {
      {"advertised.listeners", advertised},
      {"broker.id", to_string(config.id.value), kInt},
      {"broker.rack", config.rack},
      {"default.replication.factor", to_string(replicas), kInt},
      {"group.max.session.timeout.ms", as_int(config.kafka.max_session_ms), kInt},
      {"listener.security.protocol.map", protocols},
      {"listeners", listeners},
      {"log.dirs", config.data_dir},
      {"log.retention.hours",
       as_int(config.lifetimes.retention_ms < 0 ? -1 : config.lifetimes.retention_ms / kHourMs),
       kInt},
      {"node.id", to_string(config.id.value), kInt},
      {"offsets.retention.minutes", as_int(config.lifetimes.offsets_ms / kMinuteMs), kInt},
      {"offsets.topic.replication.factor", to_string(replicas), kInt},
      {"transaction.state.log.replication.factor", to_string(replicas), kInt},
      {"transactional.id.expiration.ms", as_int(config.lifetimes.transactional_id_ms), kInt},
  };
  for (const auto& [option, use, in_kafka] : broker_settings()) {
    if (in_kafka.name.empty()) continue;
    const int64_t value = use.get(config);
    const char* flag = value != 0 ? "true" : "false";
    configs.push_back({std::string(in_kafka.name),
                       in_kafka.type == kBoolean ? flag : to_string(value), in_kafka.type});
  }
  for (KafkaConfigValue& one : configs) one.source = ConfigSource::kBrokerFile;
  for (const TopicConfig& row : topic_config_table::kRows) {
    if (row.synonym.empty() || row.broker_fallback) continue;
    configs.push_back({std::string(row.synonym), default_of(row, config, replicas).value,
                       kafka_type_of(row.type)});
  }
  for (KafkaConfigValue& one : configs) one.synonyms = {{one.name, one.value, one.source}};
  for (const auto& entity : {wire::ConfigEntity(), DynamicConfigs::of_broker(config.id)}) {
    for (const auto& [name, value] : dynamic.of(entity)) {
      if (std::ranges::count(configs, name, &KafkaConfigValue::name) == 0)
        configs.push_back({name, {}, dynamic_type_of(name)});
    }
  }
  for (KafkaConfigValue& one : configs) add_dynamic_values(dynamic, config.id, one.name, one);
  std::ranges::sort(configs, {}, &KafkaConfigValue::name);
  return configs;
}

std::vector<KafkaConfigValue> cluster_configs(const DynamicConfigs& dynamic) {
  std::vector<KafkaConfigValue> configs;
  for (const auto& [name, value] : dynamic.of({})) {
    configs.push_back({name, {}, dynamic_type_of(name)});
    configs.back().override_with({name, value, ConfigSource::kCluster});
  }
  return configs;
}

std::vector<KafkaConfigValue> group_configs(const DynamicConfigs& dynamic,
                                            const std::string& group) {
  const SettingMap& values = dynamic.of({wire::ConfigEntity::Kind::kGroup, group});
  std::vector<KafkaConfigValue> configs;
  for (const DynamicConfig& row : dynamic_config_table::kRows) {
    if (row.kind != wire::ConfigEntity::Kind::kGroup) continue;
    KafkaConfigValue one{std::string(row.name), {}, row.type};
    one.override_with({"group." + one.name, std::string(row.fallback), ConfigSource::kDefault});
    if (const auto own = values.find(one.name); own != values.end())
      one.override_with({one.name, own->second, ConfigSource::kGroup});
    configs.push_back(std::move(one));
  }
  return configs;
}

std::string dynamic_spelling(const std::string& name, const std::string& value) {
  if (name == wire::kDeadLetterTopic) return without_blanks(value);
  const TopicConfig* for_topics = find_topic_config_by_synonym(name);
  return usual_spelling(for_topics ? for_topics->type : TopicConfig::Type::kLong, value);
}

Result<void> add_topic_config(const std::string& name, const std::string& value,
                              SettingMap& settings) {
  const TopicConfig* row = find_topic_config(name);
  const std::string spelled = row ? usual_spelling(row->type, value) : value;
  TRY(check_topic_settings({{name, spelled}}));
  settings[name] = spelled;
  return {};
}

Result<void> check_combination(const SettingMap& settings) {
  const CleanupPolicy policy = cleanup_policy_of(settings);
  if (policy.min_lag_ms <= policy.max_lag_ms) return {};
  return Error{Code::kInvalidArgument,
               "min.compaction.lag.ms cannot be greater than max.compaction.lag.ms"};
}

}  // namespace strandlog::broker
