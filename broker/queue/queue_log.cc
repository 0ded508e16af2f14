#include "broker/queue/queue_log.h"

#include <algorithm>

#include "base/mutant.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kLoadAgainMs = 200;
constexpr size_t kRangesAlwaysSnapshot = 4;
constexpr size_t kMinChangeEntries = 64, kMaxChangeEntries = 1024;
// Without any free space, each group commit uses up pages of the journal's last files.
constexpr size_t kEntryCostWithoutSpace = 16u << 10;
}  // namespace

std::optional<std::map<std::string, QueueLog::Loaded>> QueueLog::load(const Replica& replica) {
  const store::QueueEntries& entries = replica.stored->queue_entries;
  if (!loaded_to_) loaded_to_ = std::max(entries.newest_snapshot().index, Index{1}).previous();
  while (ticket_ == 0 && context_.turn.now >= read_again_) {
    const auto next =
        std::ranges::upper_bound(entries.list, *loaded_to_, {}, &store::QueueEntries::Entry::index);
    if (next == entries.list.end()) return std::move(loaded_);
    reading_ = next->index;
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
  const ByteView entry = result.pieces.front();
  const auto updates = decode_queue_updates(entry.subspan(kEntryHeaderBytes));
  if (!updates.ok()) return skip_lost(replica);
  loaded_to_ = reading_;
  if (static_cast<EntryKind>(entry[kEntryAtKind]) == EntryKind::kQueueSnapshot) {
    loaded_.clear();
  } else if (is_mutant(Mutant::kQueueSkipsChanges)) {
    return;
  }
  for (const QueueUpdate& update : *updates) {
    // A lost entry may have parked jobs, which the later changes would pass over.
    const auto known = loaded_.find(update.queue);
    if (update.extension && !update.is_whole && has_lost_state_ &&
        (known == loaded_.end() || known->second.lacks_entry))
      continue;
    Loaded& queue = loaded_[update.queue];
    if (queue.id != update.id || update.is_whole) queue = {update.id, DeliveryState()};
    queue.state.apply(update);
  }
}

// Without an entry, records are delivered again, and none is skipped.
void QueueLog::skip_lost(const Replica& replica) {
  loaded_to_ = reading_;
  for (auto& [name, queue] : loaded_) queue.lacks_entry = true;
  if (std::exchange(has_lost_state_, true)) return;
  if (reading_ == replica.stored->queue_entries.newest_snapshot().index) loaded_to_ = Index{};
  context_.reporter.tell_of(replica.spec.uid, events::kQueueStateLost, {kv("entry", reading_)});
}

bool QueueLog::is_snapshot_due(const Replica& replica, size_t ranges) {
  const store::QueueEntries& entries = replica.stored->queue_entries;
  const store::QueueEntries::Entry snapshot = entries.newest_snapshot();
  if (snapshot.index > replica.commit) return false;
  size_t count = 0, bytes = 0;
  for (auto one = entries.list.rbegin(); one != entries.list.rend() && !one->is_snapshot; ++one) {
    ++count;
    bytes += kEntryHeaderBytes + one->bytes;
  }
  return !snapshot.is_snapshot || ranges <= kRangesAlwaysSnapshot || count >= kMaxChangeEntries ||
         (count >= kMinChangeEntries && bytes >= snapshot.bytes);
}

// Consumers go on while producers are refused. They must leave enough of the reserve for the trims
// and deletions that free space.
Result<void> QueueLog::admit(const Replica& replica, size_t bytes) {
  bytes += kEntryHeaderBytes;
  Result<void> room = context_.store.room_for(bytes);
  if (room.ok()) room = context_.health.majority_has_room(replica, bytes);
  if (room.ok() || room.error().code != Code::kDiskFull) return room;
  if (context_.bytes_on_full_disks >= context_.config.store.reserve_bytes / 8) return room;
  const store::Store::Figures disk = context_.store.figures();
  const bool has_space =
      disk.free_bytes > disk.unsegmented_bytes + context_.config.store.reserve_bytes / 8;
  context_.bytes_on_full_disks += bytes + (has_space ? 0 : kEntryCostWithoutSpace);
  return {};
}

// The entry gets the previous append time, so that it does not keep old records from expiring.
Result<void> QueueLog::append(Replica& replica, EntryKind kind, ByteView body) {
  ASSIGN(const EntryHeader header, context_.replicas.propose(replica, kind, 0, body, 0));
  last_appended_ = header.index;
  return {};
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
