#include "broker/api/peer_gate.h"

#include <algorithm>

#include "base/log.h"
#include "base/mutant.h"
#include "broker/common/address.h"
#include "broker/common/counters.h"
#include "broker/controller/control_plane.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kSurelyAliveMs = 5000;  // a broker that stops has three seconds for it
constexpr int64_t kKeepRoundsMs = 1000;
constexpr const char* kRememberedNote = "stores";
constexpr const char* kOutcastNote = "outcast";
}  // namespace

Result<void> PeerGate::restore() {
  if (const Bytes note = store_.note(kRememberedNote); !note.empty()) {
    const auto stores = wire::decode_remembered_stores(note);
    if (!stores.ok()) {
      return Error{Code::kCorruption, "the boot history of peers in the journal cannot be read"};
    }
    peers_.remember(*stores);
  }
  broker_state_.outcast = std::string(store_.note(kOutcastNote).text());
  return {};
}

// A new boot at once; durable rounds at most once a second, and not while a round is being written:
// one that waits for space may wait for hours, and notes would pile up behind it. What is kept here
// is not worth telling the others, or each note would be answered by theirs for ever.
void PeerGate::keep_remembered_stores() {
  Peers::Changed changed = peers_.take_remembered_changed();
  rounds_to_keep_ |= changed == Peers::Changed::kRounds;
  bool due = rounds_to_keep_ && !store_.writing() && turn_.now >= keep_rounds_at_;
  if (changed != Peers::Changed::kBoot && !due) return;
  store_.put_reminder(kRememberedNote, wire::encode(peers_.remembered()));
  rounds_to_keep_ = false;
  keep_rounds_at_ = turn_.now.plus_ms(kKeepRoundsMs);
}

PeerGate::Sender PeerGate::admit(LinkId link, const wire::PeerMessage& message) {
  if (message.asks_cluster) peers_.tell_cluster(link, broker_state_.cluster);
  compare_past(message);
  if (!broker_state_.outcast.empty()) {  // the catalog's leader, who lets it go, may be news to it
    if (message.registration && check_address(message.registration->address).ok()) {
      peers_.meet(message.registration->address);
    }
    return Sender::kRejected;
  }
  if (is_meant_for_another(message)) return Sender::kRejected;
  std::string why;
  Peers::Verdict verdict = Peers::Verdict::kRefused;
  bool is_heard = replicas_.is_heard(message.from);
  const Result<bool> is_known = control_.floor_gate().admit(message);
  if (is_known.ok() && !*is_known) return Sender::kRejected;
  if (!is_known.ok()) {
    why = is_known.error().text;
  } else if (is_heard && !is_current_store(message)) {
    why =
        "broker " + std::to_string(message.from.value) +
        (catalog_.removed().contains(message.store) ? " was removed"
                                                    : " is already running with another store ID");
  } else if (is_heard && peers_.is_another_boot(message)) {
    // A restarted broker is accepted once its earlier process is gone, after a second at most.
    why = "broker " + std::to_string(message.from.value) + " is already running as another process";
  } else {
    verdict = peers_.judge(message, broker_state_.cluster, why);
  }
  if (verdict == Peers::Verdict::kRefused) {
    refuse(link, message, why);
    return Sender::kRejected;
  }
  bool same_cluster = !broker_state_.cluster.is_nil() && message.cluster == broker_state_.cluster;
  // Messages for that ID go to the other process's address, so this one is answered on its link.
  if (same_cluster && !message.registration && !is_current_store(message) &&
      control_.lets_resume(message.from, message.store))
    peers_.remind(link, message, broker_state_.cluster, Peers::Place::kReleased);
  if (same_cluster && is_replaced(message))
    peers_.remind(link, message, broker_state_.cluster, Peers::Place::kTaken);
  introduce(message);
  if (verdict != Peers::Verdict::kConfirmed || !same_cluster) return Sender::kRejected;
  if (const auto* report = introduction(message)) {
    control_.on_registration(*report, message.heard_at);
  }
  if (!is_current_store(message)) return Sender::kStranger;
  if (message.from != self_.address.broker) peers_.trust(message);
  return Sender::kMember;
}

// Two such stores can be a majority of what they remember, so they must learn it before they elect.
bool PeerGate::is_replaced(const wire::PeerMessage& message) const {
  const auto known = catalog_.brokers().find(message.from);
  return catalog_.written_off().contains(message.store) && known != catalog_.brokers().end() &&
         known->second.address.store != message.store;
}

// A blank broker shows its boot ID only to its seeds, so a caller that knows it is one of them. Any
// other caller may want the former owner of this address. Without other seeds, its ID must do.
bool PeerGate::is_meant_for_another(const wire::PeerMessage& message) const {
  if (broker_state_.founding != wire::FoundingState::kBlank || message.to_boot == self_.boot_id)
    return false;
  return seeds_.has_others() ||
         (!message.cluster.is_nil() && message.to_broker != self_.address.broker);
}

