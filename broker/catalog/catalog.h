// Catalog: the cluster's metadata as a state machine on Raft group 0.
//
// A pure function of its committed commands: every broker that applied the same index holds the
// same Catalog. A command that no longer fits (its topic was deleted, say) changes nothing.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/entry.h"
#include "base/ids.h"
#include "base/result.h"
#include "broker/catalog/access_tables.h"
#include "broker/catalog/dynamic_configs.h"
#include "broker/catalog/link_tables.h"
#include "wire/messages.h"

namespace strandlog::broker {

/// A replica on its way into a partition, or out of it.
struct CatalogMove {
  wire::CatalogReplica to;  ///< uid 0: nobody comes
  Uid from;                 ///< whose place it takes; 0: it comes beside the others
  bool cancelled = false;   ///< over once the group says that the newcomer is no member
  /// From one replica to three, both learners become voters in one change.
  std::optional<wire::CatalogReplica> second = {};
  bool operator==(const CatalogMove&) const = default;

  std::vector<wire::CatalogReplica> learners() const;
  /// Null unless it is one of the learners.
  const wire::CatalogReplica* learner(Uid uid) const;
};

struct CatalogPartition {
  GroupId group;
  uint64_t creation = 0;
  std::vector<wire::CatalogReplica> replicas;  ///< the group's voters, as it last told
  std::set<Uid> made;                          ///< replicas whose stores reported them
  /// Set once every replica was made: from then an empty directory is a loss, not a beginning.
  bool created = false;
  Index configuration = {};  ///< of the group's log: `replicas` are its voters since then
  std::optional<CatalogMove> move = {};
  uint32_t copies = 0;             ///< so many replicas it should have; the catalog's own: 0
  std::set<Uid> written_off = {};  ///< until the others have gone on without them
  /// In `written_off`, it stands for the entries that truncated replicas have lost.
  static constexpr Uid kMissingEntries{};
  Offset deleted_below = {};  ///< readers get no record below it; see SetLogStart
  /// The brokers of the last reassignment, in its order. A move to another broker clears them.
  std::vector<BrokerId> assigned = {};
  int64_t held_until_ms = 0;  ///< the balancer leaves the partition alone until then
  wire::PartitionRecovery recovery = {};
  Uid barred = {};  ///< a lost voter of two, until the other one has continued without it
  /// No new record gets a lower offset. It follows the log's end in steps of a billion, and a
  /// forced recovery raises it beyond all that the lost replicas can have used.
  Offset offset_floor = {};
  /// From feature level 24: the cluster, and not an operator, has made the last move between
  /// brokers.
  bool is_relocated = false;
  /// From feature level 24: it has the one replica that it was meant to have, and is to get at
  /// least two more. It takes them together, because two voters stop with either broker.
  bool is_growing = false;
  bool operator==(const CatalogPartition&) const = default;

  /// As `held_until_ms`: it was created on the `assigned` brokers, and is held while it has those.
  static constexpr int64_t kPinned = INT64_MAX;
  bool is_pinned() const { return held_until_ms == kPinned; }
  void clear_assignment();
  bool awaits_recovery() const { return recovery.step == wire::PartitionRecovery::Step::kPending; }

  /// Every copy there is: `replicas`, and the learners that may vote already.
  std::vector<wire::CatalogReplica> copies_made() const;
  /// `replicas`, and also the voters after the move if its learner may be one already.
  std::vector<std::vector<wire::CatalogReplica>> possible_voters() const;

