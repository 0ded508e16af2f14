#include "broker/link/topic_sync.h"

#include <fnmatch.h>

#include "base/option_types.h"
#include "broker/link/image_apply.h"

namespace strandlog::broker {
namespace {

constexpr size_t kTopicsPerImage = 8 * kTopicsPerDescribe;
constexpr const char* kBrokersOwnTopics =
    "__consumer_offsets,__transaction_state,__share_group_state,__remote_log_metadata,__amazon_msk_"
    "canary*,_redpanda.*,_confluent-metrics,_confluent-telemetry-metrics,_confluent_balancer_*,__"
    "CruiseControlMetrics,strimzi.cruisecontrol.*";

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
                 "it exists here already: delete it, leave it out with --exclude, or add --adopt "
                 "if it was never written"};
  return {};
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

void note_not_awaited(SyncRound& round, const std::string& topic, const std::string& why) {
  round.gap("offsets and jobs no longer wait for topic " + topic + ", which " + why +
            ": a failover can lack their results, and parts of transactions, in it");
}

bool is_brokers_own_topic(const std::string& name) {
  static const std::vector<std::string> kPatterns = split_list(kBrokersOwnTopics);
  return matches_glob(kPatterns, name);
}

}  // namespace

bool matches_glob(const std::vector<std::string>& patterns, const std::string& name) {
  return std::ranges::any_of(patterns, [&](const std::string& pattern) {
    return fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
  });
}

bool link_selects(const LinkRow& link, const std::string& name, const SourceView::Topic& topic) {
  return !topic.is_internal && !is_brokers_own_topic(name) && !matches_glob(link.excluded, name) &&
         (link.topics.empty() || matches_glob(link.topics, name));
}

CopyState new_copy(const LinkRow& link, const SourceView::Topic& original) {
  return {link.id, original.id.is_nil() ? "" : original.id.text()};
}

void TopicSync::choose(SyncRound& round) {
  due_.clear();
  const std::string after = std::exchange(last_read_, "");
  size_t in_turn = 0;
  std::set<std::string> failed_over;
  for (const auto& [name, id] : round.context.catalog.topic_names()) {
    const CatalogTopic* copy = round.context.catalog.topic(id);
    if (round.is_promoted(LinkSubject::topic(name))) {
      if (round.target_of(name) != nullptr && round.view->topics.contains(name))
        round.promoted.insert(name);
      if (round.progress().topics.at(name).has_failed_over) failed_over.insert(name);
      continue;
    }
    if (!is_linked_by(copy, round.link)) continue;
    // One stale broker can omit it, so only the leaders' reports make it leave the cut.
    const Result<void> same = round.view->check_original(*copy);
    if (!same.ok() && !is_retriable(same.error().code))
      round.gap("topic " + name + ": " + same.error().text);
    if (!same.ok() || CopyState::of(*copy).stopped_at) {
      round.waiting_topics.insert(name);
      continue;
    }
    const SourceView::Topic& topic = round.view->topics.at(name);
    round.topics.insert(name);
    if (!link_selects(round.link, name, topic))
      round.note("topic " + name +
                 " is no longer selected, and is copied until you delete it here");
    const bool has_turn = name > after && in_turn < kTopicsPerDescribe;
    if (has_turn && ++in_turn == kTopicsPerDescribe) last_read_ = name;
    if (has_turn || round.is_thorough || copy->partitions.size() < topic.partitions.size())
      due_.push_back(name);
  }
  for (const auto& [name, topic] : round.view->topics) {
    if (!topic.is_internal && is_brokers_own_topic(name))
      round.note("not copied: topic " + name + ", which belongs to the source's brokers");
    if (is_linked_by(round.context.catalog.topic_named(name), round.link) ||
        !link_selects(round.link, name, topic) || round.is_promoted(LinkSubject::topic(name)))
      continue;
    const Result<void> possible =
        round.adopted.contains(name) ? Result<void>() : check_new_copy(round, name, topic);
    round.check(LinkSubject::topic(name), possible);
    if (!possible.ok()) {
      if (is_retriable(possible.error().code)) {
        round.waiting_topics.insert(name);
      } else if (!round.link.id.empty()) {
        note_not_awaited(round, name, "is not copied");
      }
      continue;
    }
    round.topics.insert(name);
    due_.push_back(name);
  }
  add_link_names(round.findings.notes, "these topics were promoted, and no longer follow",
                 round.promoted);
  add_link_names(round.findings.notes,
                 "these topics have failed over, and can lack records and parts of transactions",
                 failed_over);
}

