#include "broker/link/reversal.h"

#include "base/mutant.h"
#include "base/quantity_text.h"
#include "broker/catalog/queue_registry.h"
#include "broker/link/fetched_batch.h"
#include "broker/link/link_rules.h"
#include "broker/link/link_status.h"
#include "broker/link/local_groups.h"
#include "broker/link/topic_sync.h"

namespace strandlog::broker {
namespace {

/// The topics that still end where the source's link has stopped copying them.
std::set<TopicId> fully_copied_topics(const SyncRound& round, const SourceConfigs& configs) {
  std::map<TopicId, std::vector<Offset>> ends;
  for (const wire::CopyReport& one : round.reports) {
    std::vector<Offset>& of_topic = ends[one.where.topic];
    of_topic.resize(std::max<size_t>(of_topic.size(), one.where.partition + 1));
    of_topic[one.where.partition] = {static_cast<uint64_t>(one.end)};
  }
  std::set<TopicId> copied;
  for (const auto& [name, described] : configs) {
    const CatalogTopic* own = round.context.catalog.topic_named(name);
    if (own != nullptr && (config_at_source(described, kLinkCopied) ==
                               digest_of_ends(own->id.text(), ends[own->id]) ||
                           is_mutant(Mutant::kReversalIgnoresEnds)))
      copied.insert(own->id);
  }
  return copied;
}

void refuse_reversal(SyncRound& round, const std::string& name, const std::string& why) {
  round.fail(
      why +
      "; save what you need with `strandlog consume`, and delete the topic here to copy it again");
  const CatalogTopic* topic = round.context.catalog.topic_named(name);
  std::set<std::string> choices;
  for (const auto& [config, value] : topic != nullptr ? topic->settings : SettingMap()) {
    if (is_local_choice(config)) choices.insert(std::string(config).append("=").append(value));
  }
  add_link_names(round.findings.notes,
                 "a new copy of topic " + name +
                     " gets these settings only if the deleted topic has them, and is not purged",
                 choices);
}

void add_reversal_problems(SyncRound& round, const std::set<TopicId>& copied) {
  const Catalog& catalog = round.context.catalog;
  const std::vector<ReversalVerdict> verdicts = judge_reversal(round.reports, copied);
  for (size_t i = 0; i < verdicts.size(); ++i) {
    const wire::CopyReport& one = round.reports[i];
    const CatalogTopic* topic = catalog.topic(one.where.topic);
    switch (verdicts[i]) {
      case ReversalVerdict::kContinues:
      case ReversalVerdict::kUndecided:
        break;
      case ReversalVerdict::kNeedsVerification:
        if (topic != nullptr && round.unverified.insert(topic->name).second)
          round.note("the last record of topic " + topic->name +
                     " is gone on one side: run `strandlog link verify " + round.link.name +
                     "` after the reversal");
        break;
      case ReversalVerdict::kUnsettled:
        round.fail(name_of(catalog, one.where) + ": " + one.problem);
        break;
      case ReversalVerdict::kDiverged:
      case ReversalVerdict::kMayHaveMore:
        refuse_reversal(round, topic != nullptr ? topic->name : "",
                        name_of(catalog, one.where) + ": " + one.problem);
        break;
    }
  }
}

/// The groups and queues with a position in an adopted topic here, and none in it at the source.
std::set<std::string> find_unmatched_groups(const SyncRound& round, const LocalOffsets& all) {
  const Catalog& catalog = round.context.catalog;
  std::set<std::string> unmatched;
  const auto check = [&](const std::string& group, const CatalogTopic* topic) {
    if (topic != nullptr && round.adopted.contains(topic->name) &&
        !round.empty.contains(topic->name) &&
        !(round.groups.contains(group) && round.groups.at(group).topics.contains(topic->name)))
      unmatched.insert(group);
  };
  for (const auto& [name, offsets] : all) {
    for (const wire::CommittedOffset& one : offsets) check(name, catalog.topic(one.where.topic));
  }
  for (const auto& [queue, topics] : catalog.configs().tables().subscriptions) {
    for (const auto& [topic, subscription] : topics) check(queue, catalog.topic(topic));
  }
  return unmatched;
}

}  // namespace

Async<> find_adoptable(SyncRound& round, const std::vector<std::string>& patterns) {
  const Catalog& catalog = round.context.catalog;
  wire::LinkStepRequest request{.step = wire::LinkStepRequest::Step::kCompareEnds,
                                .source = round.link.source,
                                .cluster = round.view->cluster};
  std::set<std::string> kept;
  for (const auto& [name, topic] : round.view->topics) {
    const CatalogTopic* own = catalog.topic_named(name);
    if (own == nullptr || is_linked(*own) || is_internal_topic(name) ||
        !link_selects(round.link, name, topic))
      continue;
    if (round.is_promoted(LinkSubject::topic(name)) && !matches_glob(patterns, name)) {
      kept.insert(name);
      continue;
    }
    round.adopted.insert(name);
    for (uint32_t i = 0; i < own->partitions.size(); ++i)
      request.partitions.push_back({own->id, i});
  }
  add_link_names(round.findings.notes,
                 "these promoted topics stay writable, unless --adopt names them", kept);
  const std::vector<std::string> keys{kLinkId, kLinkCopied};
  AWAIT_ASSIGN(
      const auto configs,
      describe_source_topics(round.client, {round.adopted.begin(), round.adopted.end()}, keys));
  for (const auto& [name, topic] : configs) {
    CO_TRY(check_source(topic.error));
    if (!config_at_source(topic, kLinkId).empty())
      co_return Error{Code::kConflict,
                      "topic " + name + " is still a read-only copy there: promote its link first"};
    // Equal last records would hide it.
    if (config_at_source(topic, kLinkCopied).starts_with(kAbortedByFailover))
      refuse_reversal(round, name,
                      "the source's failover has aborted transactions of topic " + name);
  }
  auto asking = round.context.ask_leaders(std::move(request));
  round.reports = co_await asking;
  if (const auto left = std::ranges::count_if(round.reports, &wire::CopyReport::is_pending);
      left > 0) {
    round.unfinished =
        "the ends of " + counted(static_cast<size_t>(left), "partition") + " are not compared yet";
    round.fail(round.unfinished + ": repeat the command");
    co_return {};
  }
  add_reversal_problems(round, fully_copied_topics(round, configs));
  if (!round.adopted.empty())
    round.note("this makes " + counted(round.adopted.size(), "existing topic") +
               " read-only, and replaces the groups' offsets in them");
  co_return {};
}

// The source's positions replace those here. One that the source lacks would stay, although its
// results may have been in a topic that was deleted here to be copied again.
Async<> check_unmatched_groups(SyncRound& round) {
  const Catalog& catalog = round.context.catalog;
  AWAIT_ASSIGN(const auto listed, list_local_groups(round.context));
  std::vector<std::string> names;
  names.reserve(listed.size());
  for (const auto& [name, group] : listed) names.push_back(name);
  AWAIT_ASSIGN(const LocalOffsets all, read_local_offsets(round.context, std::move(names)));
  const std::set<std::string> unmatched = find_unmatched_groups(round, all);
  if (unmatched.empty()) co_return {};

  std::vector<std::string> missing;
  std::ranges::copy_if(round.topics, std::back_inserter(missing),
                       [&](const auto& name) { return catalog.topic_named(name) == nullptr; });
  const std::vector<std::string> keys{kLinkCopied};
  AWAIT_ASSIGN(const auto configs, describe_source_topics(round.client, missing, keys));
  for (const auto& [name, topic] : configs) {
    if (config_at_source(topic, kLinkCopied).empty()) continue;
    add_link_names(round.collisions,
                   "topic " + name +
                       " is copied again, and may lack the results of these groups and queues, "
                       "which have no position at the source; give them one there, or delete them "
                       "here",
                   unmatched);
    co_return {};
  }
  add_link_names(round.findings.notes,
                 "these groups and queues keep their positions, because the source has none",
                 unmatched);
  co_return {};
}

Async<transition::Return> plan_returned_owners(SyncRound& round) {
  AWAIT_ASSIGN(const auto present, list_local_groups(round.context));
  transition::Return returned;
  for (const auto& [name, moved] : round.progress().groups) {
    if (!present.contains(name) && !is_queue(round.context.catalog, name))
      returned.groups.push_back(name);
  }
  for (const std::string& name : round.adopted) {
    if (round.is_promoted(LinkSubject::topic(name))) returned.topics.push_back(name);
  }
  co_return returned;
}

}  // namespace strandlog::broker