  /// A voter or the one on its way; nullptr for others.
  const wire::CatalogReplica* find(Uid uid) const;
  /// The voter on this broker, or null.
  const wire::CatalogReplica* on(BrokerId broker) const;
  /// The voters are not yet exactly on the `assigned` brokers.
  bool is_reassigning() const;
  /// A reassignment changes `copies` only when it is complete, so a cancel restores the factor.
  void adopt_assigned_factor();
  /// A learner is on its way to a broker that has no replica, so the move is not a rebuild.
  bool is_relocating() const { return move && move->to.uid != Uid{} && !on(move->to.broker); }
};

/// The catalog's own group among the partitions.
inline const wire::TopicPartition kCatalogPartition{};
constexpr const char* kCatalogName = "__catalog";

struct CatalogTopic {
  TopicId id;
  std::string name;
  std::map<std::string, std::string> settings;
  std::vector<CatalogPartition> partitions;
  int64_t created_ms = 0;
  Index deletion = {};      ///< not 0: this entry has deleted it, and it is not purged yet
  uint64_t epoch_base = 0;  ///< 0 if it took its name below level 18; see LeaderEpochs
  /// The cluster was too small for these when it created or restored the topic. 0: it has them.
  uint32_t wanted_replicas = 0;
  std::vector<wire::FormerSubscription> former = {};
  int64_t deleted_ms = 0;                    ///< of its `deletion`; 0 if that was below level 24
  std::optional<wire::KeyChecks> keys = {};  ///< set exactly while it has key.index=true
  bool operator==(const CatalogTopic&) const = default;
};

/// Replicas of a topic that was deleted or that they had to leave: kept until every store that
/// holds one has confirmed its destruction.
struct Tombstone {
  std::set<wire::CatalogReplica> waiting;
  bool operator==(const Tombstone&) const = default;
};

struct CatalogBroker {
  wire::BrokerAddress address;
  BootEpoch boot_epoch;
  wire::Wanted wanted = wire::Wanted::kActive;
  uint64_t start = 0;  ///< no two starts of brokers have the same; 0: none is registered
  wire::Software software = {};
  /// The store that had the ID before this one. Nil if this one has taken its own ID back.
  StoreId displaced = {};
  std::optional<wire::LifetimeReport> lifetimes = {};  ///< the last that it has reported
  bool operator==(const CatalogBroker&) const = default;
};

/// What operators and orchestrators have decided about repairs. It belongs to one cluster's
/// brokers, so neither a restore nor a link carries it.
struct RepairState {
  bool is_paused = false;
  uint64_t broker_count = 0;  ///< of the last SetBrokerCount
  std::map<BrokerId, wire::catalog::Removal> removals = {};
};

/// All there is to a catalog, to keep it and to begin from it.
struct CatalogState {
  Index applied;
  std::optional<wire::FoundingDocument> founding;
  std::map<BrokerId, CatalogBroker> brokers;
  std::map<TopicId, CatalogTopic> topics;
  CatalogPartition own;  ///< the catalog's group
  std::map<TopicId, Tombstone> tombstones;
  std::set<StoreId> removed;
  std::set<StoreId> written_off;
  Uid next_uid{1};
  uint64_t next_creation = 1;
  uint64_t chain = 0;
  uint32_t feature_level = kFirstFeatureLevel;
  bool is_balancing_paused = false;
  AccessTables access;
  DynamicConfigs::Rows configs;
  uint64_t next_epoch_base = 0;
  uint64_t subscription_base = 0;
  RepairState repairs = {};
  std::optional<wire::Lifetimes> lifetimes = {};
  Term term = {};
  std::optional<wire::ForcedRecovery> forced = {};
  LinkTables links = {};  ///< from feature level 24
};

/// What commands may have changed: the rest of a kept copy still stands, founding and counters
/// aside. What is named here and not in the catalog is gone.
struct CatalogChanges {
  std::set<BrokerId> brokers;
  std::set<TopicId> topics;
  std::set<wire::TopicPartition> partitions;
  std::set<std::pair<TopicId, wire::CatalogReplica>> tombstones;
  AccessChanges access;
  std::set<wire::ConfigEntity> configs;
  LinkChanges links;
  std::vector<GroupId> ended_groups;  ///< of purged topics

  void add_whole(const CatalogTopic& topic);
};

class Catalog {
 public:
  /// More replica IDs and creation numbers than any lost commands have handed out.
  static constexpr uint64_t kNumbersSkippedAtLoss = 1'000'000;

  Catalog() = default;
  /// The catalog that once was in this state. kCorruption when none can have been.
  static Result<Catalog> from(CatalogState state);

  /// Applies the command of entry `index`. Index by index, each once.
  void apply(Index index, const wire::catalog::Command& command);
  /// Moves past an entry without a command (a leader's no-op).
  void skip(Index index) { applied_ = shared_version_ = serving_version_ = index; }
  /// Moves past a loss marker: commands that were committed may be missing here. Numbers that those
  /// may have handed out are not handed out again.
  void lose(Index index, wire::ArchiveUse archive = wire::ArchiveUse::kIfReadable,
            std::optional<wire::ForcedRecovery> forced = {});
  /// Whether this entry comes next in the log that all before it came from: one that was written
  /// off and one that went on without it may both have an entry there.
  bool continues_with(const EntryHeader& entry) const {
    return chain_ == 0 || entry.chain == chain_after(chain_, entry);
  }
  void note_entry(const EntryHeader& applied) {
    chain_ = applied.chain;
    term_ = applied.term;
  }

