// DescribeConfigs, AlterConfigs, IncrementalAlterConfigs and ListConfigResources.
#include "base/option_types.h"
#include "broker/api/topic_configs.h"
#include "broker/catalog/backup_rows.h"
#include "broker/catalog/link_rows.h"
#include "broker/common/dynamic_config_table.h"
#include "broker/common/kafka_names.h"
#include "broker/common/tier_settings.h"
#include "broker/common/topic_config_table.h"
#include "broker/controller/config_changes.h"
#include "broker/kafka/admin/link_cut.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/topics.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

constexpr int8_t kTopicResource = 2, kBrokerResource = 4, kLoggerResource = 8;
constexpr int8_t kMetricsResource = 16, kGroupResource = 32;
constexpr size_t kResourcesPerTurn = 500;

size_t copies_of(const wire::MetadataAnswer::Topic& topic) {
  const auto& first = topic.partitions.at(0);
  return std::max<size_t>(first.copies, first.replicas.size());
}

constexpr int8_t kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3;

constexpr const char* kOtherResources =
    "only topics, brokers and groups have configs: a broker's log level is its setting log.level, "
    "and clients cannot push metrics";

/// The request replaces all of the topic's configs. A tool for Kafka knows no deletion.protection,
/// and must not remove it by omission.
Result<void> plan_changes(const kafka::AlterConfigsRequest::Resource& asked,
                          const wire::MetadataAnswer::Topic& topic,
                          wire::AlterTopicRequest& native) {
  for (const auto& [name, value] : asked.configs) {
    if (value) TRY(add_topic_config(name, *value, native.set));
  }
  for (const auto& [name, value] : topic.settings) {
    if (!native.set.contains(name) && name != "deletion.protection" && name != "archive.enable" &&
        name != "accepted.corruption" && !name.starts_with("key.") &&
        name != "message.id.window.ms")
      native.unset.push_back(name);
  }
  return {};
}

/// The value of the list config `name` with these items, or without them.
std::string edited_list(const TopicConfig& config, const SettingMap& settings,
                        const std::string& name, const std::string& items, bool appends) {
  const auto current = settings.find(name);
  const std::vector<std::string> named = split_list(items);
  const std::set<std::string> removed(named.begin(), appends ? named.begin() : named.end());
  std::string text;
  for (const std::string& item :
       split_list(current == settings.end() ? config.fallback : current->second)) {
    if (!removed.contains(item)) text += (text.empty() ? "" : ",") + item;
  }
  return appends && !named.empty() ? text + (text.empty() ? "" : ",") + items : text;
}

Result<void> plan_changes(const kafka::IncrementalAlterConfigsRequest::Resource& asked,
                          const wire::MetadataAnswer::Topic& topic,
                          wire::AlterTopicRequest& native) {
  for (const auto& [name, operation, value] : asked.configs) {
    const TopicConfig* config = find_topic_config(name);
    if (operation == kDelete) {
      if (config) native.unset.push_back(name);
    } else if (operation == kSet) {
      TRY(add_topic_config(name, *value, native.set));
    } else if (config && config->is_list()) {
      TRY(add_topic_config(name,
                           edited_list(*config, topic.settings, name, *value, operation == kAppend),
                           native.set));
    } else {
      return Error{Code::kInvalidArgument,
                   "a config that is not a list can only be set or deleted"};
    }
  }
  return {};
}

Result<void> plan_dynamic(const kafka::AlterConfigsRequest::Resource& asked, const SettingMap&,
                          wire::ChangeConfigs& native) {
  native.replaces_all = true;
  for (const auto& [name, value] : asked.configs) {
    if (value) native.set[name] = dynamic_spelling(name, *value);
  }
  return {};
}

Result<void> plan_dynamic(const kafka::IncrementalAlterConfigsRequest::Resource& asked,
                          const SettingMap& current, wire::ChangeConfigs& native) {
  for (const auto& [name, operation, value] : asked.configs) {
    const TopicConfig* list = find_topic_config_by_synonym(name);
    if (operation == kDelete) {
      native.unset.push_back(name);
    } else if (operation == kSet) {
      native.set[name] = dynamic_spelling(name, *value);
    } else if (list && list->is_list()) {
      native.set[name] =
          dynamic_spelling(name, edited_list(*list, current, name, *value, operation == kAppend));
    } else {
      return Error{Code::kInvalidArgument,
                   "a config that is not a list can only be set or deleted"};
    }
  }
  return {};
}

bool is_malformed(const kafka::AlterConfigsRequest::Resource&) { return false; }

bool is_malformed(const kafka::IncrementalAlterConfigsRequest::Resource& asked) {
  return std::ranges::any_of(asked.configs, [](const auto& config) {
    return config.operation < kSet || config.operation > kSubtract ||
           (config.operation != kDelete && !config.value);
  });
}

bool has_repeats(const auto& configs) {
  std::set<std::string_view> names;
  return !std::ranges::all_of(configs,
                              [&](const auto& one) { return names.insert(one.name).second; });
}

