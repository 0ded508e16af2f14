// Output by output, in field order; see replicas.h.
#include "broker/replication/replicas.h"

#include <algorithm>

#include "base/log.h"
#include "base/mark.h"
#include "base/mutant.h"
#include "broker/replication/raft_wire.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

constexpr ptrdiff_t kMostDamageTold = 8;  // of a replica

auto damage_of(const std::set<wire::DamagedEntries>& all, Uid uid) {
  return std::pair(all.lower_bound({uid, {}, {}, {}}), all.lower_bound({uid.plus(1), {}, {}, {}}));
}

std::vector<raft::Member> as_voters(const std::vector<wire::CatalogReplica>& replicas) {
  wire::Configuration configuration;
  configuration.voters = replicas;
  return from_wire(configuration, Index{}).voters;
}

}  // namespace

Replicas::Replicas(const BrokerConfig& config, store::Store& store, Peers& peers, Random& random)
    : config_(config), store_(store), peers_(peers), random_(random), host_(config.session_ticks) {}

void Replicas::open(Uid uid, bool active) {
  const store::ReplicaState& state = store_.replicas().at(uid);
  const auto [entry, is_new] = replicas_.try_emplace(uid);
  Replica& replica = entry->second;
  if (!is_new) by_change_.erase(replica.change_place);
  replica.change_place = by_change_.insert(by_change_.begin(), &replica);
  replica.changed_at = ticks_;
  replica.spec = state.spec;
  replica.stored = &state;
  by_uid_.set(uid, replica);
  by_group_[state.spec.group].insert(uid);
  index_group(state.spec.group);
  if (state.fault) return on_fault(uid, *state.fault);
  raft::Restored restored;
  for (const store::KeptConfiguration& kept : state.configurations) {
    auto configuration = wire::decode_configuration(kept.value);
    if (!configuration.ok()) {
      return on_fault(uid, "its configuration cannot be read: " + configuration.error().text);
    }
    restored.memberships.push_back(from_wire(*configuration, kept.index));
  }
  if (restored.memberships.empty()) return on_fault(uid, "it has no configuration");
  replica.is_collecting = state.is_short();
  restored.hard = {state.term, state.vote};
  restored.start = state.start.index;
  restored.start_term = state.start.term;
  for (const auto& run : state.terms) restored.terms.push_back({run.first, run.term});
  restored.last = state.last;
  restored.commit = state.start.index;
  restored.had = state.had;
  raft::GroupConfig group;
  group.group = state.spec.group;
  group.self = uid;
  group.election_ticks = config_.election_ticks;
  group.heartbeat_ticks = config_.heartbeat_ticks;
  group.window_bytes = config_.replication_window_bytes;
  group.catch_up_window_bytes = config_.catch_up_window_bytes();
  group.max_append_bytes = config_.replication_append_bytes;
  replica.high_watermark = state.start.offset;
  replica.group = &host_.add(group, std::move(restored), random_.next());
  replica.handle = host_.handle_of(uid);
  set_active(replica, active);
}

void Replicas::set_active(Replica& replica, bool is_live) const {
  const bool is_catalog = replica.spec.topic.is_nil();
  replica.group->set_active(is_live && !replica.is_held && (is_catalog || !are_partitions_held_));
}

void Replicas::activate(Uid uid) {
  Replica* replica = find(uid);
  if (replica && replica->group) set_active(*replica, true);
}

void Replicas::campaign_first(Uid uid) {
  Replica* replica = find(uid);
  if (!replica || !replica->group) return;
  replica->group->campaign_first();
  host_.touch(uid);
}

void Replicas::set_held(Uid uid, bool is_held) {
  Replica* replica = find(uid);
  if (!replica || !replica->group) return;
  replica->is_held = is_held;
  set_active(*replica, replica->stored->life == store::Life::kLive);
  host_.touch(uid);
}

void Replicas::hold_partitions(bool are_held) {
  if (std::exchange(are_partitions_held_, are_held) == are_held) return;
  for (const auto& [uid, replica] : replicas_) set_held(uid, replica.is_held);
}

void Replicas::close(Uid uid) {
  auto found = replicas_.find(uid);
  if (found == replicas_.end()) return;
  if (found->second.group) give_up(found->second);
  auto of_group = by_group_.find(found->second.spec.group);
  of_group->second.erase(uid);
  if (of_group->second.empty()) by_group_.erase(of_group);
  index_group(found->second.spec.group);
  by_uid_.erase(uid);
  faulty_.erase(uid);
  forget_damage(uid);
  if (found->second.group) host_.remove(uid);
  by_change_.erase(found->second.change_place);
  replicas_.erase(found);
  std::erase_if(pending_sends_, [&](const auto& entry) { return entry.second.uid == uid; });
  to_trim_.erase(uid);
  reconfigured_.erase(uid);
  trim_gate_.on_closed(uid);
}

