// Replicas: the local replicas; here raft's decisions become journal rounds and messages.
//
// raft decides, store keeps, peers carry: this is the only place that knows all three. An Output is
// carried out in field order before anything else happens to its group.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/env.h"
#include "base/pointer_index.h"
#include "broker/common/config.h"
#include "broker/common/token_bucket.h"
#include "broker/replication/peers.h"
#include "broker/replication/read_confirmer.h"
#include "broker/replication/restore_pace.h"
#include "broker/replication/trim_gate.h"
#include "raft/host.h"
#include "store/store.h"

namespace strandlog::broker {

constexpr int64_t kGivesWayAgainMs = 3000;
/// Under traffic even a healthy follower is a few entries behind its leader.
constexpr uint64_t kMaxLagEntries = 64;
/// A follower that has lacked a committed entry for this long sends its readers to the leader.
constexpr int64_t kMaxReadLagMs = 3000;

/// For a loss marker at `end`: the log continues at a round offset, more than a billion further.
constexpr uint32_t offsets_given_up(Offset end) {
  return static_cast<uint32_t>(2 * kLossMarkerOffsets - end.value % kLossMarkerOffsets);
}

struct Replica {
  store::ReplicaSpec spec;
  raft::Group* group = nullptr;                 ///< owned by the host; null while faulty
  raft::Host::Handle handle = nullptr;          ///< of `group`
  const store::ReplicaState* stored = nullptr;  ///< owned by the store
  std::pair<Uid, Term> known_leader;            ///< as of the last kLeaderChanged
  uint64_t in_sync_version = 0;                 ///< as of the last kInSyncChanged
  Index commit;
  Index leader_commit;   ///< the highest that a leader has sent to this process
  Index awaited_commit;  ///< an earlier `leader_commit`, kept until it is durable here
  Time awaited_since;
  Offset high_watermark;             ///< after the last committed record, as far as known here
  Offset deleted_below;              ///< CatalogPartition::deleted_below
  Offset offset_floor;               ///< CatalogPartition::offset_floor
  std::optional<Offset> indexed_to;  ///< the end of its index of keys, if it is keeping one
  bool is_indexing = false;          ///< that index is far behind the log
  uint64_t queue_page_bytes = 0;     ///< of a leader: the entries whose pages its queues need
  uint64_t uncommitted_bytes = 0;
  struct Uncommitted {
    Index index;
    uint64_t bytes = 0;
    Offset end;  ///< after its last record
  };
  std::vector<Uncommitted> uncommitted;  ///< a leader's own appends
  std::string fault;
  bool is_held = false;
  /// CutLogs: it still collects the entries that corruption took, so a forced election waits.
  bool is_collecting = false;
  uint64_t changed_at = 0;  ///< in ticks: its last ReplicaEvent
  std::list<Replica*>::iterator change_place;
  bool has_follower_reads = false;      ///< a consumer has read it as a follower, since the start
  std::set<Index> lost;                 ///< committed, and no voter can read them
  uint64_t hurried_at = 0;              ///< in ticks: its store, by a leader's word without entries
  Time elected_at;                      ///< when it last became leader
  Index own_loss_marker;                ///< that it appended then; 0 without a forced recovery
  int64_t appended_before_loss_ms = 0;  ///< of the last entry before that marker
  std::string marker_body;              ///< of the catalog's next loss marker
  Time gives_way_again;                 ///< as a leader that cannot read what somebody needs
  RoundNumber trimmed_in;
  /// Who spoke last without being a member, as far as is known here: it is answered where it spoke.
  std::optional<std::pair<Uid, BrokerId>> stranger;

