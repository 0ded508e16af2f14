// Commands to the catalog, the rows of its tables, and the configurations of groups: what is kept.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "wire/common_messages.h"
#include "wire/detail/large_variant.h"
#include "wire/keys/messages.h"
#include "wire/link/state.h"
#include "wire/security/messages.h"
#include "wire/snapshot_part.h"

namespace strandlog::wire {

namespace catalog {

struct Found {
  FoundingDocument document;
  bool operator==(const Found&) const = default;
};
struct RegisterBroker {
  BrokerAddress address;
  BootEpoch boot_epoch;
  Software software = {};
  bool operator==(const RegisterBroker&) const = default;
};
struct CreateTopic {
  TopicId topic;
  std::string name;
  std::map<std::string, std::string> settings;
  struct Partition {
    GroupId group;
    uint64_t creation = 0;
    std::vector<CatalogReplica> replicas;
    uint32_t copies = 0;     ///< so many replicas it should have; 0: these
    bool is_pinned = false;  ///< from feature level 9: a user has chosen these brokers
    bool operator==(const Partition&) const = default;
  };
  std::vector<Partition> partitions;
  int64_t created_ms = 0;
  uint64_t epoch_base = 0;       ///< from feature level 18; see broker/catalog/leader_epochs.h
  uint32_t wanted_replicas = 0;  ///< from feature level 20, if the cluster is too small for them
  bool operator==(const CreateTopic&) const = default;
};
struct ReplicaCreated {
  Uid uid;
  StoreId store;
  uint64_t creation = 0;
  bool operator==(const ReplicaCreated&) const = default;
};
struct DeleteTopic {
  TopicId topic;
  uint64_t next_epoch_base = 0;  ///< from feature level 18: above all leader epochs of the topic
  bool operator==(const DeleteTopic&) const = default;
};
struct ReplicaDestroyed {
  Uid uid;
  StoreId store;
  bool operator==(const ReplicaDestroyed&) const = default;
};
/// A partition whose creation did not finish begins anew under other uids.
struct RestartCreation {
  TopicId topic;
  uint32_t partition = 0;
  uint64_t creation = 0;  ///< the one given up; void when the partition has another by now
  CreateTopic::Partition next;
  bool operator==(const RestartCreation&) const = default;
};

/// A new replica is to come to a partition, in the place of another one or beside the others; or
/// one is to go and nobody comes.
struct MoveReplica {
  TopicPartition where;  ///< the nil topic: the catalog's own group
  uint64_t creation = 0;
  Uid from;                   ///< who goes; 0: nobody
  CatalogReplica to;          ///< uid 0: nobody
  int64_t held_until_ms = 0;  ///< from feature level 5, of a manual move; see Reassign
  /// From feature level 24, for a partition with one replica: it becomes a voter together with
  /// `to`.
  std::optional<CatalogReplica> second = {};
  bool operator==(const MoveReplica&) const = default;
};

/// Settings of a topic, and partitions behind those it has.
struct AlterTopic {
  TopicId topic;
  std::map<std::string, std::string> set;
  std::vector<std::string> unset;
  uint32_t first = 0;  ///< number of the first new partition; void when that exists by now
  std::vector<CreateTopic::Partition> partitions;
  bool operator==(const AlterTopic&) const = default;
};

/// A move that has not ended is taken back.
struct CancelMove {
  TopicPartition where;
  uint64_t creation = 0;
  Uid to;  ///< its newcomer; void when another one is on its way by now
  bool operator==(const CancelMove&) const = default;
};

struct WantBroker {
  BrokerId broker;
  Wanted wanted = Wanted::kActive;
  bool operator==(const WantBroker&) const = default;
};

/// A broker that was to leave and holds nothing any more.
struct ForgetBroker {
  BrokerId broker;
  StoreId store;  ///< never registers again
  bool operator==(const ForgetBroker&) const = default;
};

/// Replicas whose disks are gone are counted no more, so that the others can go on.
struct WriteOff {
  TopicPartition where;  ///< the nil topic: the catalog's own group
  uint64_t creation = 0;
  std::vector<CatalogReplica> lost;
  ArchiveUse archive = ArchiveUse::kIfReadable;  ///< from feature level 19
  /// From feature level 24: replicas that are out of service. Their stores are not barred.
  std::vector<Uid> faulty = {};
  bool operator==(const WriteOff&) const = default;
};

/// Every broker supports `level`. The cluster's level never falls.
struct SetFeatureLevel {
  uint32_t level = 0;
  bool operator==(const SetFeatureLevel&) const = default;
};

/// From feature level 3: readers no longer get the records below these offsets. An offset never
/// falls.
struct SetLogStart {
  std::vector<LogStartOffset> items;
  bool operator==(const SetLogStart&) const = default;
};

/// From feature level 5. The balancer leaves these partitions alone until `held_until_ms`.
struct Reassign {
  std::vector<Reassignment> items;
  int64_t held_until_ms = 0;
  bool operator==(const Reassign&) const = default;
};

/// From feature level 5.
struct PauseBalancing {
  bool is_paused = false;
  bool operator==(const PauseBalancing&) const = default;
};

/// From feature level 10: the steps of a deletion that can be undone (ADR 35).
struct ChangeDeletion {
  enum class Step : uint8_t {
    kDelete = 0,    ///< clients no longer see the topic, and its replicas stay
    kUndelete = 1,  ///< void if another topic has the name
    kPurge = 2      ///< its replicas are destroyed
  };
  TopicId topic;
  Step step = Step::kDelete;
  Index deletion = {};  ///< of the kDelete that the other steps refer to
  /// From feature level 18: above all leader epochs that the name has had. 0 for kPurge.
  uint64_t next_epoch_base = 0;
  int64_t deleted_ms = 0;  ///< from feature level 24, for kDelete
  bool operator==(const ChangeDeletion&) const = default;
};

// ---- from feature level 20

struct PauseRepairs {
  bool is_paused = false;
  bool operator==(const PauseRepairs&) const = default;
};

/// Raises replication factors toward those that the topics wanted.
struct GrowPartitions {
  struct Item {
    TopicPartition where;
    uint32_t copies = 0;
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const GrowPartitions&) const = default;
};

/// The survivor of two replicas may continue without the other one. No store is barred.
struct BarReplica {
  TopicPartition where;
  uint64_t creation = 0;
  Uid survivor, lost;
  bool operator==(const BarReplica&) const = default;
};

/// The data directory of this removal may start again under a new store ID.
struct InviteBroker {
  BrokerId broker;
  StoreId store;
  bool operator==(const InviteBroker&) const = default;
};

/// An orchestrator runs the brokers 1 to `count`. That invites those which it had excluded.
struct SetBrokerCount {
  uint64_t count = 0;
  bool operator==(const SetBrokerCount&) const = default;
};

/// The last removal of a broker ID. It is kept until that ID registers again.
struct Removal {
  BrokerId broker;
  StoreId store;
  bool is_excluded = false;  ///< a SetBrokerCount has left the ID out
  bool is_invited = false;
  bool operator==(const Removal&) const = default;
};

/// From feature level 24. The cluster's lifetimes follow from these; see agree_on_lifetimes().
struct ReportLifetimes {
  BrokerId broker;
  LifetimeReport report;
  bool operator==(const ReportLifetimes&) const = default;
};

using wire::SnapshotPart;

using CommandVariant =
    std::variant<Found, RegisterBroker, CreateTopic, ReplicaCreated, DeleteTopic, ReplicaDestroyed,
                 RestartCreation, MoveReplica, GroupMembers, AlterTopic, WantBroker, ForgetBroker,
                 CancelMove, WriteOff, SnapshotPart, SetFeatureLevel, SetLogStart, Reassign,
                 PauseBalancing, ChangeAccess, ChangeConfigs, ChangeDeletion, RestoreState,
                 PauseRepairs, GrowPartitions, BarReplica, InviteBroker, SetBrokerCount,
                 ReportLifetimes, ChangeLink, ReportKeyChecks>;
using Command = LargeVariant<CommandVariant>;

/// The topic that the command takes away from clients; null for other commands.
inline const TopicId* deleted_by(const Command& command) {
  if (const auto* at_once = std::get_if<DeleteTopic>(&command)) return &at_once->topic;
  const auto* change = std::get_if<ChangeDeletion>(&command);
  return change && change->step == ChangeDeletion::Step::kDelete ? &change->topic : nullptr;
}

// The rows of the catalog as a StateStore keeps them. Each names what it is about, so that its key
// follows from it.

/// Whose tables these are, which commands made them, and the counters.
struct TableHead {
  ClusterId cluster;
  GroupId group;
  uint32_t machine = 0;  ///< what the build that wrote them makes of commands
  std::optional<FoundingDocument> founding;
  Uid next_uid;
  uint64_t next_creation = 0;
  std::vector<StoreId> removed = {};  ///< of brokers that were forgotten
  std::vector<StoreId> written_off = {};
  uint64_t chain = 0;  ///< of the last entry applied (base/entry.h); 0: not known
  uint32_t feature_level = kFirstFeatureLevel;
  bool is_balancing_paused = false;
  uint64_t next_epoch_base = 0;
  uint64_t subscription_base = 0;
  bool are_repairs_paused = false;
  uint64_t broker_count = 0;
  std::vector<Removal> removals = {};
  std::optional<Lifetimes> lifetimes = {};
  Term term = {};  ///< of the last entry applied; 0: not known
  std::optional<ForcedRecovery> forced = {};
  bool operator==(const TableHead&) const = default;
};
struct BrokerRow {
  BrokerAddress address;
  BootEpoch boot_epoch;
  Wanted wanted = Wanted::kActive;
  uint64_t start = 0;  ///< no two starts of brokers have the same
  Software software = {};
  StoreId displaced = {};
  std::optional<LifetimeReport> lifetimes = {};
  bool operator==(const BrokerRow&) const = default;
};
struct TopicRow {
  TopicId topic;
  std::string name;
  std::map<std::string, std::string> settings;
  uint32_t partitions = 0;  ///< so many PartitionRows, numbered from 0
  int64_t created_ms = 0;
  Index deletion = {};  ///< from feature level 10; not 0: this entry has deleted it
  uint64_t epoch_base = 0;
  uint32_t wanted_replicas = 0;
  std::vector<FormerSubscription> former = {};
  int64_t deleted_ms = 0;
  std::optional<KeyChecks> keys = {};
  bool operator==(const TopicRow&) const = default;
};
struct PartitionRow {
  TopicId topic;
  uint32_t number = 0;
  GroupId group;
  uint64_t creation = 0;
  std::vector<CatalogReplica> replicas;
  std::vector<Uid> made;
  bool created = false;
  Index configuration =
      {};  ///< of the group's log, as of which `replicas` vote; 0: from the beginning
  std::optional<CatalogReplica> comes = {};  ///< a move under way
  Uid goes = {};                             ///< with it; 0: nobody
  bool cancelled = false;
  uint32_t copies = 0;
  std::vector<Uid> written_off = {};
  Offset deleted_below = {};
  std::vector<BrokerId> assigned = {};
  int64_t held_until_ms = 0;
  std::optional<PartitionRecovery> recovery = {};
  Uid barred = {};
  Offset offset_floor = {};
  bool is_relocated = false;
  std::optional<CatalogReplica> second = {};  ///< beside `comes`
  bool is_growing = false;
  bool operator==(const PartitionRow&) const = default;
};
/// A replica of a deleted topic whose store has not confirmed its destruction.
struct TombstoneRow {
  TopicId topic;
  CatalogReplica replica;
  bool operator==(const TombstoneRow&) const = default;
};
/// From feature level 9.
struct ConfigRow {
  ConfigEntity entity;
  std::map<std::string, std::string> values;
  bool operator==(const ConfigRow&) const = default;
};

using RowVariant =
    std::variant<TableHead, BrokerRow, TopicRow, PartitionRow, TombstoneRow, security::User,
                 security::Acl, security::Quota, ConfigRow, StoredLink, SourceClaims>;
using Row = LargeVariant<RowVariant>;

}  // namespace catalog

/// A configuration of a group, as the journal and configuration entries carry it.
struct Configuration {
  std::vector<CatalogReplica> voters;
  std::vector<CatalogReplica> outgoing;
  std::vector<CatalogReplica> learners;
  bool awaits_voter = false;  ///< from feature level 20; see raft::Membership
  bool operator==(const Configuration&) const = default;
};

}  // namespace strandlog::wire
