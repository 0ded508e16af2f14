#include "broker/queue/queue_log.h"

#include <algorithm>

#include "base/mutant.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kLoadAgainMs = 200;
constexpr size_t kRangesAlwaysSnapshot = 4;
// Without any free space, each group commit uses up pages of the journal's last files.
constexpr size_t kEntryCostWithoutSpace = 16u << 10;
}  // namespace

std::optional<std::map<std::string, QueueLog::Loaded>> QueueLog::load(const Replica& replica) {
  const store::ReplicaState& log = *replica.stored;
  const store::QueueEntries& entries = log.queue_entries;
  if (!loaded_to_) loaded_to_ = std::max(entries.newest_snapshot().index, Index{1}).previous();
  const uint64_t pause_at = loaded_bytes_ + context_.config.queues.entry_bytes;
  while (ticket_ == 0 && context_.turn.now >= read_again_) {
    const std::optional<Index> pages = loader_.first_missing_entry();
    const auto next =
        std::ranges::upper_bound(entries.list, *loaded_to_, {}, &store::QueueEntries::Entry::index);
    if (!pages && next == entries.list.end()) {
      if (loader_.has_lost_page()) report_loss(replica);
      first_page_entry_ = loader_.first_page_entry();
      last_appended_ = *loaded_to_;  // this leader may have appended it, if it loads again
      return loader_.take();
    }
    if (loaded_bytes_ > pause_at) {
      context_.changed.insert(replica.spec.uid);
      break;
    }
    reading_ = pages ? *pages : next->index;
    if (reading_ <= log.start.index || reading_ > log.last) {
      skip_lost(replica);
      continue;
    }
    store::ReadResult result;
    const uint64_t ticket = context_.replicas.new_ticket();
    const auto is_read =
        context_.store.read({replica.spec.uid, reading_, reading_, 1}, ticket, result);
    if (!is_read.ok()) break;
    if (*is_read) {
      apply(replica, result);
    } else {
      ticket_ = ticket;
      context_.loads[ticket_] = replica.spec.uid;
    }
  }
  return std::nullopt;
}

bool QueueLog::on_read(const Replica& replica, const store::ReadDone& event) {
  if (event.ticket != ticket_) return false;
  ticket_ = 0;
  if (event.result.ok()) {
    apply(replica, *event.result);
  } else if (event.damaged && context_.health.behind_lost(replica, reading_)) {
    skip_lost(replica);
  } else {
    read_again_ = context_.turn.now.plus_ms(kLoadAgainMs);  // it is repaired, or another leads
  }
  return true;
}

void QueueLog::apply(const Replica& replica, const store::ReadResult& result) {
  if (result.pieces.empty()) {
    read_again_ = context_.turn.now.plus_ms(kLoadAgainMs);
    return;
  }
  const ByteView entry = result.pieces.front(), body = entry.subspan(kEntryHeaderBytes);
  if (loader_.first_missing_entry()) {
    loaded_bytes_ += body.size();
    pages_.add(reading_, body.size());
    return loader_.add_pages(reading_, body);
  }
  if (!loader_.apply(static_cast<EntryKind>(entry[kEntryAtKind]), body).ok())
    return skip_lost(replica);
  loaded_to_ = reading_;
}

void QueueLog::skip_lost(const Replica& replica) {
  report_loss(replica);
  if (loader_.first_missing_entry()) return loader_.add_pages(reading_, {});
  const bool falls_back =
      !has_lost_state() && reading_ == replica.stored->queue_entries.newest_snapshot().index;
  loaded_to_ = falls_back ? Index{} : reading_;
  loader_.skip_entry();
}

void QueueLog::report_loss(const Replica& replica) {
  if (std::exchange(has_reported_loss_, true)) return;
  context_.reporter.tell_of(replica.spec.uid, events::kQueueStateLost, {kv("entry", reading_)});
}

bool QueueLog::is_snapshot_due(const Replica& replica, size_t rows) const {
  const store::QueueEntries& entries = replica.stored->queue_entries;
  const store::QueueEntries::Entry snapshot = entries.newest_snapshot();
  if (!may_append_snapshot(replica)) return false;
  size_t count = 0, bytes = 0;
  for (auto one = entries.list.rbegin(); one != entries.list.rend() && !one->is_snapshot; ++one) {
    ++count;
    bytes += kEntryHeaderBytes + one->bytes;
  }
  const size_t fewest = context_.config.queues.change_entries;
  return !snapshot.is_snapshot || rows <= kRangesAlwaysSnapshot || count >= 16 * fewest ||
         (count >= fewest && bytes >= snapshot.bytes);
}

void QueueLog::note_pages(const std::vector<QueueUpdate>& updates, bool is_snapshot) {
  if (is_snapshot) first_page_entry_ = Index{UINT64_MAX};
  for (const QueueUpdate& update : updates) {
    for (size_t part = 0; update.paging && part < kPagedParts; ++part) {
      for (const StoredPage& page : update.paging->pages[part]) {
        if (page.entry != Index{}) first_page_entry_ = std::min(first_page_entry_, page.entry);
      }
    }
  }
}

Result<void> QueueLog::check_room(const Replica& replica, size_t bytes) const {
  TRY(context_.store.room_for(kEntryHeaderBytes + bytes));
  return context_.health.majority_has_room(replica, kEntryHeaderBytes + bytes);
}

// Consumers go on while producers are refused. They must leave enough of the reserve for the trims
// and deletions that free space.
Result<void> QueueLog::admit(const Replica& replica, size_t bytes) {
  Result<void> room = check_room(replica, bytes);
  bytes += kEntryHeaderBytes;
  if (room.ok() || room.error().code != Code::kDiskFull) return room;
  if (context_.bytes_on_full_disks >= context_.config.store.reserve_bytes / 8) return room;
  const store::Store::Figures disk = context_.store.figures();
  const bool has_space =
      disk.free_bytes > disk.unsegmented_bytes + context_.config.store.reserve_bytes / 8;
  context_.bytes_on_full_disks += bytes + (has_space ? 0 : kEntryCostWithoutSpace);
  return {};
}

// The entry gets the previous append time, so that it does not keep old records from expiring.
Result<Index> QueueLog::append(Replica& replica, EntryKind kind, ByteView body) {
  if (context_.pages.failure()) return Error{Code::kBusy, "the queues must be loaded again: retry"};
  ASSIGN(const EntryHeader header, context_.replicas.propose(replica, kind, 0, body, 0));
  return last_appended_ = header.index;
}

void QueueLog::start_barrier(Replica& replica, bool has_appended) {
  if (requested_ == started_) return;
  started_ = requested_;
  if (is_mutant(Mutant::kQueueConfirmsBeforeCommit)) {
    passed_ = started_;
    context_.changed.insert(replica.spec.uid);
    return;
  }
  waiting_.push_back({started_, last_appended_, has_appended ? 0 : context_.replicas.new_ticket()});
  if (!has_appended) context_.replicas.read_index(replica, waiting_.back().token);
}

void QueueLog::on_read_index(const raft::ReadReady& ready) {
  const auto found = std::ranges::find(waiting_, ready.token, &Waiting::token);
  if (found == waiting_.end()) return;
  found->token = 0;
  if (ready.index) return;
  waiting_.erase(found);
  barrier();  // a later one stands for it
}

void QueueLog::on_commit(Index commit) {
  for (; !waiting_.empty() && waiting_.front().token == 0 && waiting_.front().index <= commit;
       waiting_.pop_front())
    passed_ = waiting_.front().barrier;
}

}  // namespace strandlog::broker
