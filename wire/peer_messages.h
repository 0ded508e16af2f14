// What brokers tell each other.
#pragma once

#include <optional>
#include <vector>

#include "base/env.h"
#include "base/ids.h"
#include "wire/common_messages.h"

namespace strandlog::wire {

/// A Raft message, flat: which fields mean something depends on `kind` (raft/message.h).
struct RaftMessage {
  enum class Kind : uint8_t {
    kVoteRequest = 0,
    kVoteAnswer = 1,
    kAppend = 2,
    kAppendAnswer = 3,
    kSnapshotOffer = 4,
    kTimeoutNow = 5,
    kStepDown = 6,
    kGone = 7,
    kEntries = 8  ///< not Raft's: what `to` cannot read any more
  };
  Kind kind = Kind::kStepDown;
  GroupId group;
  Uid from, to;
  Term term;
  bool pre = false, transfer = false, granted = false, accepted = false, quiet = false;
  bool rotten = false;  ///< kAppend: one entry, whose body no replica has any more
  Index last;
  Term last_term;
  Index prev;
  Term prev_term;
  Index commit;
  Index match;
  Index hint;
  Term hint_term;
  uint64_t read_round = 0;
  /// kAppend: blob frames with the entries after `prev`. kSnapshotOffer: three, the log start at
  /// `last` (as the body of a trim entry), the configuration there, which is that of `prev`, and
  /// what is known of producers there. kEntries: those from `prev` + 1 to `last`.
  uint32_t frames = 0;
  bool defers_commit = false;  ///< kAppendAnswer: as in raft::AppendAnswer
  bool takes_notices = false;  ///< the same
  bool forced = false;         ///< kVoteRequest: as in raft::VoteRequest, whose `had` is the hint
  bool complete = false;       ///< kVoteRequest: the same
  bool operator==(const RaftMessage&) const = default;
};

/// The commit index of the receiver's replica `to`, as its leader in `term` knows it.
struct CommitNotice {
  Uid to;
  Term term;
  Index commit;
  bool operator==(const CommitNotice&) const = default;
};

/// Its sender repeats the notices until PeerMessage::commits_seen has reached `number`.
struct CommitList {
  uint64_t number = 0;   ///< rises within a boot
  uint64_t follows = 0;  ///< the list before it; 0: no earlier list is unacknowledged
  std::vector<CommitNotice> notices = {};
  bool operator==(const CommitList&) const = default;
};

/// Asks whether the receiver's replicas still follow the sender's. It confirms the reads of many
/// partitions at once.
struct LeaderCheck {
  struct Item {
    Uid leader, follower;
    Term term;
    bool operator==(const Item&) const = default;
  };
  uint64_t number = 0;  ///< rises within a boot
  std::vector<Item> items = {};
  bool operator==(const LeaderCheck&) const = default;
};

struct LeaderVerdict {
  BootId boot;  ///< of the process that has sent the check
  uint64_t number = 0;
  std::vector<uint32_t> refused = {};  ///< positions in LeaderCheck::items, rising
  bool operator==(const LeaderVerdict&) const = default;
};

/// Who leads what, told to every broker; the higher term wins.
struct LeaderNotice {
  GroupId group;
  Term term;
  Uid leader;  ///< 0: stepped down, nobody known
  BrokerId broker;
  std::vector<Uid> out_of_sync = {};  ///< see raft::Group
  bool operator==(const LeaderNotice&) const = default;
};

/// "I made / destroyed this replica": repeated until the catalog says so.
struct ReplicaReport {
  Uid uid;
  StoreId store;
  uint64_t creation = 0;
  bool destroyed = false;
  bool operator==(const ReplicaReport&) const = default;
};

/// "I exist, with this store, at these addresses": repeated until the catalog says so.
struct RegisterReport {
  BrokerAddress address;
  BootEpoch boot_epoch;
  Software software = {};
  bool operator==(const RegisterReport&) const = default;
};

/// A broker without a catalog replica follows the committed log: "send what comes after".
struct CatalogFetch {
  Index after;
  bool operator==(const CatalogFetch&) const = default;
};
struct CatalogEntries {
  Index first;  ///< 0: who asks has applied more than was ever committed, and begins anew
  Index commit;
  uint32_t frames = 0;  ///< stored entries of group 0
  bool operator==(const CatalogEntries&) const = default;
};

/// What a broker remembers of a store it met: the last boot, and a round that was durable then. A
/// directory that does not have it is an older copy.
struct RememberedStore {
  StoreId store;
  BootEpoch boot_epoch;
  BootId boot_id;
  RoundNumber durable_round;
  bool operator==(const RememberedStore&) const = default;
};

/// Entries that a replica in service has and cannot read any more: [first, end).
struct DamagedEntries {
  Uid uid;
  Index first, end;  ///< the same: one there could not be read, and may be the next time
  Offset next;       ///< of the first record behind them
  auto operator<=>(const DamagedEntries&) const = default;
};

/// Milliseconds since 1970; 0: not sent.
struct WallClocks {
  int64_t own_ms = 0;        ///< the sender's clock
  int64_t confirmed_ms = 0;  ///< the cluster's time, if the sender has confirmed it
  int64_t expiry_ms = 0;     ///< the sender's expiry clock
  bool operator==(const WallClocks&) const = default;
};

/// What the sender knows about the catalog's Raft group. Version 0.1.0 sends the defaults.
struct CatalogReport {
  Index configuration;  ///< the newest in the sender's replica; 0: the first one, or no replica
  bool has_leader = false;
  Index applied = {};  ///< 0 from version 0.5.0
  /// Of entry `applied`, if a forced recovery can continue from the sender's tables; otherwise 0.
  Term applied_term = {};
  Term log_term = {};  ///< the end of the sender's replica, if that votes
  Index log_last = {};