  /// The end of what a reader of committed transactions may read.
  struct Stable {
    Index last;
    Offset end;  ///< the last stable offset
  };
  Stable stable() const {
    const auto* open = stored->producers.transactions().first_undecided(commit);
    if (open == nullptr) return {commit, high_watermark};
    return {open->first_index.previous(),
            std::min(std::max(open->first_offset, stored->start.offset), high_watermark)};
  }
  /// Also if a pending trim brings one.
  bool has_remote() const {
    return stored->start.has_remote() ||
           (!stored->trims.empty() && stored->trims.back().start.has_remote());
  }
  /// It has won a forced election with this entry, so no log without the entry can win instead.
  bool has_forced(Index index) const { return leads() && index < own_loss_marker; }
  bool leads() const { return group && group->role() == raft::Role::kLeader; }
  /// It leads, or it votes, has a leader, and is at most kMaxLagEntries behind that leader.
  bool is_caught_up() const {
    if (!group || is_held || group->leader() == Uid{}) return false;
    return leads() ||
           (group->membership().is_voter(spec.uid) && stored->end().term == group->term() &&
            leader_commit <= stored->durable.plus(kMaxLagEntries));
  }
  /// Takes the commit index of a leader's append, whether or not its entries can be stored.
  void hear_of_commit(Index index, Time now) {
    leader_commit = std::max(leader_commit, index);
    if (awaited_commit > stored->durable) return;
    awaited_commit = leader_commit;
    awaited_since = now;
  }
  bool is_stalled(Time now) const {
    return awaited_commit > stored->durable && now >= awaited_since.plus_ms(kMaxReadLagMs);
  }
};

/// Something a turn did to a replica that others act on; a closed list.
struct ReplicaEvent {
  enum class Kind {
    kCommitted,  ///< commit or high watermark moved
    kDurable,    ///< more entries of it are durable here
    kLeads,      ///< won an election
    kLostLeadership,
    kLeaderChanged,  ///< the known leader of its group is another one now
    kInSyncChanged,  ///< of a leader: raft::Group::out_of_sync() has changed
    kReadReady       ///< a read_index() token came back
  };
  Kind kind;
  Uid uid;
  raft::ReadReady read;  ///< kReadReady
};

class Replicas {
 public:
  Replicas(const BrokerConfig& config, store::Store& store, Peers& peers, Random& random);

  /// The bytes per second for a learner of this partition on that broker. Nothing: no limit.
  using Throttle = std::function<std::optional<uint64_t>(const store::ReplicaSpec&, BrokerId)>;
  /// All throttled learners share one allowance.
  void set_throttle(Throttle throttle) { throttle_ = std::move(throttle); }
  /// Records were committed on this broker during the last second or two.
  bool do_clients_write() const { return pace_.do_clients_write(now_); }

  /// It is called for a leader that can still append, just before a transfer begins.
  void set_before_transfer(std::function<void(Replica&)> call) {
    before_transfer_ = std::move(call);
  }

  /// Starts the raft group of a replica that the store holds. `active`: it may vote and ack.
  void open(Uid uid, bool active);
  void activate(Uid uid);
  /// As raft::Group::campaign_first().
  void campaign_first(Uid uid);
  /// While held, the replica neither votes nor acknowledges, whether it is active or not.
  void set_held(Uid uid, bool is_held);
  /// The same for every replica but the catalog's, including those that are opened later. The two
  /// holds are independent.
  void hold_partitions(bool are_held);
  /// Stops the group; the store's part is the caller's.
  void close(Uid uid);
  Replica* find(Uid uid) { return by_uid_.find(uid); }
  /// Of a group that has two here for a while (one takes the other's place): the one that leads,
  /// else the newest.
  Replica* find(const GroupId& group);
  /// The one that has more of the log; what is out of service comes last.
  Replica* fullest(const GroupId& group);
  const std::map<Uid, Replica>& all() const { return replicas_; }
  /// All replicas, those with the newest Replica::changed_at first.
  const std::list<Replica*>& by_change() const { return by_change_; }
  uint64_t ticks() const { return ticks_; }
  /// The catalog has changed this group's partition or its topic, so each ReplicaSweep visits it.
  void note_catalog_change(const GroupId& group);
  /// Up to `most` of the replicas that note_catalog_change() has named since their last turn here.
  std::vector<Uid> take_reconfigured(size_t most);