void PeerGate::on_response(LinkId link, const wire::PeerMessage& message) {
  if (const std::string* seed = peers_.seed_of(link)) {
    if (message.boot_id == self_.boot_id) seeds_.note_own(*seed);
    seeds_.note(*seed, message.cluster, turn_.now);
    watch_seeds();
  }
  on_refusal(message);
}

// A directory at a new address may be in the wrong place, so it first gives its seeds a moment.
// If one of them names another cluster, it waits for the rest to decide.
void PeerGate::watch_seeds() {
  constexpr int64_t kAwaitSeedsMs = 2000;
  const ClusterId& own = broker_state_.cluster;
  if (const auto other = seeds_.contradiction(own, turn_.now)) {
    broker_state_.failure =
        Error{Code::kWrongIdentity,
              "this data directory belongs to cluster " + own.text() +
                  ", but most of the broker's seeds belong to cluster " + other->text() +
                  ": correct data.dir or its volume, or else the setting seeds"};
    broker_state_.awaits_seeds = true;
    return;
  }
  if (!asks_seeds_since_ && turn_.now != Time{}) asks_seeds_since_ = turn_.now;
  const auto known = catalog_.brokers().find(self_.address.broker);
  const bool has_moved = known == catalog_.brokers().end() ||
                         known->second.address.peer_address != self_.address.peer_address;
  const bool may_yet_respond =
      !seeds_.have_all_responded() &&
      turn_.now < asks_seeds_since_.value_or(turn_.now).plus_ms(kAwaitSeedsMs);
  broker_state_.awaits_seeds =
      !own.is_nil() && has_moved && doubts_seeds() && (may_yet_respond || seeds_.is_disputed(own));
}

bool PeerGate::expects(BrokerId broker) const {
  if (!catalog_.brokers().empty())
    return catalog_.brokers().contains(broker) || catalog_.invitation_of(broker) != nullptr;
  return founding_.document() &&
         std::ranges::any_of(founding_.document()->founders,
                             [&](const auto& founder) { return founder.address.broker == broker; });
}

void PeerGate::refuse(LinkId link, const wire::PeerMessage& message, const std::string& why) {
  ++metrics_.counters[counter_name("peer_messages_refused_total")];
  if (refusals_.size() >= Peers::kMostPeers) refusals_.clear();
  auto& [told, address] = refusals_[{message.from, message.boot_id}];
  // A process that has learned that its place is taken no longer sends its address.
  if (message.registration) address = message.registration->address.client_address;
  if (told != why)
    reporter_.tell(events::kPeerRefused, {kv("broker", message.from), kv("why", why)});
  told = why;
  if (broker_state_.cluster.is_nil()) return;
  if (!message.cluster.is_nil() && message.cluster != broker_state_.cluster) return;
  bool is_second = is_doubled(message);
  if (is_second)
    reporter_.conditions().raise(condition_kind("broker-id-conflict"),
                                 "refuses a second process with the ID of " +
                                     name_of(message.from) +
                                     (address.empty() ? "" : ", at " + address));
  bool released = message.outcast && control_.can_spare(message.from, message.store, is_second);
  auto place = released ? Peers::Place::kReleased : Peers::Place::kKept;
  if (!message.outcast && is_second && !is_current_store(message)) place = Peers::Place::kTaken;
  if (!message.outcast && is_replaced(message)) place = Peers::Place::kTaken;
  peers_.remind(link, message, broker_state_.cluster, place);
}

// Whether another process of its broker has lived beside it, for longer than one that ends beside
// its successor, and did so lately. That one may only be starting again: its place is not given
// away. What a dead one has said may arrive for long, but tells of no later moment than its end.
bool PeerGate::is_doubled(const wire::PeerMessage& second) {
  const std::pair key{second.from, second.store};
  const Time now = turn_.now;
  const bool is_own = second.from == self_.address.broker;
  if (is_own || (replicas_.is_heard(second.from) && peers_.is_another_boot(second))) {
    if (doubled_.size() >= Peers::kMostPeers) doubled_.clear();
    const Second first_time{second.boot_id, now, now, {}};
    Second& one = doubled_.try_emplace(key, first_time).first->second;
    const bool is_new = one.boot != second.boot_id && !second.outcast;
    if (is_new || now > one.heard.plus_ms(config_.replace_after_ms)) one = first_time;
    one.heard = now;
    one.both = is_own ? now : peers_.lived_at(second.from);
  }
  auto found = doubled_.find(key);
  if (found == doubled_.end()) return false;
  const Second& one = found->second;
  return one.both >= one.since.plus_ms(kSurelyAliveMs) &&
         now < one.both.plus_ms(config_.replace_after_ms);
}