void Replicas::note_change(Replica& replica) {
  if (std::exchange(replica.changed_at, ticks_) != ticks_)
    by_change_.splice(by_change_.begin(), by_change_, replica.change_place);
}

void Replicas::note_catalog_change(const GroupId& group) {
  const auto found = by_group_.find(group);
  if (found == by_group_.end()) return;
  for (const Uid uid : found->second) {
    note_change(*find(uid));
    reconfigured_.insert(uid);
  }
}

std::vector<Uid> Replicas::take_reconfigured(size_t most) {
  std::vector<Uid> uids;
  while (uids.size() < most && !reconfigured_.empty())
    uids.push_back(reconfigured_.extract(reconfigured_.begin()).value());
  return uids;
}

void Replicas::index_group(const GroupId& group) {
  const auto found = by_group_.find(group);
  if (found == by_group_.end() || found->second.size() > 1) return only_of_group_.erase(group);
  only_of_group_.set(group, *find(*found->second.begin()));
}

Replica* Replicas::find(const GroupId& group) {
  if (Replica* only = only_of_group_.find(group)) return only;
  auto found = by_group_.find(group);
  if (found == by_group_.end()) return nullptr;
  for (Uid uid : found->second) {
    if (Replica* replica = find(uid); replica->leads()) return replica;
  }
  return find(*found->second.rbegin());
}

Replica* Replicas::fullest(const GroupId& group) {
  auto found = by_group_.find(group);
  if (found == by_group_.end()) return nullptr;
  const auto rank = [this](Uid uid) {
    return std::pair(find(uid)->group != nullptr, store_.replicas().at(uid).last);
  };
  const std::set<Uid>& all = found->second;
  return find(
      *std::max_element(all.begin(), all.end(), [&](Uid a, Uid b) { return rank(a) < rank(b); }));
}

// The store may find damage in the middle of a turn; from then on it takes nothing for the replica.
bool Replicas::in_service(Replica& replica) {
  if (!replica.group) return false;
  const auto& fault = replica.stored->fault;
  if (fault) on_fault(replica.spec.uid, *fault);
  return !fault;
}

// The bound is not asked of the sum: an item longer than it would be told to retry for ever.
Result<void> Replicas::room_for_more(const Replica& replica, uint64_t expected_bytes) const {
  if (replica.uncommitted_bytes + expected_bytes >= config_.uncommitted_bytes_group) {
    return Error{Code::kBusy,
                 std::to_string(replica.uncommitted_bytes) +
                     " bytes of this partition are waiting for a majority; the limit is " +
                     std::to_string(config_.uncommitted_bytes_group) + ": retry"};
  }
  if (uncommitted_bytes_ + expected_bytes >= config_.uncommitted_bytes_broker) {
    return Error{Code::kBusy,
                 std::to_string(uncommitted_bytes_) +
                     " bytes on this broker are waiting for a majority; the limit is " +
                     std::to_string(config_.uncommitted_bytes_broker) + ": retry"};
  }
  return {};
}

Result<void> Replicas::check_second_voter(const Replica& replica) {
  if (!replica.group || !replica.group->membership().awaits_voter) return {};
  return Error{Code::kBusy,
               "one of the partition's two replicas is being rebuilt: retry, or accept a single "
               "one with `strandlog topic set-replicas " +
                   replica.spec.topic_name + " -r 1`"};
}

// A fresh leader's no-op, and whatever else its group decided, comes before any proposal. What was
// proposed in this turn leaves at its end, all in one append.
Result<void> Replicas::catch_up_with_group(Replica& replica) {
  const bool is_even = in_service(replica) && replica.group->last() == replica.stored->last;
  if (!is_even) take_one(replica);
  if (replica.group) return {};
  return Error{Code::kFaulty, "this replica is out of service: " + replica.fault};
}

Result<Index> Replicas::change_membership(Replica& replica, const raft::MembershipChange& change) {
  TRY(catch_up_with_group(replica));
  host_.touch(replica.spec.uid);
  return replica.group->change_membership(change);
}

