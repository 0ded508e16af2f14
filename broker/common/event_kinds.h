// The closed list of a broker's events. Names are a contract: see docs/reference/events.md.
#pragma once

#include <string_view>

#include "base/log.h"

namespace strandlog::broker {

struct EventKind {
  std::string_view name;  ///< for programs
  LogLevel level;
  std::string_view text;  ///< for people; it may change
};

namespace events {

// ---- what a start finds
constexpr EventKind kStarted{"started", LogLevel::kInfo, "started"};
constexpr EventKind kBlank{"blank", LogLevel::kInfo,
                           "this broker is not in a cluster: waiting to join one"};
constexpr EventKind kFounded{"founded", LogLevel::kInfo, "initialized the cluster"};
constexpr EventKind kJoined{"joined", LogLevel::kInfo, "joined the cluster"};
constexpr EventKind kWiped{
    "wiped", LogLevel::kWarn,
    "this broker has a new data directory: its replicas are rebuilt automatically"};
constexpr EventKind kOlderCopy{
    "older-copy", LogLevel::kError,
    "stale data directory: this broker is fenced until the other brokers no longer need its data"};
constexpr EventKind kNumberTaken{
    "number-taken", LogLevel::kError,
    "another broker is running with this ID: give this broker a unique broker.id"};
constexpr EventKind kSetAside{
    "set-aside", LogLevel::kError,
    "the stored data cannot be trusted: the broker quarantines it and starts empty"};
constexpr EventKind kStateDamaged{"state-damaged", LogLevel::kWarn,
                                  "state/ was corrupt: rebuilding its tables"};
constexpr EventKind kJournalCorrupt{"journal-corrupt", LogLevel::kWarn,
                                    "the journal was corrupt at startup"};
constexpr EventKind kLogCut{
    "log-cut", LogLevel::kWarn,
    "log truncated at corruption in the journal: the rest must come from other replicas"};

constexpr EventKind kDirectoryCopied{
    "directory-copied", LogLevel::kWarn,
    "this data directory is a copy: its replicas do not vote until all other voters are reachable"};
constexpr EventKind kCopyVerified{"copy-verified", LogLevel::kInfo,
                                  "all other voters have confirmed the copied data directory"};

// ---- its software and its clock
constexpr EventKind kFeatureLevelRaised{
    "feature-level-raised", LogLevel::kInfo,
    "the cluster's feature level has risen: versions that do not support it can no longer be used"};
constexpr EventKind kUnsupportedEntry{
    "unsupported-entry", LogLevel::kError,
    "cannot apply a committed entry: this broker stopped applying that log; upgrade the broker"};
constexpr EventKind kClockSkew{"clock-skew", LogLevel::kWarn,
                               "this broker's clock differs from the other brokers' clocks"};
constexpr EventKind kClockInSync{"clock-in-sync", LogLevel::kInfo,
                                 "this broker's clock agrees with the cluster's time again"};
constexpr EventKind kExpiryWaits{
    "expiry-waits", LogLevel::kWarn,
    "the clock has jumped, or the broker was down: expiry believes it after clock.jump.wait"};
constexpr EventKind kExpiryResumed{"expiry-resumed", LogLevel::kInfo,
                                   "expiry follows the cluster's clock again"};

// ---- its disk
constexpr EventKind kReplicaFaulty{"replica-faulty", LogLevel::kError,
                                   "a replica is out of service"};
constexpr EventKind kEntriesDamaged{"entries-damaged", LogLevel::kError,
                                    "entries of a replica cannot be read"};
constexpr EventKind kEntriesMended{
    "entries-mended", LogLevel::kInfo,
    "corrupt entries were repaired from another replica or from the journal"};
constexpr EventKind kHeaderDamaged{"header-damaged", LogLevel::kWarn,
                                   "a segment header was corrupt: rewriting it"};
constexpr EventKind kMessageIdsDeleted{
    "message-ids-deleted", LogLevel::kWarn,
    "records were deleted within message.id.window.ms: their message IDs can be stored again"};
constexpr EventKind kMisplacedKeyRefused{
    "misplaced-key-refused", LogLevel::kWarn,
    "a producer does not place its keys as the topic's key.partitioner says"};
constexpr EventKind kJournalFileGone{
    "journal-file-gone", LogLevel::kError,
    "a journal file was deleted or truncated: rewriting its contents from memory"};
constexpr EventKind kMendingFailed{
    "mending-failed", LogLevel::kWarn,
    "corrupt entries cannot be repaired in place: the replica will be replaced"};
constexpr EventKind kDiskFull{
    "disk-full", LogLevel::kWarn,
    "the disk is full: transferring leaderships to brokers that have space"};
constexpr EventKind kDiskHasRoom{"disk-has-room", LogLevel::kInfo,
                                 "the disk has space again: accepting records"};
constexpr EventKind kBudgetDeleted{
    "budget-deleted", LogLevel::kWarn,
    "a broker's disk.budget has deleted records that the topic's retention would have kept"};
constexpr EventKind kDiskStalled{
    "disk-stalled", LogLevel::kWarn,
    "the disk is not responding: giving up the leaderships that faster disks can take"};

// ---- other brokers, and replicas on their way
constexpr EventKind kPeerRefused{"peer-refused", LogLevel::kWarn, "refused a peer"};
constexpr EventKind kDiskReplaced{
    "disk-replaced", LogLevel::kWarn,
    "a broker rejoined with a new data directory: its replicas will be rebuilt"};
constexpr EventKind kMoveBegun{"move-begun", LogLevel::kInfo,
                               "starting a replica move (uid and instead_of are replica IDs)"};
constexpr EventKind kMoveDone{"move-done", LogLevel::kInfo,
                              "a new replica has caught up and is now a voter"};
constexpr EventKind kMoveFailed{
    "move-failed", LogLevel::kWarn,
    "replica move cancelled: the target broker is gone, or the new replica is corrupt"};
constexpr EventKind kMoveWithoutRoom{
    "move-without-room", LogLevel::kWarn,
    "a new replica was cancelled or not started: the target broker has no space"};
constexpr EventKind kMoveYielded{
    "move-yielded", LogLevel::kWarn,
    "replica move cancelled: another replica of the partition must be rebuilt first"};
constexpr EventKind kRepairStarted{"repair-started", LogLevel::kWarn,
                                   "starting an automatic repair"};
constexpr EventKind kBalanceBegun{"balance-begun", LogLevel::kInfo,
                                  "the balancer has begun to move replicas"};
constexpr EventKind kBalanceDone{"balance-done", LogLevel::kInfo,
                                 "the balancer has finished moving replicas"};
constexpr EventKind kCatalogForced{
    "catalog-forced", LogLevel::kWarn,
    "forced recovery: the catalog continues without the brokers whose disks are lost"};
constexpr EventKind kWrittenOff{
    "written-off", LogLevel::kWarn,
    "forced recovery: a partition continues without the replicas whose disks are lost"};

// ---- topics
constexpr EventKind kTopicDeleted{"topic-deleted", LogLevel::kInfo, "deleted a topic"};
constexpr EventKind kTopicUndeleted{"topic-undeleted", LogLevel::kInfo, "undeleted a topic"};
constexpr EventKind kTopicPurged{"topic-purged", LogLevel::kInfo,
                                 "a deleted topic can no longer be undeleted"};

// ---- compaction and transactions
constexpr EventKind kCompactionFailed{"compaction-failed", LogLevel::kWarn,
                                      "cannot compact a partition: its records stay as they are"};
constexpr EventKind kTransactionTimedOut{"transaction-timed-out", LogLevel::kWarn,
                                         "aborted a transaction that exceeded its timeout"};

// ---- backups
constexpr EventKind kArchiveFailed{"archive-failed", LogLevel::kWarn,
                                   "an upload to the archive failed: retrying"};
constexpr EventKind kArchiveGap{
    "archive-gap", LogLevel::kError,
    "retention deleted records before their upload: no restore point has them"};
constexpr EventKind kArchiveObjectMissing{
    "archive-object-missing", LogLevel::kError,
    "the archive has lost an object: its leader uploads the entries again"};
constexpr EventKind kArchiveForked{"archive-forked", LogLevel::kWarn,
                                   "this cluster has left its archive, and starts a new one"};
constexpr EventKind kTieringFailed{"tiering-failed", LogLevel::kWarn,
                                   "a tiered partition keeps its records where they are: retrying"};
constexpr EventKind kRemoteReadFailed{"remote-read-failed", LogLevel::kWarn,
                                      "a download failed: its readers wait"};
constexpr EventKind kRemoteObjectCorrupt{
    "remote-object-corrupt", LogLevel::kError,
    "an object of a tiered partition is missing or corrupt, and has no local copy"};
constexpr EventKind kEntriesRestored{
    "entries-restored", LogLevel::kWarn,
    "entries that were corrupt on every replica were repaired from the archive"};
constexpr EventKind kBackupFailed{"backup-failed", LogLevel::kError,
                                  "restore points cannot be created or expired: retrying"};
constexpr EventKind kStateRecovered{"state-recovered", LogLevel::kInfo,
                                    "a forced recovery took newer state from a restore point"};
constexpr EventKind kRecoveryLapsed{
    "recovery-lapsed", LogLevel::kWarn,
    "a forced recovery has left out a partition that made no progress"};
constexpr EventKind kStateNotRecovered{
    "state-not-recovered", LogLevel::kWarn,
    "a forced recovery went on without a part of a restore point"};
constexpr EventKind kBackupRestored{"backup-restored", LogLevel::kInfo,
                                    "finished a restore from a backup"};

// ---- links
constexpr EventKind kLinkChanged{"link-changed", LogLevel::kInfo, "a link has changed its state"};
constexpr EventKind kLinkOffsetsMissed{"link-offsets-missed", LogLevel::kWarn,
                                       "a link has passed offsets that its source no longer has"};

// ---- queues
constexpr EventKind kQueueRecordsDropped{"queue-records-dropped", LogLevel::kWarn,
                                         "records are gone that a queue had not finished"};
constexpr EventKind kQueueStateLost{
    "queue-state-lost", LogLevel::kError,
    "no replica can read a part of the queues' state: finished records may be delivered again"};
constexpr EventKind kDeadLetterTooLarge{
    "dead-letter-too-large", LogLevel::kWarn,
    "a dead letter has no copy of its record: redrive it before retention deletes the record"};
constexpr EventKind kDeadLetterFailed{"dead-letter-failed", LogLevel::kWarn,
                                      "cannot write to a dead-letter topic: the records wait"};

// ---- conditions
constexpr EventKind kConditionRaised{"condition-raised", LogLevel::kWarn,
                                     "this broker needs attention"};
constexpr EventKind kConditionCleared{"condition-cleared", LogLevel::kInfo,
                                      "a condition has ended"};

// ---- audit
constexpr EventKind kLoginFailed{"login-failed", LogLevel::kWarn,
                                 "a client or peer failed to authenticate"};
constexpr EventKind kAccessDenied{"access-denied", LogLevel::kWarn, "denied a request"};
constexpr EventKind kAdminChange{"admin-change", LogLevel::kInfo,
                                 "a user requested an administrative change"};

}  // namespace events
}  // namespace strandlog::broker
