#include "broker/link/progress_sync.h"

#include "broker/link/group_owners.h"
#include "broker/link/log_starts.h"
#include "broker/link/topic_sync.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kAwaitRecordsMs = 300, kLongWaitMs = 60'000;

/// A consumer may have written to a topic or partition that the source has created meanwhile.
Result<void> check_has_all_ends(const SyncRound& round, const SourceView& now) {
  for (const auto& [name, topic] : now.topics) {
    const auto known = round.view->topics.find(name);
    const bool is_unchanged = known != round.view->topics.end() && known->second.id == topic.id &&
                              known->second.partitions.size() == topic.partitions.size();
    if (!is_unchanged && !round.is_promoted(LinkSubject::topic(name)) &&
        (round.topics.contains(name) || link_selects(round.link, name, topic)))
      return Error{Code::kBusy, "topic " + name + " has just changed at the source"};
  }
  return {};
}

/// Sets the round's `source_ends`. False if the moment lacks any.
Async<bool> read_ends(SyncRound& round, SourceMoment& moment) {
  auto listing = round.client.list_offsets(
      round.view, partitions_at_source(*round.view, round.topics), SourceClient::kLatest);
  auto describing = round.client.describe(std::nullopt);
  auto ends = co_await listing;
  const Result<SharedView> view = co_await describing;
  moment.ends = round.source_ends = std::move(ends.found);
  const std::string source = "source " + round.link.source;
  if (ends.error) round.check(source, Result<void>(*ends.error), LinkSubject::topic());
  const Result<void> complete = view.ok() ? check_has_all_ends(round, **view) : view.error();
  if (round.is_thorough) round.check(source, complete, LinkSubject::topic());
  co_return !ends.error && complete.ok();
}

Async<> refresh_copied_ends(SyncRound& round) {
  const Catalog& catalog = round.context.catalog;
  AWAIT_TRY(round.context.pause(kAwaitRecordsMs));
  auto asking = round.context.ask_leaders({.partitions = linked_partitions(catalog, round.link)});
  const std::vector<wire::CopyReport> reports = co_await asking;
  round.take_ends(reports);
  co_return {};
}

// A topic that has left the cut keeps all that it has.
std::optional<wire::LinkCut> cut_for_copies(const SyncRound& round, const SourceMoment& moment) {
  if (!moment.cut) return std::nullopt;
  wire::LinkCut cut;
  for (const auto& [where, end] : round.unsettled) {
    if (round.context.catalog.topic(where.topic) == nullptr) continue;
    const SourcePartition name = source_partition(round.context.catalog, where);
    if (const auto found = moment.cut->find(name); !round.topics.contains(name.topic)) {
      cut.partitions.push_back({where, end});
    } else if (found != moment.cut->end()) {
      cut.partitions.push_back({where, found->second.end, found->second.open});
    }
  }
  return cut;
}

Async<> commit_transactions(SyncRound& round, std::optional<wire::LinkCut> cut) {
  if (cut != round.progress().cut) AWAIT_TRY(round.change(transition::SetCut{std::move(cut)}));
  wire::LinkStepRequest request{wire::LinkStepRequest::Step::kSettle};
  for (const auto& [where, end] : round.unsettled) request.partitions.push_back(where);
  auto asking = round.context.ask_leaders(std::move(request));
  (void)co_await asking;  // the next round, or the link's end, repeats it
  co_return {};
}

bool is_on_crowded_disk(const LinkContext& context, const wire::TopicPartition& where) {
  const CatalogPartition* partition = context.catalog.partition(where);
  return partition != nullptr && std::ranges::any_of(partition->replicas, [&](const auto& one) {
           return context.health.is_crowded(one.broker);
         });
}

// A copy that has no room never reaches the moment that would make room. Log starts free it, and so
// do tiering and compaction, which open transactions hold back.
Async<> free_crowded_disks(SyncRound& round, SourceOffsets starts) {
  std::erase_if(starts, [&](const auto& one) {
    const CatalogTopic* copy = round.copy_of(one.first.topic);
    return copy == nullptr || one.second == Offset{} ||
           !is_on_crowded_disk(round.context, {copy->id, static_cast<uint32_t>(one.first.index)});
  });
  if (!starts.empty())
    round.gap("a disk is crowded, so topic " + starts.begin()->first.topic +
              " deletes what the source has deleted, although its results may not be copied yet");
  AWAIT_TRY(follow_source_starts(round, starts));
  if (std::ranges::any_of(round.unsettled, [&](const auto& one) {
        return is_on_crowded_disk(round.context, one.first);
      }))
    AWAIT_TRY(commit_transactions(round, std::nullopt));
  co_return {};
}

}  // namespace