Result<EntryHeader> Replicas::propose(Replica& replica, EntryKind kind, uint32_t records,
                                      ByteView body, int64_t wall_ms) {
  TRY(catch_up_with_group(replica));
  if (kind != EntryKind::kTrim) TRY(check_second_voter(replica));
  auto index = replica.group->propose();
  if (!index.ok()) return index.error();
  uint64_t bytes = body.size() + kEntryHeaderBytes;
  EntryHeader header =
      store_.append(replica.spec.uid, {kind, replica.group->term(), records, wall_ms, body});
  CHECK(header.index == *index);
  host_.touch(replica.handle);
  replica.uncommitted.push_back({header.index, bytes, header.next_offset()});
  replica.uncommitted_bytes += bytes;
  uncommitted_bytes_ += bytes;
  if (is_mutant(Mutant::kHighWatermarkOnAppend)) replica.high_watermark = header.next_offset();
  return header;
}

void Replicas::read_index(Replica& replica, uint64_t token) {
  CHECK(replica.group);
  replica.group->read_index(token);
  host_.touch(replica.spec.uid);
}

// Its log cannot grow or take a later start afterwards.
bool Replicas::may_begin_forced_election(const Replica& replica) const {
  return replica.group != nullptr && !replica.is_collecting &&
         !store_.start_among_remnants(replica.spec.uid);
}

void Replicas::go_on_with(Uid uid, const std::vector<wire::CatalogReplica>& left,
                          std::string marker_body) {
  Replica* replica = find(uid);
  if (!replica || !may_begin_forced_election(*replica)) return;
  replica->marker_body = std::move(marker_body);
  replica->group->go_on_with(as_voters(left),
                             replica->offset_floor.value / (2 * kLossMarkerOffsets));
  host_.touch(uid);
}

void Replicas::continue_alone(Uid uid) {
  Replica* replica = find(uid);
  if (!replica || !replica->group) return;
  replica->group->continue_alone();
  host_.touch(uid);
}

void Replicas::give_up_missing_entries(Uid uid, const std::vector<wire::CatalogReplica>& all,
                                       std::string marker_body) {
  Replica* replica = find(uid);
  if (!replica || !may_begin_forced_election(*replica)) return;
  replica->marker_body = std::move(marker_body);
  replica->group->give_up_missing_entries(as_voters(all));
  host_.touch(uid);
}

void Replicas::set_has_remnants(Replica& replica, bool has_remnants) {
  replica.group->set_has_remnants(has_remnants);
  host_.touch(replica.spec.uid);
}

void Replicas::set_missing(Uid uid, bool is_missing) {
  if (is_missing) {
    faulty_.insert(uid);
  } else {
    faulty_.erase(uid);
  }
}

void Replicas::heard(BrokerId broker, BootId boot, uint64_t leaderships_lost, bool is_echo) {
  host_.heard(broker, boot, leaderships_lost, is_echo);
}

void Replicas::disconnected(BrokerId broker) { host_.disconnected(broker); }

void Replicas::on_durable(const store::RoundDurable& event) {
  for (const auto& touched : event.touched) {
    Replica* replica = find(touched.uid);
    if (!replica || !replica->group) continue;
    replica->group->persisted(touched.last, touched.last_term, {touched.term, touched.vote});
    host_.touch(replica->handle);
    events_.push_back({ReplicaEvent::Kind::kDurable, touched.uid, {}});
  }
  while (!held_.empty() && held_.begin()->first.round <= event.round) {
    raft::Message message = std::move(held_.extract(held_.begin()).mapped());
    if (Replica* replica = find(message.from)) dispatch(*replica, message);
  }
}

void Replicas::on_fault(Uid uid, const std::string& what) {
  Replica* replica = find(uid);
  if (!replica) return;
  replica->fault = what;
  faulty_.insert(uid);
  forget_damage(uid);
  if (!replica->group) return;
  give_up(*replica);
  host_.remove(uid);
  replica->group = nullptr;
  replica->handle = nullptr;
}

// Who reads on comes to the next one: the one just found must be told, whatever has to go for it.
bool Replicas::on_damage(const store::EntriesDamaged& event) {
  if (!find(event.uid)) return false;
  const auto& [first, end, next] = event.entries;
  const wire::DamagedEntries damage{event.uid, first, end, next};
  auto known = damaged_.lower_bound({event.uid, first, {}, {}});
  bool is_known = known != damaged_.end() && known->uid == event.uid && known->first == first;
  if (is_known && *known == damage) return false;
  if (is_known) damaged_.erase(known);
  damaged_.insert(damage);
  // What is left out stands in one empty note: it is not mended, and its replica goes.
  auto [begin, behind] = damage_of(damaged_, event.uid);
  if (std::distance(begin, behind) <= kMostDamageTold) return !is_known;
  auto oldest = begin->first == Index{} ? std::next(begin) : begin;
  damaged_.erase(oldest->first == first ? std::next(oldest) : oldest);
  damaged_.insert({event.uid, Index{}, Index{}, Offset{}});
  return !is_known;
}

