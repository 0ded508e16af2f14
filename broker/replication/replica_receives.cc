// What replicas receive: appends are looked through, and what raft takes of them is stored as it
// is.
#include "base/log.h"
#include "base/mark.h"
#include "broker/replication/raft_wire.h"
#include "broker/replication/replicas.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kMostTerm = uint64_t{1} << 62;
constexpr size_t kMostOnFullDisk = 64u << 10;
constexpr size_t kMostKeptOffers = 64;  // each holds what its log knows of producers

/// Fills what `append` leaves to the receiver, from its entries; returns the last one's index.
Result<Index> look_through(raft::Append& append, const std::vector<Bytes>& frames,
                           const GroupId& group) {
  Index last = append.prev;
  for (const Bytes& frame : frames) {
    ASSIGN(store::VerifiedRun run, store::verify_run(frame, group, last.plus(1)));
    for (const auto& start : run.terms) {
      if (append.runs.empty() || append.runs.back().term != start.term) {
        append.runs.push_back({start.first, start.term});
      }
    }
    for (const EntryView& entry : run.configurations) {
      ASSIGN(wire::Configuration configuration, wire::decode_configuration(entry.body));
      append.configurations.push_back(from_wire(configuration, entry.header.index));
    }
    last = run.last;
  }
  return last;
}

/// The same of one entry with records that nobody can read any more: only its header can be
/// checked.
Result<Index> look_at_rotten(raft::Append& append, const std::vector<Bytes>& frames,
                             const GroupId& group) {
  const Error wrong{Code::kCorruption, "expected exactly one entry with records"};
  if (frames.size() != 1) return wrong;
  ASSIGN(EntryHeader header, decode_entry_header(frames[0], group));
  const bool is_one = may_lose_body(header.kind) && header.index == append.prev.plus(1) &&
                      frames[0].size() == kEntryHeaderBytes + header.body_bytes;
  if (!is_one) return wrong;
  append.runs.push_back({header.index, header.term});
  return header.index;
}

// Of frames that were looked through.
bool hold_records(const std::vector<Bytes>& frames, const GroupId& group) {
  for (const Bytes& frame : frames) {
    for (ByteView rest = frame; !rest.empty();) {
      auto entry = decode_entry(rest, group);
      if (!entry.ok()) return true;
      const EntryKind kind = entry->header.kind;
      if (kind == EntryKind::kData || kind == EntryKind::kGroups || kind == EntryKind::kCompacted)
        return true;
      rest = rest.subspan(entry->whole.size());
    }
  }
  return false;
}

}  // namespace

// Where two disks are full, one may have come to its bound while the other lagged, and the leader
// gone on with it: both stand there then, before records behind which the trim comes that makes
// room. After a while everybody has said that it is full, and no more are accepted.
bool Replicas::has_room_at_last(size_t bytes) {
  auto& [since, last] = short_of_room_;
  if (ticks_ - last > config_.session_ticks) since = ticks_;
  last = ticks_;
  return ticks_ - since >= config_.session_ticks && store_.room_at_last(bytes).ok();
}

// Without a new leader's first entry nothing can be read, without the catalog's commands and trims
// nothing makes room: those are taken on a full disk, too. What is longer would take the files that
// votes need.
bool Replicas::has_room_for(const std::vector<Bytes>& frames, const GroupId& group) {
  if (frames.empty()) return true;
  const size_t bytes = total_bytes(frames);
  const auto room = store_.room_to_follow(bytes);
  if (room.ok() || room.error().code != Code::kDiskFull) return room.ok();
  return (bytes <= kMostOnFullDisk && !hold_records(frames, group)) || has_room_at_last(bytes);
}

// A member speaks from its own broker alone. Who is no member here may be one by entries that have
// not arrived: its question is taken, and answered.
Replica* Replicas::recipient(BrokerId from, const wire::RaftMessage& message) {
  Replica* replica = find(message.to);
  if (!replica || replica->spec.group != message.group || !in_service(*replica)) return nullptr;
  if (message.term.value > kMostTerm) return nullptr;  // behind the last one nobody could lead
  const raft::Member* member = replica->group->membership().find(message.from);
  if (member == nullptr) replica->stranger = {message.from, from};
  return member == nullptr || member->broker == from ? replica : nullptr;
}

