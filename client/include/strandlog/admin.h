// Admin: what the command line does, as calls.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "strandlog/access.h"
#include "strandlog/backup.h"
#include "strandlog/client.h"
#include "strandlog/link.h"
#include "strandlog/settings.h"

namespace strandlog::client {

struct TopicSpec {
  std::string name;
  uint32_t partitions = 1;
  uint32_t replication = 0;  ///< 0: min(3, brokers), with fewer at first while some are down
  std::map<std::string, std::string> settings = {};
};

/// What would create a topic again. It has the number of replicas that the topic should have.
struct TopicDefinition : TopicSpec {
  bool hides_settings = false;  ///< the user has no permission to see them
};

struct QueueSpec {
  std::string name;
  std::vector<std::string> topics;
  /// Group configs, such as share.auto.offset.reset. Those that are left out get the defaults of
  /// `strandlog queue create`. A dead-letter topic must be created separately.
  /// share.key.replace.enable=true also sets key.index=true on the topics.
  std::map<std::string, std::string> configs = {};
};

struct QueueProgress {
  uint64_t waiting = 0;  ///< an upper bound in a topic with transactions or compaction
  uint64_t in_flight = 0;
  uint64_t delayed = 0;
  uint64_t dying = 0;      ///< not written to the dead-letter topic yet
  uint64_t dead = 0;       ///< since the queue was created or reset
  milliseconds oldest{0};  ///< the age of the oldest unfinished job that is not delayed
  uint64_t revivable = 0;  ///< dead, and not redriven or purged since
  uint64_t unfinished() const { return waiting + in_flight + delayed + dying; }
};

struct QueueDescription : QueueSpec {
  struct Partition : QueueProgress {
    int64_t start = 0;          ///< all records below it are finished
    uint64_t subscription = 0;  ///< changes when the topic is added to the queue again
    /// "TOPIC-ID/SUBSCRIPTION" of the subscriptions whose state a restore has brought here.
    std::vector<std::string> former_ids = {};
    int64_t former_end = 0;  ///< that state covers the deleted records below this offset
  };
  uint32_t members = 0;
  QueueProgress total = {};
  std::map<TopicPartition, Partition> partitions = {};
  std::string id = {};  ///< as its dead letters name it. A queue that is created again has another
};

struct QueueRewind {
  std::string name;
  std::map<TopicPartition, int64_t> offsets;
  bool skips_jobs = false;  ///< otherwise, an unfinished job before an offset is kConflict
  bool dry_run = false;
};

struct QueueChange {
  std::string name;
  std::map<std::string, std::string> set = {};  ///< group configs
  std::vector<std::string> unset = {};
};

/// The offsets from `begin` up to, but not including, `end`.
struct JobRange {
  TopicPartition where;
  int64_t begin = 0, end = 0;
};

enum class JobState : uint8_t { kWaiting, kInFlight, kDelayed, kDying, kDead };

/// One job, or `count` jobs in the range that the leader knows only together.
struct JobDescription : JobRange {
  uint64_t count = 1;
  JobState state = JobState::kWaiting;
  int32_t deliveries = 0;
  int32_t failures = 0;
  int64_t due_ms = 0;  ///< since 1970: when the first delay ends, or the lock; 0: neither
  /// Of a job in flight. They are empty if that worker is no longer a member.
  std::string member = {}, client_id = {}, host = {};
  std::optional<int32_t> priority = {};  ///< if the queue has priorities, and the leader knows it
};

struct JobPosition {
  TopicPartition where;
  int64_t offset = 0;
};

/// All unfinished jobs with this key, in a topic with key.index=true. The result names the last
/// one.
struct JobKey {
  std::string topic;
  std::string key;
};

/// What a job was when it was to be cancelled or made due.
struct FoundJob : JobPosition {
  enum class State : uint8_t {
    kWaiting,
    /// Waiting too, but a worker may have it from an earlier leader, or its lock has expired.
    kMayHaveStarted,
    kRunning,
    kFinished  ///< accepted, dead, cancelled, replaced or deleted
  };
  State was = State::kWaiting;
};

struct JobQuery {
  std::optional<JobState> state = {};
  std::optional<TopicPartition> partition = {};
  int64_t from = 0;      ///< an offset in each partition
  uint32_t limit = 100;  ///< entries per partition. A leader lists at most 10,000 in all
};

struct RedriveResult {
  uint64_t revived = 0;
  /// Dead jobs whose records are deleted. Only their dead letters can bring them back.
  std::vector<JobRange> expired = {};
  uint64_t forgotten = 0;  ///< other dead jobs that cannot be revived
};

/// What is to be different about a topic; the rest stays as it is.
struct TopicChange {
  std::string name;
  std::map<std::string, std::string> set = {};  ///< settings
  std::vector<std::string> unset = {};          ///< the brokers' defaults hold for them again
  uint32_t partitions = 0;                      ///< so many in all; 0: as many as there are
};

/// Where a log begins before and after a trim.
struct TrimmedLog {
  int64_t start = 0;
  int64_t next_start = 0;
};

struct TopicSummary {
  std::string name;
  std::string id;
  uint32_t partitions = 0;
  uint32_t replication = 0;
  uint32_t leaderless = 0;
  bool has_key_index = false;
};

struct ReplicaDescription {
  int32_t broker = 0;
  uint64_t uid = 0;
  std::string state;  ///< in_sync, behind, lost, faulty, offline
  uint64_t match = 0;
};

/// A transaction as one partition knows it.
struct OpenTransaction {
  int64_t producer_id = -1;
  int16_t epoch = 0;
  int64_t first_offset = 0;
};

/// Keeps a partition's records from an offset on, although retention may want to delete them.
struct LogHold {
  std::string name;  ///< "compaction", "backup" or "restore"; later versions may add others
  int64_t from = 0;
};

struct PartitionDescription {
  int32_t partition = 0;
  std::optional<int32_t> leader;
  uint64_t term = 0;
  std::vector<ReplicaDescription> replicas;
  uint32_t missing = 0;  ///< replicas that it should have beside these
  int64_t start = 0;
  int64_t high_watermark = 0;
  int64_t end = 0;
  uint64_t bytes = 0;
  int64_t compacted_to = 0;                             ///< the records below it are compacted
  std::vector<OpenTransaction> open_transactions = {};  ///< the oldest 16
  uint64_t remote_bytes = 0;  ///< of a tiered partition in the archive; `bytes` are local
  int64_t local_start = 0;    ///< earlier records are only in the archive
  std::vector<LogHold> holds = {};
  std::optional<int64_t> indexed_to = {};  ///< while the leader is building its index of keys
};

struct TopicDescription {
  std::string name;
  std::string id;
  std::map<std::string, std::string> settings;
  std::vector<PartitionDescription> partitions;
};

struct BrokerDescription {
  int32_t broker = 0;
  std::string address;
  std::string store;
  bool alive = false;
  uint32_t leaders = 0;
  uint32_t replicas = 0;
  std::string wanted = "active";  ///< by the operator: active, draining, leaving
  std::string version = {};       ///< of its software
  uint32_t supported_feature_level = 1;
  uint32_t allowed_feature_level = 1;  ///< below the supported one while feature.level.max is set
  std::string rack = {};
  bool is_retired = false;  ///< it is unreachable and has no replicas, so no restart waits for it
};

/// A replica as its broker's part of the work.
struct HostedReplica {
  std::string topic;  ///< "__catalog": the cluster's own metadata
  int32_t partition = 0;
  uint64_t uid = 0;
  bool leads = false;
  bool replaceable = false;  ///< another replica of it could lead
};

struct BrokerDetails {
  BrokerDescription broker;
  std::vector<HostedReplica> replicas;
};

/// A replica on its way to another broker, or one that should be.
struct MoveDescription {
  std::string topic;  ///< "__catalog": the cluster's own metadata
  int32_t partition = 0;
  std::optional<int32_t> from;  ///< none: it comes beside the others
  std::optional<int32_t> to;    ///< none: not decided yet, or nobody comes
  bool under_way = false;
  /// Under way: not_made, catching_up, leaving, cancelled, newcomer_silent. Not yet: queued,
  /// broker_silent (it may come back), no_broker (none takes it), no_room (of those that could).
  /// Both: no_majority.
  std::string state;
  uint64_t entries = 0, entries_wanted = 0;  ///< of the newcomer and of the leader; 0: not known
  uint64_t bytes = 0, bytes_wanted = 0;
};

struct SurvivingCopy {
  int32_t broker = 0;
  int64_t end = 0;  ///< offset behind its last record
  uint64_t bytes = 0;
};

/// A replica in a data directory that its broker has quarantined. It may be outdated.
struct QuarantinedCopy {
  int32_t broker = 0;
  std::string directory;  ///< on that broker's machine
  int64_t start = 0, end = 0;
};

/// A partition that has no majority of its replicas any more.
struct StrandedPartition {
  std::string topic;  ///< "__catalog": the cluster's own metadata
  int32_t partition = 0;
  std::vector<int32_t> lost;    ///< brokers whose disks with it are gone
  std::vector<int32_t> silent;  ///< others that do not answer, or whose replica is out of service
  std::vector<SurvivingCopy> left;
  /// ready: write_off() can go on from what is left. broker_silent: its brokers may still have it.
  /// damaged: these answer, and cannot trust what they have of it, and a copy is left elsewhere.
  /// Once they have begun with empty directories it can go on from there. catalog_first: nothing
  /// can be decided before the catalog has a leader. no_copy: nobody who answers has one.
  std::string state;
  std::vector<QuarantinedCopy> quarantined = {};
};

struct ClusterDescription {
  std::string cluster;
  int32_t catalog_leader = 0;  ///< 0: none known
  std::vector<BrokerDescription> brokers;
  uint32_t feature_level = 1;
  bool may_hide_topics = false;  ///< listings show only the topics that this user may describe
};

/// The result of Admin::initialize_if_needed().
struct Initialization {
  bool was_needed = false;  ///< this call initialized the cluster, or finished doing so
  ClusterDescription cluster;
};

/// What the controller's balancer does and plans.
struct BalanceDescription {
  /// With the running moves counted as finished. The catalog is not counted.
  struct Broker {
    int32_t broker = 0;
    std::string rack;
    uint64_t leaders = 0;
    uint64_t replicas = 0;
    uint64_t bytes = 0;
  };
  struct Step {
    std::string topic;
    int32_t partition = 0;
    std::optional<int32_t> from;  ///< none: a replica is added
    std::optional<int32_t> to;    ///< none: a replica is removed
    uint64_t bytes = 0;
    bool is_running = false;
  };
  std::string state;   ///< balanced, balancing, waiting, paused or disabled
  std::string reason;  ///< why it waits or is disabled
  std::vector<Broker> brokers;
  std::vector<Step> moves;      ///< all that run, and at most 256 planned ones
  std::vector<Step> transfers;  ///< of leadership
  uint64_t held_partitions = 0;
  uint64_t moves_started = 0;  ///< by the current controller's balancer
  uint64_t bytes_started = 0;
};

/// Consumers that share topics, and how far they have come.
struct GroupDescription {
  struct Member {
    std::string id;
    std::string instance;  ///< group.instance.id
    std::vector<std::string> topics;
    std::vector<TopicPartition> partitions;  ///< its own now
    std::string client_id = {};
    std::string host = {};  ///< empty if the coordinator does not know it
  };
  std::string name;
  uint64_t generation = 0;             ///< rises with every change of members or owners
  std::optional<int32_t> coordinator;  ///< the broker that decides who reads what, if known
  std::vector<Member> members;
  std::map<TopicPartition, int64_t> offsets;  ///< committed: of the next records to read
  std::map<TopicPartition, std::string> offset_metadata = {};  ///< of the offsets that have any
};

/// How far a consumer group is behind in one partition.
struct PartitionLag {
  std::optional<int64_t> committed;  ///< without one, the lag counts from the log start
  std::string member;
  std::optional<int64_t> end = {};  ///< nothing, like `lag`, while the partition has no leader
  std::optional<int64_t> lag = {};  ///< in records; offsets that never held one do not count
  /// The time since the oldest unread record was appended. Nothing without lag, and if not known.
  std::optional<milliseconds> oldest_unread = {};
  /// The offsets between `committed` and the log start: their records were deleted unread.
  /// Nothing without a leader, from an older one, and above a billion: those may include a gap.
  std::optional<int64_t> expired = {};
};

struct GroupLag {
  GroupDescription group;
  std::map<TopicPartition, PartitionLag> partitions;
};

/// A transactional ID and its last transaction.
struct TransactionDescription {
  std::string id;
  /// Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit or CompleteAbort, as in Kafka.
  std::string state;
  int64_t producer_id = -1;
  int16_t epoch = 0;
  milliseconds timeout{0};
  std::optional<int64_t> started_ms;  ///< since 1970; only until the transaction is complete
  std::vector<TopicPartition> partitions;
  std::vector<std::string> groups;
};

enum class HealthScope {
  kAll,
  /// Leaves out what makes no stop of a broker less safe: queues, links, limits and racks.
  kReplication,
};

struct ClusterHealth {
  bool is_healthy = false;
  bool is_available = false;              ///< every partition has a leader
  std::vector<std::string> reasons = {};  ///< why it is not healthy
  /// Any so many more brokers can fail, and every partition keeps a majority.
  uint64_t survivable_failures = 0;
};

struct Histogram {
  uint64_t count = 0, sum = 0, p50 = 0, p99 = 0, p999 = 0, max = 0;
};

/// A lasting fault of a broker (docs/reference/conditions.md).
struct BrokerCondition {
  std::string name;   ///< stable: "disk-full"
  std::string cause;  ///< for people
  std::string runbook;
};

struct BrokerStatus {
  int32_t broker = 0;
  std::string address, store, cluster, version, state, founding;
  uint64_t boot_epoch = 0;
  std::map<std::string, uint64_t> counters;
  std::map<std::string, Histogram> histograms;
  std::vector<BrokerCondition> conditions = {};
};

/// Something that happened to a broker's directory, disk or replicas (docs/reference/events.md).
struct BrokerEvent {
  int64_t time_ms = 0;  ///< since 1970, by that broker's clock
  std::string level;    ///< info, warn, error
  std::string name;     ///< stable: "wiped", "move-done"
  std::string text;     ///< for people
  std::map<std::string, std::string> fields;
};

/// How far the events of one broker have been read; as it is made: not at all.
struct EventCursor {
  uint64_t series = 0;  ///< another one with each process
  uint64_t count = 0;   ///< of its events
};

struct BrokerEvents {
  int32_t broker = 0;
  std::vector<BrokerEvent> events;  ///< oldest first
  uint64_t missed = 0;              ///< before these, and kept no longer: its log has them
  EventCursor next;
};

/// A client of one broker.
struct BrokerConnection {
  std::string protocol;  ///< native or kafka
  std::string user;      ///< "anonymous" without security; empty before the login
  std::string client_id;
  std::string host;
  milliseconds age{0};
  milliseconds idle{0};  ///< since its last request arrived
  uint64_t requests = 0;
};

/// Any thread; each call blocks until its outcome or the client's timeouts.
class STRANDLOG_API Admin {
 public:
  /// Creates and waits until every partition has a leader.
  Result<TopicDescription> create_topic(const TopicSpec& spec);
  /// Changes all of it or nothing. Settings count at once, without a restart. New partitions come
  /// behind the others and have leaders when it returns; producers spread keys over them within
  /// metadata.max.age.ms. kNotFound; kInvalidArgument for a setting that there is not, with its
  /// nearest name, or that fits not; kConflict when there are more partitions already. Asked for
  /// what is so already, it changes nothing.
  Result<TopicDescription> alter_topic(const TopicChange& change);
  /// Lets go of records below these offsets, as Kafka's DeleteRecords; but whole batches go, and
  /// further back whole files: what shares one with a record that stays, stays. Returns when every
  /// log begins where it tells. Starts never go back, and what is not committed stays. kOutOfRange,
  /// and nothing goes, when an offset is above the end; kNotFound when the topic is deleted
  /// meanwhile, also where another one takes its name.
  Result<std::map<TopicPartition, TrimmedLog>> trim(
      const std::map<TopicPartition, int64_t>& before);
  /// What trim() would do now. Changes nothing.
  Result<std::map<TopicPartition, TrimmedLog>> plan_trim(
      const std::map<TopicPartition, int64_t>& before);
  /// Compacts the records that the topic has now, except those of open transactions and those
  /// within min.compaction.lag.ms. Returns the offset below which each partition is compacted.
  /// kConflict unless the topic's cleanup.policy has compact. After kTimeout, compaction goes on.
  Result<std::map<TopicPartition, int64_t>> compact(const std::vector<TopicPartition>& partitions,
                                                    milliseconds patience);
  /// compact() fails with kConflict at records that are corrupt on every replica. This call drops
  /// them instead, so an older value of their keys can become the latest.
  Result<std::map<TopicPartition, int64_t>> compact_accepting_loss(
      const std::vector<TopicPartition>& partitions, milliseconds patience);
  /// Returns when the deletion is committed.
  Result<void> delete_topic(const std::string& name);
  /// Brings back a topic within the brokers' delete.grace, with its records, settings and committed
  /// offsets. Without `id`, it is the one of that name that was deleted last. kNotFound once it is
  /// purged, and kConflict while another topic has the name.
  Result<void> undelete_topic(const std::string& name, const std::string& id = {});
  Result<std::vector<TopicSummary>> list_topics();
  /// kNotFound when there is none of this name.
  Result<TopicSummary> find_topic(const std::string& name);
  /// Asks each partition's leader; without a leader its fields are empty and replicas offline.
  Result<TopicDescription> describe_topic(const std::string& name);
  /// The same for all topics, sorted by name, with one request per few thousand partitions.
  Result<std::vector<TopicDescription>> describe_topics();
  /// All topics by name, as of every change that has returned. It needs the controller.
  Result<std::vector<TopicDefinition>> list_topic_definitions();

