// Peers: the other brokers; sessions by boot ids, one outgoing message per lane, peer and turn.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "broker/replication/commit_list_sender.h"
#include "wire/messages.h"

namespace strandlog::broker {

/// Who this broker is to its peers.
struct Self {
  wire::BrokerAddress address;
  BootEpoch boot_epoch;
  BootId boot_id;
  wire::Software software = {};
};

/// Two links per peer: control (votes, answers, heartbeats) and bulk (appends), so that a large
/// append never delays a heartbeat. Used by the shard's thread.
class Peers {
 public:
  Peers(Self self, Transport& transport) : self_(std::move(self)), transport_(transport) {}

  /// Learns or updates a broker's peer address; connects when it is new or has moved. At most
  /// kMostPeers are met: beyond, a newcomer is left alone.
  void meet(const wire::BrokerAddress& address);
  /// A peer address without a known broker behind it: told who we are while we are blank.
  void add_seed(const std::string& address);
  /// Brokers that are silent, where the catalog knows them. Who was met elsewhere in one's name may
  /// have been a copy of it: it is told who we are there as well. Until the next such list.
  void look_for(const std::vector<wire::BrokerAddress>& silent);
  /// Stops calling the peers that are not `is_member` and have been silent for 10 s, because
  /// another cluster may get their addresses. Call it regularly.
  void forget_strangers(Time now, const std::function<bool(BrokerId)>& is_member);

  /// What every message of the next flush() says besides its content.
  struct Announcement {
    ClusterId cluster;
    RoundNumber durable_round;
    uint64_t leaderships_lost = 0;
    wire::FoundingState founding = wire::FoundingState::kBlank;
    const wire::FoundingDocument* document = nullptr;  ///< sent to peers that are not founded
    std::optional<wire::RegisterReport> registration;  ///< with every message, not heartbeats
                                                       ///< alone, until the catalog has it
    std::vector<Uid> faulty;                           ///< replicas out of service here
    std::vector<wire::DamagedEntries> damaged;         ///< of others, which serve on
    std::vector<wire::DamagedEntries> lacking;         ///< of logs that damage cut
    std::vector<Uid> indexing;                         ///< their index of keys is incomplete
    bool full = false;                                 ///< the disk takes no records
    bool crowded = false;                              ///< it has no room for more replicas
    std::optional<uint64_t> longest_log = {};          ///< for all of them to fit its budget
    bool outcast = false;       ///< this store is an older copy: nothing else is said
    bool waits = false;         ///< another process lives under its number, which it does not claim
    bool doubts_seeds = false;  ///< none has confirmed its cluster yet, so it keeps asking them
    wire::WallClocks clocks = {};
    wire::CatalogReport catalog = {};
    const wire::SpaceReport* space = nullptr;
    const wire::LinkReport* links = nullptr;
    std::optional<wire::DiskReport> disk = {};
    std::optional<wire::LifetimeReport> lifetimes = {};
    std::optional<wire::ReadBackReport> read_backs = {};
    /// For the fields of wire::PeerMessage that differ by receiver: `to_broker` and `outlived`.
    std::function<bool(BrokerId)> is_expected = {};
    std::function<std::vector<StoreId>(BrokerId)> outlived_by = {};
  };

  // ---- outbox of this turn
  void raft(BrokerId to, wire::RaftMessage message);
  /// An append, with its entries if any, on the bulk lane. False until the peer was heard from.
  /// What flush() then cannot hand over (dropped()) is lost as on a network: the leader sends it
  /// again.
  bool append(BrokerId to, wire::RaftMessage message, std::vector<Bytes> frames);
  /// Goes with the next message on the control lane, which a heartbeat bounds. `at_once` makes one.
  void commit(BrokerId to, const wire::CommitNotice& notice, bool at_once);
  /// As of the broker's last message.
  bool supports(BrokerId broker, uint32_t level) const;
  void check(BrokerId to, wire::LeaderCheck check);
  void verdict(BrokerId to, wire::LeaderVerdict verdict);
  /// Repeats unacknowledged commit lists, and drops those of brokers without a session.
  void tick(const std::function<bool(BrokerId)>& has_session);
  void leaders(const std::vector<wire::LeaderNotice>& notices);  ///< to everyone
  void leaders(BrokerId to, std::vector<wire::LeaderNotice> notices);
  void report(BrokerId to, wire::ReplicaReport report);
  void members(BrokerId to, wire::GroupMembers members);
  void survivor(BrokerId to, const wire::SurvivorReport& report);
  void catalog_fetch(BrokerId to, Index after);
  void catalog_entries(BrokerId to, wire::CatalogEntries entries, std::vector<Bytes> frames);
  /// An encoded Request or Answer, in a message of its own. It may be lost like any message.
  void request(BrokerId to, std::string frame, BrokerId pass_on_to = {});
  void response(BrokerId to, std::string frame);
  /// What the next announcement says is news: nobody waits for a heartbeat.
  void speak_now() {
    for (auto& [id, peer] : peers_) peer.last_sent = Peer{}.last_sent;
  }
  /// False if flush() would send nothing for a broker that the catalog knows.
  bool has_to_send(Time now, int64_t heartbeat_ms) const;
  /// Sends what has gathered, and a heartbeat to whom nothing went for `heartbeat_ms`.
  void flush(Time now, int64_t heartbeat_ms, const Announcement& announcement);