bool Replicas::is_damaged(Uid uid, Index first, Index last) const {
  auto found = damaged_.lower_bound({uid, first, {}, {}});
  return found != damaged_.end() && found->uid == uid && found->first == first &&
         found->end == last.plus(1);
}

void Replicas::forget_damage(Uid uid, Index first, Index last) {
  std::erase_if(damaged_, [&](const wire::DamagedEntries& one) {
    return one.uid == uid && first <= one.first && one.first < one.end && one.end <= last.plus(1);
  });
}

void Replicas::forget_damage(Uid uid) {
  auto [begin, behind] = damage_of(damaged_, uid);
  damaged_.erase(begin, behind);
}

// Of what a group that ends still wants, only a leader's farewells and refused reads count: its
// followers need not wait for silence. It may have lost its leadership since it was asked last.
void Replicas::give_up(Replica& replica) {
  bool led = replica.leads();
  if (led) replica.group->step_down();
  raft::Output last = host_.take(replica.spec.uid);
  if (!led && !last.lost_leadership) return;
  if (led) {
    for (const auto& message : last.at_once) dispatch(replica, message);
  }
  for (const auto& read : last.reads) {
    events_.push_back({ReplicaEvent::Kind::kReadReady, replica.spec.uid, read});
  }
  gave_up_leadership(replica);
}

void Replicas::gave_up_leadership(Replica& replica) {
  uncommitted_bytes_ -= replica.uncommitted_bytes;
  replica.uncommitted_bytes = 0;
  replica.uncommitted.clear();
  events_.push_back({ReplicaEvent::Kind::kLostLeadership, replica.spec.uid, {}});
}

void Replicas::tick() {
  ++ticks_;
  host_.tick();
  has_ticked_ = true;
  expire_offers();
  read_confirmer_.tick();
}

void Replicas::step_down(Uid uid) {
  Replica* replica = find(uid);
  if (!replica || !replica->leads()) return;
  replica->group->step_down();
  host_.touch(uid);
}

void Replicas::step_down_all() {
  for (const auto& [uid, replica] : replicas_) step_down(uid);
}

bool Replicas::is_caught_up(const Replica& leader, const raft::Status::Peer& peer) const {
  return leader.group->membership().is_voter(peer.member.uid) && host_.alive(peer.member.broker) &&
         peer.match != Index{} && peer.match.plus(kMaxLagEntries) >= leader.group->commit();
}

std::vector<raft::Member> Replicas::caught_up_followers(const Replica& replica) const {
  std::vector<raft::Member> followers;
  for (const auto& peer : replica.group->status().peers) {
    if (is_caught_up(replica, peer)) followers.push_back(peer.member);
  }
  return followers;
}

// The leader's limit is the lower one, so that the two do not pass a reader back and forth.
std::vector<raft::Member> Replicas::readable_followers(const Replica& replica) const {
  std::vector<raft::Member> followers;
  for (const auto& peer : replica.group->status().peers) {
    if (is_caught_up(replica, peer) && peer.is_in_sync &&
        peer.lag_ticks * config_.tick_ms < kMaxReadLagMs / 2)
      followers.push_back(peer.member);
  }
  return followers;
}

Result<void> Replicas::transfer(Replica& replica, Uid target) {
  if (before_transfer_) before_transfer_(replica);
  host_.touch(replica.spec.uid);
  return replica.group->transfer_to(target);
}

bool Replicas::hand_over(Replica& replica,
                         const std::function<bool(const raft::Member&)>& may_lead) {
  Uid best;
  Index best_match;
  const raft::Status status = replica.group->status();
  const std::vector<raft::Member>& voters = replica.group->membership().voters;
  for (const auto& peer : status.peers) {
    if (!host_.alive(peer.member.broker) || !may_lead(peer.member)) continue;
    if (std::find(voters.begin(), voters.end(), peer.member) == voters.end()) continue;
    // One that lags would hold up whoever writes until it is there.
    if (peer.match < status.commit) continue;
    if (best == Uid{} || peer.match > best_match) {
      best = peer.member.uid;
      best_match = peer.match;
    }
  }
  return best != Uid{} && transfer(replica, best).ok();
}