  Index applied() const { return applied_; }
  /// Like applied(), but it stands still at commands whose effects changes() lists as topics and
  /// partitions. Brokers need not agree on it.
  Index shared_version() const { return shared_version_; }
  /// The same, but it stands still only at the creation of topics and replicas, and at links' cuts.
  Index serving_version() const { return serving_version_; }
  uint32_t feature_level() const { return feature_level_; }
  bool is_balancing_paused() const { return is_balancing_paused_; }
  const RepairState& repairs() const { return repairs_; }
  /// Nothing until every broker has reported its own, which needs feature level 24. They belong to
  /// one cluster's brokers, so neither a restore nor a link carries them.
  const std::optional<wire::Lifetimes>& lifetimes() const { return lifetimes_; }
  /// The removal of this ID whose data directory may rejoin; otherwise null.
  const wire::catalog::Removal* invitation_of(BrokerId broker) const;
  uint64_t chain() const { return chain_; }  ///< of the entry applied last; 0: not known
  Term term() const { return term_; }        ///< likewise
  const std::optional<wire::FoundingDocument>& founding() const { return founding_; }
  const std::map<BrokerId, CatalogBroker>& brokers() const { return brokers_; }
  const std::map<TopicId, CatalogTopic>& topics() const { return topics_; }
  const std::map<TopicId, Tombstone>& tombstones() const { return tombstones_; }
  const std::map<std::string, TopicId>& topic_names() const { return by_name_; }
  const AccessTables& access() const { return access_; }
  /// Differs whenever access() may have changed. Brokers need not agree on it.
  Index access_version() const { return access_version_; }
  const DynamicConfigs& configs() const { return configs_; }
  /// Up to feature level 23, they are decoded from rows of configs().
  const LinkTables& links() const { return links_; }
  /// Why the transition is illegal now.
  Result<void> check(const wire::ChangeLink& change) const;
  /// Whether the last command about links has had its effect. Brokers need not agree on it.
  const Result<void>& link_outcome() const { return link_outcome_; }
  /// What applies to the topic on this broker. Internal topics ignore the dynamic defaults.
  SettingMap settings_of(const CatalogTopic& topic, BrokerId broker) const;
  const CatalogTopic* topic_named(const std::string& name) const;
  const CatalogTopic* topic(const TopicId& id) const;
  const CatalogPartition* partition(const wire::TopicPartition& where) const;
  /// Topics that can be undeleted. Their Raft groups still run, but only the calls below see them.
  const std::map<TopicId, CatalogTopic>& deleted_topics() const { return deleted_topics_; }
  bool is_deleted(const TopicId& id) const { return deleted_topics_.contains(id); }
  const CatalogTopic* stored_topic(const TopicId& id) const;
  const CatalogPartition* stored_partition(const wire::TopicPartition& where) const;
  /// The deleted topic that this kUndelete or kPurge would change. Null if the command is void.
  const CatalogTopic* subject_of(const wire::catalog::ChangeDeletion& command) const;
  /// Stores of brokers that were removed: none of them registers again.
  const std::set<StoreId>& removed() const { return removed_; }
  /// Stores whose replicas were given up for lost: should one turn up again, it is set aside.
  const std::set<StoreId>& written_off() const { return written_off_; }
  /// One of both: it takes part in nothing any more.
  bool is_barred(const StoreId& store) const {
    return removed_.contains(store) || written_off_.contains(store);
  }
  /// What an operator wants of a broker; kActive for one that is not known.
  wire::Wanted wanted(BrokerId broker) const;
  /// Empty for a broker that has none, or is not known.
  const std::string& rack(BrokerId broker) const;
  /// Whether a replica is, or comes, or was lost there.
  bool names(BrokerId broker) const;
  /// Of all topics.
  size_t partition_count() const { return by_creation_.size(); }
  /// The voters that the broker has in all topics.
  uint64_t replica_count(BrokerId broker) const;
  /// The partitions of all topics by their creation numbers, so the newest is last.
  const std::multimap<uint64_t, wire::TopicPartition>& by_creation() const { return by_creation_; }
  /// Partitions that wait for some of their first replicas.
  const std::set<wire::TopicPartition>& creating() const { return creating_; }
  /// Where a replica is on its way.
  const std::set<wire::TopicPartition>& moving() const { return moving_; }
  /// The logs for which a forced recovery has something left to do.
  const std::set<wire::TopicPartition>& recovering() const { return recovering_; }
  /// The one that the controller is running. It concerns this cluster's disks, so neither a restore
  /// nor a link carries it.
  const std::optional<wire::ForcedRecovery>& forced_recovery() const { return forced_; }
  /// It has lost commands, and a restore point may yet bring their effects back.
  bool awaits_recovery() const { return own_.awaits_recovery(); }
  /// No subscription of a queue has a higher ID, not even one that a forced recovery has lost.
  Index last_subscription_id() const { return applied_.plus(subscription_base_); }
  /// Whether a replica of this topic, or of any when it is nil, is to be destroyed.
  bool is_doomed(const TopicId& topic, Uid uid) const;
  /// Its learners' disks are lost, and only a leader could end it. A forced recovery replaces it.
  bool has_dead_move(const CatalogPartition& partition) const;
  /// A partition or a tombstone names the replica.
  bool knows(const wire::TopicPartition& where, Uid uid) const;
  /// The catalog does not know the replica, and no later command can name it.
  bool has_forgotten(const wire::TopicPartition& where, Uid uid) const {
    return uid < next_uid_ && !knows(where, uid);
  }
  /// No forced recovery has lost commands, so a forgotten replica was removed by a committed one.
  bool has_all_commands() const { return next_uid_.value < kNumbersSkippedAtLoss; }
  /// True when the store this replica was bound to is not its broker's store any more.
  bool is_lost(const wire::CatalogReplica& replica) const;
  /// The first uid never handed out.
  Uid next_uid() const { return next_uid_; }
  uint64_t next_creation() const { return next_creation_; }
  /// Above the leader epochs of all topics that were deleted from feature level 18 on.
  uint64_t next_epoch_base() const { return next_epoch_base_; }
  /// Since the beginning, or forget_changes().
  const CatalogChanges& changes() const { return changes_; }
  void forget_changes() { changes_ = {}; }
  /// As if nothing of it had been kept.
  void change_all() { changes_ = everything(); }
  /// All rows there are, as changes.
  CatalogChanges everything() const;
  CatalogChanges everything_but_topics() const;