void Replicas::receive(BrokerId from, const wire::RaftMessage& message,
                       const std::vector<Bytes>& frames) {
  Replica* replica = recipient(from, message);
  const bool may_have_frames = message.kind == wire::RaftMessage::Kind::kAppend ||
                               message.kind == wire::RaftMessage::Kind::kSnapshotOffer;
  if (!replica || (!frames.empty() && !may_have_frames)) return;
  raft::Message step = from_wire(message);
  Received received{message.prev.plus(1), &frames, std::nullopt, {}, false};
  if (message.kind == wire::RaftMessage::Kind::kSnapshotOffer) {
    if (!store_.may_trim()) return keep_offer(from, message, frames);
    if (!take_offer(message, frames, step, received)) return;
  }
  if (auto* append = std::get_if<raft::Append>(&step.body)) {
    auto last = message.rotten ? look_at_rotten(*append, frames, replica->spec.group)
                               : look_through(*append, frames, replica->spec.group);
    if (!last.ok()) {
      LOG(kWarn, "dropped an append that failed validation", kv("uid", message.to),
          kv("from", message.from), kv("why", last.error().text));
      return;
    }
    if (append->last != *last) return;  // names entries that did not come along
    replica->hear_of_commit(append->commit, now_);
    if (!has_room_for(frames, replica->spec.group)) {
      ++appends_refused_;  // the leader sends it again, until there is room
      return;
    }
    received.is_settled = is_settled(message, frames);
    received.is_rotten = message.rotten;
  }
  take_one(*replica);
  if (replica->group) host_.step(replica->handle, step);
  take_one(*replica, &received);
  const auto* append = std::get_if<raft::Append>(&step.body);
  if (append && !goes_on(*replica, *append, frames)) store_.hurry(message.to);
}

void Replicas::receive(BrokerId from, const wire::CommitList& list) {
  for (const wire::CommitNotice& notice : list.notices) {
    Replica* replica = find(notice.to);
    if (replica == nullptr || !in_service(*replica)) continue;
    const raft::Member* leader = replica->group->membership().find(replica->group->leader());
    if (leader == nullptr || leader->broker != from) continue;
    replica->group->learn_commit(notice.term, notice.commit);
    replica->hear_of_commit(replica->group->commit(), now_);
    take_one(*replica);
  }
}

bool Replicas::regain(Replica& replica, const Bytes& run) {
  if (!in_service(replica)) return false;
  const std::vector<Bytes> frames = {run};
  take_one(replica);
  const GroupId& group = replica.spec.group;
  const store::ReplicaState& state = *replica.stored;
  raft::Append found;
  found.prev = state.last;
  found.prev_term = state.end().term;
  const auto last = look_through(found, frames, group);
  if (!last.ok() || *last == found.prev) return false;
  found.last = *last;
  const EntryHeader next = decode_entry_header(run, group).value();
  const bool continues = next.chain == chain_after(state.chain, next);
  if (!continues || !has_room_for(frames, group)) return false;
  replica.group->regain(found);
  host_.touch(replica.spec.uid);
  const Received received{found.prev.plus(1), &frames, std::nullopt};
  take_one(replica, &received);
  return state.last > found.prev;
}

bool Replicas::recover(Replica& replica, const Bytes& run, bool is_rotten) {
  take_one(replica);
  if (!in_service(replica)) return false;
  const std::vector<Bytes> frames = {run};
  const GroupId& group = replica.spec.group;
  raft::Append committed;
  committed.prev = decode_entry_header(run, group).value().index.previous();
  committed.prev_term = replica.group->term_at(committed.prev).value_or(Term{});
  const auto last =
      is_rotten ? look_at_rotten(committed, frames, group) : look_through(committed, frames, group);
  if (!last.ok()) return false;
  committed.last = *last;
  if (!replica.group->recover(committed)) return false;
  host_.touch(replica.spec.uid);
  const Received received{committed.prev.plus(1), &frames, std::nullopt, {}, false, is_rotten};
  take_one(replica, &received);
  store_.hurry(replica.spec.uid);
  return in_service(replica);
}

bool Replicas::recover_start(Replica& replica, const store::LogStart& start) {
  take_one(replica);
  if (!in_service(replica) || !replica.group->recover_start(start.index, start.term)) return false;
  host_.touch(replica.spec.uid);
  const std::vector<Bytes> frames;
  const Received received{start.index.plus(1), &frames, start};
  take_one(replica, &received);
  return in_service(replica);
}

