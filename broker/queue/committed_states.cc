#include "broker/queue/committed_states.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr int64_t kReadStateAgainMs = 2000;
}  // namespace

bool CommittedStates::follow(const Replica& replica) {
  using Entry = store::QueueEntries::Entry;
  const std::vector<Entry>& list = replica.stored->queue_entries.list;
  const auto end = std::ranges::upper_bound(list, replica.commit, {}, &Entry::index);
  auto next = std::ranges::upper_bound(list.begin(), end, applied_, {}, &Entry::index);
  for (auto at = next; at != end; ++at) {
    if (at->is_snapshot) next = at;
  }
  for (; next != end && ticket_ == 0; ++next) {
    if (next->index == reading_ && context_.turn.now < read_again_) return false;
    reading_ = next->index;
    store::ReadResult result;
    const uint64_t ticket = context_.replicas.new_ticket();
    const auto is_read =
        context_.store.read({replica.spec.uid, reading_, reading_, 1}, ticket, result);
    if (!is_read.ok()) return false;
    if (*is_read) {
      apply(result);
    } else {
      ticket_ = ticket;
      context_.loads[ticket_] = replica.spec.uid;
    }
  }
  // A snapshot that is not committed yet may have replaced entries that it has not applied.
  return ticket_ == 0 && !lacks_entry_ && (list.empty() || end != list.begin());
}

bool CommittedStates::on_read(const store::ReadDone& event) {
  if (event.ticket != ticket_) return false;
  ticket_ = 0;
  if (event.result.ok()) {
    apply(*event.result);
  } else {
    read_again_ = context_.turn.now.plus_ms(kReadStateAgainMs);
  }
  return true;
}

void CommittedStates::apply(const store::ReadResult& result) {
  applied_ = reading_;
  const bool had_all = !std::exchange(lacks_entry_, true);
  if (result.pieces.empty()) return;
  const ByteView entry = result.pieces.front();
  const bool is_snapshot = static_cast<EntryKind>(entry[kEntryAtKind]) == EntryKind::kQueueSnapshot;
  auto updates = decode_queue_updates(entry.subspan(kEntryHeaderBytes));
  if (!updates.ok() || !(had_all || is_snapshot)) return;
  lacks_entry_ = false;
  if (is_snapshot) queues_.clear();
  for (QueueUpdate& update : *updates) {
    update.ranges.clear();
    update.paging.reset();
    if (update.extension)
      update.extension = QueueUpdate::Extension{.spans = std::move(update.extension->spans)};
    Queue& queue = queues_[update.queue];
    if (queue.id != update.id) queue = {update.id, DeliveryState()};
    queue.state.apply(update);
  }
}

}  // namespace strandlog::broker
