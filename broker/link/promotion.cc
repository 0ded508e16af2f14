#include "broker/link/promotion.h"

#include <fnmatch.h>

#include "base/quantity_text.h"
#include "broker/catalog/queue_registry.h"
#include "broker/link/link_status.h"
#include "broker/link/topic_sync.h"
#include "broker/space/room.h"
#include "broker/state/followed_access.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxPromotionPatterns = 1000, kMaxPromotedByName = 10'000;

bool matches_name(const std::string& pattern, const std::string& name) {
  return pattern == name || fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
}

/// What a promotion covers, apart from what was promoted before.
struct PromotionScope {
  bool is_whole = true;
  std::set<std::string> topics = {}, groups = {};
  bool has_unlisted_groups = false;  ///< a pattern may match groups that the round has not seen

  bool covers(const LinkSubject& subject) const {
    if (is_whole || subject.kind == LinkSubject::Kind::kAll) return true;
    if (subject.kind == LinkSubject::Kind::kTopic) return topics.contains(subject.name);
    return subject.name.empty() ? has_unlisted_groups : groups.contains(subject.name);
  }
};

/// Adds the candidates that match. kNotFound if a pattern matches neither one of those nor a
/// promoted name.
Result<void> match_names(const std::vector<std::string>& patterns,
                         const std::set<std::string>& candidates,
                         const std::set<std::string>& promoted, const std::string& kind,
                         std::set<std::string>& matched) {
  Result<void> result;
  for (const std::string& pattern : patterns) {
    if (candidates.contains(pattern)) {
      matched.insert(pattern);
      continue;
    }
    const auto matches = [&](const std::string& name) { return matches_name(pattern, name); };
    std::ranges::copy_if(candidates, std::inserter(matched, matched.end()), matches);
    if (std::ranges::none_of(candidates, matches) && std::ranges::none_of(promoted, matches))
      result = Error{
          Code::kNotFound,
          std::string("the link has no ").append(kind).append(" that matches ").append(pattern)};
  }
  return result;
}

Result<PromotionScope> scope_of_request(const SyncRound& round, const wire::LinkRequest& request) {
  PromotionScope scope{request.promoted_topics.empty() && request.promoted_groups.empty()};
  if (request.promoted_topics.size() + request.promoted_groups.size() > kMaxPromotionPatterns)
    return Error{Code::kTooLarge, "a promotion can have at most 1000 patterns"};
  std::set<std::string> groups, promoted_groups;
  for (const auto& [name, group] : round.groups) groups.insert(name);
  for (const auto& [name, moved] : round.progress().groups) {
    if (round.is_promoted(LinkSubject::group(name))) promoted_groups.insert(name);
  }
  const auto found_topics =
      match_copied_topics(round.context.catalog, round.link, request.promoted_topics);
  if (found_topics.ok()) scope.topics = *found_topics;
  const auto found_groups =
      match_names(request.promoted_groups, groups, promoted_groups, "group", scope.groups);
  const bool has_all_groups =
      std::ranges::count(round.failures, LinkSubject::group(), &LinkObstacle::subject) == 0;
  if (std::ranges::count(round.failures, LinkSubject{}, &LinkObstacle::subject) == 0) {
    if (!found_topics.ok()) return found_topics.error();
    if (has_all_groups && !found_groups.ok()) return found_groups.error();
  }
  if (!has_all_groups && !request.promoted_groups.empty()) scope.has_unlisted_groups = true;
  if (scope.topics.size() + scope.groups.size() > kMaxPromotedByName)
    return Error{Code::kTooLarge, "a promotion can name at most 10000 topics and groups"};
  return scope;
}

class PromotionPlanner {
 public:
  PromotionPlanner(const SyncRound& round, const wire::LinkRequest& request, PromotionScope scope)
      : round_(round), request_(request), scope_(std::move(scope)) {
    for (const wire::CopyReport& report : round.reports) {
      const CatalogTopic* topic = catalog_.topic(report.where.topic);
      if (topic != nullptr && covers_topic(topic->name)) reports_.push_back(report);
    }
  }

  Promotion plan(const SourceChanges& changes) {
    Promotion promotion{summarize_link(catalog_, round_.link, reports_)};
    wire::LinkStatus& status = promotion.status;
    for (const LinkObstacle& failure : round_.failures) {
      if (scope_.covers(failure.subject)) add_link_line(status.problems, failure.text);
    }
    for (const std::string& problem : status.problems) add_link_line(status.waits, problem);
    find_doubts();
    change_ = changes.since(round_.context.turn.now.plus_ms(-int64_t{request_.quiet_ms}),
                            [this](const LinkSubject& subject) { return scope_.covers(subject); });
    const PromotionFacts facts = gather_facts();
    const std::vector<PromotionBlocker> blockers = promotion_blockers(facts);
    for (const PromotionBlocker& blocker : blockers) explain(blocker, facts, status.waits);
    add_notes(status.notes);
    add_kept_grants(status.notes);
    if (blockers.empty() && scope_.is_whole) promotion.transition = end_link();
    if (blockers.empty() && !scope_.is_whole) promotion.transition = promote_by_name();
    return promotion;
  }

