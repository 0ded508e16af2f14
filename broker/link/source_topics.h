// Reads the configs of a source's topics, and turns them into those of a StateImage.
#pragma once

#include "broker/link/source_client.h"
#include "store/archive/restore_point.h"

namespace strandlog::broker {

constexpr size_t kTopicsPerDescribe = 200;

using SourceTopicConfigs = kafka::DescribeConfigsResponse::Resource;
using SourceConfigs = std::map<std::string, SourceTopicConfigs>;

/// Without `keys`, it returns all configs.
Async<SourceConfigs> describe_source_topics(SourceClient& client, std::vector<std::string> names,
                                            std::optional<std::vector<std::string>> keys = {});
/// Empty if the topic lacks it.
std::string config_at_source(const SourceTopicConfigs& topic, std::string_view name);

/// Many Redpanda clusters count retention from the append, and no config says which do.
bool is_redpanda_topic(const SourceTopicConfigs& topic);
bool is_tiered_at_source(const SourceTopicConfigs& topic);
/// Sorts the configs that follow into the topic's own and its inherited ones. `pinned` is its
/// link.inherited. Returns the other configs that somebody has chosen, for people.
std::string add_source_configs(const SourceTopicConfigs& topic, const std::string& pinned,
                               store::TopicPoint& point);

}  // namespace strandlog::broker