// What a peer says where this broker spoke: that it was refused there. Whose number another process
// lives under does not claim it as soon as that one is silent: it may be starting again. What that
// one says itself does not count: it may be the one that has lost its place.
void PeerGate::on_refusal(const wire::PeerMessage& reminder) {
  // A store that was written off may think the same of its own successor.
  bool is_meant =
      reminder.taken && reminder.to_boot == self_.boot_id && !catalog_.is_barred(reminder.store);
  if (is_meant && reminder.from != self_.address.broker) {
    broker_state_.waits_until = turn_.now.plus_ms(config_.replace_after_ms);
  }
  if (is_meant && !std::exchange(place_taken_, true)) {
    reporter_.tell(
        events::kNumberTaken,
        {kv("broker", self_.address.broker), kv("said_by", reminder.from),
         kv("which", "strandlog broker describe " + std::to_string(self_.address.broker.value))});
  }
  if (reminder.released && reminder.to_boot == self_.boot_id &&
      reminder.cluster == broker_state_.cluster) {
    broker_state_.waits_until = {};
    place_taken_ = false;
  }
  compare_past(reminder);
}

// Only this broker can tell whether what others remember of its store is in the store's past. If it
// is not, the directory is a copy from before, and must neither vote nor acknowledge: it would do
// so for what it has forgotten.
void PeerGate::compare_past(const wire::PeerMessage& message) {
  // A copy from before its broker joined knows no cluster.
  bool is_ours = broker_state_.cluster.is_nil() || message.cluster == broker_state_.cluster;
  bool is_meant = is_ours && message.to_store == self_.address.store;
  if (!is_meant || is_mutant(Mutant::kBootUnchecked)) return;
  const auto& known = message.known;
  bool is_older = known && !store_.has_had(known->boot_epoch, known->boot_id, known->durable_round);
  if (is_older && broker_state_.outcast.empty()) {
    broker_state_.outcast = "this data directory is stale: broker " +
                            std::to_string(message.from.value) +
                            " has seen later writes from this broker (startup " +
                            std::to_string(known->boot_epoch.value) + ", group commit " +
                            std::to_string(known->durable_round.value) + ")";
    reporter_.tell(events::kOlderCopy, {kv("why", broker_state_.outcast)});
    store_.put_note(kOutcastNote,
                    Bytes::copy(broker_state_.outcast));  // it stays one when it starts
    replicas_.step_down_all();
  }
  if (!broker_state_.outcast.empty() && message.released && message.to_boot == self_.boot_id) {
    broker_state_.failure = Error{Code::kStale, broker_state_.outcast};
  }
}

// Connects to the address that a new broker registers. Its document may initialize this broker.
void PeerGate::introduce(const wire::PeerMessage& message) {
  if (const auto* report = introduction(message)) peers_.meet(report->address);
  if (message.document && message.founding == wire::FoundingState::kFounded) {
    founding_.on_peer_document(*message.document);
    control_.join_if_founded(founding_);
  }
}

void PeerGate::look_for_silent_brokers() {
  std::vector<wire::BrokerAddress> silent;
  for (const auto& [id, broker] : catalog_.brokers()) {
    if (id != self_.address.broker && !replicas_.alive(id)) silent.push_back(broker.address);
  }
  peers_.look_for(silent);
  if (!broker_state_.is_registered) return;  // its catalog may be outdated
  peers_.forget_strangers(turn_.now,
                          [this](BrokerId id) { return catalog_.brokers().contains(id); });
}

// Nobody takes the place of a broker that is still heard from.
const wire::RegisterReport* PeerGate::introduction(const wire::PeerMessage& message) const {
  const auto& report = message.registration;
  bool consistent = report && report->address.broker == message.from &&
                    report->address.store == message.store &&
                    report->boot_epoch == message.boot_epoch;
  bool free = is_current_store(message) || !replicas_.is_heard(message.from);
  return consistent && free && check_address(report->address).ok() ? &*report : nullptr;
}

// A replaced broker speaks with a new store while the catalog still names the old one: until the
// catalog agrees, neither takes part in anything.
bool PeerGate::is_current_store(const wire::PeerMessage& message) const {
  if (catalog_.is_barred(message.store)) return false;
  if (store_by_configuration(message.from) == message.store) return true;
  auto known = catalog_.brokers().find(message.from);
  if (known != catalog_.brokers().end()) return known->second.address.store == message.store;
  if (!founding_.document()) return false;
  const auto& founders = founding_.document()->founders;
  return std::any_of(founders.begin(), founders.end(), [&](const auto& founder) {
    return founder.address.broker == message.from && founder.address.store == message.store;
  });
}

// The catalog's tables may be younger than its log after a crash, or gone, and without knowing each
// other its voters could never elect who tells them. A configuration in that log which the catalog
// has not come to yet may name a store that is news to it; that it still names an older one, while
// a replica of the newer is on its way, says nothing against what the catalog knows.
std::optional<StoreId> PeerGate::store_by_configuration(BrokerId broker) const {
  const Replica* own = control_.follower().own();
  if (!own || !own->group) return std::nullopt;
  const raft::Membership& members = own->group->membership();
  if (members.index <= catalog_.applied()) return std::nullopt;
  raft::Member newest;
  for (const raft::Member& member : members.all()) {
    if (member.broker == broker && member.uid > newest.uid) newest = member;
  }
  return newest.uid == Uid{} ? std::nullopt : std::optional(newest.store);
}

}  // namespace strandlog::broker
