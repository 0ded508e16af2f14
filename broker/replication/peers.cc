// Sessions and outboxes; see peers.h.
#include "broker/replication/peers.h"

#include <algorithm>

#include "base/mutant.h"
#include "wire/codec.h"
#include "wire/packing/packed_frames.h"

namespace strandlog::broker {
namespace {
constexpr size_t kBulkMessageBytes = 1u << 20;
constexpr size_t kRaftMessages = 2048;  // of one message: its control frame has a bound
constexpr size_t kUsualRaftMessages = 8;
constexpr size_t kNotices = 8192;
constexpr int64_t kSeedMs = 300, kDoubtfulSeedMs = 2000;
constexpr int64_t kForgetStrangerMs = 10'000;
}  // namespace

void Peers::meet(const wire::BrokerAddress& address) {
  if (address.peer_address.empty()) return;
  if (peers_.size() >= kMostPeers && !peers_.contains(address.broker)) return;
  Peer& peer = peers_[address.broker];
  peer.id = address.broker;
  if (peer.address == address.peer_address) return;
  if (!peer.address.empty()) {
    for (LinkId old : {peer.control, peer.bulk}) {
      transport_.close(old);
      links_.erase(old);
    }
  }
  peer.address = address.peer_address;
  peer.control = transport_.connect(peer.address);
  peer.bulk = transport_.connect_bulk(peer.address);
  links_[peer.control] = links_[peer.bulk] = address.broker;
}

void Peers::add_seed(const std::string& address) {
  if (address == self_.address.peer_address || seeds_.contains(address)) return;
  seeds_[address] = {transport_.connect(address), Time{-1'000'000'000}};
}

void Peers::look_for(const std::vector<wire::BrokerAddress>& silent) {
  std::map<std::string, Seed> sought;
  for (const wire::BrokerAddress& one : silent) {
    const std::string& address = one.peer_address;
    auto met = peers_.find(one.broker);
    bool is_elsewhere = met != peers_.end() && met->second.address != address;
    if (!is_elsewhere || address.empty() || address == self_.address.peer_address) continue;
    if (sought.contains(address)) continue;
    auto before = sought_.extract(address);
    sought[address] = before ? before.mapped() : Seed{transport_.connect(address)};
  }
  for (const auto& [address, seed] : sought_) transport_.close(seed.link);
  sought_ = std::move(sought);
}

void Peers::forget_strangers(Time now, const std::function<bool(BrokerId)>& is_member) {
  for (auto next = peers_.begin(); next != peers_.end();) {
    const auto at = next++;
    Peer& peer = at->second;
    if (peer.id == self_.address.broker || is_member(peer.id)) continue;
    if (!peer.silent_since) peer.silent_since = now;
    if (now < peer.silent_since->plus_ms(kForgetStrangerMs)) continue;
    for (const LinkId link : {peer.control, peer.bulk}) {
      transport_.close(link);
      links_.erase(link);
    }
    peers_.erase(at);
  }
}

// A replica may have the one that takes its place beside it: they talk like any two.
void Peers::raft(BrokerId to, wire::RaftMessage message) {
  if (to == self_.address.broker) meet(self_.address);
  auto found = peers_.find(to);
  if (found == peers_.end() || found->second.boot_id == BootId{}) return;
  control_box(found->second).raft.push_back(std::move(message));
}

void Peers::commit(BrokerId to, const wire::CommitNotice& notice, bool at_once) {
  const auto found = peers_.find(to);
  if (found == peers_.end()) return;
  found->second.commits.add(notice);
  found->second.answer_now |= at_once;
}

void Peers::tick(const std::function<bool(BrokerId)>& has_session) {
  for (auto& [id, peer] : peers_) {
    if (!has_session(id)) peer.commits.clear();
    peer.commits.tick();
    peer.answer_now |= peer.commits.has_due();
  }
}

void Peers::note_commit_lists(const wire::PeerMessage& message) {
  const auto found = peers_.find(message.from);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.commits.on_acknowledged(message.commits_seen);
  const auto& list = message.commits;
  if (list && (list->follows == 0 || list->follows == peer.commits_seen))
    peer.commits_seen = std::max(peer.commits_seen, list->number);
}

Peers::Outbox& Peers::control_box(Peer& peer) {
  auto& boxes = peer.control_boxes;
  bool full =
      !boxes.empty() &&
      (boxes.back().raft.size() >= kRaftMessages || boxes.back().leaders.size() >= kNotices ||
       boxes.back().replicas.size() >= kNotices || boxes.back().members.size() >= kNotices ||
       boxes.back().survivors.size() >= kNotices);
  if (boxes.empty() || full) boxes.emplace_back().raft.reserve(kUsualRaftMessages);
  return boxes.back();
}

bool Peers::append(BrokerId to, wire::RaftMessage message, std::vector<Bytes> frames) {
  if (to == self_.address.broker) meet(self_.address);
  auto found = peers_.find(to);
  if (found == peers_.end() || found->second.boot_id == BootId{}) return false;
  auto& boxes = found->second.bulk_boxes;
  size_t bytes = total_bytes(frames);
  // The catalog's frames come last in a message.
  bool fits = !boxes.empty() && !boxes.back().catalog_entries &&
              boxes.back().bytes + bytes <= kBulkMessageBytes &&
              boxes.back().frames.size() + frames.size() <= wire::kMaxBlobFrames &&
              boxes.back().raft.size() < kRaftMessages;
  if (!fits) {
    boxes.emplace_back().raft.reserve(kUsualRaftMessages);
    boxes.back().frames.reserve(kUsualRaftMessages);
  }
  Outbox& box = boxes.back();
  message.frames = static_cast<uint32_t>(frames.size());
  box.raft.push_back(std::move(message));
  for (Bytes& frame : frames) box.frames.push_back(std::move(frame));
  box.bytes += bytes;
  return true;
}

void Peers::leaders(const std::vector<wire::LeaderNotice>& notices) {
  for (auto& [id, peer] : peers_) leaders(id, notices);
}

void Peers::leaders(BrokerId to, std::vector<wire::LeaderNotice> notices) {
  auto found = peers_.find(to);
  if (found == peers_.end()) return;
  for (const auto& notice : notices) control_box(found->second).leaders.push_back(notice);
}

bool Peers::supports(BrokerId broker, uint32_t level) const {
  const auto found = peers_.find(broker);
  return found != peers_.end() && found->second.supported_level >= level;
}

void Peers::check(BrokerId to, wire::LeaderCheck check) {
  const auto found = peers_.find(to);
  if (found == peers_.end()) return;
  if (control_box(found->second).check) found->second.control_boxes.emplace_back();
  found->second.control_boxes.back().check = std::move(check);
}

void Peers::verdict(BrokerId to, wire::LeaderVerdict verdict) {
  const auto found = peers_.find(to);
  if (found == peers_.end()) return;
  if (control_box(found->second).verdict) found->second.control_boxes.emplace_back();
  found->second.control_boxes.back().verdict = std::move(verdict);
}

void Peers::report(BrokerId to, wire::ReplicaReport report) {
  auto found = peers_.find(to);
  if (found != peers_.end()) control_box(found->second).replicas.push_back(report);
}

void Peers::members(BrokerId to, wire::GroupMembers members) {
  auto found = peers_.find(to);
  if (found != peers_.end()) control_box(found->second).members.push_back(std::move(members));
}

void Peers::survivor(BrokerId to, const wire::SurvivorReport& report) {
  auto found = peers_.find(to);
  if (found != peers_.end()) control_box(found->second).survivors.push_back(report);
}

// On the bulk lane, because a long one must not delay a heartbeat.
void Peers::request(BrokerId to, std::string frame, BrokerId pass_on_to) {
  auto found = peers_.find(to);
  if (found == peers_.end()) return;
  Outbox& box = found->second.forward_boxes.emplace_back();
  box.request = std::move(frame);
  box.request_for = pass_on_to;
}

void Peers::response(BrokerId to, std::string frame) {
  auto found = peers_.find(to);
  if (found != peers_.end()) found->second.forward_boxes.emplace_back().response = std::move(frame);
}

void Peers::catalog_fetch(BrokerId to, Index after) {
  auto found = peers_.find(to);
  if (found != peers_.end()) control_box(found->second).catalog_fetch = wire::CatalogFetch{after};
}

void Peers::catalog_entries(BrokerId to, wire::CatalogEntries entries, std::vector<Bytes> frames) {
  auto found = peers_.find(to);
  if (found == peers_.end()) return;
  Outbox box;
  entries.frames = static_cast<uint32_t>(frames.size());
  box.catalog_entries = entries;
  box.frames = std::move(frames);
  found->second.bulk_boxes.push_back(std::move(box));
}

wire::PeerMessage Peers::envelope(const Peer* peer, const Announcement& announcement,
                                  Time now) const {
  wire::PeerMessage message;
  message.cluster = announcement.cluster;
  message.from = self_.address.broker;
  message.store = self_.address.store;
  message.boot_epoch = self_.boot_epoch;
  message.boot_id = self_.boot_id;
  message.durable_round = announcement.durable_round;
  message.sent_at = now;
  message.supported_level = self_.software.supported_level;
  message.reads_packed_frames = true;
  message.clocks = announcement.clocks;
  message.catalog = announcement.catalog;
  message.leaderships_lost = announcement.leaderships_lost;
  message.founding = announcement.founding;
  message.registration = announcement.registration;
  message.outcast = announcement.outcast;
  if (peer) {
    message.to_store = peer->store;
    if (announcement.is_expected && announcement.is_expected(peer->id))
      message.to_broker = peer->id;
    message.to_boot = peer->boot_id;
    message.heard_at = peer->sent_at;
    message.compared = peer->compared;
    message.commits_seen = peer->commits_seen;
    if (auto known = remembered_.find(peer->store); known != remembered_.end()) {
      message.known = known->second;
    }
    if (peer->founding != wire::FoundingState::kFounded && announcement.document)
      message.document = *announcement.document;
  }
  return message;
}

void Peers::transmit(LinkId link, wire::PeerMessage&& message, Outbox&& box) {
  raft_messages_ += box.raft.size() + (message.commits ? 1 : 0);
  message.raft = std::move(box.raft);
  message.leaders = std::move(box.leaders);
  message.replicas = std::move(box.replicas);
  message.members = std::move(box.members);
  message.survivors = std::move(box.survivors);
  message.catalog_fetch = box.catalog_fetch;
  message.catalog_entries = box.catalog_entries;
  message.check = std::move(box.check);
  message.verdict = std::move(box.verdict);
  message.request = std::move(box.request);
  message.request_for = box.request_for;
  message.response = std::move(box.response);
  if (!transport_.send(link, Message{wire::encode(message), std::move(box.frames)})) ++dropped_;
}

bool Peers::has_to_send(Time now, int64_t heartbeat_ms) const {
  return !sought_.empty() || std::ranges::any_of(peers_, [&](const auto& entry) {
    const Peer& peer = entry.second;
    return !peer.control_boxes.empty() || !peer.bulk_boxes.empty() || !peer.forward_boxes.empty() ||
           peer.answer_now || now >= peer.last_sent.plus_ms(heartbeat_ms);
  });
}

void Peers::flush(Time now, int64_t heartbeat_ms, const Announcement& announcement) {
  for (auto& [id, peer] : peers_) {
    if (announcement.outcast) {
      peer.bulk_boxes.clear();
      peer.forward_boxes.clear();
      peer.control_boxes.clear();
    }
    for (Outbox& box : std::exchange(peer.bulk_boxes, {})) {
      wire::PeerMessage message = envelope(&peer, announcement, now);
      message.has_packed_frames = wire::is_worth_packing(box.frames);
      if (message.has_packed_frames) box.frames = {wire::pack_frames(box.frames)};
      transmit(peer.bulk, std::move(message), std::move(box));
    }
    for (Outbox& box : std::exchange(peer.forward_boxes, {})) {
      transmit(peer.bulk, envelope(&peer, announcement, now), std::move(box));
    }
    bool due = now >= peer.last_sent.plus_ms(heartbeat_ms);
    if (peer.control_boxes.empty() && !due && !peer.answer_now) continue;
    if (peer.control_boxes.empty()) peer.control_boxes.emplace_back();
    for (Outbox& box : std::exchange(peer.control_boxes, {})) {
      wire::PeerMessage message = envelope(&peer, announcement, now);
      if (peer.commits.has_due() && !announcement.outcast) message.commits = peer.commits.take();
      if (due) {
        message.faulty = announcement.faulty;
        message.damaged = announcement.damaged;
        message.lacking = announcement.lacking;
        message.indexing = announcement.indexing;
        message.full = announcement.full;
        message.crowded = announcement.crowded;
        message.longest_log = announcement.longest_log;
        if (announcement.space != nullptr) message.space = *announcement.space;
        if (announcement.links != nullptr) message.links = *announcement.links;
        message.disk = announcement.disk;
        message.read_backs = announcement.read_backs;
        message.lifetimes = announcement.lifetimes;
        if (announcement.outlived_by) message.outlived = announcement.outlived_by(id);
        // Who was down while we moved looks for us where we were, and the catalog that would tell
        // it may be led from here.
        message.registration = own_claim(announcement);
      }
      transmit(peer.control, std::move(message), std::move(box));
    }
    peer.answer_now = false;
    if (due) peer.last_sent = now;
  }
  greet(sought_, announcement, now, kSeedMs);
  // After a start until the catalog knows of it: all others may have moved, too.
  const bool is_known = !announcement.registration && !announcement.waits;
  if (announcement.founding != wire::FoundingState::kFounded || !is_known) {
    greet(seeds_, announcement, now, kSeedMs);
  } else if (announcement.doubts_seeds) {
    greet(seeds_, announcement, now, kDoubtfulSeedMs);
  }
}

void Peers::greet(std::map<std::string, Seed>& seeds, const Announcement& announcement, Time now,
                  int64_t interval_ms) {
  for (auto& [address, seed] : seeds) {
    if (now < seed.last_sent.plus_ms(interval_ms)) continue;
    wire::PeerMessage message = envelope(nullptr, announcement, now);
    message.registration = own_claim(announcement);
    message.asks_cluster = announcement.doubts_seeds;
    transmit(seed.link, std::move(message), {});
    seed.last_sent = now;
  }
}

// What makes the sender nobody to listen to; empty when nothing does.
std::string Peers::why_not(const wire::PeerMessage& message, const ClusterId& cluster) const {
  bool is_own = message.store == self_.address.store && message.boot_id == self_.boot_id;
  if (message.from == self_.address.broker && !is_own) {
    return "broker " + std::to_string(message.from.value) + " has this broker's ID";
  }
  if (!message.cluster.is_nil() && !cluster.is_nil() && message.cluster != cluster) {
    return "it belongs to cluster " + message.cluster.text();
  }
  if (message.outcast) return "it reports that its data directory is stale";
  auto known = remembered_.find(message.store);
  if (known == remembered_.end() || is_mutant(Mutant::kBootUnchecked)) return {};
  const wire::RememberedStore& before = known->second;
  if (message.boot_epoch < before.boot_epoch) {
    return "its boot epoch " + std::to_string(message.boot_epoch.value) + " is below " +
           std::to_string(before.boot_epoch.value) +
           " seen before: a stale data directory or a delayed message";
  }
  if (message.boot_epoch == before.boot_epoch && message.boot_id != before.boot_id) {
    return "two processes are running from copies of the data directory with store ID " +
           message.store.text();
  }
  return {};
}

Peers::Verdict Peers::judge(const wire::PeerMessage& message, const ClusterId& cluster,
                            std::string& why) {
  why = why_not(message, cluster);
  if (!why.empty()) return Verdict::kRefused;
  auto found = peers_.find(message.from);
  if (found == peers_.end()) return Verdict::kIntroduced;
  Peer& peer = found->second;
  peer.silent_since.reset();
  bool new_boot = peer.boot_id != message.boot_id;
  bool knows_us = message.to_boot == self_.boot_id;  // and said so with all that it remembers
  bool now_compared = knows_us && (new_boot || !peer.compared);
  peer.boot_id = message.boot_id;
  if (new_boot) peer.commits_seen = 0;
  peer.sent_at = new_boot ? message.sent_at : std::max(peer.sent_at, message.sent_at);
  const Time lived_at = knows_us ? message.heard_at : Time{};
  peer.lived_at = new_boot ? lived_at : std::max(peer.lived_at, lived_at);
  peer.store = message.store;
  peer.founding = message.founding;
  peer.supported_level = message.supported_level;
  peer.compared = knows_us || (!new_boot && peer.compared);
  bool confirmed = knows_us && message.compared;
  // Who does not know our boot, or whose boot is news to us, is answered at once: the session
  // stands after two round trips instead of as many heartbeats.
  if (new_boot || !confirmed || now_compared) peer.answer_now = true;
  return confirmed ? Verdict::kConfirmed : Verdict::kIntroduced;
}

bool Peers::is_another_boot(const wire::PeerMessage& message) const {
  auto found = peers_.find(message.from);
  return found != peers_.end() && found->second.boot_id != BootId{} &&
         found->second.boot_id != message.boot_id;
}

Time Peers::lived_at(BrokerId broker) const {
  auto found = peers_.find(broker);
  return found == peers_.end() ? Time{} : found->second.lived_at;
}

bool Peers::take_echo(BrokerId broker) {
  Peer& peer = peers_.at(broker);
  return std::exchange(peer.taken_echo, peer.lived_at) != peer.lived_at;
}

void Peers::remind(LinkId link, const wire::PeerMessage& refused, const ClusterId& cluster,
                   Place place) {
  if (!remembered_.contains(refused.store) && place == Place::kKept) return;
  Peer there;
  there.store = refused.store;
  there.boot_id = refused.boot_id;
  Announcement announcement;
  announcement.cluster = cluster;
  wire::PeerMessage message = envelope(&there, announcement, {});
  message.released = place == Place::kReleased;
  message.taken = place == Place::kTaken;
  transmit(link, std::move(message), {});
}

void Peers::tell_cluster(LinkId link, const ClusterId& cluster) {
  Announcement announcement;
  announcement.cluster = cluster;
  transmit(link, envelope(nullptr, announcement, {}), {});
}

const std::string* Peers::seed_of(LinkId link) const {
  const auto found =
      std::ranges::find(seeds_, link, [](const auto& one) { return one.second.link; });
  return found == seeds_.end() ? nullptr : &found->first;
}

void Peers::trust(const wire::PeerMessage& message) {
  wire::RememberedStore now{message.store, message.boot_epoch, message.boot_id,
                            message.durable_round};
  if (remembered_.size() >= kMostPeers && !remembered_.contains(message.store)) {
    remembered_.erase(remembered_.begin());  // as many stores were replaced meanwhile
  }
  auto [known, is_new] = remembered_.try_emplace(message.store, now);
  wire::RememberedStore& before = known->second;
  if (is_new || now.boot_epoch > before.boot_epoch) {
    changed_ = Changed::kBoot;
  } else {
    if (now.durable_round <= before.durable_round) return;
    changed_ = std::max(changed_, Changed::kRounds);
  }
  before = now;
}

std::optional<BrokerId> Peers::broker_of(LinkId link) const {
  auto found = links_.find(link);
  if (found == links_.end()) return std::nullopt;
  return found->second;
}

std::vector<wire::RememberedStore> Peers::remembered() const {
  std::vector<wire::RememberedStore> out;
  for (const auto& [store, entry] : remembered_) out.push_back(entry);
  return out;
}

void Peers::remember(const std::vector<wire::RememberedStore>& stores) {
  for (const auto& store : stores) remembered_[store.store] = store;
}

}  // namespace strandlog::broker
