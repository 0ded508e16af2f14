#include "broker/link/link_sync.h"

#include "base/quantity_text.h"
#include "broker/link/group_owners.h"
#include "broker/space/room.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kLinkRoundMs = 5000, kEarlyLinkRoundMs = 1000;
constexpr int64_t kWatchLateWritesMs = 7 * int64_t{86'400'000};

}  // namespace

void LinkSync::tick() {
  const Time now = context_.turn.now;
  Conditions& conditions = context_.reporter.conditions();
  // A partition's own report says more, and a condition has only one cause.
  const auto own = context_.metrics.links.find(link_.name);
  const bool has_own_failure = own != context_.metrics.links.end() && own->second.failing > 0;
  if (!link_.is_copying() && !problems_.empty()) {
    conditions.raise(condition_kind("link-source-written"),
                     "has promoted link " + link_.name + ", but " + problems_.front());
  } else if (failing_since_ && now >= failing_since_->plus_ms(kLinkAlarmMs) && !has_own_failure) {
    conditions.raise(condition_kind("link-failing"),
                     "cannot follow the source of link " + link_.name + ": " + problems_.front());
  }
  if (link_.is_copying() && !findings_.gaps.empty())
    conditions.raise(
        condition_kind("link-incomplete"),
        "does not follow all of the source of link " + link_.name + ": " + findings_.gaps.front());
  if (now < next_round_ || (routine_ && !routine_->is_done())) return;
  const int64_t age_ms = context_.turn.wall_ms - link_.since_ms;
  next_round_ = now.plus_ms(age_ms < kLinkRoundMs ? kEarlyLinkRoundMs : kLinkRoundMs);
  if (link_.is_copying()) routine_.emplace(run_routine());
  if (link_.state == LinkRow::State::kPromoted && age_ms < kWatchLateWritesMs)
    routine_.emplace(watch_late_writes());
}

void LinkSync::add_to(wire::LinkStatus& status) const {
  for (const std::string& line : problems_) add_link_line(status.problems, line);
  add_findings(findings_, status);
}

Async<> LinkSync::run_routine() {
  SyncRound round{context_, client_, link_};
  AWAIT_TRY(run(round, 0));
  co_return {};
}

Async<> LinkSync::run(SyncRound& round, uint64_t verification) {
  LinkLock lock(is_locked_);
  AWAIT_TRY(lock.acquire(context_));
  auto following = follow(round, verification);
  const Result<void> followed = co_await following;
  CO_TRY(round.check_current());
  if (!followed.ok()) round.fail("source " + link_.source + ": " + followed.error().text);
  round.is_partial |= !followed.ok();
  if (!round.view) AWAIT_TRY(round.attempt(LinkSubject::group(), groups_.sweep(round)));

  if (round.view) note_changes(round);
  problems_ = round.problems();
  failing_since_ =
      problems_.empty() ? std::nullopt : std::optional(failing_since_.value_or(context_.turn.now));
  AWAIT_TRY(keep_findings(round));
  co_return {};
}

// A failover needs them when the source is gone, perhaps on another controller.
Async<> LinkSync::keep_findings(SyncRound& round) {
  LinkFindings found = round.findings;
  found.groups = round.positions.size();
  if (round.is_partial) {
    LinkFindings both = findings_;
    for (const std::string& line : found.gaps) add_link_line(both.gaps, line);
    for (const std::string& line : found.notes) add_link_line(both.notes, line);
    both.groups = std::max(both.groups, found.groups);
    found = std::move(both);
  }
  findings_ = std::move(found);
  if (stores_link_owners(context_.catalog) && round.is_current() &&
      findings_ != progress_of_link(context_.catalog, link_.name).findings)
    AWAIT_TRY(context_.call(plan_link_findings(link_.name, findings_)));
  co_return {};
}

