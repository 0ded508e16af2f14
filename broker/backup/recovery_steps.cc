#include "broker/backup/recovery_steps.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

constexpr size_t kGroupsPageBytes = 256u << 10, kPageItemBytes = 100;
constexpr int64_t kWriteGroupsMs = 4000;

// The table forgets an abort with its records, so a trimmed transaction is no evidence.
bool has_commit_marker(const store::ReplicaState& log, int64_t producer, uint64_t serial) {
  const store::TransactionTable& table = log.producers.transactions();
  const auto* ended = table.last_ended(producer);
  if (ended == nullptr || ended->serial != serial || ended->first_index <= log.start.index)
    return false;
  return std::ranges::count(table.aborted_in(ended->first_offset, ended->marker_offset.plus(1)),
                            ended->marker_index,
                            &store::TransactionTable::Transaction::marker_index) == 0;
}

/// Retention has run for this log after that time.
int64_t checked_ms_of(const BackupContext& context, const Replica& replica, int64_t began_ms) {
  const int64_t margin_ms = 2 * context.config.retention_check_ms;
  const int64_t stopped_ms = began_ms == 0 ? context.turn.wall_ms : began_ms;
  if (replica.own_loss_marker != Index{})
    return std::min(stopped_ms, replica.appended_before_loss_ms) - margin_ms;
  if (replica.leads()) return stopped_ms - margin_ms;
  return std::min(stopped_ms, replica.stored->last_append_time_ms) - margin_ms;
}

// Retention never deletes a part of a segment, so the first one is no excess.
void add_retention_facts(const BackupContext& context, const Replica& replica,
                         wire::ReplicaSurvey& survey) {
  const store::ReplicaState& log = *replica.stored;
  for (const store::LogPiece& piece : context.store.pieces(replica.spec.uid)) {
    if (piece.end.next_offset <= log.start.offset) continue;
    if (survey.oldest_ms == 0) {
      survey.oldest_ms = piece.end.append_time_ms;
    } else if (piece.end.append_time_ms <= survey.checked_ms) {
      survey.checked_bytes += piece.bytes;
    }
  }
  if (!log.start.has_remote()) return;
  survey.checked_bytes = 0;  // the local limit of a tiered log says nothing about the whole
  for (const store::RemoteNode& node : log.start.remote->nodes) {
    if (node.end.offset <= survey.start) continue;
    survey.bytes += node.end.bytes - node.begin.bytes;
    if (survey.oldest_ms == 0 || node.appended_ms < survey.oldest_ms)
      survey.oldest_ms = node.appended_ms;
  }
}

void read_offsets_page(const GroupTable& table, wire::GroupsPage& page) {
  size_t bytes = 0;
  for (auto at = table.groups().lower_bound(page.after); at != table.groups().end(); ++at) {
    if (std::exchange(page.after, at->first) != at->first) page.skip = 0;
    const std::vector<wire::CommittedOffset> offsets = table.offsets_of(at->first);
    page.offsets.push_back({.group = at->first, .member = {}, .items = {}});
    for (bytes += kPageItemBytes + at->first.size(); page.skip < offsets.size(); ++page.skip) {
      if (bytes >= kGroupsPageBytes) break;
      bytes += kPageItemBytes + offsets[page.skip].metadata.size();
      page.offsets.back().items.push_back(offsets[page.skip]);
    }
    page.has_more = bytes >= kGroupsPageBytes;
    if (page.has_more) return;
  }
}

void read_transactions_page(const GroupTable& table, wire::GroupsPage& page) {
  const auto& all = table.transactions().all();
  size_t bytes = 0;
  for (auto at = all.lower_bound(page.after); at != all.end(); ++at) {
    page.after = at->first;
    page.has_more = bytes >= kGroupsPageBytes;
    if (page.has_more) return;
    const wire::TransactionState& state = page.transactions.emplace_back(at->second);
    bytes += state.id.size() + kPageItemBytes * (1 + state.partitions.size() + state.groups.size());
  }
}

void read_pending_page(const GroupTable& table, wire::GroupsPage& page) {
  constexpr size_t kMarkersPerPage = 2000;
  page.markers = table.transactions().aborts_of_pending_offsets();
  std::erase_if(page.markers, [&](const auto& one) { return one.group < page.after; });
  // A page ends between two groups.
  for (size_t i = kMarkersPerPage; i < page.markers.size(); ++i) {
    if (page.markers[i].group == page.markers[i - 1].group) continue;
    page.after = page.markers[i].group;
    page.has_more = true;
    page.markers.resize(i);
  }
}

// Without a controller, this broker's catalog may not know the partition.
Replica* groups_replica(BackupContext& context, const wire::BackupItem& item) {
  const CatalogPartition* partition = context.catalog.partition(item.where);
  if (!item.question && partition == nullptr) return nullptr;
  Replica* replica =
      context.replicas.fullest(item.question ? item.question->group : partition->group);
  const bool is_usable = replica != nullptr && replica->spec.topic_name == wire::kGroupsTopic &&
                         replica->group != nullptr && !replica->stored->fault;
  return is_usable ? replica : nullptr;
}

