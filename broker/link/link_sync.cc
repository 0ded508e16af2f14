#include "broker/link/link_sync.h"

#include "broker/link/source_watch.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kLinkRoundMs = 5000, kEarlyLinkRoundMs = 1000;

}  // namespace

void LinkSync::tick() {
  const Time now = context_.turn.now;
  Conditions& conditions = context_.reporter.conditions();
  // A partition's own report says more, and a condition has only one cause.
  const auto own = context_.metrics.links.find(link_.name);
  const bool has_own_failure = own != context_.metrics.links.end() && own->second.failing > 0;
  if (!late_writes_.empty())
    conditions.raise(condition_kind("link-source-written"),
                     "has promoted link " + link_.name + ", but " + late_writes_.front());
  if (failing_since_ && now >= failing_since_->plus_ms(kLinkAlarmMs) && !has_own_failure) {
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
  if (link_.is_copying() ||
      (link_.state == LinkRow::State::kPromoted && age_ms < kWatchLateWritesMs))
    routine_.emplace(run_routine());
}

void LinkSync::add_to(wire::LinkStatus& status) const {
  for (const std::string& line : problems_) add_link_line(status.problems, line);
  for (const std::string& line : late_writes_) add_link_line(status.problems, line);
  add_findings(findings_, status);
  if (const std::optional<Time>& at = progress_.applied_at())
    status.progress_age_ms = (context_.turn.now.us - at->us) / 1000;
}

Async<> LinkSync::run_routine() {
  LinkLock held = lock();
  AWAIT_TRY(held.acquire(context_));
  SyncRound round{context_, client_, link_};
  if (link_.is_copying()) {
    AWAIT_TRY(run(round, 0));
  } else {  // a source that has been shut down is no fault
    AWAIT_ASSIGN(round.view, client_.describe(std::nullopt));
  }
  if (round.view) AWAIT_TRY(watch_late_writes(round));
  co_return {};
}

Async<> LinkSync::run(SyncRound& round, uint64_t verification) {
  auto following = follow(round, verification);
  const Result<void> followed = co_await following;
  CO_TRY(round.check_current());
  if (!followed.ok()) round.fail("source " + link_.source + ": " + followed.error().text);
  round.is_partial |= !followed.ok();
  if (!round.view) AWAIT_TRY(round.attempt(LinkSubject::group(), progress_.sweep(round)));

  if (round.view) {
    changes_.note(round);
    followed_groups_ = round.followed_groups();
  }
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
  if (round.is_current() && findings_ != progress_of_link(context_.catalog, link_.name).findings)
    AWAIT_TRY(round.change(transition::NoteFindings{findings_}));
  co_return {};
}

// The source's ends come last, so that a promotion sees every write during the round.
Async<> LinkSync::follow(SyncRound& round, uint64_t verification) {
  AWAIT_ASSIGN(round.view, client_.describe(std::nullopt));
  topics_.choose(round);
  SourceMoment moment{context_.turn.now, round.view};
  auto listing = client_.list_offsets(round.view, partitions_at_source(*round.view, round.topics),
                                      SourceClient::kEarliest);
  AWAIT_TRY(round.attempt("source " + link_.source, round.probe_state()));
  AWAIT_TRY(round.attempt("access", access_.follow(round, followed_groups_)));
  AWAIT_TRY(topics_.follow_topics(round));
  has_topics_ = true;
  auto starts = co_await listing;
  if (starts.error) round.check("log starts", Result<void>(*starts.error), LinkSubject::topic());
  moment.starts = std::move(starts.found);
  AWAIT_TRY(round.attempt("partitions",
                          TopicSync::follow_partitions(round, verification, moment.starts),
                          LinkSubject::topic()));
  AWAIT_TRY(progress_.read(round, moment));
  if (round.is_thorough) AWAIT_TRY(note_hidden_groups(round));
  AWAIT_TRY(access_.survey(round));
  AWAIT_TRY(round.attempt(LinkSubject::group(), progress_.sweep(round)));
  AWAIT_TRY(progress_.follow(round, std::move(moment)));
  co_return {};
}

Async<Promotion> LinkSync::prepare_promotion(wire::LinkRequest request) {
  SyncRound round{context_, client_, link_, false, true};
  AWAIT_TRY(run(round, request.verification));
  CO_ASSIGN(Promotion promotion, plan_promotion(round, request, changes_));
  for (const std::string& line : late_writes_) add_link_line(promotion.status.notes, line);
  add_findings(findings_, promotion.status);
  co_return promotion;
}

Async<> LinkSync::compare_with_source(wire::LinkStatus& status, bool ignores_groups) {
  SyncRound round{context_, client_, link_, true, true};
  auto describing = client_.describe(std::nullopt);
  const auto view = co_await describing;
  round.check("source " + link_.source, view);
  if (view.ok()) {
    round.view = *view;
    AWAIT_TRY(round.attempt("source " + link_.source, watch_late_writes(round)));
  }
  AWAIT_ASSIGN(const auto differences, find_unmigrated(round, ignores_groups));
  for (const std::string& line : differences) add_link_line(status.problems, line);
  for (const std::string& line : late_writes_) add_link_line(status.problems, line);
  for (const std::string& line : round.problems())
    add_link_line(status.notes, "not compared: " + line);
  status.verification.is_complete = round.failures.empty();
  co_return {};
}

Async<> LinkSync::watch_late_writes(SyncRound& round) {
  AWAIT_ASSIGN(late_writes_, find_late_writes(round));
  co_return {};
}

}  // namespace strandlog::broker
