#include "broker/link/source_topics.h"

#include "base/decimal.h"
#include "broker/common/task_group.h"
#include "broker/state/followed_topics.h"

namespace strandlog::broker {
namespace {

constexpr int8_t kSourceTopicResource = 2, kSetOnTopic = 1;
constexpr size_t kDescribesAtOnce = 8;
constexpr const char* kTimestampDifference = "message.timestamp.difference.max.ms";

// Kafka 3.6 has split it in two. It applies to each of those that is unlimited.
void split_timestamp_limit(const std::string& limit, bool is_own, store::TopicPoint& point) {
  const std::string unlimited = std::to_string(INT64_MAX);
  for (const char* name : {"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"}) {
    const SettingMap& known = point.settings.contains(name) ? point.settings : point.retention;
    if (known.contains(name) && (known.at(name) != unlimited || limit == unlimited)) continue;
    point.settings.erase(name);
    point.retention.erase(name);
    (is_own ? point.settings : point.retention)[name] = limit;
  }
}

}  // namespace

Async<SourceConfigs> describe_source_topics(SourceClient& client, std::vector<std::string> names,
                                            std::optional<std::vector<std::string>> keys) {
  SourceConfigs configs;
  TaskGroup<kafka::DescribeConfigsResponse> calls(kDescribesAtOnce);
  while (!names.empty()) {
    kafka::DescribeConfigsRequest request;
    for (; !names.empty() && request.resources.size() < kTopicsPerDescribe; names.pop_back()) {
      request.resources.push_back({kSourceTopicResource, names.back(), keys});
      configs[names.back()].error = kafka::ErrorCode::kUnknownServerError;
    }
    calls.add([&client, request] { return client.call(client.any_broker(), request); });
  }
  while (!calls.empty()) {
    AWAIT_ASSIGN(auto response, calls.next());
    for (auto& one : response.resources) {
      if (const auto asked = configs.find(one.name); asked != configs.end())
        asked->second = std::move(one);
    }
  }
  co_return configs;
}

std::string config_at_source(const SourceTopicConfigs& topic, std::string_view name) {
  for (const auto& one : topic.configs) {
    if (one.name == name) return one.value.value_or("");
  }
  return "";
}

bool is_redpanda_topic(const SourceTopicConfigs& topic) {
  return std::ranges::any_of(topic.configs,
                             [](const auto& one) { return one.name.starts_with("redpanda."); });
}

bool is_tiered_at_source(const SourceTopicConfigs& topic) {
  return std::ranges::any_of(
      std::array{"remote.storage.enable", "redpanda.remote.write", "confluent.tier.enable"},
      [&](const char* name) { return config_at_source(topic, name) == "true"; });
}

std::string add_source_configs(const SourceTopicConfigs& topic, const std::string& pinned,
                               store::TopicPoint& point) {
  std::string omitted;
  std::optional<std::pair<std::string, bool>> difference;
  for (const auto& one : topic.configs) {
    if (!one.value || is_link_config(one.name)) continue;
    const bool is_own = one.source == kSetOnTopic && !lists_inherited(pinned, one.name, *one.value);
    if (one.name == kTimestampDifference && parse_decimal<int64_t>(*one.value) >= 0) {
      difference = {*one.value, is_own};
    } else if (follows_source(one.name) && check_topic_settings({{one.name, *one.value}}).ok()) {
      (is_own ? point.settings : point.retention)[one.name] = *one.value;
    } else if (follows_source(one.name) ||
               (one.name == "compression.type" ? one.value != "producer" : is_own)) {
      omitted += (omitted.empty() ? "" : ", ") + one.name + "=" + *one.value;
    }
  }
  if (difference) split_timestamp_limit(difference->first, difference->second, point);
  return omitted;
}

}  // namespace strandlog::broker
