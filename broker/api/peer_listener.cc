#include "broker/api/peer_listener.h"

#include <utility>

#include "base/log.h"
#include "base/mutant.h"
#include "broker/api/append_queue.h"
#include "broker/common/counters.h"
#include "broker/controller/cluster_services.h"
#include "broker/repair/repair_services.h"
#include "broker/view/cluster_time.h"
#include "wire/codec.h"
#include "wire/packing/packed_frames.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kLogRefusalMs = 10'000;

const char* explain_refusal(Refusal refusal) {
  if (refusal == Refusal::kOtherProtocol)
    return "its address is not a peer port, or the broker is stopping";
  if (refusal == Refusal::kNoDescriptor) return "this process has no file descriptor left";
  if (refusal == Refusal::kKeyRequired)
    return "it requires a key, and this broker has no security.dir";
  if (refusal == Refusal::kNotEncrypted) return "it does not encrypt; see security.mode";
  if (refusal == Refusal::kKeyRejected) return "its key file does not list this broker's key";
  return "the handshake failed: it is stopping, or has another cluster key";
}

// A restarted broker does not know what it has led. Without a successor, nobody else would say it.
void end_leaderships(PartitionLocator& locator, BrokerId broker) {
  std::vector<wire::LeaderNotice> ended;
  for (const auto& [group, notice] : locator.leaders().all()) {
    if (notice.broker == broker && notice.leader != Uid{})
      ended.push_back({group, notice.term, {}, broker});
  }
  for (const wire::LeaderNotice& notice : ended) locator.hear_of_leader(notice);
}

}  // namespace

PeerListener::PeerListener(const ShardContext& context, Authenticator& authenticator,
                           PeerGate& gate, ClusterServices& cluster, AppendQueue& appends,
                           RepairServices& repair, Forwarder& forwarder)
    : config_(context.config),
      self_(context.self),
      turn_(context.turn),
      replicas_(context.replicas),
      peers_(context.peers),
      catalog_(context.catalog),
      locator_(context.locator),
      health_(context.health),
      metrics_(context.metrics),
      gate_(gate),
      control_(cluster.control),
      copy_guard_(cluster.copy_guard),
      announcer_(cluster.announcer),
      appends_(appends),
      cut_logs_(repair.cut_logs),
      mending_(repair.mending),
      forwarder_(forwarder),
      authenticator_(authenticator) {}

void PeerListener::on_event(const NetEvent& event) {
  if (event.kind == NetEvent::Kind::kRefused) {
    if (turn_.now < next_refusal_log_) return;
    next_refusal_log_ = turn_.now.plus_ms(kLogRefusalMs);
    const auto broker = peers_.broker_of(event.link);
    LOG(kWarn, "cannot connect to a peer", kv("peer", broker ? name_of(*broker) : "a seed"),
        kv("why", explain_refusal(event.refusal)));
    return;
  }
  if (event.kind != NetEvent::Kind::kMessage) {
    const bool is_lost = event.kind == NetEvent::Kind::kDown && !event.incoming;
    const auto broker = is_lost ? peers_.broker_of(event.link) : std::nullopt;
    if (broker) replicas_.disconnected(*broker);
    return;
  }
  if (!event.denial.empty()) return;
  const auto message = wire::decode_peer_message(event.message.control);
  if (!event.incoming) {
    if (message.ok()) gate_.on_response(event.link, *message);
    return;
  }
  const auto frames = message.ok() && message->has_packed_frames
                          ? wire::unpack_frames(event.message.blobs)
                          : Result<std::vector<Bytes>>(event.message.blobs);
  if (!message.ok() || !frames.ok()) {
    ++metrics_.counters[counter_name("peer_messages_malformed_total")];
    return;
  }
  if (!authenticator_.is_from_broker(event, message->from)) return;
  const bool is_another_process = peers_.is_another_boot(*message);
  const PeerGate::Sender sender = gate_.admit(event.link, *message);
  if (is_another_process && !peers_.is_another_boot(*message))
    end_leaderships(locator_, message->from);
  if (sender == PeerGate::Sender::kRejected) return;
  control_.observe(*message);
  if (sender == PeerGate::Sender::kStranger) return learn_from_stranger(*message, *frames);
  on_member(*message);
  route_contents(*message, *frames);
  forwarder_.on_message(*message);
}

// Takes what the message says about its sender.
void PeerListener::on_member(const wire::PeerMessage& message) {
  const bool was_alive = replicas_.alive(message.from);
  if (message.from != self_.address.broker) {
    copy_guard_.on_confirmed(message.from);
    health_.sessions().observe(message, turn_.now);
    turn_.clock.observe(message, turn_.now);
    turn_.expiry_clock.observe(message, turn_.now);
    // A replica may be elected and append in this very turn.
    if (!turn_.clock.is_confirmed()) update_cluster_time(turn_, catalog_, config_);
    if (!was_alive) health_.set_software(message.from, std::nullopt);
    if (const auto* report = gate_.introduction(message)) {
      health_.set_software(message.from, report->software);
    }
  }
  // The controller may be at an address that only the other brokers know.
  if (!control_.leader()) control_.follower().ask_for_news(message.from);
  health_.observe(message);
  control_.on_peer_progress();
  replicas_.heard(message.from, message.boot_id, message.leaderships_lost,
                  peers_.take_echo(message.from) || is_mutant(Mutant::kHeardMeansInSync));
  if (was_alive || !replicas_.alive(message.from)) return;
  // Another process may have given another address in the sender's name. The sender's own
  // registration counts first, then the catalog.
  const auto known = catalog_.brokers().find(message.from);
  if (!message.registration && known != catalog_.brokers().end())
    peers_.meet(known->second.address);
  announcer_.greet(message.from);
}