 private:
  void apply_one(const wire::catalog::Found& command);
  void apply_one(const wire::catalog::RegisterBroker& command);
  void apply_one(const wire::catalog::CreateTopic& command);
  void apply_one(const wire::catalog::ReplicaCreated& command);
  void apply_one(const wire::catalog::DeleteTopic& command);
  void apply_one(const wire::catalog::ReplicaDestroyed& command);
  void apply_one(const wire::catalog::RestartCreation& command);
  void apply_one(const wire::catalog::MoveReplica& command);
  void apply_one(const wire::GroupMembers& command);
  void apply_one(const wire::catalog::AlterTopic& command);
  void apply_one(const wire::catalog::CancelMove& command);
  void apply_one(const wire::catalog::WantBroker& command);
  void apply_one(const wire::catalog::ForgetBroker& command);
  void apply_one(const wire::catalog::WriteOff& command);
  void apply_one(const wire::catalog::SnapshotPart&) {}
  void apply_one(const wire::catalog::SetFeatureLevel& command);
  void apply_one(const wire::catalog::SetLogStart& command);
  void apply_one(const wire::catalog::Reassign& command);
  void apply_one(const wire::catalog::PauseBalancing& command);
  void apply_one(const wire::ChangeAccess& command);
  void apply_one(const wire::ChangeConfigs& command);
  void apply_one(const wire::catalog::ChangeDeletion& command);
  void apply_one(const wire::RestoreState& command);
  void apply_one(const wire::catalog::PauseRepairs& command);
  void apply_one(const wire::catalog::GrowPartitions& command);
  void apply_one(const wire::catalog::BarReplica& command);
  void apply_one(const wire::catalog::InviteBroker& command);
  void apply_one(const wire::catalog::SetBrokerCount& command);
  void apply_one(const wire::catalog::ReportLifetimes& command);
  void apply_one(const wire::ChangeLink& command);
  void apply_one(const wire::ReportKeyChecks& command);
  void apply_link_row(const wire::ChangeConfigs& command);
  void migrate_link_rows();
  /// `restated` has the bits of the settings that a broker has just given a new value. No other one
  /// gets shorter, so that the removal of a broker deletes nothing.
  void update_lifetimes(uint32_t restated = 0);
  void note_removal(BrokerId broker, const StoreId& store);
  void unbar_returned_replicas();
  void begin_recovery(const wire::TopicPartition& where, CatalogPartition& partition,
                      wire::ArchiveUse archive);
  void note_recovery(const wire::TopicPartition& where, const CatalogPartition& partition);
  void release_retention(CatalogTopic& topic, const wire::catalog::AlterTopic& command);
  void hide_topic(const TopicId& id, uint64_t next_epoch_base);
  void undelete_topic(const TopicId& id, uint64_t epoch_base);
  void raise_epoch_base(CatalogTopic& topic, uint64_t planned) const;
  void purge_topic(const TopicId& id);
  void reassign(const wire::Reassignment& item, CatalogPartition& partition);
  void set_copies(CatalogPartition& partition, uint32_t copies) const;
  bool accepts_second(const wire::catalog::MoveReplica& command,
                      const CatalogPartition& partition) const;
  void drop_assignments_to(BrokerId broker);
  CatalogPartition* find(const wire::TopicPartition& where);
  void take_voters(const wire::GroupMembers& command, CatalogPartition& partition);
  void cancel(const wire::TopicPartition& where, CatalogPartition& partition);
  void drop_move(const wire::TopicPartition& where, CatalogPartition& partition);
  void cancel_lost_moves();
  void end_move(const TopicId& topic, CatalogPartition& partition);
  void doom(const TopicId& topic, const wire::CatalogReplica& replica);
  void note_move(const wire::TopicPartition& where, const CatalogPartition& partition);
  void index(const wire::TopicPartition& where, const CatalogPartition& partition);
  void unindex(const wire::TopicPartition& where, const CatalogPartition& partition);
  bool has_fresh_numbers(const wire::catalog::CreateTopic::Partition& partition) const;
  bool have_fresh_numbers(const std::vector<wire::catalog::CreateTopic::Partition>& all) const;
  void take_numbers(const wire::catalog::CreateTopic::Partition& partition);
  void add_partitions(CatalogTopic& topic,
                      const std::vector<wire::catalog::CreateTopic::Partition>& added);
  void forget_lost_in_tombstones();

