#include "broker/backup/groups_recovery.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

using GroupsPart = wire::GroupsPage::Part;

Async<> write_page(BackupContext& context, wire::TopicPartition where, wire::GroupsPage page) {
  wire::BackupStepRequest request{wire::BackupStepRequest::Step::kWriteGroups};
  request.items.push_back({.where = where, .groups = std::move(page)});
  AWAIT_TRY(ask_leader(context, std::move(request)));
  co_return {};
}

Async<> write_commits(BackupContext& context, wire::TopicPartition where,
                      std::vector<wire::groups::Commit> commits) {
  constexpr size_t kPageBytes = 256u << 10, kItemBytes = 400;
  wire::GroupsPage page;
  size_t bytes = 0;
  for (size_t i = 0; i < commits.size(); ++i) {
    for (const wire::CommittedOffset& item : commits[i].items)
      bytes += kItemBytes + item.metadata.size();
    page.offsets.push_back(std::move(commits[i]));
    if (bytes < kPageBytes && i + 1 < commits.size()) continue;
    AWAIT_TRY(write_page(context, where, page));
    page.offsets.clear();
    bytes = 0;
  }
  co_return {};
}

// A coordinator sends markers only after its decision is committed, so any replica's is evidence.
Async<bool> has_committed(BackupContext& context, const wire::TransactionState& state) {
  std::map<wire::TopicPartition, wire::SurveyQuestion> questions;
  for (const wire::TopicPartition& where : state.partitions) {
    if (const CatalogPartition* partition = context.catalog.stored_partition(where))
      questions[where] = {
          .group = partition->group, .producer = state.producer, .serial = state.serial};
  }
  AWAIT_ASSIGN(const auto logs, survey_brokers(context, context.catalog, std::move(questions)));
  bool has_marker = false;
  for (const auto& [where, log] : logs) has_marker |= log.replica && log.replica->has_commit;
  co_return has_marker;
}

Async<> commit_on_evidence(BackupContext& context, wire::TopicPartition where) {
  AWAIT_ASSIGN(const wire::GroupsPage all,
               read_all_groups(context, where, GroupsPart::kTransactions));
  for (const wire::TransactionState& state : all.transactions) {
    if (state.phase != wire::TransactionPhase::kOngoing) continue;
    AWAIT_ASSIGN(const bool commits, has_committed(context, state));
    if (!commits) continue;
    wire::GroupsPage page;
    page.transactions.emplace_back(state).phase = wire::TransactionPhase::kPrepareCommit;
    AWAIT_TRY(write_page(context, where, std::move(page)));
  }
  co_return {};
}

Async<bool> take_newer_offsets(BackupContext& context, wire::TopicPartition where,
                               const RecoveryPoint& point) {
  const CatalogPartition partition = *context.catalog.partition(where);
  SurvivingOffsets survivor{
      where.partition,
      static_cast<uint32_t>(context.catalog.topic(where.topic)->partitions.size())};
  survivor.began_ms = partition.recovery.began_ms;
  wire::BackupStepRequest request{wire::BackupStepRequest::Step::kSurvey};
  request.items.push_back(
      {.where = where, .question = point.question_for(partition, where.partition)});
  AWAIT_ASSIGN(const wire::BackupItem log, ask_leader(context, std::move(request)));
  if (!log.survey || !log.survey->leads)
    co_return Error{Code::kNoLeader, "a coordinator has changed"};
  survivor.newer = point.newer_offsets(partition, where.partition, log.survey);
  if (survivor.newer == SurvivingOffsets::Newer::kSurvivor) co_return false;
  AWAIT_ASSIGN(survivor.offsets, read_all_offsets(context, where));
  auto commits = plan_offset_changes(recovered_offsets(point.image, context.catalog, survivor),
                                     survivor.offsets);
  const bool has_changes = !commits.empty();
  AWAIT_TRY(write_commits(context, where, std::move(commits)));
  co_return has_changes;
}

}  // namespace

Async<bool> recover_groups(BackupContext& context, wire::TopicPartition where, SharedPoint point) {
  bool has_changes = false;
  if (point) {
    AWAIT_ASSIGN(has_changes, take_newer_offsets(context, where, *point));
  }
  AWAIT_TRY(commit_on_evidence(context, where));
  co_return has_changes;
}

std::optional<wire::WriteMarkersRequest> marker_for_orphan(wire::WriteMarkersRequest pending,
                                                           const wire::TransactionState* state) {
  if (state == nullptr || state->serial != pending.serial) return pending;
  const bool lists_group = std::ranges::count(state->groups, pending.group) > 0;
  if (state->is_active() && lists_group) return std::nullopt;
  pending.commits = state->phase == wire::TransactionPhase::kPrepareCommit ||
                    state->phase == wire::TransactionPhase::kCompleteCommit;
  return pending;
}

// The offsets are read first. A live transaction that has sent some is then either still active, or
// has ended them with its own marker, after which a second one changes nothing.
Async<> settle_pending_offsets(BackupContext& context) {
  const CatalogTopic groups = *context.catalog.topic_named(wire::kGroupsTopic);
  std::vector<std::pair<wire::TopicPartition, wire::WriteMarkersRequest>> pending;
  for (uint32_t i = 0; i < groups.partitions.size(); ++i) {
    const wire::TopicPartition where{groups.id, i};
    AWAIT_ASSIGN(const wire::GroupsPage all,
                 read_all_groups(context, where, GroupsPart::kPendingOffsets));
    for (const wire::WriteMarkersRequest& marker : all.markers) pending.emplace_back(where, marker);
  }
  std::map<int64_t, wire::TransactionState> states;
  for (uint32_t i = 0; i < groups.partitions.size() && !pending.empty(); ++i) {
    const wire::TopicPartition where{groups.id, i};
    AWAIT_ASSIGN(const wire::GroupsPage all,
                 read_all_groups(context, where, GroupsPart::kTransactions));
    for (const wire::TransactionState& state : all.transactions) states[state.producer] = state;
  }
  for (const auto& one : pending) {
    const auto state = states.find(one.second.producer);
    const auto marker =
        marker_for_orphan(one.second, state == states.end() ? nullptr : &state->second);
    if (!marker) continue;
    wire::GroupsPage page;
    page.markers.push_back(*marker);
    AWAIT_TRY(write_page(context, one.first, std::move(page)));
  }
  co_return {};
}

}  // namespace strandlog::broker