Async<> TopicSync::follow_topics(SyncRound& round) {
  for (size_t first = 0; first < due_.size(); first += kTopicsPerImage) {
    const auto some =
        std::span(due_).subspan(first, std::min(kTopicsPerImage, due_.size() - first));
    AWAIT_TRY(follow(round, {some.begin(), some.end()}));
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

Async<> TopicSync::follow(SyncRound& round, std::vector<std::string> names) {
  const std::vector<std::string> hidden{kLinkInherited};
  auto reading_pinned = describe_source_topics(
      round.client, is_strandlog_cluster(round.link.cluster) ? names : std::vector<std::string>(),
      hidden);
  AWAIT_ASSIGN(const SourceConfigs configs, describe_source_topics(round.client, names));
  CO_ASSIGN(SourceConfigs pinned, co_await reading_pinned);
  StateImage image, created;
  for (const auto& [name, topic] : configs) {
    const Result<void> read =
        check_source(topic.error == kafka::ErrorCode::kNone ? pinned[name].error : topic.error);
    round.check(LinkSubject::topic(name), read);
    if (!read.ok()) continue;
    if (is_tiered_at_source(topic)) round.tiered.insert(name);
    const SourceView::Topic& original = round.view->topics.at(name);
    CopyState copy = new_copy(round.link, original);
    copy.ages_from_copy = is_redpanda_topic(topic);
    store::TopicPoint point{.id = original.id, .name = name, .settings = copy.configs()};
    point.partitions.resize(original.partitions.size());
    omitted_[name] =
        add_source_configs(topic, config_at_source(pinned[name], kLinkInherited), point);
    if (round.context.catalog.topic_named(name) == nullptr) created.topics.push_back(point);
    image.topics.push_back(std::move(point));
  }
  AWAIT_TRY(apply_image(round, image, {}, StateKind::Id::kTopics));
  // Which configs are inherited is stored under the topic's ID, which a new topic has only now.
  std::erase_if(created.topics,
                [&](const auto& one) { return round.copy_of(one.name) == nullptr; });
  AWAIT_TRY(apply_image(round, created, {}, StateKind::Id::kTopics));
  co_return {};
}

Async<> TopicSync::follow_partitions(SyncRound& round, uint64_t verification,
                                     const std::map<SourcePartition, Offset>& starts) {
  using enum wire::LinkStepRequest::Step;
  const Catalog& catalog = round.context.catalog;
  auto asking = round.context.ask_leaders({verification == 0 ? kReport : kVerify, 0,
                                           linked_partitions(catalog, round.link), verification});
  round.reports = co_await asking;
  for (const wire::CopyReport& report : round.reports) {
    const CatalogTopic* topic = catalog.topic(report.where.topic);
    if (topic == nullptr || round.copy_of(topic->name) == nullptr) continue;
    // Progress cannot wait for it, or none would ever follow again.
    if ((report.has_diverged || report.is_stopped || CopyState::of(*topic).stopped_at) &&
        round.topics.erase(topic->name) + round.waiting_topics.erase(topic->name) > 0)
      note_not_awaited(round, topic->name, "has stopped");
    if (SettingMap found = findings_to_store(catalog, *topic, report); !found.empty())
      AWAIT_TRY(round.context.call(wire::AlterTopicRequest{topic->name, std::move(found), {}}));
  }
  for (const wire::CopyReport& report : round.reports) {
    const CatalogTopic* topic = catalog.topic(report.where.topic);
    if (topic == nullptr || !round.topics.contains(topic->name) || report.end < 0) continue;
    // The start and the offsets of a log that is shorter than its copy belong to other records.
    if (report.source_end < report.end) continue;
    const SourcePartition name = source_partition(catalog, report.where);
    const Offset end{static_cast<uint64_t>(report.end)};
    // The source's start and its groups' offsets would pass records that only the copy has.
    if (starts.contains(name) && !starts_after_recovery(round.link.cluster, starts.at(name), end))
      round.copied_ends[name] = end;
  }
  round.take_ends(round.reports);
  for (const auto& [name, topic] : round.progress().topics) {
    for (int32_t i = 0; round.promoted.contains(name) && i < std::ssize(topic.ends); ++i)
      round.copied_ends[{name, i}] = topic.ends[i];
  }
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