std::vector<ReplicaEvent> Replicas::settle(Time now) {
  now_ = now;
  take_kept_offers();
  send_paced();
  // A sent() may free the next Send: go round until nothing is left. The byte windows end this.
  for (auto outputs = host_.take(); !outputs.empty(); outputs = host_.take()) {
    for (const auto& [uid, output] : outputs) {
      if (Replica* replica = find(uid)) carry_out(*replica, output, nullptr);
    }
  }
  // After the groups, so that one list has all notices of a tick.
  if (std::exchange(has_ticked_, false))
    peers_.tick([this](BrokerId broker) { return host_.alive(broker); });
  trim_committed();
  for (const ReplicaEvent& event : events_) {
    if (Replica* replica = find(event.uid)) note_change(*replica);
  }
  read_confirmer_.send();
  for (const auto& [uid, read] : read_confirmer_.take_ready())
    events_.push_back({ReplicaEvent::Kind::kReadReady, uid, read});
  return std::exchange(events_, {});
}

void Replicas::take_one(Replica& replica, const Received* received) {
  if (!replica.group) return;
  if (const auto output = host_.poll(replica.handle)) return carry_out(replica, *output, received);
  if (in_service(replica)) note_leader(replica);
}

void Replicas::carry_out(Replica& replica, const raft::Output& output, const Received* received) {
  Uid uid = replica.spec.uid;
  // Whatever becomes of the replica below, who waits for it hears of this.
  for (const auto& read : output.reads) {
    events_.push_back({ReplicaEvent::Kind::kReadReady, uid, read});
  }
  if (output.lost_leadership) {
    LOG(kInfo, "lost leadership", kv("topic", replica.spec.topic_name),
        kv("partition", replica.spec.partition), kv("uid", uid));
    gave_up_leadership(replica);
  }
  if (!in_service(replica)) return;
  for (const auto& message : output.at_once) dispatch(replica, message);
  if (output.hard_state) {
    store_.set_hard_state(uid, output.hard_state->term, output.hard_state->vote);
  }
  if (output.install) {
    CHECK(received && received->start && received->start->index == output.install->index);
    const raft::Membership& members = output.install->membership;
    store_.install(uid, *received->start, {members.index, wire::encode(to_wire(members))},
                   received->producers);
    forget_damage(uid);
    if (!in_service(replica)) return;
  }
  if (output.truncate_from) {
    forget_damage(uid, *output.truncate_from, replica.stored->last);
    store_.truncate(uid, *output.truncate_from);
  }
  if (!in_service(replica)) return;
  if (output.append_first && received) append_received(replica, *received, *output.append_first);
  if (!replica.group) return;
  if (output.noop) append_own(replica, EntryKind::kNoop, *output.noop, {});
  if (output.noop) replica.own_loss_marker = output.loss_marker.value_or(Index{});
  if (output.loss_marker) {
    const bool has_producers = replica.spec.topic_name == wire::kGroupsTopic;
    replica.appended_before_loss_ms = replica.stored->last_append_time_ms;
    append_own(replica, EntryKind::kLossMarker, *output.loss_marker,
               view_of(has_producers ? kRetiresProducers : std::string_view(replica.marker_body)));
  }
  if (output.configuration) {
    append_own(replica, EntryKind::kConfiguration, output.configuration->index,
               wire::encode(to_wire(*output.configuration)).view());
  }
  for (const auto& send : output.sends) begin_send(replica, send);
  if (!in_service(replica)) return;  // a Send may have found damage
  for (const auto& snapshot : output.snapshots) offer_start(replica, snapshot);
  for (const raft::CommitNotice& notice : output.notices) {
    if (const auto broker = broker_of(replica, notice.to))
      peers_.commit(*broker, {notice.to, notice.term, notice.commit}, notice.is_urgent);
  }
  for (const auto& message : output.after_write) hold_or_dispatch(replica, message);
  if (output.commit > replica.commit) {
    replica.commit = output.commit;
    moved(replica);
  }
  if (output.became_leader) {
    replica.lost.clear();
    LOG(kInfo, "became leader", kv("topic", replica.spec.topic_name),
        kv("partition", replica.spec.partition), kv("uid", uid), kv("term", *output.became_leader));
    replica.elected_at = now_;
    events_.push_back({ReplicaEvent::Kind::kLeads, uid, {}});
  }
  if (replica.group) note_leader(replica);
}