  // These six calls get kUnsupported from a broker before version 0.5.
  /// Every setting of the topic with the value that is in effect.
  Result<std::vector<TopicSetting>> describe_settings(const std::string& topic);
  /// What a topic gets for the settings that it does not set.
  Result<std::vector<TopicSetting>> describe_defaults();
  /// What alter_topic() would do to the settings and the records, for each change in its order.
  Result<std::vector<SettingsPlan>> plan_topic_changes(const std::vector<TopicChange>& changes);
  /// Checks the names and settings of topics that are to be created.
  Result<std::vector<SettingsPlan>> plan_new_topics(const std::vector<TopicSpec>& specs);
  /// The plan for the defaults, with the sum of all losses, and then one for each topic with a
  /// loss.
  Result<std::vector<SettingsPlan>> plan_defaults(const DefaultsChange& change);
  /// Returns when all reachable brokers use the new defaults.
  Result<void> alter_defaults(const DefaultsChange& change);

  Result<ClusterDescription> describe_cluster();
  /// The verdict of `strandlog health`.
  Result<ClusterHealth> health(HealthScope scope = HealthScope::kAll);
  /// kNotFound when the cluster has no such broker (any more).
  Result<BrokerDetails> describe_broker(int32_t broker);
  /// Its leaderships go to others and stay away, and it is given nothing new; its data stays.
  Result<void> drain_broker(int32_t broker);
  /// Takes back drain_broker() and remove_broker(); what has moved away stays there.
  Result<void> undrain_broker(int32_t broker);
  /// Its replicas go to other brokers, then the cluster forgets it: describe_broker() tells.
  /// kConflict when too few others are left to hold them, or it has the last copies.
  Result<void> remove_broker(int32_t broker);
  /// What is being restored or moved, and what waits for it.
  Result<std::vector<MoveDescription>> list_moves();
  /// The replica on `from` goes to `to`: kConflict when that one cannot take it, or the partition
  /// is changing already. `dry_run` only says whether it could begin.
  Result<void> move_replica(const std::string& topic, int32_t partition, int32_t from, int32_t to,
                            bool dry_run = false);
  /// Takes a move back that has not ended. kNotFound when there is none. What a loss or a removal
  /// asked for begins anew.
  Result<void> cancel_move(const std::string& topic, int32_t partition);
  /// Returns once that broker leads. kTimeout when its replica did not catch up in time.
  Result<void> transfer_leader(const std::string& topic, int32_t partition, int32_t to);
  /// Partitions that nobody can lead, and what is left of them.
  Result<std::vector<StrandedPartition>> list_stranded();
  /// The IDs of the brokers at whose addresses an empty broker runs that has not joined, because
  /// its seeds are empty or down. With `admit`, they join, as they do in force_recovery().
  Result<std::vector<int32_t>> waiting_brokers(bool admit = false);
  /// Starts a forced recovery, which the cluster finishes by itself; follow_recovery() watches it.
  /// It first recovers the catalog if that has lost its majority. kConflict if it may not do so.
  Result<void> force_recovery(const RecoverySpec& spec = {});
  /// As force_recovery() for one partition.
  /// Goes on with what is left of such a partition, and gives up records that only the lost disks
  /// had, if any: readers see a gap of kLost, and no offset is given twice. Who has the furthest
  /// log leads; new replicas come by themselves. Returns when it has begun. kConflict unless a
  /// majority of its disks is gone for good, which their brokers prove by running with others.
  Result<void> write_off(const std::string& topic, int32_t partition);
  /// The same, where that one has ArchiveUse::kRequired.
  Result<void> write_off(const std::string& topic, int32_t partition, ArchiveUse archive);
  /// What write_off() of all partitions in list_stranded() would do with configs, offsets, jobs and
  /// access. It waits up to 10 minutes. kUnsupported below feature level 19, where those come only
  /// from the surviving replicas.
  Result<StatePlan> plan_recovery(ArchiveUse archive = ArchiveUse::kRequired);
  /// Call it after starting one, and again while it is running. ArchiveUse::kIgnored ends a wait
  /// for the archive.
  Result<RecoveryProgress> follow_recovery(ArchiveUse archive = ArchiveUse::kRequired);
  /// Deletes the unknown replicas of the reachable brokers, and returns them. An empty `topic`
  /// stands for all. With `dry_run`, it only lists them.
  Result<std::vector<UnknownReplica>> discard_unknown_replicas(const std::string& topic,
                                                               bool dry_run);
  /// Without their offsets, by name.
  Result<std::vector<GroupDescription>> list_groups();
  /// kNotFound when it has neither members nor offsets.
  Result<GroupDescription> describe_group(const std::string& name);
  /// For every partition of the topics in which the group has an offset or an assignment.
  Result<std::map<TopicPartition, PartitionLag>> group_lag(const std::string& name);
  /// The same for all groups that the user may describe, by name. A partition whose leader does not
  /// respond has no `lag`.
  Result<std::vector<GroupLag>> list_group_lags();
  /// With its offsets. kConflict while it has members.
  Result<void> delete_group(const std::string& name);
  /// Where its consumers begin next time. kConflict while it has members.
  Result<void> set_offsets(const std::string& group,
                           const std::map<TopicPartition, int64_t>& offsets);
  /// The group loses its offsets in these partitions. kConflict while a member reads their topic.
  Result<void> delete_offsets(const std::string& group,
                              const std::vector<TopicPartition>& partitions);
  /// By ID, without partitions and groups.
  Result<std::vector<TransactionDescription>> list_transactions();
  /// kNotFound.
  Result<TransactionDescription> describe_transaction(const std::string& id);
  /// Aborts the open transaction as its timeout would. kConflict if none is open.
  Result<void> abort_transaction(const std::string& id);
  /// Aborts a producer's transaction in one partition, without its coordinator. Use it only if no
  /// coordinator knows the transaction, as after a forced recovery. kConflict if none is open.
  Result<void> abort_transaction_in(const TopicPartition& where, int64_t producer_id);

