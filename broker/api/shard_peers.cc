// What other brokers say: who they are first, then what they want; see shard.h.
#include <algorithm>

#include "base/log.h"
#include "base/mutant.h"
#include "broker/catalog/feature_level.h"
#include "broker/common/address.h"
#include "broker/shard.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kSurelyAliveMs = 5000;  // a broker that stops has three seconds for it
}  // namespace

void Shard::on_peer(const NetEvent& event) {
  auto decoded = wire::decode_peer_message(event.message.control);
  if (!decoded.ok()) {
    ++metrics_.counters["peer_messages_malformed_total"];
    return;
  }
  const wire::PeerMessage& message = *decoded;
  compare_past(message);
  if (!context_.outcast.empty()) {  // the catalog's leader, who lets it go, may be news to it
    if (message.registration && check_address(message.registration->address).ok()) {
      peers_.meet(message.registration->address);
    }
    return;
  }
  std::string why;
  Peers::Verdict verdict = Peers::Verdict::kRefused;
  bool is_heard = replicas_.alive(message.from);
  const auto level = check_feature_level(catalog_.feature_level(), message.supported_level);
  if (!level.ok()) {
    why = level.error().text + ": upgrade it";
  } else if (is_heard && !is_current_store(message)) {
    why =
        "broker " + std::to_string(message.from.value) +
        (catalog_.removed().contains(message.store) ? " was removed"
                                                    : " is already running with another store ID");
  } else if (is_heard && peers_.is_another_boot(message)) {
    // One that began anew is heard once its earlier process is known to be gone, a second at most.
    why = "broker " + std::to_string(message.from.value) + " is already running as another process";
  } else {
    verdict = peers_.judge(message, context_.cluster, why);
  }
  if (verdict == Peers::Verdict::kRefused) return refuse(event, message, why);
  bool same_cluster = !context_.cluster.is_nil() && message.cluster == context_.cluster;
  introduce(message);
  if (verdict != Peers::Verdict::kConfirmed || !same_cluster) return;
  if (const auto* newcomer = introduction(message)) {
    keeper_.on_registration(*newcomer, message.heard_at);
  }
  if (!is_current_store(message)) return learn_from_stranger(message, event.message.blobs);
  if (message.from != self_.address.broker) {
    peers_.trust(message);
    copy_guard_.on_confirmed(message.from);
    context_.clock.observe(message, context_.now);
    // A replica may be elected and append in this very turn.
    if (!context_.clock.is_confirmed()) update_cluster_time();
    if (!replicas_.alive(message.from)) context_.software_elsewhere.erase(message.from);
    if (const auto* report = introduction(message)) {
      context_.software_elsewhere[message.from] = report->software;
    }
  }
  // The catalog's leader may be somewhere that only others know, and does not know of this broker.
  if (keeper_.begun() && !context_.leader_of(keeper_.group())) keeper_.ask_for_news(message.from);
  if (message.faulty) {
    context_.faulty_elsewhere[message.from] = {message.faulty->begin(), message.faulty->end()};
    context_.damaged_elsewhere[message.from] = {message.damaged.begin(), message.damaged.end()};
    context_.lacking_elsewhere[message.from] = message.lacking;
    context_.hear_of_space(message.from, message.full, message.crowded);
    context_.longest_logs[message.from] = message.longest_log;
  }
  bool was_alive = replicas_.alive(message.from);
  replicas_.heard(message.from, message.boot_id, message.leaderships_lost);
  if (!was_alive && replicas_.alive(message.from)) {
    // Somebody else may have given another address in its name meanwhile: what counts is what it
    // just said itself, else the catalog.
    auto known = catalog_.brokers().find(message.from);
    bool said = message.registration.has_value();
    if (!said && known != catalog_.brokers().end()) peers_.meet(known->second.address);
    std::vector<wire::LeaderNotice> own;
    for (const auto& [group, notice] : leaders_.all()) {
      if (notice.broker == self_.address.broker && notice.leader != Uid{}) own.push_back(notice);
    }
    peers_.leaders(message.from, std::move(own));
  }
  on_peer_content(message, event.message.blobs);
}