  // ---- inbox
  enum class Verdict {
    kConfirmed,   ///< knows our present boot: a session
    kIntroduced,  ///< does not know us yet: only its introduction counts
    kRefused      ///< another cluster, a stale copy, a clone, or our own id: dropped
  };
  /// Judges who speaks, before anything it says. `why` says what was wrong when refused. Remembers
  /// nothing new of a store: that is trust()'s. A session needs a sender that has compared what is
  /// remembered of its store here with what it has: only it can tell whether it is an older copy.
  Verdict judge(const wire::PeerMessage& message, const ClusterId& cluster, std::string& why);
  /// Takes the message's commit list and its acknowledgement of ours. After judge().
  void note_commit_lists(const wire::PeerMessage& message);
  /// Whether it comes from another process than the one that speaks for this broker so far.
  bool is_another_boot(const wire::PeerMessage& message) const;
  /// When the process that speaks for this broker was alive for certain, by the clock here: it
  /// heard what was sent then.
  Time lived_at(BrokerId broker) const;
  /// True if lived_at() has changed since the last call.
  bool take_echo(BrokerId broker);
  /// The sender is who it says it is, with its broker's present store: its boot and its durable
  /// round are remembered, and anything older is refused from now on.
  void trust(const wire::PeerMessage& message);
  enum class Place {
    kKept,
    kReleased,  ///< a stale store may be quarantined, and a displaced one may resume
    kTaken      ///< another store speaks for the broker it says it is
  };
  /// Tells whoever was refused, where it spoke, what is remembered of its store, and of its place
  /// in the cluster.
  void remind(LinkId link, const wire::PeerMessage& refused, const ClusterId& cluster, Place place);
  /// Responds to a message with `asks_cluster`, on its link.
  void tell_cluster(LinkId link, const ClusterId& cluster);
  /// The address of the seed whose link this is; null for other links.
  const std::string* seed_of(LinkId link) const;
  /// Messages that the transport did not take, ever.
  uint64_t dropped() const { return dropped_; }
  /// Raft messages and commit lists that were sent, ever.
  uint64_t raft_messages() const { return raft_messages_; }
  /// The broker whose link this is; none for seeds and unknown links.
  std::optional<BrokerId> broker_of(LinkId link) const;

  std::vector<wire::RememberedStore> remembered() const;
  void remember(const std::vector<wire::RememberedStore>& stores);
  /// kBoot once after trust() saw a boot not remembered yet: remembered() belongs in the journal.
  /// kRounds after durable rounds moved: it belongs in the next round, when there is one.
  enum class Changed { kNothing, kRounds, kBoot };
  Changed take_remembered_changed() { return std::exchange(changed_, Changed::kNothing); }

  static constexpr size_t kMostPeers = 1000;

 private:
  struct Outbox {
    std::vector<wire::RaftMessage> raft;
    std::vector<wire::LeaderNotice> leaders;
    std::vector<wire::ReplicaReport> replicas;
    std::vector<wire::GroupMembers> members;
    std::vector<wire::SurvivorReport> survivors;
    std::optional<wire::CatalogFetch> catalog_fetch;
    std::optional<wire::CatalogEntries> catalog_entries;
    std::optional<wire::LeaderCheck> check;
    std::optional<wire::LeaderVerdict> verdict;
    std::vector<Bytes> frames;
    size_t bytes = 0;
    std::string request, response;
    BrokerId request_for;
    bool empty() const {
      return raft.empty() && leaders.empty() && replicas.empty() && members.empty() &&
             survivors.empty() && !catalog_fetch && !catalog_entries && !check && !verdict;
    }
  };
  struct Peer {
    BrokerId id;
    std::optional<Time> silent_since;  ///< as far as forget_strangers() has seen
    std::string address;
    LinkId control, bulk;
    StoreId store;
    BootId boot_id;  ///< last heard; nil until then
    Time sent_at;    ///< by that boot's clock: its newest message here
    Time lived_at;   ///< by the clock here; see lived_at()
    Time taken_echo;
    bool compared = false;  ///< all that this boot remembers of our store is here
    wire::FoundingState founding = wire::FoundingState::kFounded;
    uint32_t supported_level = kFirstFeatureLevel;
    bool answer_now = false;
    Time last_sent{-1'000'000'000};
    std::vector<Outbox> control_boxes, bulk_boxes, forward_boxes;
    CommitListSender commits;
    uint64_t commits_seen = 0;  ///< of `boot_id`
  };
  struct Seed {
    LinkId link;
    Time last_sent{-1'000'000'000};
  };

  std::optional<wire::RegisterReport> own_claim(const Announcement& announcement) const {
    if (announcement.waits) return std::nullopt;
    return wire::RegisterReport{self_.address, self_.boot_epoch, self_.software};
  }
  void greet(std::map<std::string, Seed>& seeds, const Announcement& announcement, Time now,
             int64_t interval_ms);
  Outbox& control_box(Peer& peer);
  std::string why_not(const wire::PeerMessage& message, const ClusterId& cluster) const;
  wire::PeerMessage envelope(const Peer* peer, const Announcement& announcement, Time now) const;
  void transmit(LinkId link, wire::PeerMessage&& message, Outbox&& box);

  Self self_;
  Transport& transport_;
  std::map<BrokerId, Peer> peers_;
  std::map<LinkId, BrokerId> links_;
  std::map<std::string, Seed> seeds_, sought_;  ///< by address
  std::map<StoreId, wire::RememberedStore> remembered_;
  Changed changed_ = Changed::kNothing;
  uint64_t dropped_ = 0;
  uint64_t raft_messages_ = 0;
};

}  // namespace strandlog::broker