Async<> ProgressSync::read(SyncRound& round, SourceMoment& moment) {
  AWAIT_TRY(round.attempt("queues", WholeQueues::capture(round, moment), LinkSubject::group()));
  AWAIT_ASSIGN(moment.groups, GroupSync::read(round));
  if (round.serves_cuts && !round.is_plan)
    AWAIT_TRY(round.attempt("transactions", read_source_cut(round, moment.cut, moment.groups),
                            LinkSubject::group()));
  if (!round.serves_cuts && round.serves_state && !round.topics.empty())
    round.note("a failover can split transactions, because the source offers no consistent cut");
  auto listing = groups_.list(round, moment.groups);
  const Result<void> listed = co_await listing;
  round.check(LinkSubject::group(), listed);
  has_coordinators_ = listed.ok();
  if (moment.queues) queues_.list(round, *moment.queues);
  AWAIT_TRY(note_collisions(round));
  co_return {};
}

Async<> ProgressSync::follow(SyncRound& round, SourceMoment moment) {
  AWAIT_ASSIGN(const bool has_ends, read_ends(round, moment));
  if (moment.queues)
    AWAIT_TRY(round.attempt("queues", follow_queue_deletions(round, moment.queues->state),
                            LinkSubject::group()));
  SourceOffsets starts = moment.starts;
  std::optional<SourceMoment> fresh, reached;
  if (has_ends && round.serves_state && round.serves_cuts == moment.cut.has_value())
    fresh = std::move(moment);
  const bool is_awaited = !round.positions.empty() || !round.unsettled.empty();
  if (fresh && is_awaited && HeldMoment::first_behind(*fresh, round.topics, round.copied_ends))
    AWAIT_TRY(refresh_copied_ends(round));
  if (round.waiting_topics.empty() && has_coordinators_)
    reached = held_.advance(std::move(fresh), round.topics, round.copied_ends);

  if (reached) {
    AWAIT_TRY(round.attempt(LinkSubject::group(), apply(round, *reached)));
  } else {
    note_waiting(round);
    AWAIT_TRY(round.attempt("log starts", free_crowded_disks(round, std::move(starts)),
                            LinkSubject::topic()));
  }
  if (round.serves_cuts && (cuts_since_ || !round.progress().cut))
    round.note("a failover can still split the transactions that were copied last");
  groups_.settle(round);
  queues_.settle(round);
  AWAIT_TRY(round.attempt(LinkSubject::group(), store_group_owners(round)));
  co_return {};
}

// The results come first. If the controller changes in between, a consumer repeats its input.
Async<> ProgressSync::apply(SyncRound& round, const SourceMoment& moment) {
  CHECK(!HeldMoment::first_behind(moment, round.topics, round.copied_ends));
  LinkLock applying = lock();
  AWAIT_TRY(applying.acquire(round.context));
  groups_.settle(round);
  queues_.settle(round);
  AWAIT_TRY(store_followed_queues(round));
  const bool had_cuts = round.progress().cut.has_value();
  AWAIT_TRY(commit_transactions(round, cut_for_copies(round, moment)));
  if (cuts_since_ < moment.read_at) cuts_since_.reset();
  if (moment.cut && !had_cuts) cuts_since_ = round.context.turn.now;

  const size_t failures = round.failures.size();
  AWAIT_TRY(round.attempt(LinkSubject::group(), groups_.apply(round, moment.groups)));
  if (moment.cut && round.failures.size() > failures)
    round.note(
        "the newest transactions lack their offsets here, so a failover repeats their input");
  if (moment.queues)
    AWAIT_TRY(round.attempt("queues", queues_.apply(round, *moment.queues), LinkSubject::group()));
  applied_at_ = moment.read_at;
  // A worker may just have taken a queue over.
  groups_.settle(round);
  queues_.settle(round);
  AWAIT_TRY(store_followed_queues(round));
  AWAIT_TRY(round.attempt("log starts", follow_source_starts(round, moment.starts),
                          LinkSubject::topic()));
  co_return {};
}

// The first copy of a large topic takes long, and that is no fault.
void ProgressSync::note_waiting(SyncRound& round) const {
  const std::optional<SourceMoment>& held = held_.waiting();
  if (!held || (round.positions.empty() && round.unsettled.empty())) return;
  const auto behind = HeldMoment::first_behind(*held, round.topics, round.copied_ends);
  if (!behind) return;
  const bool is_open = std::ranges::any_of(round.reports, [&](const wire::CopyReport& one) {
    return one.unstable > 0 && round.context.catalog.topic(one.where.topic) != nullptr &&
           source_partition(round.context.catalog, one.where) == *behind;
  });
  const std::string line =
      "offsets, jobs and transactions follow only once topic " + behind->topic +
      (is_open ? " has the records behind an open transaction of the source" : " has caught up");
  const bool is_late = round.context.turn.now >= held->read_at.plus_ms(kLongWaitMs);
  if ((is_late && (applied_at_ || is_open)) ||
      std::ranges::count(round.progress().findings.gaps, line) > 0)
    return round.gap(line);
  if (!applied_at_ || round.context.turn.now >= held->read_at.plus_ms(kLinkAlarmMs))
    round.note(line);
}

}  // namespace strandlog::broker