  Index applied_;
  std::optional<wire::FoundingDocument> founding_;
  std::map<BrokerId, CatalogBroker> brokers_;
  std::map<TopicId, CatalogTopic> topics_;
  std::map<TopicId, CatalogTopic> deleted_topics_;
  std::map<std::string, TopicId> by_name_;
  CatalogPartition own_;
  std::set<wire::TopicPartition> moving_;
  std::set<wire::TopicPartition> creating_;
  std::set<wire::TopicPartition> recovering_;
  std::multimap<uint64_t, wire::TopicPartition> by_creation_;
  std::map<BrokerId, uint64_t> replica_counts_;
  std::map<TopicId, Tombstone> tombstones_;
  std::set<StoreId> removed_;
  std::set<StoreId> written_off_;
  Uid next_uid_{1};
  uint64_t next_creation_ = 1;
  uint64_t next_epoch_base_ = 0;
  uint64_t subscription_base_ = 0;
  uint64_t chain_ = 0;
  Term term_;
  std::optional<wire::ForcedRecovery> forced_;
  uint32_t feature_level_ = kFirstFeatureLevel;
  bool is_balancing_paused_ = false;
  RepairState repairs_;
  std::optional<wire::Lifetimes> lifetimes_;
  AccessTables access_;
  Index access_version_;
  Index shared_version_, serving_version_;
  DynamicConfigs configs_;
  LinkTables links_;
  Result<void> link_outcome_;
  CatalogChanges changes_;
};

/// "broker 3" and "orders/0", for people.
std::string name_of(BrokerId broker);
std::string name_of(const Catalog& catalog, const wire::TopicPartition& where);

inline bool is_internal_topic(const std::string& name) {
  return name == kCatalogName || name == wire::kGroupsTopic;
}

constexpr size_t kMaxTopicName = 249;

/// Letters, digits, '.', '_' and '-', 1 to 249 of them; not ".", ".." or the name of an internal
/// topic.
Result<void> check_topic_name(const std::string& name);

}  // namespace strandlog::broker
