// SyncRound: one pass of the controller over a link, and what it has found.
#pragma once

#include "base/decimal.h"
#include "broker/link/link_rules.h"
#include "broker/link/source_state.h"

namespace strandlog::broker {

/// What a failure or a doubt is about. A promotion by name ignores those of other topics and
/// groups.
struct LinkSubject {
  enum class Kind { kAll, kTopic, kGroup };
  Kind kind = Kind::kAll;
  std::string name = {};  ///< empty: any group, or partitions whose own checks show it
  auto operator<=>(const LinkSubject&) const = default;  // NOLINT(modernize-use-nullptr)

  static LinkSubject topic(std::string name = {}) { return {Kind::kTopic, std::move(name)}; }
  static LinkSubject group(std::string name = {}) { return {Kind::kGroup, std::move(name)}; }
  /// Such as: topic orders
  std::string text() const {
    return (kind == Kind::kTopic ? "topic" : "group") + (name.empty() ? "s" : " " + name);
  }
};

struct LinkObstacle {
  LinkSubject subject;
  std::string text;
};

/// A group or queue of the source that was not promoted by name.
struct FollowedGroup {
  bool is_queue = false;
  bool has_members = false;           ///< at the source
  GroupDigest digest = {};            ///< of its whole position at the source
  std::set<std::string> topics = {};  ///< those of the link in which it has a position
  std::set<std::string> other_topics = {};
  std::optional<GroupOwner> owner = {};  ///< nothing if the round has failed to find out
  std::string conflict = {};             ///< with kBoth, for people
  bool is_behind = false;                ///< its newest position is not copied yet
  bool has_collision = false;            ///< something else has its name here, so it is not copied
};

struct LocalGroup {
  int64_t used_ms = 0;  ///< it changes with each commit
  bool has_members = false;
};

struct SyncRound {
  LinkContext& context;
  SourceClient& client;
  const LinkRow link;
  /// It changes nothing, and the link need not exist.
  const bool is_plan = false;
  /// It reads all configs, and checks all offsets here.
  const bool is_thorough = false;

  SharedView view = {};
  /// The source's topics that have a copy, or would get one.
  std::set<std::string> topics = {};
  /// Copies that `topics` lacks, and that have not stopped. No progress follows while there is one.
  std::set<std::string> waiting_topics = {};
  /// Those that were promoted by name. The groups that are left at the source still follow in them.
  std::set<std::string> promoted = {};
  /// Existing topics that the plan would make copies.
  std::set<std::string> adopted = {};
  /// Those of them that were never written.
  std::set<std::string> empty = {};
  /// Those of them whose last record cannot be compared. A write during the reversal would not
  /// show.
  std::set<std::string> unverified = {};
  /// Whether both clusters can exchange LinkState. Nothing if the source has not told.
  std::optional<bool> serves_state = {};
  bool serves_cuts = false;  ///< and this cluster can store them
  /// The source keeps some of their records elsewhere, and does not count those in their sizes.
  std::set<std::string> tiered = {};
  std::vector<wire::CopyReport> reports = {};
  std::map<SourcePartition, Offset> copied_ends = {}, source_ends = {};
  /// The copies that have transactions to commit, with their ends.
  std::map<wire::TopicPartition, Offset> unsettled = {};
  std::map<std::string, LocalGroup> local_groups = {};
  /// By group or queue, a digest of its offsets at the source.
  std::map<std::string, uint64_t> positions = {};
  std::map<std::string, FollowedGroup> groups = {};
  /// Each keeps the link from being created, and its subject from being promoted.
  std::vector<LinkObstacle> failures = {};
  /// Consumers could skip or repeat records after a promotion.
  std::vector<LinkObstacle> doubts = {};
  std::vector<std::string> collisions = {};  ///< of groups, in the plan of a new link
  /// A step has failed for a passing reason, so the findings may lack some that still hold.
  bool is_partial = false;
  /// A step has run out of time, and a later round continues it.
  std::string unfinished = {};
  LinkFindings findings = {};
  bool is_noting_queues = false;  ///< for LinkLock

