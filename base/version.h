// The version both programs print, and the feature level that this build supports.
#pragma once

#include <cstdint>

namespace strandlog {

constexpr const char* kVersion = "0.5.0";

/// A broker may use a catalog command, entry kind, journal item or peer message only once the
/// cluster's feature level has reached the level that introduced it. docs/UPGRADING.md lists them.
constexpr uint32_t kFirstFeatureLevel = 1;
/// The SetFeatureLevel command; stores that drop the records of deleted replicas.
constexpr uint32_t kLevelForgetsDeletedReplicas = 2;
/// Classic groups, subscriptions by pattern, removal of offsets, the SetLogStart command, the topic
/// setting message.timestamp.type, and requests that one broker forwards to another.
constexpr uint32_t kLevelKafka = 3;
/// Large appends that go straight to their segment, with a reference in the journal; more than
/// 10,000 partitions.
constexpr uint32_t kLevelDirectWrites = 4;
/// Balancing, reassignment and changes of the replication factor: the commands Reassign and
/// PauseBalancing.
constexpr uint32_t kLevelBalancing = 5;
/// Users, ACLs and quotas: the command ChangeAccess.
constexpr uint32_t kLevelSecurity = 6;
/// Compacted topics: entries of kind kCompacted, trim entries that list them, and their settings.
constexpr uint32_t kLevelCompaction = 7;
/// Transactional batches, markers, and the commands of the transaction coordinator.
constexpr uint32_t kLevelTransactions = 7;
/// Every broker reports its disk space, and responds to claims on it.
constexpr uint32_t kLevelSpaceAccounts = 8;
/// Lists of compacted entries in any order, with the state of an unfinished pass.
constexpr uint32_t kLevelCompactionSteps = 8;
/// Kafka's transaction version 2, and the removal of a deleted group's pending offsets.
constexpr uint32_t kLevelTransactionEpochs = 8;
/// All of Kafka's topic configs and values, topic names that begin with "__", explicit replica
/// assignments, the leader epochs of commits, the command ChangeConfigs, and entries of __groups
/// that take offsets.
constexpr uint32_t kLevelKafkaDefaults = 9;
/// Batches above 12 MiB.
constexpr uint32_t kLevelLargeBatches = 10;
/// The topic config deletion.protection, and the command ChangeDeletion.
constexpr uint32_t kLevelUndelete = 10;
/// The catalog lists the HTTP sessions that their users have ended.
constexpr uint32_t kLevelSharedSessions = 10;
/// Queues: their entries, their rows in the catalog, and their group configs.
constexpr uint32_t kLevelQueues = 11;
/// Backups: their rows in the catalog, their topic configs, and their requests between brokers.
constexpr uint32_t kLevelBackups = 12;
/// Tiered storage: log starts with a remote log, and pins in the archive.
constexpr uint32_t kLevelTiering = 13;
/// A leader that supports this level reports a replica as behind only when it is out of sync.
constexpr uint32_t kLevelInSync = 14;
/// The group command DropTopic.
constexpr uint32_t kLevelDropsOffsets = 14;
/// Packed group commands, and members that span several rows.
constexpr uint32_t kLevelLargeGroups = 14;
/// Extended delivery state, with parked and dead jobs, and the group configs that came with it.
constexpr uint32_t kLevelSafeQueues = 15;
/// Archives with an identity and with packs, and restore points of format 2.
constexpr uint32_t kLevelArchiveIdentity = 16;
/// ACLs and quotas for any printable name. Older controllers refuse to remove those.
constexpr uint32_t kLevelExternalNames = 16;
/// Links: their rows and topic configs, gap markers, thinned batches and copied group offsets.
constexpr uint32_t kLevelLinks = 17;
/// The catalog stores the bases of leader epochs, and fetched batches carry those epochs.
constexpr uint32_t kLevelEpochBases = 18;
/// Restore points of format 3, the command RestoreState, and forced recoveries that take the state
/// of a newer restore point.
constexpr uint32_t kLevelStateImage = 19;
/// The automatic repairs of broker/view/repairs.h, their commands, and configurations that await a
/// second voter.
constexpr uint32_t kLevelRepairs = 20;
/// Links store who owns each topic, group, ACL, user and quota, and copy the whole state of queues.
constexpr uint32_t kLevelLinkOwners = 21;
/// The state of a queue has a schedule in place of parked spans, and delays that workers chose.
constexpr uint32_t kLevelJobIndexes = 22;
/// Checkpoints carry the entries of a log that are too few for a segment write.
constexpr uint32_t kLevelShortTails = 23;
/// Below this level, a broker runs only the catalog; see FloorGate.
constexpr uint32_t kFloorFeatureLevel = 23;
constexpr uint32_t kSupportedFeatureLevel = 24;

/// Ends each refusal of a cluster, peer or cap below kFloorFeatureLevel.
constexpr const char* kUpgradeRoutes =
    "remove any feature.level.max below 23, and then either upgrade through version 0.5.0, or stop "
    "all brokers and start this version on each; see docs/UPGRADING.md";

/// The only version at the first level. It reports neither its version nor its level.
constexpr const char* kFirstVersion = "0.1.0";

}  // namespace strandlog