void Replicas::append_own(Replica& replica, EntryKind kind, Index index, ByteView body) {
  uint32_t records = 0;
  int64_t time_ms = 0;
  if (kind == EntryKind::kLossMarker) {
    records = offsets_given_up(replica.stored->next_offset);
    // Retention would delete it at once, and with it the only report of the loss.
    const bool expires =
        !replica.spec.topic.is_nil() && replica.spec.topic_name != wire::kGroupsTopic;
    if (expires && replica.stored->last_append_time_ms == 0) time_ms = append_ms_;
  }
  EntryHeader header =
      store_.append(replica.spec.uid, {kind, replica.group->term(), records, time_ms, body});
  CHECK(header.index == index);
  replica.uncommitted.push_back({header.index, 0, header.next_offset()});
}

void Replicas::moved(Replica& replica) {
  // The store tells the offset only of what it has in memory; a leader must know it of all.
  auto end = store_.next_offset_at(replica.spec.uid, replica.commit);
  uint64_t led_bytes = 0;
  auto next = replica.uncommitted.begin();
  for (; next != replica.uncommitted.end() && next->index <= replica.commit; ++next) {
    led_bytes += next->bytes;
    end = next->end;
  }
  replica.uncommitted.erase(replica.uncommitted.begin(), next);
  replica.uncommitted_bytes -= led_bytes;
  uncommitted_bytes_ -= led_bytes;
  if (end && *end > replica.high_watermark) {
    replica.high_watermark = *end;
    const bool catches_up = !replica.group->membership().is_voter(replica.spec.uid);
    if (!catches_up) pace_.clients_wrote(now_, led_bytes);
  }
  events_.push_back({ReplicaEvent::Kind::kCommitted, replica.spec.uid, {}});
  const auto& trims = replica.stored->trims;
  if (!trims.empty() && trims.front().index <= replica.commit) to_trim_.insert(replica.spec.uid);
}

Offset Replicas::log_start(const Replica& replica) const {
  const store::ReplicaState& state = *replica.stored;
  Offset start = std::max(first_kept(state.start, state.prefix), replica.deleted_below);
  for (const store::WantedTrim& trim : state.trims) {
    if (trim.index > replica.commit) continue;
    start = std::max(start, first_kept(trim.start, trim.prefix));
  }
  return start;
}

// What waits for the store (a base image is being made) or for this disk is tried at each turn.
void Replicas::trim_committed() {
  for (auto next = to_trim_.begin(); next != to_trim_.end() && store_.may_trim();) {
    Replica* replica = find(*next);
    if (!replica || !in_service(*replica)) {
      next = to_trim_.erase(next);
      continue;
    }
    if (trim_gate_.delays_removal(*replica) && store_.figures().disk_full == 0) {
      ++next;
      continue;
    }
    trim_gate_.on_removed(*next);
    const store::ReplicaState& state = store_.replicas().at(*next);
    std::optional<store::LogStart> start;
    bool waits = false;
    for (const store::WantedTrim& trim : state.trims) {
      bool counts = trim.index <= replica->commit && trim.start.is_after(state.start);
      bool is_here = (trim.prefix || trim.start.remote ? trim.index : trim.start.index) <=
                     replica->group->durable();
      bool is_higher = !start || trim.start.is_after(*start);
      if (counts && is_here && is_higher) start = trim.start;
      waits |= counts && !is_here;
    }
    // Once a round: they come whether that is full or not, and the last one does for all.
    if (start && std::exchange(replica->trimmed_in, store_.gathering()) == store_.gathering()) {
      waits = true;
    } else if (start) {
      mark<"broker: a committed trim is carried out">();
      const bool drops_entries = start->index > state.start.index;
      store_.trim(*next, *start);
      forget_damage(*next, Index{1}, start->index);
      if (in_service(*replica) && drops_entries) replica->group->trimmed(start->index);
    }
    next = waits ? std::next(next) : to_trim_.erase(next);
  }
}

void Replicas::note_leader(Replica& replica) {
  const uint64_t version = replica.group->in_sync_version();
  if (std::exchange(replica.in_sync_version, version) != version)
    events_.push_back({ReplicaEvent::Kind::kInSyncChanged, replica.spec.uid, {}});
  std::pair<Uid, Term> now{replica.group->leader(), replica.group->term()};
  auto& known = replica.known_leader;
  if (known == now) return;
  known = now;
  events_.push_back({ReplicaEvent::Kind::kLeaderChanged, replica.spec.uid, {}});
}

}  // namespace strandlog::broker