  void note(const std::string& line) { add_link_line(findings.notes, line); }
  /// Something should follow the source, and will not until an operator acts.
  void gap(const std::string& line) { add_link_line(findings.gaps, line); }
  void doubt_group(const std::string& name, const std::string& why) {
    doubts.push_back({LinkSubject::group(name), why});
  }
  void fail(const std::string& why) { failures.push_back({{}, why}); }
  template <class T>
  void check(const std::string& what, const Result<T>& result, LinkSubject subject = {}) {
    if (result.ok()) return;
    failures.push_back({std::move(subject), what + ": " + result.error().text});
    is_partial |= is_retriable(result.error().code);
    if (!is_retriable(result.error().code)) gap(failures.back().text);
  }
  template <class T>
  void check(const LinkSubject& subject, const Result<T>& result) {
    if (!result.ok()) check(subject.text(), result, subject);
  }
  /// Runs a step whose failure must not keep the later ones from running.
  Async<> attempt(std::string what, Async<> step, LinkSubject subject = {}) {
    const auto result = co_await step;
    check(what, result, std::move(subject));
    co_return check_current();
  }
  Async<> attempt(const LinkSubject& subject, Async<> step) {
    return attempt(subject.text(), std::move(step), subject);
  }
  Async<> probe_state() {
    AWAIT_ASSIGN(const ServedState served, probe_link_state(client, view, topics));
    serves_state = served != ServedState::kNothing;
    serves_cuts =
        served == ServedState::kCuts && context.catalog.feature_level() >= kLevelTypedLinks;
    co_return {};
  }
  Async<> change(wire::ChangeLink::Transition transition) {
    return context.change({link.name, link.id, std::move(transition)});
  }
  /// Updates `copied_ends` and `unsettled`.
  void take_ends(const std::vector<wire::CopyReport>& all) {
    for (const wire::CopyReport& one : all) {
      const CatalogTopic* topic = context.catalog.topic(one.where.topic);
      if (topic == nullptr || one.end < 0 || copy_of(topic->name) == nullptr) continue;
      const Offset end{static_cast<uint64_t>(one.end)};
      if (one.unsettled > 0) unsettled[one.where] = end;
      const auto known = copied_ends.find(source_partition(context.catalog, one.where));
      if (known != copied_ends.end()) known->second = end;
    }
  }
  /// As the state of a queue names the link.
  uint64_t link_number() const { return parse_decimal<uint64_t>(link.id).value_or(0); }
  bool is_taken_over(const wire::QueueOffsetsAnswer::Item& queue) const {
    return queue.is_taken_over && queue.copied_by == link_number();
  }
  bool has_groups_in(const std::string& topic) const {
    return topics.contains(topic) || promoted.contains(topic);
  }
  /// Whether an earlier round's position of this group or queue may still be copied.
  bool may_copy(const std::string& name, bool is_queue) const {
    const auto group = groups.find(name);
    return group != groups.end() && group->second.is_queue == is_queue &&
           !group->second.has_collision && !is_promoted(LinkSubject::group(name));
  }
  std::set<std::string> followed_groups() const {
    std::set<std::string> names;
    for (const auto& [name, digest] : positions) names.insert(name);
    return names;
  }
  std::vector<std::string> problems() const {
    std::vector<std::string> lines;
    for (const LinkObstacle& one : failures) add_link_line(lines, one.text);
    return lines;
  }
  Result<void> check_current() const {
    if (is_plan || is_current()) return {};
    return Error{Code::kStale, "the link has changed: retry"};
  }
  bool is_current() const {
    const LinkRow* now = find_link(context.catalog, link.name);
    return now != nullptr && *now == link;
  }
  /// A new link has none, although an earlier one of its name may have.
  const LinkProgress& progress() const {
    return progress_of_link(context.catalog, link.id.empty() ? link.id : link.name);
  }
  /// By name, so it no longer follows the source.
  bool is_promoted(const LinkSubject& subject) const {
    if (subject.kind == LinkSubject::Kind::kTopic) return progress().topics.contains(subject.name);
    return subject.kind == LinkSubject::Kind::kGroup && !link.id.empty() &&
           is_group_promoted(context.catalog, link, subject.name);
  }
  /// Like copy_of(), but also for a topic that was promoted by name.
  const CatalogTopic* target_of(const std::string& name) const {
    const CatalogTopic* topic = context.catalog.topic_named(name);
    return is_current() && is_link_target(context.catalog, topic, link) ? topic : nullptr;
  }
  /// Null unless the link still copies the topic.
  const CatalogTopic* copy_of(const std::string& name) const {
    const CatalogTopic* topic = context.catalog.topic_named(name);
    const bool is_copy = is_linked_by(topic, link) && !progress().topics.contains(name);
    return is_current() && is_copy ? topic : nullptr;
  }
};

}  // namespace strandlog::broker
