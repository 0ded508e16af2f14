// Looking, parking, reading, answering; see fetch.h.
#include "broker/partition/fetch.h"

#include <algorithm>

#include "base/mutant.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
// Of one answer, whatever was asked: a message carries 16 MiB. Each item that is read from the disk
// may go beyond what was left for it by one entry: the last ones wait for the next fetch then.
constexpr uint32_t kMaxFetchBytes = 12u << 20;
constexpr size_t kMaxItems = 4096;
// Each read may bring a whole entry, however few bytes were asked for.
constexpr size_t kMaxOpenReads = 8;
constexpr uint64_t kHoleBytes = 128, kMaxHoleReadBytes = 1U << 20;

// After its wait, a fetch that has read something begins new reads for only so long.
constexpr int64_t kMaxReadingMs = 500;
// No event says that a follower in the consumer's rack has caught up or fallen behind.
constexpr int64_t kRecheckRackMs = 500;

// From below: the size of a trimmed log includes all of its first segment.
uint64_t mean_entry_bytes(const store::ReplicaState& log, uint64_t segment_bytes) {
  const uint64_t trimmed = log.start.index == Index{} ? 0 : std::min(log.bytes, segment_bytes);
  return (log.bytes - trimmed) / std::max<uint64_t>(log.last.value - log.start.index.value, 1);
}

wire::WireError above_end(Offset asked, Offset end) {
  return {Code::kOutOfRange,
          "offset " + std::to_string(asked.value) + " is after the log end offset " +
              std::to_string(end.value),
          {},
          {}};
}
}  // namespace

void Fetch::handle(const ReplyTo& to, wire::FetchRequest request, uint32_t deadline_ms,
                   FetchScope scope) {
  ++requests_total_;
  if (request.items.size() > kMaxItems && !request.is_for_kafka) {
    to.fail(Code::kTooLarge, "a fetch can name at most 4096 partitions; this one names " +
                                 std::to_string(request.items.size()));
    return;
  }
  if (fetches_.size() >= config_.max_pending_fetches && !release_one()) {
    to.fail(Code::kBusy, std::to_string(fetches_.size()) +
                             " fetches are already waiting, which is the limit: retry");
    return;
  }
  uint64_t id = ++next_id_;
  PendingFetch& pending = fetches_[id];
  pending.to = to;
  pending.id = id;
  if (request.may_park && !request.of_copy) {
    pending.session = sessions_.begin(
        {.session = request.session,
         .request = id,
         .view = (request.reads_committed ? "c" : "u") + request.rack,
         .recheck_ms = request.rack.empty() ? std::nullopt : std::optional(kRecheckRackMs)},
        std::move(scope));
    // The client must soon learn that nobody watches the partitions that it has left out.
    if (pending.session->continues() != request.session) request.max_wait_ms = 0;
  }
  pending.request = std::move(request);
  pending.arrived = turn_.now;
  pending.latest = turn_.now.plus_ms(deadline_ms);
  pending.items.reserve(pending.request.items.size() + 1);
  for (const auto& item : std::exchange(pending.request.items, {}))
    pending.items.emplace_back().asked = item;
  set_deadline(pending);
  attempt(id);
}

// Whoever does not wait for records hears all the same that there are none so far up.
void Fetch::set_deadline(PendingFetch& pending) {
  const bool asks = std::any_of(pending.items.begin(), pending.items.end(),
                                [](const Item& item) { return item.confirming; });
  deadlines_.erase({pending.deadline, pending.id});
  pending.deadline = pending.latest;
  if (!asks) {
    pending.deadline =
        std::min(pending.latest, pending.arrived.plus_ms(pending.request.max_wait_ms));
  }
  if (pending.open_reads == 0) deadlines_.insert({pending.deadline, pending.id});
}

// The fetch that would be answered next is told to retry, later and later, and makes room: a few
// that wait would starve all others.
bool Fetch::release_one() {
  if (deadlines_.empty()) return false;
  take(deadlines_.begin()->second)
      .to.fail(Code::kBusy, std::to_string(config_.max_pending_fetches) +
                                " fetches are already waiting, which is the limit: retry");
  return true;
}

void Fetch::attempt(uint64_t id) {
  auto found = fetches_.find(id);
  if (found == fetches_.end() || found->second.open_reads > 0) return;
  PendingFetch& pending = found->second;
  while (pending.session && (pending.request.is_for_kafka || pending.items.size() < kMaxItems)) {
    const auto woken = pending.session->take_woken();
    if (!woken) break;
    pending.items.emplace_back().asked = *woken;
  }
  bool anything = pending.items.empty() && !(pending.session && pending.session->size() > 0);
  while (pending.next_item < pending.items.size() && pending.open_reads < kMaxOpenReads) {
    anything |= look(pending, pending.next_item);
    if (!std::exchange(pending.items[pending.next_item].looks_again, false)) ++pending.next_item;
  }
  if (pending.open_reads > 0) return;  // the last of them comes back here
  if (pending.has_read_disk || pending.deadline <= turn_.now ||
      (anything && is_worth_an_answer(pending))) {
    finish(id);
  } else {
    wait(pending);
  }
}