/// Checks the settings that the topic would have.
Result<void> check_changes(const Catalog& catalog, const BrokerConfig& config,
                           const wire::MetadataAnswer::Topic& topic,
                           const wire::AlterTopicRequest& native) {
  SettingMap all = native.set;
  all.insert(topic.settings.begin(), topic.settings.end());
  for (const std::string& name : native.unset) all.erase(name);
  if (native.set.contains(kMinCompactionLagMs) || native.set.contains(kMaxCompactionLagMs))
    TRY(check_combination(all));
  return check_tier_change({topic.settings.begin(), topic.settings.end()},
                           catalog.configs().with_defaults(all, config.id), config);
}

wire::ConfigEntity entity_of(int8_t type, const std::string& name) {
  using Kind = wire::ConfigEntity::Kind;
  return {type == kGroupResource ? Kind::kGroup : Kind::kBroker, name};
}

Task<KafkaError> alter_dynamic(const KafkaCall& call, wire::ChangeConfigs native,
                               bool validates_only) {
  const bool is_group = native.entity.kind == wire::ConfigEntity::Kind::kGroup;
  if (is_group && native.entity.name.empty())
    co_return KafkaError{ErrorCode::kInvalidRequest, "groups have no default configs to alter"};
  if (const auto fit = check_config_change(call.backend.catalog(), native); !fit.ok()) {
    co_return KafkaError{is_group ? ErrorCode::kInvalidConfig : ErrorCode::kInvalidRequest,
                         fit.error().text};
  }
  if (validates_only) co_return KafkaError{};
  auto task = call.backend.alter_everywhere(std::move(native));
  const auto error = co_await task;
  if (!error) co_return KafkaError{};
  co_return controller_error(*error, ErrorCode::kInvalidRequest, ErrorCode::kInvalidRequest);
}

template <class Resource>
Task<KafkaError> alter_one(const KafkaCall& call, const Resource& asked, bool validates_only,
                           Time deadline) {
  if (has_repeats(asked.configs))
    co_return KafkaError{ErrorCode::kInvalidRequest, "a config is named twice"};
  if (is_malformed(asked))
    co_return KafkaError{ErrorCode::kInvalidRequest, "an operation is unknown or has no value"};
  if (asked.type == kBrokerResource || asked.type == kGroupResource) {
    wire::ChangeConfigs change{entity_of(asked.type, asked.name)};
    const auto made =
        plan_dynamic(asked, call.backend.catalog().configs().of(change.entity), change);
    if (!made.ok()) co_return KafkaError{ErrorCode::kInvalidConfig, made.error().text};
    auto altering = alter_dynamic(call, std::move(change), validates_only);
    co_return co_await altering;
  }
  if (asked.type != kTopicResource)
    co_return KafkaError{ErrorCode::kInvalidRequest, kOtherResources};
  const auto topic = co_await current_topic(call.broker, asked.name, deadline);
  if (topic.error)
    co_return controller_error(*topic.error, ErrorCode::kInvalidTopic, ErrorCode::kInvalidRequest);
  wire::AlterTopicRequest native;
  native.name = asked.name;
  Result<void> planned = plan_changes(asked, topic, native);
  if (planned.ok())
    planned = check_changes(call.backend.catalog(), call.backend.config(), topic, native);
  if (!planned.ok()) co_return KafkaError{ErrorCode::kInvalidConfig, planned.error().text};
  if (validates_only) co_return KafkaError{};
  auto task = call.backend.call_controller<wire::DoneAnswer>(std::move(native), deadline);
  const auto outcome = co_await task;
  if (outcome.error)
    co_return controller_error(*outcome.error, ErrorCode::kInvalidConfig,
                               ErrorCode::kInvalidConfig);
  co_await call.backend.wait_for_catalog(outcome.answer.catalog_index, deadline);
  co_return KafkaError{};
}

template <class Request>
Task<typename Request::Response> alter_all(const KafkaCall& call, Request request) {
  constexpr int32_t kAlterMs = 25'000;  // the request has no timeout, and clients wait 30 s
  const Time deadline = call.backend.deadline_after(kAlterMs);
  typename Request::Response response;
  for (const auto& asked : request.resources) {
    const KafkaError error = co_await alter_one(call, asked, request.validate_only, deadline);
    response.resources.push_back({error.code, error.message, asked.type, asked.name});
  }
  co_return response;
}

/// Of a broker or a group.
Result<std::vector<KafkaConfigValue>> dynamic_configs(const Backend& backend, int8_t type,
                                                      const std::string& name) {
  const DynamicConfigs& dynamic = backend.catalog().configs();
  if (type == kGroupResource && name.empty())
    return Error{Code::kInvalidArgument, "the group has no name"};
  if (type == kGroupResource) return group_configs(dynamic, name);
  if (type != kBrokerResource) return Error{Code::kInvalidArgument, kOtherResources};
  if (name.empty()) return cluster_configs(dynamic);
  if (name != std::to_string(backend.config().id.value))
    return Error{Code::kInvalidArgument, "a broker describes no other broker's configs"};
  return broker_configs(backend.config(), dynamic, default_replication(backend.catalog()));
}