// The source's ends come last, so that a promotion sees every write during the round.
Async<> LinkSync::follow(SyncRound& round, uint64_t verification) {
  AWAIT_ASSIGN(round.view, client_.describe(std::nullopt));
  topics_.choose(round);
  AWAIT_TRY(round.attempt("source " + link_.source, round.probe_state()));
  std::set<std::string> groups;
  for (const auto& [name, digest] : positions_) groups.insert(name);
  AWAIT_TRY(round.attempt("access", access_.follow(round, std::move(groups))));
  AWAIT_TRY(topics_.follow_topics(round));
  has_topics_ = true;
  AWAIT_TRY(round.attempt("queues", queues_.capture(round), LinkSubject::group()));
  AWAIT_TRY(round.attempt("log starts", TopicSync::follow_partitions(round, verification),
                          LinkSubject::topic()));
  AWAIT_TRY(round.attempt(LinkSubject::group(), groups_.follow(round)));
  if (round.is_thorough) AWAIT_TRY(note_hidden_groups(round));
  AWAIT_TRY(access_.survey(round));
  AWAIT_TRY(round.attempt(LinkSubject::group(), groups_.sweep(round)));
  auto listing = client_.list_offsets(round.view, partitions_at_source(*round.view, round.topics),
                                      SourceClient::kLatest);
  auto ends = co_await listing;
  round.source_ends = std::move(ends.found);
  if (ends.error)
    round.check("source " + link_.source, Result<void>(*ends.error), LinkSubject::topic());
  AWAIT_TRY(round.attempt("queues", queues_.follow(round), LinkSubject::group()));
  AWAIT_TRY(round.attempt(LinkSubject::group(), store_group_owners(round)));
  co_return {};
}

void LinkSync::note_changes(const SyncRound& round) {
  if (round.source_ends == source_ends_ && round.positions == positions_) return;
  changed_at_ = context_.turn.now;
  for (const auto& [group, digest] : round.positions) {
    if (positions_.contains(group) && positions_.at(group) != digest)
      change_ = "group " + group + " has just committed at the source: stop its consumers";
  }
  for (const auto& [partition, end] : round.source_ends) {
    if (source_ends_.contains(partition) && source_ends_.at(partition) != end)
      change_ = "topic " + partition.topic + " was just written at the source: stop its producers";
  }
  source_ends_ = round.source_ends;
  positions_ = round.positions;
}

PromotionFacts LinkSync::promotion_facts(const SyncRound& round,
                                         const wire::LinkRequest& request) const {
  const Catalog& catalog = context_.catalog;
  PromotionFacts facts{
      .partitions_at_source = round.source_ends.size(),
      .linked_partitions = linked_partitions(catalog, link_).size(),
      .has_failed_step = !round.failures.empty(),
      .is_source_quiet = context_.turn.now >= changed_at_.plus_ms(request.quiet_ms),
      .has_doubtful_groups = !round.doubts.empty() && !request.ignores_groups,
      .wants_verification = request.verification != 0};
  for (const auto& [id, broker] : catalog.brokers()) {
    const wire::SpaceReport* space = context_.health.space(id);
    if (space && space->used > capacity_of(*space)) facts.over_budget.push_back(id);
  }
  for (const wire::CopyReport& report : round.reports) {
    const CatalogTopic* topic = catalog.topic(report.where.topic);
    if (topic == nullptr) continue;
    const auto end = round.source_ends.find(source_partition(catalog, report.where));
    facts.partitions.push_back(
        {report, end == round.source_ends.end() ? std::nullopt : std::optional(end->second),
         CopyState::of(*topic).is_unverified});
  }
  return facts;
}