bool Fetch::is_worth_an_answer(const PendingFetch& pending) const {
  if (pending.items.empty()) return true;
  uint64_t bytes = 0;
  for (const Item& item : pending.items) {
    if (item.error || item.follower || item.found.location == PartitionLog::Location::kRemote)
      return true;
    // Whole entries rarely fill a limit exactly. Waiting adds nothing to a read that was cut short.
    bytes += std::max(item.bytes, item.found.is_cut ? item.limit : 0);
  }
  return bytes >=
         std::min(pending.request.min_bytes, std::min(pending.request.max_bytes, kMaxFetchBytes));
}

bool Fetch::keep(PendingFetch& pending, Item& item, PartitionLog::Outcome outcome) {
  item.remote_error.reset();
  if (pass_hole(pending.request, item, outcome)) return false;
  if (auto* run = std::get_if<PartitionLog::Run>(&outcome)) {
    item.found = std::move(*run);
    join_pieces(item.found.entries, store::kMaxReadPieces);
    item.bytes = total_bytes(item.found.entries);
    held_bytes_ += item.bytes;
    pending.taken += item.bytes;
  } else if (const auto* lost = std::get_if<PartitionLog::Lost>(&outcome)) {
    item.error = wire::WireError{Code::kLost, lost->why, {}, {}};
    item.lost_until = lost->end;
  } else if (const auto* error = std::get_if<Error>(&outcome)) {
    item.error = wire::WireError{error->code, error->text, {}, {}};
  } else {
    // The fetch waits for a download as it does for new records, so it responds as soon as any item
    // can.
    if (const auto& failure = std::get<PartitionLog::Download>(outcome).failure)
      item.remote_error = wire::WireError{failure->code, failure->text, {}, {}};
    return false;
  }
  return true;
}

void Fetch::let_go(Item& item) {
  held_bytes_ -= std::exchange(item.bytes, 0);
  item.found = {};
  item.limit = 0;
}

bool Fetch::look(PendingFetch& pending, size_t index) {
  Item& item = pending.items[index];
  if (item.error || item.follower || item.bytes > 0 || item.reading > 0) return true;
  if (item.is_caught_up && turn_.now < pending.deadline) return false;
  auto located = locate(pending.request, item);
  if (!located.replica) {
    item.error = located.error;
    return true;
  }
  Replica& replica = *located.replica;
  item.uid = replica.spec.uid;
  if (!replica.leads() && !pending.request.may_follow) replica.has_follower_reads = true;
  const store::ReplicaState& state = *replica.stored;
  const wire::FetchRequest& request = pending.request;
  if (!request.of_copy && !replica.leads()) return look_at_follower(pending, index, replica);
  if (item.asked.from < replicas_.log_start(replica)) {  // it needs neither the disk nor memory
    return keep(
        pending, item,
        log_.read(replica, {.from = item.asked.from, .last = {}, .is_of_copy = request.of_copy}));
  }
  if (request.of_copy) return look_at_copy(pending, index, replica);
  if (item.asked.from <= replica.high_watermark) {
    // Only the leader can tell that records are lost.
    const wire::BrokerAddress* follower = locator_.follower_in(replica, request.rack);
    if (follower != nullptr && !log_.is_corrupt_on(replica, follower->broker)) {
      item.follower = *follower;
      return true;
    }
  }
  if (item.asked.from < end_for(request, replica)) return start_read(pending, index, replica);
  if (item.asked.from > replica.high_watermark) {
    // What was committed is in a confirmed leader's log, whether it knows that yet or not.
    if (item.end_confirmed && item.asked.from > state.next_offset) {
      item.error = above_end(item.asked.from, state.next_offset);
      return true;
    }
    if (!item.end_confirmed && !item.confirming) confirm_end(pending, index, replica);
  }
  item.is_caught_up = item.asked.from <= replica.high_watermark;
  return false;
}