bool Replicas::is_settled(const wire::RaftMessage& append, const std::vector<Bytes>& frames) const {
  return append.commit >= append.last && total_bytes(frames) >= config_.settled_append_bytes;
}

// Whether more is sure to come before this is answered for. With a full window, or nothing more, a
// leader sends no entries; and a narrow window is full before the store flushes by itself. Its
// heartbeats come beside entries that are on their way, and every flush costs: one in a while is
// soon enough for it not to take them for lost.
bool Replicas::goes_on(Replica& replica, const raft::Append& append,
                       const std::vector<Bytes>& frames) const {
  const bool is_wide = config_.catch_up_window_bytes() >= 2 * config_.store.settled_bytes;
  if (!is_wide) return false;
  if (!frames.empty()) return append.last < append.commit;
  if (ticks_ - replica.hurried_at < config_.election_ticks / 3) return true;
  replica.hurried_at = ticks_;
  return false;
}

// Under load one checkpoint follows another, and the next offer would come during one, too.
void Replicas::keep_offer(BrokerId from, const wire::RaftMessage& message,
                          const std::vector<Bytes>& frames) {
  if (kept_offers_.size() >= kMostKeptOffers && !kept_offers_.contains(message.to)) return;
  mark<"broker: a later log start waits for a checkpoint">();
  kept_offers_.insert_or_assign(message.to, KeptOffer{from, message, frames});
}

void Replicas::take_kept_offers() {
  while (!kept_offers_.empty() && store_.may_trim()) {
    const auto kept = kept_offers_.extract(kept_offers_.begin());
    receive(kept.mapped().from, kept.mapped().message, kept.mapped().frames);
  }
}

// False: it cannot be taken; an honest leader offers a better one.
bool Replicas::take_offer(const wire::RaftMessage& message, const std::vector<Bytes>& frames,
                          raft::Message& step, Received& received) const {
  if (frames.size() != 3) return false;
  auto start = store::decode_log_start(frames[0]);
  auto configuration = wire::decode_configuration(frames[1]);
  auto producers = store::ProducerTable::decode(frames[2]);
  bool fits = start.ok() && configuration.ok() && producers.ok() && start->index == message.last &&
              start->term == message.last_term && message.prev <= message.last;
  if (!fits) {
    LOG(kWarn, "dropped a log start offer that failed validation", kv("uid", message.to),
        kv("from", message.from));
    return false;
  }
  std::get<raft::SnapshotOffer>(step.body).membership = from_wire(*configuration, message.prev);
  received.start = *start;
  received.producers = std::move(*producers);
  return true;
}

void Replicas::hear(BrokerId from, const wire::RaftMessage& message) {
  Replica* replica = recipient(from, message);
  if (!replica) return;
  raft::Message step = from_wire(message);
  auto* append = std::get_if<raft::Append>(&step.body);
  CHECK(append != nullptr);
  uint64_t read_round = append->read_round;
  *append = raft::Append{};  // without entries, at a place that every log has
  append->read_round = read_round;
  take_one(*replica);
  if (replica->group) host_.step(replica->handle, step);
  take_one(*replica);
}

void Replicas::append_received(Replica& replica, const Received& received, Index first) {
  Index at = received.first;
  for (const Bytes& frame : *received.frames) {
    ByteView run = frame.view();
    while (!run.empty() && at < first) {  // a prefix that this log already has
      auto header = decode_entry_header(run, replica.spec.group);
      CHECK(header.ok());
      run = run.subspan(kEntryHeaderBytes + header->body_bytes);
      at = at.plus(1);
    }
    if (run.empty()) continue;
    const Uid uid = replica.spec.uid;
    auto done = received.is_rotten    ? store_.append_rotten(uid, run)
                : received.is_settled ? store_.append_settled(uid, run)
                                      : store_.append_stored(uid, run);
    if (!done.ok()) {
      LOG(kError, "the leader's entries do not continue this log", kv("uid", replica.spec.uid),
          kv("why", done.error().text));
      on_fault(replica.spec.uid, done.error().text);
      return;
    }
    at = replica.stored->last.plus(1);
  }
}

}  // namespace strandlog::broker
