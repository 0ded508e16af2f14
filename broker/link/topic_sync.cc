#include "broker/link/topic_sync.h"

#include <fnmatch.h>

#include "base/decimal.h"
#include "base/option_types.h"

namespace strandlog::broker {
namespace {

constexpr int8_t kSourceTopicResource = 2, kSetOnTopic = 1;
constexpr size_t kTopicsPerDescribe = 200, kStartsPerCommand = 5000;
constexpr const char* kBrokersOwnTopics =
    "__consumer_offsets,__transaction_state,__share_group_state,__remote_log_metadata,__amazon_msk_"
    "canary*,_redpanda.*,_confluent-metrics,_confluent-telemetry-metrics,_confluent_balancer_*,__"
    "CruiseControlMetrics,strimzi.cruisecontrol.*";

bool matches_glob(const std::string& patterns, const std::string& name) {
  return std::ranges::any_of(split_list(patterns), [&](const std::string& pattern) {
    return fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
  });
}

Result<void> check_new_copy(const SyncRound& round, const std::string& name,
                            const SourceView::Topic& topic) {
  TRY(check_source(topic.error));
  TRY(check_topic_name(name));
  if (round.topics.size() >= kMaxLinkedTopics)
    return Error{Code::kTooLarge, "a link can have at most 10000 topics"};
  if (topic.partitions.size() > round.context.config.max_partitions)
    return Error{Code::kTooLarge, "it has too many partitions"};
  if (round.context.catalog.topic_named(name))
    return Error{Code::kConflict,
                 "it exists here already: delete it, or leave it out with --exclude"};
  return {};
}

/// The effective configs that a copy takes. `omitted` gets the others that somebody has chosen.
SettingMap followed_configs(const kafka::DescribeConfigsResponse::Resource& topic,
                            std::string& omitted) {
  SettingMap followed;
  for (const auto& one : topic.configs) {
    if (!one.value || is_link_config(one.name)) continue;
    if (one.name == "message.timestamp.difference.max.ms" &&
        parse_decimal<int64_t>(*one.value) >= 0) {
      // Kafka 3.6 has split it in two.
      followed.try_emplace("message.timestamp.before.max.ms", *one.value);
      followed.try_emplace("message.timestamp.after.max.ms", *one.value);
    } else if (follows_source(one.name) && check_topic_settings({{one.name, *one.value}}).ok()) {
      followed[one.name] = *one.value;
    } else if (follows_source(one.name) ||
               (one.name == "compression.type" ? one.value != "producer"
                                               : one.source == kSetOnTopic)) {
      omitted += (omitted.empty() ? "" : ", ") + one.name + "=" + *one.value;
    }
  }
  return followed;
}

/// What a leader has found must outlast its term.
SettingMap findings_to_store(const Catalog& catalog, const CatalogTopic& topic,
                             const wire::CopyReport& report) {
  const CopyState stored = CopyState::of(topic);
  CopyState found{.is_unverified = report.needs_verification && !stored.is_unverified};
  if (report.has_diverged && !stored.stopped_at)
    found.stopped_at = name_of(catalog, report.where) + " at offset " + std::to_string(report.end) +
                       ": " + report.problem;
  return found.configs();
}

Async<> follow_log_starts(SyncRound& round, std::vector<SourcePartition> partitions) {
  auto listing =
      round.client.list_offsets(round.view, std::move(partitions), SourceClient::kEarliest);
  const auto starts = co_await listing;
  wire::SetLogStartRequest request;
  for (const auto& [name, end] : round.copied_ends) {
    const CatalogTopic* topic = round.copy_of(name.topic);
    const auto start = starts.found.find(name);
    if (topic == nullptr || start == starts.found.end() ||
        request.items.size() == kStartsPerCommand)
      continue;
    const wire::LogStartOffset item{{topic->id, static_cast<uint32_t>(name.index)},
                                    std::min(start->second, end)};
    const CatalogPartition* partition = round.context.catalog.partition(item.where);
    if (partition && item.offset > partition->deleted_below) request.items.push_back(item);
  }
  if (!request.items.empty()) AWAIT_TRY(round.context.call(std::move(request)));
  co_return starts.error ? Result<void>(*starts.error) : Result<void>();
}

}  // namespace

bool link_selects(const LinkRow& link, const std::string& name, const SourceView::Topic& topic) {
  return !topic.is_internal && !matches_glob(kBrokersOwnTopics, name) &&
         !matches_glob(link.excluded, name) &&
         (link.topics.empty() || matches_glob(link.topics, name));
}

CopyState new_copy(const LinkRow& link, const SourceView::Topic& original) {
  return {link.id, original.id.is_nil() ? "" : original.id.text()};
}

Async<SourceConfigs> describe_source_topics(SourceClient& client, std::vector<std::string> names,
                                            std::optional<std::vector<std::string>> keys) {
  SourceConfigs configs;
  while (!names.empty()) {
    kafka::DescribeConfigsRequest request;
    for (; !names.empty() && request.resources.size() < kTopicsPerDescribe; names.pop_back()) {
      request.resources.push_back({kSourceTopicResource, names.back(), keys});
      configs[names.back()].error = kafka::ErrorCode::kUnknownServerError;
    }
    AWAIT_ASSIGN(auto response, client.call(client.any_broker(), std::move(request)));
    for (auto& one : response.resources) {
      if (const auto asked = configs.find(one.name); asked != configs.end())
        asked->second = std::move(one);
    }
  }
  co_return configs;
}

std::string config_at_source(const kafka::DescribeConfigsResponse::Resource& topic,
                             std::string_view name) {
  for (const auto& one : topic.configs) {
    if (one.name == name) return one.value.value_or("");
  }
  return "";
}

std::vector<std::string> TopicSync::choose(SyncRound& round) {
  std::vector<std::string> due;
  const std::string after = std::exchange(last_read_, "");
  size_t in_turn = 0;
  for (const auto& [name, topic] : round.view->topics) {
    const CatalogTopic* copy = round.context.catalog.topic_named(name);
    if (!is_linked_by(copy, round.link) || CopyState::of(*copy).stopped_at) continue;
    if (const auto same = round.view->check_original(*copy); !same.ok()) {
      if (!is_retriable(same.error().code)) round.gap("topic " + name + ": " + same.error().text);
      continue;
    }
    round.topics.insert(name);
    if (!link_selects(round.link, name, topic))
      round.note("topic " + name +
                 " is no longer selected, and is copied until you delete it here");
    const bool has_turn = name > after && in_turn < kTopicsPerDescribe;
    if (has_turn && ++in_turn == kTopicsPerDescribe) last_read_ = name;
    if (has_turn || round.is_thorough || copy->partitions.size() < topic.partitions.size())
      due.push_back(name);
  }
  for (const auto& [name, topic] : round.view->topics) {
    if (!topic.is_internal && matches_glob(kBrokersOwnTopics, name))
      round.note("not copied: topic " + name + ", which belongs to the source's brokers");
    if (is_linked_by(round.context.catalog.topic_named(name), round.link) ||
        !link_selects(round.link, name, topic))
      continue;
    const Result<void> possible =
        round.adopted.contains(name) ? Result<void>() : check_new_copy(round, name, topic);
    round.check(LinkSubject::topic(name), possible);
    if (!possible.ok()) continue;
    round.topics.insert(name);
    due.push_back(name);
  }
  return due;
}

Async<> TopicSync::follow_topics(SyncRound& round) {
  const std::vector<std::string> due = choose(round);
  for (size_t first = 0; first < due.size(); first += kTopicsPerDescribe) {
    const auto some =
        std::span(due).subspan(first, std::min(kTopicsPerDescribe, due.size() - first));
    AWAIT_ASSIGN(const auto configs,
                 describe_source_topics(round.client, {some.begin(), some.end()}));
    for (const auto& one : configs)
      AWAIT_TRY(round.attempt(LinkSubject::topic(one.first), follow(round, one.first, one.second)));
  }
  std::erase_if(omitted_, [&](const auto& one) {
    return one.second.empty() || !round.topics.contains(one.first);
  });
  std::map<std::string, std::vector<std::string>> by_configs;
  for (const auto& [name, configs] : omitted_) by_configs[configs].push_back(name);
  for (const auto& [configs, names] : by_configs)
    round.note("not copied: " + configs + " of topic " + names.front() +
               (names.size() > 1 ? " and " + std::to_string(names.size() - 1) + " more" : ""));
  co_return {};
}

Async<> TopicSync::follow(SyncRound& round, std::string name,
                          const kafka::DescribeConfigsResponse::Resource& configs) {
  CO_TRY(check_source(configs.error));
  SettingMap settings = followed_configs(configs, omitted_[name] = "");
  if (round.is_plan || !round.is_current()) co_return {};
  const SourceView::Topic& original = round.view->topics.at(name);
  const auto partitions = static_cast<uint32_t>(original.partitions.size());
  settings.merge(new_copy(round.link, original).configs());
  const CatalogTopic* copy = round.copy_of(name);
  if (copy == nullptr) {
    AWAIT_TRY(round.context.call(
        wire::CreateTopicRequest{name, partitions, round.link.replication, std::move(settings)}));
    co_return {};
  }
  std::erase_if(settings, [&](const auto& one) {
    return copy->settings.contains(one.first) && copy->settings.at(one.first) == one.second;
  });
  const bool grows = partitions > copy->partitions.size();
  if (grows || !settings.empty())
    AWAIT_TRY(round.context.call(
        wire::AlterTopicRequest{name, std::move(settings), {}, grows ? partitions : 0}));
  co_return {};
}

Async<> TopicSync::follow_partitions(SyncRound& round, uint64_t verification) {
  using enum wire::LinkStepRequest::Step;
  const Catalog& catalog = round.context.catalog;
  auto asking = round.context.ask_leaders({verification == 0 ? kReport : kVerify, 0,
                                           linked_partitions(catalog, round.link), verification});
  round.reports = co_await asking;
  for (const wire::CopyReport& report : round.reports) {
    const CatalogTopic* topic = catalog.topic(report.where.topic);
    if (topic == nullptr || round.copy_of(topic->name) == nullptr) continue;
    if (report.has_diverged) round.topics.erase(topic->name);
    if (SettingMap found = findings_to_store(catalog, *topic, report); !found.empty())
      AWAIT_TRY(round.context.call(wire::AlterTopicRequest{topic->name, std::move(found), {}}));
  }
  std::vector<SourcePartition> partitions;
  for (const wire::CopyReport& report : round.reports) {
    const CatalogTopic* topic = catalog.topic(report.where.topic);
    if (topic == nullptr || !round.topics.contains(topic->name) || report.end < 0) continue;
    // The start and the offsets of a log that is shorter than its copy belong to other records.
    if (report.source_end < report.end) continue;
    partitions.push_back(source_partition(catalog, report.where));
    round.copied_ends[partitions.back()] = {static_cast<uint64_t>(report.end)};
  }
  AWAIT_TRY(follow_log_starts(round, std::move(partitions)));
  co_return {};
}

std::vector<SourcePartition> partitions_at_source(const SourceView& view,
                                                  const std::set<std::string>& topics) {
  std::vector<SourcePartition> partitions;
  for (const auto& [name, topic] : view.topics) {
    for (int32_t i = 0; topics.contains(name) && i < std::ssize(topic.partitions); ++i)
      partitions.push_back({name, i});
  }
  return partitions;
}

}  // namespace strandlog::broker