bool Fetch::look_at_follower(PendingFetch& pending, size_t index, Replica& replica) {
  Item& item = pending.items[index];
  // A consumer that comes from the leader may be ahead until the leader's next tick.
  if (item.asked.from > replica.high_watermark && item.asked.from <= replica.stored->next_offset) {
    uint32_t& wait_ms = pending.request.max_wait_ms;
    wait_ms = std::max(wait_ms, static_cast<uint32_t>(2 * config_.tick_ms));
    if (pending.deadline <= turn_.now) set_deadline(pending);
  }
  const bool stays_ahead =
      item.asked.from > replica.high_watermark && pending.deadline <= turn_.now;
  if (stays_ahead || item.asked.from < replicas_.log_start(replica)) {
    item.error = locator_.leading(item.asked.where).error;
    return true;
  }
  return item.asked.from < end_for(pending.request, replica) && start_read(pending, index, replica);
}

bool Fetch::look_at_copy(PendingFetch& pending, size_t index, Replica& replica) {
  Item& item = pending.items[index];
  const store::ReplicaState& state = *replica.stored;
  if (!replica.group) {
    item.error = wire::WireError{
        Code::kFaulty, "this broker's replica is out of service: " + replica.fault, {}, {}};
  } else if (item.asked.from > state.next_offset) {
    item.error = above_end(item.asked.from, state.next_offset);
  } else {
    return item.asked.from < end_of_copy(replica) && start_read(pending, index, replica);
  }
  return true;
}

// Without a leader nobody knows what was committed, and nothing of it is cut.
Offset Fetch::end_of_copy(const Replica& replica) const {
  const bool is_led = replica.group && replica.group->leader() != Uid{};
  return is_led ? replica.high_watermark : store_.replicas().at(replica.spec.uid).next_offset;
}

// Whoever reads a copy wants to rescue what it has, also of open transactions.
Offset Fetch::end_for(const wire::FetchRequest& request, const Replica& replica) const {
  if (request.of_copy) return end_of_copy(replica);
  return request.reads_committed ? replica.stable().end : replica.high_watermark;
}

PartitionLocator::Located Fetch::locate(const wire::FetchRequest& request, const Item& item) const {
  return request.of_copy || request.may_follow ? locator_.holding(item.asked.where)
                                               : locator_.serving(item.asked.where, request.rack);
}

bool Fetch::start_read(PendingFetch& pending, size_t index, Replica& replica) {
  Item& item = pending.items[index];
  uint64_t most = std::min(pending.request.max_bytes, kMaxFetchBytes);
  const uint64_t taken = pending.taken;
  const bool is_late = pending.has_read_disk && pending.open_reads == 0 &&
                       turn_.now >= pending.deadline.plus_ms(kMaxReadingMs);
  if (is_late || (taken > 0 && taken >= most)) return true;
  uint64_t bytes = std::min<uint64_t>(item.asked.max_bytes, most - std::min(taken, most));
  // A long hole takes few reads, however small the client's limit is.
  bytes = std::max(bytes, std::min(item.passed_holes * kHoleBytes, kMaxHoleReadBytes));
  const uint64_t entry_bytes = mean_entry_bytes(*replica.stored, config_.store.segment_bytes);
  if (pending.request.is_for_kafka) {
    if (taken > 0 && entry_bytes > 2 * bytes &&
        log_.locate(replica, item.asked.from) != PartitionLog::Location::kRemote) {
      item.limit = bytes;
      item.found.is_cut = true;  // it would most likely be discarded
      return true;
    }
    // KafkaJS does not advance past a response without records.
    const Offset first = PartitionLog::seek_records(replica, item.asked.from);
    if (first < end_for(pending.request, replica)) item.asked.from = first;
  }
  // Not asked of the sum: a fetch longer than the bound would be told to retry for ever.
  if (held_bytes_ >= config_.max_fetch_bytes) {
    item.error = wire::WireError{Code::kBusy,
                                 std::to_string(held_bytes_) +
                                     " bytes are already waiting for disk reads; the limit is " +
                                     std::to_string(config_.max_fetch_bytes) + ": retry",
                                 {},
                                 {}};
    return true;
  }
  const bool takes_all = (pending.request.of_copy && replica.group->leader() == Uid{}) ||
                         is_mutant(Mutant::kHighWatermarkOnAppend);
  Index upto = takes_all ? replica.stored->last : replica.commit;
  if (pending.request.reads_committed && !pending.request.of_copy)
    upto = std::min(upto, replica.stable().last);
  if (!pending.request.reads_compacted &&
      log_.locate(replica, item.asked.from) == PartitionLog::Location::kCompacted) {
    item.error = wire::WireError{Code::kUnsupported,
                                 "the records below offset " +
                                     std::to_string(replica.stored->start.offset.value) +
                                     " are compacted, and this client cannot read them: upgrade it",
                                 {},
                                 {}};
    return true;
  }
  item.limit = bytes;
  auto outcome = log_.read(
      replica, {.from = item.asked.from,
                .last = upto,
                .max_bytes = bytes,
                .lists_aborted = pending.request.reads_committed || pending.request.lists_aborted,
                .reads_ahead = !pending.request.is_exact,
                .is_of_copy = pending.request.of_copy,
                .is_exact = pending.request.is_exact});
  const auto* disk = std::get_if<PartitionLog::DiskRead>(&outcome);
  if (disk == nullptr) return keep(pending, item, std::move(outcome));
  item.reading = std::max(bytes, entry_bytes);
  held_bytes_ += item.reading;
  pending.taken += item.reading;
  pending.has_read_disk = true;
  ++pending.open_reads;
  deadlines_.erase({pending.deadline, pending.id});  // its answer follows the read, however late
  reads_[disk->ticket] = {{pending.id, index}, *disk};
  return true;
}