void Shard::refuse(const NetEvent& event, const wire::PeerMessage& message,
                   const std::string& why) {
  ++metrics_.counters["peer_messages_refused_total"];
  if (refusals_.size() >= Peers::kMostPeers) refusals_.clear();
  std::string& told = refusals_[{message.from, message.boot_id}];
  if (told != why)
    context_.tell(events::kPeerRefused, {kv("broker", message.from), kv("why", why)});
  told = why;
  if (context_.cluster.is_nil()) return;
  if (!message.cluster.is_nil() && message.cluster != context_.cluster) return;
  bool is_second = is_doubled(message);
  bool released = message.outcast && keeper_.can_spare(message.from, message.store, is_second);
  auto place = released ? Peers::Place::kReleased : Peers::Place::kKept;
  if (!message.outcast && is_second && !is_current_store(message)) place = Peers::Place::kTaken;
  peers_.remind(event.link, message, context_.cluster, place);
}

// Whether another process of its broker has lived beside it, for longer than one that ends beside
// its successor, and did so lately. That one may only be starting again: its place is not given
// away. What a dead one has said may arrive for long, but tells of no later moment than its end.
bool Shard::is_doubled(const wire::PeerMessage& second) {
  const std::pair key{second.from, second.store};
  const Time now = context_.now;
  const bool is_own = second.from == self_.address.broker;
  if (is_own || (replicas_.alive(second.from) && peers_.is_another_boot(second))) {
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
void Shard::on_refusal(const wire::PeerMessage& reminder) {
  bool is_meant = reminder.taken && reminder.to_boot == self_.boot_id;
  if (is_meant && reminder.from != self_.address.broker) {
    context_.waits_until = context_.now.plus_ms(config_.replace_after_ms);
  }
  if (is_meant && !std::exchange(place_taken_, true)) {
    context_.tell(
        events::kNumberTaken,
        {kv("broker", self_.address.broker), kv("said_by", reminder.from),
         kv("which", "strandlog broker describe " + std::to_string(self_.address.broker.value))});
  }
  compare_past(reminder);
}

// Only this broker can tell whether what others remember of its store is in the store's past. If it
// is not, the directory is a copy from before, and must neither vote nor acknowledge: it would do
// so for what it has forgotten.
void Shard::compare_past(const wire::PeerMessage& message) {
  // A copy from before its broker joined knows no cluster.
  bool is_ours = context_.cluster.is_nil() || message.cluster == context_.cluster;
  bool is_meant = is_ours && message.to_store == self_.address.store;
  if (!is_meant || is_mutant(Mutant::kBootUnchecked)) return;
  const auto& known = message.known;
  bool is_older = known && !store_.has_had(known->boot_epoch, known->boot_id, known->durable_round);
  if (is_older && context_.outcast.empty()) {
    context_.outcast = "this data directory is stale: broker " +
                       std::to_string(message.from.value) +
                       " has seen later writes from this broker (startup " +
                       std::to_string(known->boot_epoch.value) + ", group commit " +
                       std::to_string(known->durable_round.value) + ")";
    context_.tell(events::kOlderCopy, {kv("why", context_.outcast)});
    store_.put_note(kOutcastNote, Bytes::copy(context_.outcast));  // it stays one when it starts
    replicas_.step_down_all();
  }
  if (!context_.outcast.empty() && message.released && message.to_boot == self_.boot_id) {
    failure_ = Error{Code::kStale, context_.outcast};
  }
}

// A newcomer is answered at the address it names; its document may make a cluster of us.
void Shard::introduce(const wire::PeerMessage& message) {
  if (const auto* newcomer = introduction(message)) peers_.meet(newcomer->address);
  if (message.document && message.founding == wire::FoundingState::kFounded) {
    founding_.on_peer_document(*message.document);
    join_cluster_if_founded();
  }
}

void Shard::look_for_silent_brokers() {
  std::vector<wire::BrokerAddress> silent;
  for (const auto& [id, broker] : catalog_.brokers()) {
    if (id != self_.address.broker && !replicas_.alive(id)) silent.push_back(broker.address);
  }
  peers_.look_for(silent);
}

// Nobody takes the place of a broker that is still heard from.
const wire::RegisterReport* Shard::introduction(const wire::PeerMessage& message) const {
  const auto& newcomer = message.registration;
  bool consistent = newcomer && newcomer->address.broker == message.from &&
                    newcomer->address.store == message.store &&
                    newcomer->boot_epoch == message.boot_epoch;
  bool free = is_current_store(message) || !replicas_.alive(message.from);
  return consistent && free && check_address(newcomer->address).ok() ? &*newcomer : nullptr;
}

// A replaced broker speaks with a new store while the catalog still names the old one: until the
// catalog agrees, neither takes part in anything.
bool Shard::is_current_store(const wire::PeerMessage& message) const {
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
std::optional<StoreId> Shard::store_by_configuration(BrokerId broker) const {
  const Replica* own = keeper_.own();
  if (!own || !own->group) return std::nullopt;
  const raft::Membership& members = own->group->membership();
  if (members.index <= catalog_.applied()) return std::nullopt;
  raft::Member newest;
  for (const raft::Member& member : members.all()) {
    if (member.broker == broker && member.uid > newest.uid) newest = member;
  }
  return newest.uid == Uid{} ? std::nullopt : std::optional(newest.store);
}

// Its broker may have another disk since this catalog was last heard of. Only the catalog can tell,
// and what it committed is true whoever passes it on; nothing else of a stranger's counts.
void Shard::learn_from_stranger(const wire::PeerMessage& message,
                                const std::vector<Bytes>& frames) {
  if (!catalog_.removed().contains(message.store)) keeper_.ask_for_news(message.from);
  // One that was removed learns of it in this way.
  if (message.catalog_fetch) keeper_.on_fetch(message.from, *message.catalog_fetch);
  size_t used = 0;
  for (const wire::RaftMessage& raft : message.raft) used += raft.frames;
  take_catalog_entries(message, frames, used);
}

void Shard::take_catalog_entries(const wire::PeerMessage& message, const std::vector<Bytes>& frames,
                                 size_t used) {
  if (!message.catalog_entries || used > frames.size()) return;
  if (message.catalog_entries->frames > frames.size() - used) return;
  std::vector<Bytes> own(frames.begin() + static_cast<ptrdiff_t>(used), frames.end());
  const auto* leader = keeper_.begun() ? context_.leader_of(keeper_.group()) : nullptr;
  keeper_.on_entries(*message.catalog_entries, own,
                     is_current_store(message) && leader && leader->broker == message.from);
}

void Shard::on_peer_content(const wire::PeerMessage& message, const std::vector<Bytes>& frames) {
  size_t used = 0;
  bool late = replicas_.is_late(message.from, message.boot_id, message.leaderships_lost);
  for (wire::RaftMessage raft : message.raft) {
    raft.quiet = raft.quiet && !late;
    if (raft.frames > frames.size() - used) return;  // a lie about its frames: drop the rest
    std::vector<Bytes> own(frames.begin() + static_cast<ptrdiff_t>(used),
                           frames.begin() + static_cast<ptrdiff_t>(used + raft.frames));
    used += raft.frames;
    if (raft.kind == wire::RaftMessage::Kind::kEntries) {
      if (!cut_logs_.take(raft, own)) mending_.on_entries(message.from, raft, own);
      continue;
    }
    const bool is_append = raft.kind == wire::RaftMessage::Kind::kAppend;
    if (!is_append || (own.empty() && !backlog_.has_entries_of(raft.to))) {
      replicas_.receive(message.from, raft, own);
      continue;
    }
    // A heartbeat behind entries that wait for the disk must not look like a broker that is gone.
    if (own.empty()) replicas_.hear(message.from, raft);
    Backlog::Item item;
    item.from = message.from;
    item.append = raft;
    item.is_settled = replicas_.is_settled(raft, own) ||
                      (!own.empty() && raft.commit >= raft.last && store_.settles(raft.to));
    item.frames = std::move(own);
    item.boot = message.boot_id;
    item.leaderships_lost = message.leaderships_lost;
    if (backlog_.add(std::move(item))) {
      run_backlog();
    } else {
      ++metrics_.counters["appends_dropped_total"];  // the leader sends it again
    }
  }
  for (const auto& notice : message.leaders) context_.hear_of_leader(notice);
  for (const auto& report : message.replicas) keeper_.on_report(report);
  for (const auto& members : message.members) keeper_.on_members(members);
  if (message.catalog_fetch) keeper_.on_fetch(message.from, *message.catalog_fetch);
  take_catalog_entries(message, frames, used);
}

void Shard::join_cluster_if_founded() {
  if (!founding_.take_founded()) return;
  context_.waits_until = {};  // that was in another cluster, or before there was one
  for (const auto& [uid, state] : store_.replicas()) {
    if (state.life == store::Life::kDead || replicas_.find(uid)) continue;
    replicas_.open(uid, state.life == store::Life::kLive);  // founding made it
  }
  keeper_.begin(*founding_.document());
  for (const auto& founder : founding_.document()->founders) {
    if (founder.address.broker != self_.address.broker) peers_.meet(founder.address);
  }
}

}  // namespace strandlog::broker