  /// kBusy while as much as the bounds allow waits for a majority. What is begun below them may go
  /// beyond: an item is taken as a whole, however long it is.
  Result<void> room_for_more(const Replica& replica, uint64_t expected_bytes = 0) const;
  /// kBusy while the replica is the survivor of two, and its new peer does not vote yet.
  static Result<void> check_second_voter(const Replica& replica);
  /// Appends as leader. kNotLeader, kBusy (transfer, no second voter), kFaulty.
  Result<EntryHeader> propose(Replica& replica, EntryKind kind, uint32_t records, ByteView body,
                              int64_t wall_ms);
  /// Names a store read or a read_index(). It is never 0, and unique in this event loop.
  uint64_t new_ticket() { return ++next_ticket_; }
  TrimGate& trim_gate() { return trim_gate_; }
  const TrimGate& trim_gate() const { return trim_gate_; }
  /// As raft::Group::change_membership(); kFaulty.
  Result<Index> change_membership(Replica& replica, const raft::MembershipChange& change);
  /// A Raft message from `from`'s present session, with the frames of its entries.
  void receive(BrokerId from, const wire::RaftMessage& message, const std::vector<Bytes>& frames);
  void receive(BrokerId from, const wire::CommitList& list);
  /// Whether a majority has these entries already: they are written once, to their segment.
  bool is_settled(const wire::RaftMessage& append, const std::vector<Bytes>& frames) const;
  /// Of an append that has to wait for room: its leader lives, and is answered for what is durable.
  void hear(BrokerId from, const wire::RaftMessage& append);
  /// Entries that damage took from a log, while nobody leads; as raft::Group::regain(). False when
  /// they do not continue it, there is no room for them now, or somebody leads.
  bool regain(Replica& replica, const Bytes& run);
  /// As raft::Group::recover(). Requires room in the store, and that the run's chain continues this
  /// log.
  bool recover(Replica& replica, const Bytes& run, bool is_rotten);
  /// As raft::Group::recover_start(). Requires Store::may_trim().
  bool recover_start(Replica& replica, const store::LogStart& start);
  void read_index(Replica& replica, uint64_t token);
  ReadConfirmer& read_confirmer() { return read_confirmer_; }
  /// As raft::Group::go_on_with().
  void go_on_with(Uid uid, const std::vector<wire::CatalogReplica>& left,
                  std::string marker_body = {});
  /// As raft::Group::continue_alone().
  void continue_alone(Uid uid);
  /// As raft::Group::give_up_missing_entries().
  void give_up_missing_entries(Uid uid, const std::vector<wire::CatalogReplica>& all,
                               std::string marker_body = {});
  /// The time for the loss marker of a log without any record.
  void set_append_time(int64_t ms) { append_ms_ = ms; }
  /// As raft::Group::set_has_remnants().
  void set_has_remnants(Replica& replica, bool has_remnants);
  /// The catalog names this replica, and the store does not have it. It then counts as faulty.
  void set_missing(Uid uid, bool is_missing);

  void heard(BrokerId broker, BootId boot, uint64_t leaderships_lost, bool is_echo = true);
  bool is_heard(BrokerId broker) const { return host_.is_heard(broker); }
  bool is_late(BrokerId broker, BootId boot, uint64_t leaderships_lost) const {
    return host_.is_late(broker, boot, leaderships_lost);
  }
  void disconnected(BrokerId broker);
  bool alive(BrokerId broker) const { return host_.alive(broker); }
  uint64_t leaderships_lost() const { return host_.leaderships_lost(); }

