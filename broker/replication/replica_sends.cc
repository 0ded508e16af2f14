// What replicas send: appends with entries, and the rest once what it promises is durable.
#include <algorithm>

#include "base/mutant.h"
#include "broker/replication/raft_wire.h"
#include "broker/replication/replicas.h"

namespace strandlog::broker {
namespace {

// A refusal does not stand for an acceptance, nor the other way round.
size_t kind_of(const raft::Message& message) {
  const auto* answer = std::get_if<raft::AppendAnswer>(&message.body);
  return 2 * message.body.index() + (answer && answer->accepted ? 1 : 0);
}

}  // namespace

// One that has nearly all of it goes on with the others, or it would never keep up. Only with what
// is in memory, which is bounded, or the very last entry: a thousand short logs are as much to copy
// as a long one.
bool Replicas::is_paced(const Replica& replica, const raft::Send& send) const {
  constexpr uint64_t kNearlyAll = 64;  // entries
  if (replica.group->membership().is_voter(send.to)) return false;
  const Index next = send.prev.plus(1), last = replica.group->last();
  const bool predates_learner = next < replica.group->membership().index;
  if (predates_learner || send.prev.plus(kNearlyAll) < last) return true;
  return next != last && !store_.is_in_memory(replica.spec.uid, next);
}

void Replicas::begin_send(Replica& replica, const raft::Send& send) {
  if (!replica.leads() || replica.group->term() != send.term) return;
  if (!is_paced(replica, send)) return read_to_send(replica, send);
  paced_sends_.push_back({replica.spec.uid, send});
  send_paced();
}

std::optional<TokenBucket::Rate> Replicas::throttle_of(const Replica& leader, Uid learner) const {
  const auto broker = throttle_ ? broker_of(leader, learner) : std::nullopt;
  const auto rate = broker ? throttle_(leader.spec, *broker) : std::nullopt;
  if (!rate) return std::nullopt;
  return TokenBucket::Rate{static_cast<double>(*rate), static_cast<double>(*rate)};
}

// Who lacks least comes first: partitions get their redundancy back one after the other, and one
// into which much is written is not outrun. How long an append is shows once it is read.
void Replicas::send_paced() {
  are_windows_full_ = false;
  throttled_until_ = {};
  while (!paced_sends_.empty() && paced_read_ == 0 && pace_.next() <= now_) {
    const std::set<BrokerId> full = brokers_with_full_window();
    const auto rank = [&](const PendingSend& one) {
      const Replica* leader = find(one.uid);
      const auto broker = leader != nullptr ? broker_of(*leader, one.send.to) : std::nullopt;
      const auto rate = broker ? throttle_of(*leader, one.send.to) : std::nullopt;
      const int64_t wait_ms = rate ? throttled_bytes_.wait_ms(now_, *rate) : 0;
      if (wait_ms > 0) throttled_until_ = now_.plus_ms(wait_ms);
      return std::pair(wait_ms > 0 || (broker && full.contains(*broker)),
                       one.send.last.value - one.send.prev.value);
    };
    const auto least = std::ranges::min_element(paced_sends_, {}, rank);
    are_windows_full_ = rank(*least).first;
    if (are_windows_full_) return;
    PendingSend next = std::move(*least);
    paced_sends_.erase(least);
    Replica* replica = find(next.uid);
    if (!replica || !replica->leads() || replica->group->term() != next.send.term) continue;
    if (pace_.is_bounded(now_) || throttle_of(*replica, next.send.to)) {
      next.send.max_bytes = std::min(next.send.max_bytes, 2 * config_.settled_append_bytes);
    }
    rebuilding_.insert(next.uid);
    read_to_send(*replica, next.send);
  }
}

std::set<BrokerId> Replicas::brokers_with_full_window() {
  std::map<BrokerId, uint64_t> bytes;
  std::erase_if(rebuilding_, [&](Uid uid) {
    const Replica* replica = find(uid);
    if (replica == nullptr || !replica->leads()) return true;
    const raft::Membership& members = replica->group->membership();
    for (const auto& peer : replica->group->status().peers) {
      if (!members.is_voter(peer.member.uid)) bytes[peer.member.broker] += peer.unanswered_bytes;
    }
    return members.learners.empty();
  });
  for (const auto& [ticket, read] : pending_sends_) {
    const Replica* replica = rebuilding_.contains(read.uid) ? find(read.uid) : nullptr;
    const auto broker = replica != nullptr ? broker_of(*replica, read.send.to) : std::nullopt;
    if (broker) bytes[*broker] += read.send.max_bytes;
  }
  std::set<BrokerId> full;
  for (const auto& [broker, sum] : bytes) {
    if (sum >= config_.rebuild_window_bytes) full.insert(broker);
  }
  return full;
}

std::optional<Time> Replicas::next_send() const {
  if (paced_sends_.empty() || paced_read_ != 0) return std::nullopt;
  if (!are_windows_full_) return pace_.next();
  return throttled_until_ > now_ ? std::optional(throttled_until_) : std::nullopt;
}

void Replicas::read_to_send(Replica& replica, const raft::Send& send) {
  store::ReadRequest request{replica.spec.uid, send.prev.plus(1), send.last, send.max_bytes};
  request.is_for_one = true;
  if (is_paced(replica, send)) request.read_class = store::ReadClass::kRebuild;
  request.takes_rot = replica.lost.contains(send.prev.plus(1));
  uint64_t ticket = new_ticket();
  store::ReadResult result;
  auto ready = store_.read(request, ticket, result);
  if (!ready.ok()) {
    bool compacted = ready.error().code == Code::kOutOfRange;
    replica.group->sent(send.to, send.prev, 0, compacted);
  } else if (*ready) {
    finish_send(replica, send, std::move(result));
  } else {
    pending_sends_[ticket] = {replica.spec.uid, send};
    if (is_paced(replica, send) && (pace_.is_bounded(now_) || throttle_of(replica, send.to)))
      paced_read_ = ticket;
  }
}

void Replicas::finish_send(Replica& replica, const raft::Send& send, store::ReadResult result) {
  host_.touch(replica.handle);
  auto broker = broker_of(replica, send.to);
  bool anything = result.last > send.prev && result.first == send.prev.plus(1);
  if (!broker || !anything) {
    replica.group->sent(send.to, send.prev, 0);
    return;
  }
  raft::Append append{send.prev,   send.prev_term,  result.last, {},
                      send.commit, send.read_round, send.quiet};
  raft::Message message{replica.spec.group, replica.spec.uid, send.to, replica.group->term(),
                        append};
  wire::RaftMessage flat = to_wire(message);
  flat.rotten = result.is_rotten;
  bool gone = peers_.append(*broker, flat, std::move(result.pieces));
  replica.group->sent(send.to, gone ? result.last : send.prev, gone ? result.bytes : 0);
  if (gone && is_paced(replica, send)) {
    pace_.sent(now_, result.bytes);
    if (const auto rate = throttle_of(replica, send.to))
      throttled_bytes_.take(now_, *rate, static_cast<double>(result.bytes));
  }
  if (gone && !replica.group->membership().is_voter(send.to)) copied_bytes_ += result.bytes;
}

// All that a follower lacks of a log which begins behind its own end is where that is: what a data
// partition's snapshot would hold beside is nothing yet.
void Replicas::offer_start(Replica& replica, const raft::SnapshotSend& wanted) {
  const store::ReplicaState& state = *replica.stored;
  const store::KeptConfiguration* configuration = nullptr;
  for (const auto& kept : state.configurations) {
    if (kept.index <= state.start.index) configuration = &kept;
  }
  auto broker = broker_of(replica, wanted.to);
  bool gone = false;
  if (broker && configuration && replica.leads()) {
    raft::SnapshotOffer offer{state.start.index, state.start.term, {}};
    offer.membership.index = configuration->index;
    Term term = replica.group->term();
    raft::Message message{replica.spec.group, replica.spec.uid, wanted.to, term, offer};
    gone = peers_.append(*broker, to_wire(message),
                         {Bytes::copy(store::encode_log_start(state.start)), configuration->value,
                          Bytes::take(state.producers.up_to(state.start.index).encode())});
    if (gone) offers_.push_back({replica.spec.uid, wanted.to, term, config_.election_ticks});
  }
  if (!gone) replica.group->snapshot_done(wanted.to, false);
}

// Who took one has answered by now, which raft heard; else it is offered again.
void Replicas::expire_offers() {
  for (PendingOffer& offer : offers_) {
    if (--offer.ticks > 0) continue;
    Replica* replica = find(offer.uid);
    if (!replica || !replica->leads() || replica->group->term() != offer.term) continue;
    replica->group->snapshot_done(offer.to, false);
    host_.touch(offer.uid);
  }
  std::erase_if(offers_, [](const PendingOffer& offer) { return offer.ticks == 0; });
}

bool Replicas::on_read(const store::ReadDone& event) {
  if (event.ticket == paced_read_) paced_read_ = 0;  // its replica may be gone since
  auto found = pending_sends_.find(event.ticket);
  if (found == pending_sends_.end()) return false;
  PendingSend pending = std::move(found->second);
  pending_sends_.erase(found);
  Replica* replica = find(pending.uid);
  if (!replica || !replica->group) return true;
  if (!replica->leads() || replica->group->term() != pending.send.term) return true;
  store::ReadResult nothing;
  nothing.last = pending.send.prev;
  finish_send(*replica, pending.send, event.result.ok() ? *event.result : nothing);
  return true;
}

void Replicas::dispatch(const Replica& replica, const raft::Message& message) {
  auto broker = broker_of(replica, message.to);
  if (!broker) return;
  wire::RaftMessage flat = to_wire(message);
  const bool is_catalog = replica.spec.topic.is_nil();
  flat.defers_commit = flat.accepted && !is_catalog && !replica.has_follower_reads;
  flat.takes_notices = flat.accepted;
  // Empty appends, too: entries may fill the other lane for seconds, and they speak of none that
  // are under way.
  peers_.raft(*broker, flat);
}

// Rounds become durable in order, so the first held message always waits for the lowest round.
void Replicas::hold_or_dispatch(const Replica& replica, const raft::Message& message) {
  RoundNumber needs = store_.durable();
  if (store_.dirty()) {
    needs = store_.gathering();
  } else if (store_.writing()) {
    needs = store_.gathering().previous();
  }
  bool early = is_mutant(Mutant::kVoteBeforeDurable) &&
               std::holds_alternative<raft::VoteAnswer>(message.body);
  if (needs <= store_.durable() || early) {
    dispatch(replica, message);
  } else {
    held_.insert_or_assign({needs, message.from, message.to, kind_of(message)}, message);
  }
}

std::optional<BrokerId> Replicas::broker_of(const Replica& replica, Uid member) const {
  if (!replica.group) return std::nullopt;
  if (const raft::Member* found = replica.group->membership().find(member)) return found->broker;
  if (replica.stranger && replica.stranger->first == member) return replica.stranger->second;
  return std::nullopt;
}

}  // namespace strandlog::broker
