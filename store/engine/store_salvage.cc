// ShardStore: what a start has found in a corrupt journal, and the files that help it next time.
#include <algorithm>

#include "base/log.h"
#include "store/engine/remnants.h"
#include "store/engine/shard_store.h"
#include "store/journal/side_file.h"

namespace strandlog::store {

// It is mended, or its replica made anew, before somebody needs what is damaged here.
void ShardStore::tell_of_rot() {
  for (const auto& [uid, log] : table_.logs) {
    if (!log.in_service()) continue;
    for (Index index : log.damaged()) {
      const EntryRef& entry = log.entry(index);
      events_.push_back(
          EntriesDamaged{uid,
                         {index, index.plus(1), entry.base.plus(entry.records)},
                         "entry " + std::to_string(index.value) + " is corrupt in the journal"});
    }
  }
}

// In the first round of this start: the next one must not take what comes now for what was lost.
// The vote as well, of which the round may be lost.
void ShardStore::tell_of_cuts() {
  for (auto& [uid, log] : table_.logs) {
    const ReplicaState& state = log.state();
    if (!log.in_service() || !state.is_short()) continue;
    log.cut_in = gathering();
    draft_.touch(log, gathering());
    draft_.add({.kind = ItemKind::kTruncation,
                .uid = uid,
                .first = state.last.plus(1),
                .last = state.had.last,
                .term = state.had.term});
    draft_.set_hard_state(
        {.kind = ItemKind::kHardState, .uid = uid, .term = state.term, .vote = state.vote});
  }
}

// The next start then needs no search, and a checkpoint lists those segments.
void ShardStore::journal_rescued_entries(Uid uid, Index after) {
  if (!table_.find(uid)->in_service()) return;
  const ReplicaLog& log = touch(uid);
  const ReplicaState& state = log.state();
  LOG(kInfo, "segments had entries that the journal has lost", kv("uid", uid),
      kv("first", after.plus(1)), kv("last", state.last));
  draft_.add({.kind = ItemKind::kInstalledSegments,
              .uid = uid,
              .first = after.plus(1),
              .last = state.last,
              .term = state.end().term},
             encode_image_replica({state, log.segments()}), table_.buffer);
}

// Before the boot commit, which may overwrite them.
void ShardStore::keep_remnants() {
  if (!wants_summaries_) return;
  const auto saved = save_remnants(disk_, table_);
  are_remnants_saved_ = saved.ok();
  if (!saved.ok())
    LOG(kWarn, "cannot save the intact entries after a gap", kv("why", saved.error().text));
  if (const auto file = disk_.open(kRemnantsFile, OpenMode::kRead); file.ok()) {
    disk_.close(*file);
    remnants_needed_until_ = RoundNumber{};
  }
}

void ShardStore::remove_needless_remnants() {
  if (*remnants_needed_until_ == RoundNumber{}) {
    const bool are_needed = std::ranges::any_of(
        table_.logs, [](const auto& one) { return !one.second.remnants.empty(); });
    if (!are_needed && settled_.empty() && direct_.held().empty())
      remnants_needed_until_ = dirty() ? gathering() : last_round();
  } else if (durable_ >= *remnants_needed_until_) {
    remnants_needed_until_.reset();
    DiskOp op;
    op.kind = DiskOp::Kind::kRemove;
    op.lane = DiskOp::Lane::kBackground;
    op.ticket = ProgressRecorder::kTicket;
    op.path = kRemnantsFile;
    disk_.submit(std::move(op));
  }
}

std::vector<DamagedEntries> ShardStore::missing_entries(Uid uid, size_t most) const {
  const ReplicaLog* log = table_.find(uid);
  return log == nullptr ? std::vector<DamagedEntries>() : missing_entries_of(*log, most);
}

bool ShardStore::add_remnants(Uid uid, ByteView run) {
  ReplicaLog& log = in_service(uid);
  bool has_added = false;
  while (!run.empty()) {
    const auto entry = decode_entry(run, log.state().spec.group);
    if (!entry.ok()) break;
    has_added |= add_remnant(log, *entry);
    run = run.subspan(entry->whole.size());
  }
  return has_added;
}

std::optional<LogStart> ShardStore::start_among_remnants(Uid uid) const {
  const ReplicaLog* log = table_.find(uid);
  return log == nullptr ? std::nullopt : start_among_remnants_of(*log);
}

bool ShardStore::search_journal(size_t file, const std::vector<Uid>& logs,
                                const std::function<void(Uid, const EntryView&)>& found) {
  const auto names = disk_.list(kJournalDirectory);
  if (!names.ok() || file >= names->size()) return false;
  EntryFinder finder;
  for (const Uid uid : logs) {
    const ReplicaLog* log = table_.find(uid);
    if (log == nullptr || !log->in_service()) continue;
    finder.add(log->state().spec.group, [&, uid, log](const EntryView& entry) {
      if (log->term_at(entry.header.index) == entry.header.term) found(uid, entry);
    });
  }
  const auto bytes = read_whole_file(disk_, std::string(kJournalDirectory) + "/" + (*names)[file]);
  if (bytes.ok()) finder.search(*bytes);
  return true;
}

EndRecord ShardStore::end_record() const {
  EndRecord end;
  end.head.fixed.boot_epoch = boot_epoch_;
  end.head.fixed.number = durable_;
  end.head.items = {summaries_.digest()};
  end.highest_term = summaries_.highest_term();
  return end;
}

void ShardStore::record_progress() {
  if (!wants_summaries_ || failed_) return;
  if (remnants_needed_until_) remove_needless_remnants();
  if (recorder_.is_due(durable_)) recorder_.record(end_record());
}

Result<void> ShardStore::record_end() {
  if (!wants_summaries_ || writing() || failed_) return {};
  EndRecord end = end_record();
  end.is_final = true;
  end.head.items.clear();
  summaries_.describe_all(end.head.items, durable_, older_image_);
  return recorder_.record_now(std::move(end));
}

}  // namespace strandlog::store