Error groups_unavailable() { return {Code::kNoLeader, "this broker cannot read those groups now"}; }

}  // namespace

Term term_in(const store::ReplicaState& log, Index index) {
  const auto after = std::ranges::upper_bound(log.terms, index, {}, &store::TermStart::first);
  return after == log.terms.begin() ? log.start.term : std::prev(after)->term;
}

bool has_entry_of(const store::ReplicaState& log, const LogEnd& entry) {
  return entry.last <= log.start.index ||
         (entry.last <= log.last && term_in(log, entry.last) == entry.term);
}

void survey_replica(const BackupContext& context, wire::BackupItem& item) {
  const auto question = std::exchange(item.question, std::nullopt);
  const Replica* replica = question ? context.replicas.fullest(question->group) : nullptr;
  if (question && item.where == kCatalogPartition && offers_catalog_tables(context)) {
    const bool is_voter = replica != nullptr && replica->group != nullptr &&
                          !replica->stored->fault &&
                          replica->group->membership().is_voter(replica->spec.uid);
    item.survey = {
        .is_voter = is_voter, .term = context.catalog.term(), .last = context.catalog.applied()};
    return;
  }
  if (replica == nullptr || replica->group == nullptr || replica->stored->fault) return;
  const store::ReplicaState& log = *replica->stored;
  const auto& queue_entries = log.queue_entries.list;
  item.survey = {
      .is_voter = replica->group->membership().is_voter(replica->spec.uid),
      .leads = replica->leads(),
      .has_entry = has_entry_of(log, {question->term, question->index}),
      .has_commit = has_commit_marker(log, question->producer, question->serial),
      .term = log.end().term,
      .last = log.last,
      .start = context.replicas.log_start(*replica),
      .end = log.next_offset,
      .last_queue_entry = queue_entries.empty() ? Index{} : queue_entries.back().index,
      .open_transactions = static_cast<uint32_t>(log.producers.transactions().open().size()),
      .bytes = log.bytes,
      .newest_ms = log.last_append_time_ms,
      .checked_ms = checked_ms_of(context, *replica, question->began_ms),
      .compacted_bytes = log.prefix ? log.prefix->bytes() : 0};
  add_retention_facts(context, *replica, *item.survey);
}

Async<> read_groups(BackupContext& context, CoordinatorLogs& logs, bool must_lead,
                    std::shared_ptr<const GroupsPreview>& preview, wire::BackupItem& item) {
  Replica* replica = groups_replica(context, item);
  if (replica == nullptr) co_return groups_unavailable();
  const auto led = logs.led_in_recovery(*replica);
  if (!led && must_lead) co_return groups_unavailable();
  if (!led && (!preview || preview->uid != replica->spec.uid || !item.groups)) {
    AWAIT_ASSIGN(preview, preview_groups(context, logs, *replica));
  }
  const GroupTable& table = led ? led->log->table() : preview->table;
  wire::GroupsPage page;
  if (item.groups) page = {item.groups->after, item.groups->skip};
  if (item.number == static_cast<uint64_t>(wire::GroupsPage::Part::kOffsets)) {
    read_offsets_page(table, page);
  } else if (item.number == static_cast<uint64_t>(wire::GroupsPage::Part::kTransactions)) {
    read_transactions_page(table, page);
  } else {
    read_pending_page(table, page);
  }
  if (table.staged().error()) co_return groups_unavailable();  // offsets are missing
  if (!page.has_more) preview.reset();
  item.groups = std::move(page);
  co_return {};
}

Async<> write_groups(BackupContext& context, CoordinatorLogs& logs, wire::BackupItem& item) {
  Replica* replica = groups_replica(context, item);
  const auto log = replica != nullptr ? logs.led_in_recovery(*replica) : std::nullopt;
  if (!log || !item.groups) co_return groups_unavailable();
  const wire::GroupsPage page = *std::exchange(item.groups, std::nullopt);
  // A late request must not undo what clients have done since.
  const CatalogPartition* partition = context.catalog.partition(item.where);
  if ((!page.offsets.empty() || !page.transactions.empty()) &&
      (partition == nullptr || !partition->awaits_recovery()))
    co_return Error{Code::kStale, "the recovery of these groups has ended"};
  std::vector<wire::groups::Command> commands;
  commands.insert(commands.end(), page.offsets.begin(), page.offsets.end());
  commands.insert(commands.end(), page.transactions.begin(), page.transactions.end());
  commands.insert(commands.end(), page.markers.begin(), page.markers.end());
  const auto results = std::make_shared<std::vector<bool>>();
  for (const wire::groups::Command& command : commands)
    CO_TRY(
        logs.append(*log, command, [results](bool is_applied) { results->push_back(is_applied); }));
  AWAIT_TRY(context.until([&] { return results->size() == commands.size(); },
                          context.turn.now.plus_ms(kWriteGroupsMs)));
  if (std::ranges::count(*results, false) > 0) co_return groups_unavailable();
  co_return {};
}

}  // namespace strandlog::broker