 private:
  bool covers_topic(const std::string& name) const {
    return round_.copy_of(name) != nullptr && scope_.covers(LinkSubject::topic(name));
  }

  const std::string* find_uncopied(const std::set<std::string>& topics) const {
    for (const std::string& name : topics) {
      const auto topic = round_.view->topics.find(name);
      if (topic != round_.view->topics.end() && link_selects(round_.link, name, topic->second) &&
          !round_.is_promoted(LinkSubject::topic(name)))
        return &name;
    }
    return nullptr;
  }

  void find_doubts() {
    for (const LinkObstacle& doubt : round_.doubts) {
      if (scope_.is_whole ||
          (doubt.subject.kind == LinkSubject::Kind::kGroup && scope_.covers(doubt.subject)))
        add_link_line(doubts_, doubt.text);
    }
    for (const auto& [name, group] : round_.groups) {
      if (scope_.is_whole ? group.topics.empty() : !scope_.groups.contains(name)) continue;
      const std::string subject = (group.is_queue ? "queue " : "group ") + name;
      if (group.has_members)
        add_link_line(doubts_, "group " + name + " has members at the source: stop them");
      if (group.owner == GroupOwner::kBoth && scope_.is_whole)
        add_link_line(doubts_, group.conflict);
      if (const std::string* topic = scope_.is_whole ? nullptr : find_uncopied(group.other_topics))
        add_link_line(doubts_, subject + " has offsets in topic " + *topic +
                                   ", which the link selects but does not copy");
      if (group.is_behind && !group.has_collision)
        add_link_line(doubts_, "the copy has not reached the position of " + subject + ": wait");
    }
  }

  PromotionFacts gather_facts() const {
    PromotionFacts facts{
        .has_failed_step = std::ranges::any_of(
            round_.failures, [this](const auto& one) { return scope_.covers(one.subject); }),
        .is_source_quiet = !change_,
        .has_doubtful_groups = !doubts_.empty() && !request_.ignores_groups,
        .wants_verification = request_.verification != 0};
    for (const auto& [partition, end] : round_.source_ends)
      facts.partitions_at_source += scope_.covers(LinkSubject::topic(partition.topic)) ? 1 : 0;
    for (const auto& [id, topic] : catalog_.topics())
      facts.linked_partitions +=
          is_linked(topic) && covers_topic(topic.name) ? topic.partitions.size() : 0;
    for (const auto& [id, broker] : catalog_.brokers()) {
      const wire::SpaceReport* space = round_.context.health.space(id);
      if (space && space->used > capacity_of(*space) && (scope_.is_whole || !scope_.topics.empty()))
        facts.over_budget.push_back(id);
    }
    for (const wire::CopyReport& report : reports_) {
      const auto end = round_.source_ends.find(source_partition(catalog_, report.where));
      facts.partitions.push_back(
          {report, end == round_.source_ends.end() ? std::nullopt : std::optional(end->second),
           CopyState::of(*catalog_.topic(report.where.topic)).is_unverified});
    }
    return facts;
  }

  void explain(const PromotionBlocker& blocker, const PromotionFacts& facts,
               std::vector<std::string>& waits) const {
    using enum PromotionBlocker::Reason;
    const auto add = [&](const std::string& line) { add_link_line(waits, line); };
    const auto report = [&] { return facts.partitions.at(blocker.subject).report; };
    const auto name = [&] { return source_partition(catalog_, report().where); };
    switch (blocker.reason) {
      case kFailedStep:
      case kCopyProblem:
      case kUnverified:
        return;  // the status has these lines already
      case kSourceChanging:
        return add(change_.value_or(""));
      case kDoubtfulGroups:
        for (const std::string& doubt : doubts_) add(doubt + ", or add --ignore-groups");
        return;
      case kOverBudget:
        return add(name_of(facts.over_budget.at(blocker.subject)) +
                   " is above its disk.budget, which would delete records of the promoted topics: "
                   "raise it");
      case kBehind:
        return add("topic " + name().topic +
                   " is behind the source, or has an open transaction there");
      case kVerifying:
        return add("verifying " + name().text() + ": compared " +
                   counted(report().verified_records, "record"));
      case kPartitionsChanged:
        return add("the link's partitions have just changed");
    }
  }

  bool has_linked_letters(const std::string& queue) const {
    const std::string topic = queue_rule_of(catalog_, queue).dead_letter_topic;
    return round_.copy_of(topic) != nullptr && !scope_.topics.contains(topic);
  }