/// Only a request that names them gets them, so tools that copy configs never see them.
void add_link_configs(const Backend& backend, const TopicId& topic,
                      std::vector<KafkaConfigValue>& configs) {
  const Catalog& catalog = backend.catalog();
  configs.push_back({kLinkServesCuts, check_serves_cuts(backend).ok() ? "true" : "false"});
  configs.push_back({kLinkCopied, copied_digest(catalog, topic)});
  configs.push_back({kLinkInherited, inherited_configs(catalog, topic)});
  configs.push_back({kLinkServesState, "true"});
}

bool is_dynamic_broker_config(const std::string& name) {
  return find_topic_config_by_synonym(name) ||
         find_dynamic_config(wire::ConfigEntity::Kind::kBroker, name);
}

}  // namespace

Task<kafka::DescribeConfigsResponse> serve(const KafkaCall& call,
                                           kafka::DescribeConfigsRequest request) {
  kafka::DescribeConfigsResponse response;
  std::set<std::tuple<int8_t, std::string, std::optional<std::vector<std::string>>>> seen;
  for (const auto& asked : request.resources) {
    if (!seen.emplace(asked.type, asked.name, asked.keys).second) continue;
    auto& answered = response.resources.emplace_back();
    answered.type = asked.type;
    answered.name = asked.name;
    std::vector<KafkaConfigValue> configs;
    if (response.resources.size() % kResourcesPerTurn == 0)
      co_await call.backend.pause(call.backend.deadline_after(0));
    if (asked.type == kTopicResource) {
      const auto topic = co_await describe_topic(call.broker, translate_topic_name(asked.name));
      if (topic.error) {
        controller_error(*topic.error, ErrorCode::kInvalidTopic, ErrorCode::kInvalidRequest)
            .copy_to(answered);
      } else {
        configs = topic_configs(call.backend.config(), call.backend.catalog().configs(),
                                topic.settings, copies_of(topic));
        if (asked.keys && !asked.keys->empty()) add_link_configs(call.backend, topic.id, configs);
      }
    } else if (auto found = dynamic_configs(call.backend, asked.type, asked.name); found.ok()) {
      configs = std::move(*found);
    } else {
      KafkaError{ErrorCode::kInvalidRequest, found.error().text}.copy_to(answered);
    }
    for (const KafkaConfigValue& config : configs) {
      if (asked.keys && !asked.keys->empty() && std::ranges::count(*asked.keys, config.name) == 0)
        continue;
      const auto source = static_cast<int8_t>(config.source);
      answered.configs.push_back(
          {.name = config.name,
           .value = config.value,
           .read_only = asked.type == kBrokerResource && !is_dynamic_broker_config(config.name),
           .source = source,
           .type = static_cast<int8_t>(config.type)});
      if (!request.include_synonyms) continue;
      for (const auto& [name, value, origin] : config.synonyms)
        answered.configs.back().synonyms.push_back({name, value, static_cast<int8_t>(origin)});
    }
  }
  co_return response;
}

// Version 0 lists subscriptions to client metrics, of which there are none.
Task<kafka::ListConfigResourcesResponse> serve(const KafkaCall& call,
                                               kafka::ListConfigResourcesRequest request) {
  kafka::ListConfigResourcesResponse response;
  std::set<int8_t> types(request.types.begin(), request.types.end());
  if (types.empty() && call.client.version > 0)
    types = {kTopicResource, kBrokerResource, kGroupResource};
  for (const int8_t type : types) {
    if (type == kTopicResource) {
      for (const auto& [name, id] : call.backend.catalog().topic_names())
        response.resources.push_back({translate_topic_name(name), type});
    } else if (type == kBrokerResource) {
      for (const auto& [id, broker] : call.backend.catalog().brokers())
        response.resources.push_back({std::to_string(id.value), type});
    } else if (type == kGroupResource) {
      for (const auto& [entity, values] : call.backend.catalog().configs().rows()) {
        if (entity.kind == wire::ConfigEntity::Kind::kGroup)
          response.resources.push_back({entity.name, type});
      }
    } else if (type != kLoggerResource && type != kMetricsResource) {
      co_return kafka::ListConfigResourcesResponse{0, ErrorCode::kUnsupportedVersion};
    }
  }
  co_return response;
}

Task<kafka::AlterConfigsResponse> serve(const KafkaCall& call, kafka::AlterConfigsRequest request) {
  return alter_all(call, std::move(request));
}

Task<kafka::IncrementalAlterConfigsResponse> serve(const KafkaCall& call,
                                                   kafka::IncrementalAlterConfigsRequest request) {
  return alter_all(call, std::move(request));
}

}  // namespace strandlog::broker