  /// Returns when every partition has its start offset. kConflict if a queue or a consumer group
  /// has the name. If a topic has records, it needs share.auto.offset.reset: kInvalidArgument.
  Result<QueueDescription> create_queue(const QueueSpec& spec);
  /// Without progress, and without configs other than share.paused.
  Result<std::vector<QueueDescription>> list_queues();
  Result<QueueDescription> describe_queue(const std::string& name);
  /// Deletes its progress and configs, but no records. kConflict while it has members.
  Result<void> delete_queue(const std::string& name);
  /// Returns when every leader uses the new configs. Workers may keep running.
  Result<QueueDescription> alter_queue(const QueueChange& change);
  /// A paused queue delivers nothing. Its workers can still acknowledge the jobs that they hold.
  Result<QueueDescription> pause_queue(const std::string& name);
  Result<QueueDescription> resume_queue(const std::string& name);
  /// Unfinished and dead jobs, by partition and offset.
  Result<std::vector<JobDescription>> list_jobs(const std::string& queue,
                                                const JobQuery& query = {});
  /// Makes the dead ones among `jobs`, or all dead jobs, waiting again, without failures. It writes
  /// no records.
  Result<RedriveResult> redrive_queue(const std::string& name,
                                      const std::vector<JobRange>& jobs = {});
  /// A redrive reports the expired and forgotten jobs until this call. It removes all forgotten
  /// ones, and the expired ones among `expired`.
  Result<void> forget_expired_jobs(const std::string& queue, const std::vector<JobRange>& expired);
  /// Delivers the records from the offsets on again, and keeps the dead jobs before them. kConflict
  /// while the queue has workers. A failure may have moved some partitions: call it again.
  Result<QueueDescription> rewind_queue(const QueueRewind& rewind);
  /// No delivery of the job begins after it has returned. A running job is not interrupted, but is
  /// not retried, and a dead one can no longer be redriven. kNotFound if no record has the position
  /// yet, or none has the key.
  Result<FoundJob> cancel_job(const std::string& queue, const JobPosition& job);
  Result<FoundJob> cancel_job(const std::string& queue, const JobKey& job);
  /// Ends the delay of a waiting job. It still waits for the earlier jobs of its key.
  Result<FoundJob> make_job_due(const std::string& queue, const JobPosition& job);
  Result<FoundJob> make_job_due(const std::string& queue, const JobKey& job);
  /// Ends the waiting and delayed jobs, and returns their number. It deletes no records.
  Result<uint64_t> purge_queue(const std::string& name);
  /// The same for the dead jobs, which a redrive then no longer returns.
  Result<uint64_t> purge_dead_jobs(const std::string& queue);

