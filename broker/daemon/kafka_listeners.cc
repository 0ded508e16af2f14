#include "broker/daemon/kafka_listeners.h"

#include <algorithm>

#include "base/option_types.h"
#include "broker/common/address.h"
#include "broker/daemon/settings.h"

namespace strandlog::broker {
namespace {

using NamedValues = std::vector<std::pair<std::string, std::string>>;

/// An item without the separator has no name. Names are in upper case, as in Kafka.
Result<NamedValues> split_names(const OptionValues& values, const std::string& setting,
                                std::string_view separator) {
  constexpr size_t kMaxNameBytes = 64;
  NamedValues items;
  for (const std::string& text : values.list(setting)) {
    for (const std::string& item : split_list(text)) {
      const size_t end = item.find(separator);
      const bool is_named = end != std::string::npos;
      const std::string name = is_named ? uppercase(trimmed(item.substr(0, end))) : "";
      if (is_named &&
          (name.empty() || name.size() > kMaxNameBytes ||
           name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") != std::string::npos))
        return located(values, setting, "a listener's name has 1 to 64 letters, digits, _ and -");
      if (!items.empty() && (name.empty() || items.front().first.empty()))
        return located(values, setting, "each item of a list needs a listener's name");
      if (std::ranges::count(items, name, &NamedValues::value_type::first) > 0)
        return located(values, setting, "the listener " + name + " appears twice");
      items.emplace_back(name, trimmed(item.substr(is_named ? end + separator.size() : 0)));
    }
  }
  return items;
}

Result<NamedValues> read_addresses(const OptionValues& values, const std::string& setting) {
  ASSIGN(NamedValues items, split_names(values, setting, "://"));
  if (values.has(setting) && items.empty())
    return located(values, setting, check_address("").error().text);
  if (items.size() > wire::kMaxKafkaListeners)
    return located(values, setting, "a broker can have at most 8 Kafka listeners");
  for (auto& [name, address] : items) {
    if (!name.empty() && address.starts_with(':')) address.insert(0, "0.0.0.0");  // as in Kafka
    if (const auto valid = check_address(address); !valid.ok())
      return located(values, setting, valid.error().text);
  }
  return items;
}

Error no_such_listener(const OptionValues& values, const std::string& setting,
                       const std::string& name) {
  return located(values, setting,
                 name.empty() ? "give the name of a listener in listen.kafka"
                              : "listen.kafka has no listener " + name);
}

Result<void> read_protocols(const OptionValues& values, std::vector<KafkaEndpoint>& listeners) {
  const std::string setting = "listener.security.protocol.map";
  const auto& names = KafkaEndpoint::kProtocolNames;
  ASSIGN(const auto mapped, values_by_listener(values, setting, listeners));
  for (KafkaEndpoint& listener : listeners) {
    const bool is_mapped = mapped.contains(listener.name);
    const std::string wanted = is_mapped ? uppercase(mapped.at(listener.name)) : listener.name;
    const auto* found = std::find(names.begin(), names.end(), wanted);
    if (found == names.end() && !is_mapped) continue;
    if (found == names.end())
      return located(values, setting,
                     wanted + " is not PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
    listener.protocol = static_cast<KafkaEndpoint::Protocol>(found - names.begin());
    if (listener.protocol != KafkaEndpoint::Protocol::kPlaintext && !values.has("security.dir"))
      return located(values, is_mapped ? setting : "listen.kafka", wanted + " needs security.dir");
  }
  return {};
}

}  // namespace

Result<std::vector<KafkaEndpoint>> read_kafka_listeners(const OptionValues& values) {
  ASSIGN(NamedValues bound, read_addresses(values, "listen.kafka"));
  if (bound.empty() && values.flag("dev")) bound.emplace_back("", "127.0.0.1:9092");
  std::vector<KafkaEndpoint> listeners;
  for (const auto& [name, address] : bound) listeners.push_back({address, address, name});
  ASSIGN(const NamedValues advertised, read_addresses(values, "advertise.kafka"));
  for (const auto& [name, address] : advertised) {
    if (listeners.empty()) return located(values, "advertise.kafka", "set listen.kafka too");
    const auto listener = std::ranges::find(listeners, name, &KafkaEndpoint::name);
    if (listener == listeners.end()) return no_such_listener(values, "advertise.kafka", name);
    listener->advertise = address;
  }
  TRY(read_protocols(values, listeners));
  return listeners;
}

Result<std::map<std::string, std::string>> values_by_listener(
    const OptionValues& values, const std::string& setting,
    const std::vector<KafkaEndpoint>& listeners) {
  ASSIGN(const NamedValues items, split_names(values, setting, ":"));
  for (const auto& [name, value] : items) {
    if (name.empty() || std::ranges::count(listeners, name, &KafkaEndpoint::name) == 0)
      return no_such_listener(values, setting, name);
  }
  return std::map<std::string, std::string>(items.begin(), items.end());
}

}  // namespace strandlog::broker