void PeerListener::route_contents(const wire::PeerMessage& message,
                                  const std::vector<Bytes>& frames) {
  size_t used = 0;
  const bool late = replicas_.is_late(message.from, message.boot_id, message.leaderships_lost);
  std::vector<Bytes> own;
  for (wire::RaftMessage raft : message.raft) {
    raft.quiet = raft.quiet && !late;
    if (raft.frames > frames.size() - used) return;  // the frame count is wrong: drop the rest
    own.assign(frames.begin() + static_cast<ptrdiff_t>(used),
               frames.begin() + static_cast<ptrdiff_t>(used + raft.frames));
    used += raft.frames;
    if (raft.kind == wire::RaftMessage::Kind::kAppend) {
      if (!misses_deletion(message.from, raft.to)) appends_.add_append(message, raft, own);
    } else if (raft.kind != wire::RaftMessage::Kind::kEntries) {
      replicas_.receive(message.from, raft, own);
    } else if (!cut_logs_.take(raft, own)) {
      mending_.on_entries(message.from, raft, own);
    }
  }
  peers_.note_commit_lists(message);
  if (message.commits) replicas_.receive(message.from, *message.commits);
  if (message.check) respond_to_check(message);
  if (message.verdict && message.verdict->boot == self_.boot_id)
    replicas_.read_confirmer().on_verdict(message.from, *message.verdict);
  for (const auto& notice : message.leaders) locator_.hear_of_leader(notice);
  if (!message.leaders.empty()) relay_notices(message);
  for (const auto& report : message.replicas) control_.on_report(report);
  for (const auto& members : message.members) control_.on_members(members);
  for (const auto& survivor : message.survivors) control_.on_survivor(survivor);
  if (message.catalog_fetch) control_.on_fetch(message.from, *message.catalog_fetch);
  take_catalog_entries(message, frames, used);
}

void PeerListener::respond_to_check(const wire::PeerMessage& message) {
  wire::LeaderVerdict verdict{message.boot_id, message.check->number};
  for (uint32_t i = 0; i < message.check->items.size(); ++i) {
    const wire::LeaderCheck::Item& item = message.check->items[i];
    if (!replicas_.read_confirmer().follows(message.from, item) ||
        misses_deletion(message.from, item.follower))
      verdict.refused.push_back(i);
  }
  peers_.verdict(message.from, std::move(verdict));
}

// Such a leader still accepts records. Without this replica, it cannot acknowledge them.
bool PeerListener::misses_deletion(BrokerId leader, Uid follower) const {
  if (catalog_.deleted_topics().empty()) return false;
  const Replica* replica = replicas_.find(follower);
  return replica != nullptr && catalog_.is_deleted(replica->spec.topic) &&
         health_.may_lack(leader, catalog_.stored_topic(replica->spec.topic)->deletion);
}

// Only the sender's own notices go on, so that none can circle.
void PeerListener::relay_notices(const wire::PeerMessage& message) {
  for (const BrokerId peer : health_.links().peers_without(message.from)) {
    std::vector<wire::LeaderNotice> own = message.leaders;
    std::erase_if(own, [&](const auto& notice) { return notice.broker != message.from; });
    peers_.leaders(peer, std::move(own));
  }
}

// Its broker may have another disk since this catalog was last heard of. Only the catalog can tell,
// and what it committed is true whoever passes it on. Apart from that, a stranger is only asked
// what it has for the plan of a recovery.
void PeerListener::learn_from_stranger(const wire::PeerMessage& message,
                                       const std::vector<Bytes>& frames) {
  if (!catalog_.removed().contains(message.store)) control_.follower().ask_for_news(message.from);
  if (!catalog_.is_barred(message.store)) health_.hear_stranger(message.from, message.store);
  forwarder_.on_stranger(message);
  // One that was removed learns of it in this way.
  if (message.catalog_fetch) control_.on_fetch(message.from, *message.catalog_fetch);
  size_t used = 0;
  for (const wire::RaftMessage& raft : message.raft) used += raft.frames;
  take_catalog_entries(message, frames, used);
}

void PeerListener::take_catalog_entries(const wire::PeerMessage& message,
                                        const std::vector<Bytes>& frames, size_t used) {
  if (!message.catalog_entries || used > frames.size()) return;
  if (message.catalog_entries->frames > frames.size() - used) return;
  std::vector<Bytes> own(frames.begin() + static_cast<ptrdiff_t>(used), frames.end());
  const auto* leader = control_.leader();
  control_.follower().on_entries(
      *message.catalog_entries, own,
      gate_.is_current_store(message) && leader && leader->broker == message.from);
}

}  // namespace strandlog::broker