  /// Waits for connect_timeout at most, or for `patience`.
  Result<BrokerStatus> broker_status(const std::string& address,
                                     std::optional<milliseconds> patience = {});
  /// What happened to that broker behind `after`; all that it keeps, if it was started again since.
  /// Needs no leader, nor a cluster. Waits as broker_status() does, not for events.
  Result<BrokerEvents> broker_events(const std::string& address, EventCursor after = {},
                                     std::optional<milliseconds> patience = {});
  /// The native and Kafka clients of that broker. kUnsupported from a broker before version 0.5.
  Result<std::vector<BrokerConnection>> broker_connections(const std::string& address);
  /// Founds a cluster of exactly these brokers; two phases, resumes after an interruption.
  /// kConflict when one is not blank or holds another document, kUnreachable when one is absent.
  Result<ClusterDescription> found(const std::vector<std::string>& addresses);
  /// Like found(), but changes nothing if one of these brokers is in a cluster already. Of more
  /// than five brokers, those with the lowest IDs initialize the cluster. kUnreachable unless one
  /// broker is in a cluster or all respond. kConflict if they belong to different clusters.
  Result<Initialization> initialize_if_needed(const std::vector<std::string>& addresses);
  /// Sets the replication factor of all partitions. The controller then adds or removes replicas in
  /// the background. kInvalidArgument if the cluster has fewer brokers.
  Result<void> set_replication(const std::string& topic, uint32_t replication);
  Result<BalanceDescription> describe_balance();
  /// Running moves finish. A pause lasts until it is taken back, also across restarts.
  Result<void> pause_balancing(bool is_paused);
  /// The same for the automatic repairs. Rebuilds from a majority continue.
  Result<void> pause_repairs(bool is_paused);
  /// Lets a removed broker quarantine its data directory and rejoin, once. kConflict if the ID is
  /// in the cluster, and kNotFound without a record of its removal.
  Result<void> invite_broker(int32_t broker);
  /// For an orchestrator that runs the brokers 1 to `count`. It invites a removed broker if an
  /// earlier count has excluded it.
  Result<void> set_broker_count(uint32_t count);
  /// Makes the broker at this address believe a jump of the clock now, instead of after
  /// clock.jump.wait. What is due by the new time is then deleted.
  Result<void> accept_time(const std::string& address);