  LogEnd tables_end() const {
    return applied_term == Term{} ? LogEnd{} : LogEnd{applied_term, applied};
  }
  LogEnd log_end() const { return {log_term, log_last}; }
  bool operator==(const CatalogReport&) const = default;
};

/// A leader asks another broker, or itself, to reserve disk space for one replica.
struct SpaceClaim {
  /// It decides how much of the broker's space the work may use (broker/space/room.h).
  enum class Purpose : uint8_t { kCompaction = 0, kRepair = 1, kRebuild = 2, kMove = 3 };
  BrokerId broker;
  Uid replica;
  Purpose purpose = Purpose::kMove;
  uint64_t bytes = 0;       ///< for a copy: of the whole log
  bool is_granted = false;  ///< only in SpaceReport::verdicts
  bool operator==(const SpaceClaim&) const = default;
};

/// A broker's account of its disk space. Each report replaces the last one.
struct SpaceReport {
  uint64_t budget = 0;                    ///< 0: none
  uint64_t used = 0;                      ///< by all logs
  uint64_t disk_room = 0;                 ///< what appends can still take of the disk
  uint64_t for_copies = 0;                ///< reserved, and not written yet
  uint64_t for_compaction = 0;            ///< reserved
  std::vector<SpaceClaim> claims = {};    ///< that the sender makes
  std::vector<SpaceClaim> verdicts = {};  ///< on the claims that it has received
  bool operator==(const SpaceReport&) const = default;
};

/// Whom the sender reaches. It lets brokers tell a broken link from a broker that is down.
struct LinkReport {
  std::vector<BrokerId> reachable = {};  ///< sorted
  bool is_stopping = false;              ///< a clean stop has begun
  bool operator==(const LinkReport&) const = default;
};

/// How the sender's disk responds, so that brokers can compare their disks.
struct DiskReport {
  uint64_t wait_ms = 0;      ///< for a write, now or a few writes ago
  bool is_slow = false;      ///< a write has exceeded `disk.stall` in the last 20 s
  uint64_t stalling_ms = 0;  ///< from the first to the last of those stalls
  bool operator==(const DiskReport&) const = default;
};

/// For the controller: the sender's replica has all that it and the lost one have committed.
struct SurvivorReport {
  TopicPartition where;
  uint64_t creation = 0;
  Uid survivor, lost;
  BrokerId witness;
  bool operator==(const SurvivorReport&) const = default;
};

/// How far a broker has read one of its replicas from its disk.
struct ReadBack {
  Uid replica;
  Index last;             ///< corrupt entries up to here are in PeerMessage::damaged
  bool is_whole = false;  ///< it has reached the commit index at least once
  bool operator==(const ReadBack&) const = default;
};

/// Each report replaces the last one.
struct ReadBackReport {
  std::vector<Uid> wanted = {};     ///< replicas that their brokers are to read
  std::vector<ReadBack> read = {};  ///< those of the sender that a broker wants read, by uid
  bool operator==(const ReadBackReport&) const = default;
};

/// One message between brokers: who speaks, then everything this turn has for that peer.
struct PeerMessage {
  uint16_t version = kWireVersion;
  ClusterId cluster;  ///< nil: blank
  BrokerId from;
  StoreId store;
  BootEpoch boot_epoch;
  BootId boot_id;
  RoundNumber durable_round;
  StoreId to_store;                      ///< who the sender thinks it talks to; nil: not known yet
  BootId to_boot;                        ///< the boot it last heard from it; nil: none yet
  Time sent_at;                          ///< by the sender's clock
  Time heard_at;                         ///< the newest `sent_at` that it has from `to_boot`: this
                                         ///< message is younger
  std::optional<RememberedStore> known;  ///< what the sender remembers of `to_store`
  bool compared = false;  ///< the sender has all that the receiver's present boot remembers of it
  bool outcast = false;   ///< the sender knows that its own store is an older copy
  bool released = false;  ///< a stale `to_store` may be quarantined; a displaced one may resume
  bool taken = false;     ///< another store speaks for the receiver's broker, and is alive
  uint64_t leaderships_lost = 0;
  FoundingState founding = FoundingState::kBlank;
  std::optional<FoundingDocument> document;  ///< told to a peer that may be PREPARED or blank
  std::optional<RegisterReport> registration;
  std::vector<RaftMessage> raft;
  std::vector<LeaderNotice> leaders;
  std::vector<ReplicaReport> replicas;
  std::vector<GroupMembers> members;
  std::optional<CatalogFetch> catalog_fetch;
  std::optional<CatalogEntries> catalog_entries;  ///< its frames follow those of `raft`
  /// The sender's replicas that are out of service, all of them; none: this message does not say.
  std::optional<std::vector<Uid>> faulty;
  std::vector<DamagedEntries> damaged;  ///< with `faulty`: of replicas that serve on
  std::vector<DamagedEntries> lacking;  ///< the same, of logs that damage cut, behind their ends
  bool full = false;                    ///< with `faulty`: its disk takes no records
  bool crowded = false;                 ///< with `faulty`: it has no room for more replicas
  /// With `faulty`: bytes that fit its `disk.budget`; none: all do. 0 arrives as 1.
  std::optional<uint64_t> longest_log = {};
  std::optional<SpaceReport> space = {};          ///< with `faulty`
  uint32_t supported_level = kFirstFeatureLevel;  ///< by the sender
  WallClocks clocks = {};
  CatalogReport catalog = {};
  /// From feature level 3: an encoded Request that the sender forwards, and the encoded Answer to
  /// one that the receiver forwarded. Empty: none.
  std::string request = {};
  std::string response = {};
  bool reads_packed_frames = false;  ///< always true; version 0.5.0 packs only if it is
  bool has_packed_frames = false;
  std::optional<LinkReport> links = {};  ///< with `faulty`
  /// Not 0: the receiver passes `request` on to this broker. Only for a receiver that sends
  /// `links`.
  BrokerId request_for = {};
  /// Whom the sender is calling, if its catalog expects that broker. From feature level 20.
  BrokerId to_broker = {};
  std::optional<DiskReport> disk = {};  ///< with `faulty`
  /// With `faulty`: the sender knew the receiver's process before and after these fell silent.
  std::vector<StoreId> outlived = {};
  std::vector<SurvivorReport> survivors = {};
  std::optional<CommitList> commits = {};  ///< only for replicas that have sent `takes_notices`
  uint64_t commits_seen = 0;  ///< the last list of `to_boot` that followed without a gap
  std::optional<LifetimeReport> lifetimes = {};   ///< with `faulty`; version 0.5.0 sends none
  std::optional<ReadBackReport> read_backs = {};  ///< with `faulty`
  std::vector<Uid> indexing = {};  ///< with `faulty`: replicas whose index of keys is incomplete
  /// To a seed, which responds on the same link with its `cluster`. Version 0.5.0 does not.
  bool asks_cluster = false;
  std::optional<LeaderCheck> check = {};  ///< only to a broker that supports kLevelLeaderChecks
  std::optional<LeaderVerdict> verdict = {};
  bool operator==(const PeerMessage&) const = default;
};

}  // namespace strandlog::wire