  void add_notes(std::vector<std::string>& notes) const {
    std::set<std::string> promoted, left, with_others, disputed, blocked;
    for (const auto& [name, group] : round_.groups) {
      if (scope_.groups.contains(name)) {
        promoted.insert(name);
        if (!group.other_topics.empty()) with_others.insert(name);
        if (group.is_queue && has_linked_letters(name)) blocked.insert(name);
        if (group.owner == GroupOwner::kBoth) disputed.insert(name);
      } else if (group.owner != GroupOwner::kThisCluster &&
                 std::ranges::any_of(
                     group.topics, [&](const auto& one) { return scope_.topics.contains(one); })) {
        left.insert(name);
      }
    }
    add_link_names(notes, "the promotion covers these groups", promoted);
    add_link_names(notes, "these groups have advanced on both sides, and keep their positions here",
                   disputed);
    add_link_names(notes,
                   "promote the dead-letter topics of these queues too, or their failed jobs wait",
                   blocked);
    add_link_names(notes, "these groups also have offsets in topics that the link does not copy",
                   with_others);
    add_link_names(notes,
                   "these groups stay at the source, where they get no new records of the promoted "
                   "topics; their offsets keep following",
                   left);
    const int64_t hold_ms = round_.context.config.lifetimes.unread_ms;
    const std::string when = "once its groups have read them, or after " +
                             fixed(static_cast<double>(hold_ms) / 3'600'000, 1) +
                             " hours (link.unread.retention)";
    for (const wire::CopyReport& report : reports_) {
      if (report.expiring > 0)
        add_link_line(notes, "retention deletes the oldest " + counted(report.expiring, "offset") +
                                 " of " + source_partition(catalog_, report.where).text() + " " +
                                 when);
    }
  }

  void add_kept_grants(std::vector<std::string>& notes) const {
    LinkOwners owners{round_.topics, scope_.is_whole ? round_.topics : scope_.topics};
    owners.moved_topics = owners.own_topics;
    for (const std::string& name : owners.own_topics) owners.followed_topics.erase(name);
    for (const auto& [name, group] : round_.groups) {
      if (group.topics.empty()) continue;
      owners.followed_groups.insert(name);
      if (!scope_.covers(LinkSubject::group(name))) continue;
      owners.own_groups[name] = group.topics;
      owners.moved_groups.insert(name);
    }
    add_link_names(notes, "these grants stay here even if the source revokes them",
                   kept_grants(catalog_, round_.link, std::move(owners).completed(catalog_)), "; ");
  }

  transition::End end_link() const {
    transition::End end{round_.link};
    end.row.state = LinkRow::State::kPromoted;
    end.row.since_ms = round_.context.turn.wall_ms;
    std::map<TopicId, uint64_t> sums;
    for (const wire::CopyReport& report : reports_)
      sums[report.where.topic] += static_cast<uint64_t>(report.end);
    for (const auto& [topic, sum] : sums) end.ends.push_back({topic, sum});
    for (const auto& [name, group] : round_.groups) {
      if (!group.topics.empty())
        end.groups[name] = {MovedGroup::Reason::kLinkPromoted, group.digest};
    }
    return end;
  }

  transition::Take promote_by_name() const {
    transition::Take take{promoted_topics(catalog_, reports_, {{}, round_.context.turn.wall_ms})};
    for (const std::string& name : scope_.groups)
      take.groups[name] = {MovedGroup::Reason::kPromoted, round_.groups.at(name).digest};
    return take;
  }

  const SyncRound& round_;
  const wire::LinkRequest& request_;
  const Catalog& catalog_ = round_.context.catalog;
  const PromotionScope scope_;
  CopyReports reports_;  ///< of the topics in the scope
  std::vector<std::string> doubts_;
  std::optional<std::string> change_;
};

}  // namespace

Result<std::set<std::string>> match_copied_topics(const Catalog& catalog, const LinkRow& link,
                                                  const std::vector<std::string>& patterns) {
  if (patterns.size() > kMaxPromotionPatterns)
    return Error{Code::kTooLarge, "a request can have at most 1000 patterns"};
  std::set<std::string> copies, promoted, matched;
  for (const auto& [name, topic] : progress_of_link(catalog, link.name).topics)
    promoted.insert(name);
  for (const auto& [id, topic] : catalog.topics()) {
    if (is_linked_by(&topic, link) && !promoted.contains(topic.name)) copies.insert(topic.name);
  }
  TRY(match_names(patterns, copies, promoted, "topic", matched));
  return matched;
}

std::map<std::string, PromotedTopic> promoted_topics(const Catalog& catalog,
                                                     const std::vector<wire::CopyReport>& reports,
                                                     PromotedTopic like) {
  std::map<std::string, PromotedTopic> topics;
  for (const wire::CopyReport& report : reports) {
    like.id = report.where.topic;
    if (const CatalogTopic* topic = catalog.topic(like.id))
      topics.try_emplace(topic->name, like)
          .first->second.ends.push_back({static_cast<uint64_t>(std::max<int64_t>(report.end, 0))});
  }
  return topics;
}

Result<Promotion> plan_promotion(const SyncRound& round, const wire::LinkRequest& request,
                                 const SourceChanges& changes) {
  ASSIGN(PromotionScope scope, scope_of_request(round, request));
  return PromotionPlanner(round, request, std::move(scope)).plan(changes);
}

}  // namespace strandlog::broker