  /// A store event of the round kind; read results whose ticket began here.
  void on_durable(const store::RoundDurable& event);
  bool on_read(const store::ReadDone& event);
  void on_fault(Uid uid, const std::string& what);
  /// Of a replica that serves on, without some of its entries. True: that place is news.
  bool on_damage(const store::EntriesDamaged& event);
  void tick();
  /// Elections allow for writes of this length, up to 10 s.
  void expect_writes_of(uint64_t ms) {
    const auto bounded = static_cast<int64_t>(std::min<uint64_t>(ms, 10'000));
    host_.set_write_ticks(static_cast<uint32_t>(bounded / config_.tick_ms));
  }
  /// The disk does not answer: give up this leadership, or every one.
  void step_down(Uid uid);
  void step_down_all();
  /// For a leader: the voters on reachable brokers that are at most kMaxLagEntries behind.
  std::vector<raft::Member> caught_up_followers(const Replica& replica) const;
  /// Those of them that may take readers: they are in sync, and not about to send readers back.
  std::vector<raft::Member> readable_followers(const Replica& replica) const;
  /// Starts handing a leadership to another voter; as raft::Group::transfer_to().
  Result<void> transfer(Replica& replica, Uid target);
  /// Starts handing a leadership to a voter on a live broker that may lead, and has all that is
  /// committed. False when there is nobody.
  bool hand_over(Replica& replica, const std::function<bool(const raft::Member&)>& may_lead);
  /// Carries out what groups decided since the last call; returns what happened.
  std::vector<ReplicaEvent> settle(Time now);
  /// When settle() has something to send that waits for its time; none without.
  std::optional<Time> next_send() const;
  uint64_t uncommitted_bytes() const { return uncommitted_bytes_; }
  /// Where the log begins for readers: what is committed to go is gone, also while its trim waits.
  Offset log_start(const Replica& replica) const;
  /// Out of service here; told to the other brokers.
  const std::set<Uid>& faulty() const { return faulty_; }
  /// Entries that replicas in service here cannot read, the last few found of each; told to the
  /// other brokers.
  const std::set<wire::DamagedEntries>& damaged() const { return damaged_; }
  /// Whether exactly these are told as damaged.
  bool is_damaged(Uid uid, Index first, Index last) const;
  /// They can be read again, or nobody will.
  void forget_damage(Uid uid, Index first, Index last);
  /// Appends of leaders that this disk had no room for, ever.
  uint64_t appends_refused() const { return appends_refused_; }
  /// Sent to replicas in the making, ever.
  uint64_t copied_bytes() const { return copied_bytes_; }

 private:
  bool is_caught_up(const Replica& leader, const raft::Status::Peer& peer) const;
  struct Received {
    Index first;
    const std::vector<Bytes>* frames;
    std::optional<store::LogStart> start;  ///< of an offer …
    store::ProducerTable producers = {};   ///< … and what is known as of it
    bool is_settled = false;               ///< a majority has all of it already
    bool is_rotten = false;                ///< one entry that all have lost
  };
  /// Until its follower answers for it; then raft knows, and here it expires.
  struct PendingOffer {
    Uid uid, to;
    Term term;
    uint32_t ticks = 0;
  };
  struct PendingSend {
    Uid uid;
    raft::Send send;
  };
  /// Of what is said again before it is durable the last counts: a round may wait for hours.
  struct HeldKey {
    RoundNumber round;
    Uid from, to;
    size_t kind;
    auto operator<=>(const HeldKey&) const = default;
  };

  void set_active(Replica& replica, bool is_live) const;
  bool may_begin_forced_election(const Replica& replica) const;
  void index_group(const GroupId& group);
  void note_change(Replica& replica);
  bool in_service(Replica& replica);
  void forget_damage(Uid uid);
  Result<void> catch_up_with_group(Replica& replica);
  void give_up(Replica& replica);
  void gave_up_leadership(Replica& replica);
  void carry_out(Replica& replica, const raft::Output& output, const Received* received);
  void take_one(Replica& replica, const Received* received = nullptr);
  /// An entry that the group itself decided on, as leader.
  void append_own(Replica& replica, EntryKind kind, Index index, ByteView body);
  void append_received(Replica& replica, const Received& received, Index first);
  /// To a replica in the making, which takes its time.
  bool is_paced(const Replica& replica, const raft::Send& send) const;
  void begin_send(Replica& replica, const raft::Send& send);
  void send_paced();
  std::optional<TokenBucket::Rate> throttle_of(const Replica& leader, Uid learner) const;
  /// The brokers whose rebuilds have `rebuild_window_bytes` being read or not yet acknowledged.
  std::set<BrokerId> brokers_with_full_window();
  void read_to_send(Replica& replica, const raft::Send& send);
  void finish_send(Replica& replica, const raft::Send& send, store::ReadResult result);
  void offer_start(Replica& replica, const raft::SnapshotSend& wanted);
  void expire_offers();
  bool goes_on(Replica& replica, const raft::Append& append,
               const std::vector<Bytes>& frames) const;
  bool has_room_at_last(size_t bytes);
  bool has_room_for(const std::vector<Bytes>& frames, const GroupId& group);
  bool take_offer(const wire::RaftMessage& message, const std::vector<Bytes>& frames,
                  raft::Message& step, Received& received) const;
  void keep_offer(BrokerId from, const wire::RaftMessage& message,
                  const std::vector<Bytes>& frames);
  void take_kept_offers();
  void trim_committed();
  void dispatch(const Replica& replica, const raft::Message& message);
  void hold_or_dispatch(const Replica& replica, const raft::Message& message);
  void moved(Replica& replica);
  void note_leader(Replica& replica);
  /// The replica that may take this message now.
  Replica* recipient(BrokerId from, const wire::RaftMessage& message);
  std::optional<BrokerId> broker_of(const Replica& replica, Uid member) const;

  const BrokerConfig& config_;
  store::Store& store_;
  Peers& peers_;
  Random& random_;
  raft::Host host_;
  std::map<Uid, Replica> replicas_;
  PointerIndex<Uid, Replica> by_uid_;
  std::map<GroupId, std::set<Uid>> by_group_;
  PointerIndex<GroupId, Replica> only_of_group_;  ///< of the groups with one local replica
  std::list<Replica*> by_change_;
  std::set<Uid> reconfigured_;
  std::map<uint64_t, PendingSend> pending_sends_;
  std::vector<PendingOffer> offers_;
  struct KeptOffer {
    BrokerId from;
    wire::RaftMessage message;
    std::vector<Bytes> frames;
  };
  std::map<Uid, KeptOffer> kept_offers_;  ///< the newest to each, until logs may be trimmed
  std::set<Uid> to_trim_;  ///< a trim entry of theirs is committed and not carried out
  std::map<HeldKey, raft::Message> held_;  ///< until their rounds are durable
  std::vector<ReplicaEvent> events_;
  std::set<Uid> faulty_;
  std::set<wire::DamagedEntries> damaged_;
  uint64_t next_ticket_ = 0;
  uint64_t uncommitted_bytes_ = 0;
  uint64_t appends_refused_ = 0;
  uint64_t copied_bytes_ = 0;
  uint64_t ticks_ = 0;
  int64_t append_ms_ = 0;
  bool are_partitions_held_ = false;
  bool has_ticked_ = false;  ///< since the last settle()
  struct {
    uint64_t since = 0, last = 0;  ///< ticks_
  } short_of_room_;
  Time now_;  ///< as settle() was told
  RestorePace pace_{config_};
  Throttle throttle_;
  std::function<void(Replica&)> before_transfer_;
  TrimGate trim_gate_{*this, now_};
  ReadConfirmer read_confirmer_{*this, peers_};
  TokenBucket throttled_bytes_;
  Time throttled_until_;                  ///< while a throttle holds sends back: when to look again
  std::vector<PendingSend> paced_sends_;  ///< wait for pace_
  uint64_t paced_read_ = 0;               ///< its ticket, while one is read for them
  std::set<Uid> rebuilding_;              ///< leaders that have sent to a learner
  bool are_windows_full_ = false;         ///< for all of paced_sends_
};

}  // namespace strandlog::broker