  /// `lists_points` reads all restore points' names from the archive; otherwise only the newest is
  /// given.
  Result<BackupDescription> describe_backups(bool lists_points = false);
  /// Asks for a restore point with all that was acknowledged so far. Call it again with the
  /// result's `wanted` until is_created().
  Result<BackupDescription> create_restore_point(uint64_t wanted = 0);
  /// The cluster carries it out by itself; describe_backups() shows how far it is. kConflict while
  /// another one runs.
  Result<BackupDescription> begin_restore(const RestoreSpec& spec);
  /// What begin_restore() would not carry exactly. It fails where that would, and changes nothing.
  Result<StatePlan> plan_restore(const RestoreSpec& spec);
  /// Its topics stay unreadable until they are deleted.
  Result<BackupDescription> cancel_restore();
  /// Has every broker try what the archive needs.
  Result<std::vector<ArchiveCheck>> check_archive();
  /// Gives up the archive with this ID, if the cluster still uses it, and uploads all local records
  /// to a new one.
  Result<BackupDescription> start_new_archive(const std::string& current);
  /// This cluster then expires the archive of one that is gone. The result describes that archive.
  /// Its `sources` are the archives that its cluster had adopted, which are adopted too.
  /// An empty `url` is the cluster's own.
  Result<BackupDescription> adopt_archive(const std::string& archive, const std::string& url = {},
                                          bool dry_run = false);
  /// Undoes adopt_archive(). What has expired meanwhile stays deleted.
  Result<void> disown_archive(const std::string& archive, bool dry_run = false);
  /// For a partition of list_stranded(): copies what the archive has to a surviving replica, or to
  /// a new one. Call it again while it is running, and then call write_off().
  Result<ArchiveRecovery> recover_from_archive(const std::string& topic, int32_t partition,
                                               bool dry_run = false);