// Only a quorum-confirmed end may call an offset out of range: a leader that was just elected, or
// was deposed without knowing, may simply not know of the records yet.
void Fetch::confirm_end(PendingFetch& pending, size_t index, Replica& replica) {
  uint64_t token = replicas_.new_ticket();
  confirmations_[token] = {pending.id, index};
  pending.items[index].confirming = true;
  set_deadline(pending);
  replicas_.read_index(replica, token);
}

void Fetch::on_read(const store::ReadDone& event) {
  auto found = reads_.find(event.ticket);
  if (found == reads_.end()) return;
  const auto [owner, disk] = std::move(found->second);
  reads_.erase(found);
  auto fetch = fetches_.find(owner.fetch);
  if (fetch == fetches_.end()) return;
  PendingFetch& pending = fetch->second;
  Item& item = pending.items[owner.item];
  pending.taken -= item.reading;
  held_bytes_ -= std::exchange(item.reading, 0);
  --pending.open_reads;
  keep(pending, item, log_.finish(disk, event));
  if (std::exchange(item.looks_again, false)) {
    pending.next_item = 0;
    // Reading a hole from the disk is no reason to respond early.
    if (pending.taken == 0 && turn_.now < pending.deadline) {
      pending.has_read_disk = false;
      set_deadline(pending);
    }
  }
  attempt(owner.fetch);
}

void Fetch::on_read_index(const raft::ReadReady& ready) {
  auto found = confirmations_.find(ready.token);
  if (found == confirmations_.end()) return;
  ReadOwner owner = found->second;
  confirmations_.erase(found);
  auto fetch = fetches_.find(owner.fetch);
  if (fetch == fetches_.end()) return;
  Item& item = fetch->second.items[owner.item];
  item.confirming = false;
  item.end_confirmed = ready.index.has_value();
  set_deadline(fetch->second);
  attempt(owner.fetch);
}

void Fetch::advanced(Uid uid) {
  waiters_.wake_all(uid, [this](const Waiter& waiter) {
    PendingFetch& pending = fetches_.at(waiter.fetch);
    pending.items[waiter.item].is_caught_up = false;
    mark_ready(pending);
  });
  sessions_.wake(uid, [this](uint64_t id) { mark_ready(fetches_.at(id)); });
}

void Fetch::mark_ready(PendingFetch& pending) {
  if (!std::exchange(pending.is_ready, true)) ready_.push_back(pending.id);
}

void Fetch::run() {
  for (const uint64_t id : ready_) attempt(id);
  ready_.clear();
}

void Fetch::wait(PendingFetch& pending) {
  pending.next_item = pending.taken = 0;
  pending.is_ready = false;
  if (pending.waiters.size() != pending.items.size())
    pending.waiters = std::vector<Waiter>(pending.items.size());
  for (size_t i = 0; i < pending.items.size(); ++i) {
    let_go(pending.items[i]);  // read again when there is more
    Waiter& waiter = pending.waiters[i];
    waiter.fetch = pending.id;
    waiter.item = i;
    if (!waiter.is_linked()) waiters_.add(pending.items[i].uid, waiter);
  }
}

// Out of all lists.
Fetch::PendingFetch Fetch::take(uint64_t id) {
  auto found = fetches_.find(id);
  PendingFetch pending = std::move(found->second);
  fetches_.erase(found);
  deadlines_.erase({pending.deadline, pending.id});
  for (const Item& item : pending.items) held_bytes_ -= item.bytes;
  return pending;
}

void Fetch::expire() {
  run();
  sessions_.expire();
  while (!deadlines_.empty() && deadlines_.begin()->first <= turn_.now) {
    attempt(deadlines_.begin()->second);  // what there is, be it less than was asked for
  }
  told_pending_ = fetches_.size();
  parked_partitions_ = sessions_.partitions();
}

Time Fetch::next_deadline() const {
  return deadlines_.empty() ? Time{INT64_MAX} : deadlines_.begin()->first;
}

}  // namespace strandlog::broker
