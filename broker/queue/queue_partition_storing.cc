// QueuePartition: appending changes, pages and snapshots.
#include <algorithm>

#include "broker/queue/queue_partition.h"

namespace strandlog::broker {

PageEntries::States QueuePartition::states() {
  PageEntries::States all;
  for (auto& [name, reader] : readers_) all.push_back(&reader.window().stored_state());
  return all;
}

// On a full disk, only the pages that something waits for are written.
Result<bool> QueuePartition::write_pages(Replica& replica) {
  constexpr uint64_t kEntriesPerStep = 4;
  const bool has_new =
      std::ranges::any_of(readers_, [](const auto& one) { return one.second.is_new; });
  const auto append_pages = [&](ByteView body) -> Result<Index> {
    const Result<void> room = has_new && !holds_up_trim_ ? log_.admit(replica, body.size())
                                                         : log_.check_room(replica, body.size());
    if (!room.ok() && !(holds_up_trim_ && room.error().code == Code::kDiskFull))
      return room.error();
    return log_.append(replica, EntryKind::kQueuePages, body);
  };
  Result<bool> is_done = log_.pages().write(
      states(), kEntriesPerStep * context_.config.queues.entry_bytes, append_pages);
  if (!is_done.ok()) set_deadline({});
  if (is_done.ok() && !*is_done) context_.changed.insert(spec_.uid);
  return is_done;
}

Result<void> QueuePartition::append(Replica& replica, bool is_snapshot, bool is_urgent) {
  std::vector<QueueUpdate> updates;
  for (const auto& [name, reader] : readers_) {
    const DeliveryState& state = reader.window().state();
    if (is_snapshot || reader.is_new) {
      updates.push_back(state.whole(name, reader.id()));
    } else if (state.has_changes()) {
      updates.push_back(state.changes(name, reader.id()));
    }
  }
  const std::vector<uint8_t> body = encode_queue_updates(updates);
  if (!is_urgent) TRY(log_.admit(replica, body.size()));
  TRY(log_.append(replica, is_snapshot ? EntryKind::kQueueSnapshot : EntryKind::kQueueChanges,
                  body));
  log_.note_pages(updates, is_snapshot);
  if (is_snapshot) is_snapshotting_ = holds_up_trim_ = false;
  for (auto& [name, reader] : readers_) {
    reader.is_new = false;
    reader.window().stored_state().forget_changes();
  }
  return {};
}

// Changes are appended between the pages of a snapshot. Its last entry follows the last page.
void QueuePartition::flush(Replica& replica) {
  if (context_.pages.failure()) return;
  bool has_changes = false, has_new = false;
  size_t rows = 0;
  for (auto& [name, reader] : readers_) {
    // The append fails during a transfer, so no job is delivered without a stored lock.
    if (context_.turn.now < handing_over_until_) reader.window().store_locks_now();
    has_new |= reader.is_new;
    has_changes |= reader.is_new || reader.window().state().has_changes();
    rows += 1 + reader.window().state().row_count();
  }
  if (has_changes && !is_snapshotting_ && log_.is_snapshot_due(replica, rows)) {
    is_snapshotting_ = true;
    log_.pages().collect(states());
  }
  const bool wants_snapshot = is_snapshotting_ && QueueLog::may_append_snapshot(replica);
  const Result<bool> has_pages = wants_snapshot || has_new ? write_pages(replica) : false;
  const bool is_whole = has_pages.ok() && *has_pages, is_snapshot = wants_snapshot && is_whole;
  Result<void> appended;
  if (has_new && !is_whole) {
    appended = has_pages.ok() ? Error{Code::kBusy, "a queue's pages are being written"}
                              : has_pages.error();
  } else if (has_changes || is_snapshot) {
    appended = append(replica, is_snapshot, is_snapshot && holds_up_trim_);
  }
  replica.queue_page_bytes = log_.pages().bytes();
  if (!appended.ok()) {
    blocked_ = appended.error();
    return set_deadline({});
  }
  if (std::exchange(blocked_, std::nullopt)) context_.changed.insert(spec_.uid);
  log_.start_barrier(replica, has_changes || is_snapshot);
}

void QueuePartition::hand_over(Replica& replica) {
  constexpr int64_t kHandOverMs = 2000;
  handing_over_until_ = context_.turn.now.plus_ms(kHandOverMs);
  flush(replica);
}

// The trim comes after the new snapshot in the log, so it commits only if that does.
Result<void> QueuePartition::keep_state(Replica& replica, Index last) {
  const store::QueueEntries& entries = replica.stored->queue_entries;
  if (!is_loaded_) return entries.list.empty() ? Result<void>() : queues_are_loading();
  log_.pages().give_up(states(), last);
  const bool loses_snapshot =
      !entries.list.empty() && !readers_.empty() && entries.newest_snapshot().index <= last;
  if (!loses_snapshot && log_.first_page_entry() > last) return {};
  is_snapshotting_ = holds_up_trim_ = true;
  context_.changed.insert(spec_.uid);
  Error busy{Code::kBusy, "the state of the partition's queues is being moved: retry"};
  if (!QueueLog::may_append_snapshot(replica)) return busy;
  ASSIGN(const bool has_pages, write_pages(replica));
  return has_pages ? append(replica, true, true) : busy;
}

}  // namespace strandlog::broker