void LinkSync::explain(const PromotionBlocker& blocker, const PromotionFacts& facts,
                       const SyncRound& round, wire::LinkStatus& status) const {
  using enum PromotionBlocker::Reason;
  const auto add = [&](const std::string& line) { add_link_line(status.waits, line); };
  const auto report = [&] { return facts.partitions.at(blocker.subject).report; };
  const auto name = [&] { return source_partition(context_.catalog, report().where); };
  switch (blocker.reason) {
    case kFailedStep:
    case kCopyProblem:
    case kUnverified:
      return;  // the status has these lines already
    case kSourceChanging:
      return add(change_);
    case kDoubtfulGroups:
      for (const LinkObstacle& doubt : round.doubts) add(doubt.text + ", or add --ignore-groups");
      return;
    case kOverBudget:
      return add(
          name_of(facts.over_budget.at(blocker.subject)) +
          " is above its disk.budget, which would delete records of the promoted topics: raise it");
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

Async<LinkSync::Readiness> LinkSync::prepare_promotion(wire::LinkRequest request) {
  SyncRound round{context_, client_, link_, false, true};
  AWAIT_TRY(run(round, request.verification));
  for (const auto& [name, group] : round.groups) {
    if (group.has_members && !group.topics.empty())
      round.doubt_group(name, "group " + name + " has members at the source: stop them");
    if (group.is_behind) round.doubt_group(name, "queue " + name + " is behind the source");
    if (group.owner == GroupOwner::kBoth) round.doubt_group(name, group.conflict);
  }
  const PromotionFacts facts = promotion_facts(round, request);
  Readiness ready{
      summarize_link(context_.catalog, link_, round.reports), promotion_blockers(facts), {}};
  wire::LinkStatus& status = ready.status;
  add_to(status);
  for (const std::string& problem : status.problems) add_link_line(status.waits, problem);
  for (const PromotionBlocker& blocker : ready.blockers) explain(blocker, facts, round, status);
  for (const PromotionFacts::Partition& one : facts.partitions) {
    const wire::CopyReport& report = one.report;
    ready.ends[report.where.topic] += static_cast<uint64_t>(report.end);
    if (report.expiring > 0)
      add_link_line(status.notes, "within a day of the promotion, retention deletes the oldest " +
                                      counted(report.expiring, "offset") + " of " +
                                      source_partition(context_.catalog, report.where).text());
  }
  co_return ready;
}

// A source that has been shut down is no fault. After a reversal, it grows as a copy.
Async<> LinkSync::watch_late_writes() {
  AWAIT_ASSIGN(const SharedView view, client_.describe(std::nullopt));
  const auto promoted = progress_of_link(context_.catalog, link_.name).ends;
  std::set<std::string> names;
  std::map<std::string, int64_t> late;
  for (const auto& [id, topic] : context_.catalog.topics()) {
    const auto sum = promoted.find(id);
    if (sum == promoted.end()) continue;
    names.insert(topic.name);
    late[topic.name] = -static_cast<int64_t>(sum->second);
  }
  // If a promoted topic was deleted here, its original would look like a new topic.
  const bool has_all = names.size() == promoted.size();
  for (const auto& [name, topic] : view->topics) {
    if (has_all && link_selects(link_, name, topic)) names.insert(name);
  }
  auto listing =
      client_.list_offsets(view, partitions_at_source(*view, names), SourceClient::kLatest);
  const auto ends = co_await listing;
  std::set<std::string> written;
  for (const auto& [partition, end] : ends.found) {
    if (names.contains(partition.topic) &&
        (late[partition.topic] += static_cast<int64_t>(end.value)) > 0)
      written.insert(partition.topic);
  }
  AWAIT_ASSIGN(const auto configs,
               describe_source_topics(client_, {written.begin(), written.end()}));
  if (!ends.error || !written.empty()) problems_.clear();
  for (const auto& [name, topic] : configs) {
    if (config_at_source(topic, kLinkId).empty())
      add_link_line(problems_,
                    "topic " + name + " has grown by " +
                        counted(static_cast<size_t>(late[name]), "offset") +
                        " at the source since the promotion: a producer still writes there");
  }
  co_return {};
}

}  // namespace strandlog::broker