  // ---- links. Each call can be repeated. Those that contact the source wait up to a minute.
  /// With `dry_run`, only the plan. For an existing link, it changes what `spec` sets.
  Result<LinkDescription> create_link(const LinkSpec& spec, bool dry_run = false);
  /// Without their topics.
  Result<std::vector<LinkDescription>> list_links();
  Result<LinkDescription> describe_link(const std::string& name);
  /// Begins to compare both sides. Repeat it with the verification's ID until that is complete.
  Result<LinkDescription> verify_link(const std::string& name, uint64_t verification = 0);
  /// Makes the topics writable if nothing can be lost. Repeat it until the state is "promoted".
  Result<LinkDescription> promote_link(const std::string& name, const PromotionSpec& spec = {},
                                       bool dry_run = false);
  /// Makes the topics writable without the source. The notes say what may be missing.
  Result<LinkDescription> fail_over_link(const std::string& name, bool dry_run = false);
  /// The same for the topics that match these glob patterns, while the link copies the rest. They
  /// keep every copied record, so transactions can be split.
  Result<LinkDescription> fail_over_topics(const std::string& name,
                                           const std::vector<std::string>& topics,
                                           bool dry_run = false);
  /// kConflict while it has read-only topics.
  Result<void> delete_link(const std::string& name);

  // These calls need a secure cluster; otherwise kUnsupported. A change returns when all reachable
  // brokers have applied it.
  /// kConflict if the user exists.
  Result<void> create_user(const UserChange& user);
  /// Connections that use a revoked or replaced credential stop working. kNotFound.
  Result<void> alter_user(const UserChange& change);
  /// Deletes its ACLs and its quota too. kNotFound.
  Result<void> delete_user(const std::string& name);
  /// All users, or the one with this name.
  Result<UserList> list_users(const std::string& name = {});
  /// An ACL that exists already is no error.
  Result<void> create_acls(const std::vector<Acl>& acls);
  /// An ACL that does not exist is no error.
  Result<void> delete_acls(const std::vector<Acl>& acls);
  /// All ACLs, or those that name this user.
  Result<std::vector<Acl>> list_acls(const std::string& user = {});
  /// An unset limit stays as it is, and 0 removes it.
  Result<void> set_quota(const Quota& quota);
  Result<std::vector<Quota>> list_quotas();

 private:
  friend class Client;
  explicit Admin(std::shared_ptr<Client::Impl> impl);
  std::shared_ptr<Client::Impl> impl_;
};

}  // namespace strandlog::client
