// Requests of clients, and their answers.
//
// Any request carries its own id, deadline and identity; any answer repeats the id. Bulk bytes
// never pass through the codec: they are blob frames counted by `frames` fields, in order.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/conditions/condition.h"
#include "base/deleted_times.h"
#include "base/ids.h"
#include "base/record_batch.h"
#include "base/result.h"
#include "wire/backup/messages.h"
#include "wire/common_messages.h"
#include "wire/detail/large_variant.h"
#include "wire/group_messages.h"
#include "wire/keys/messages.h"
#include "wire/link/messages.h"
#include "wire/queue/messages.h"
#include "wire/security/messages.h"
#include "wire/settings/messages.h"

namespace strandlog::wire {

// ------------------------------------------------------------------------------ client requests

constexpr size_t kMaxTopicsAsked = 1000;  ///< in one metadata request; of more, ask in turns

struct MetadataRequest {
  std::vector<std::string> topics;  ///< empty and !all: brokers only
  bool all = false;
  /// Rather kStale as a whole than leaving out topics, or calling them missing, that this broker
  /// may not have heard of since it started.
  bool complete = false;
  /// Somebody looks for so many partitions in each of these topics. A broker that knows of fewer
  /// denies the others no sooner than a topic that it does not know.
  uint32_t partitions = 0;
  /// With `all`: whole topics in the order of their names, from the first after `after`, until the
  /// response has this many partitions. 0: no limit.
  uint32_t page_partitions = 0;
  std::string after = {};
  bool operator==(const MetadataRequest&) const = default;
};

/// As ProduceRequest::Item::attempt: the producer does not count attempts, and is never fenced.
constexpr uint32_t kNoAttempt = UINT32_MAX;

/// What the Kafka listener knows about the batches that a producer sent before this one. It decides
/// whether a partition accepts an unknown producer at a sequence number other than 0.
enum class EarlierBatches : uint8_t {
  kRequired,     ///< the producer must begin at 0
  kPending,      ///< one may be unacknowledged on this connection
  kNoneHere,     ///< none is, but one may be on its way to a former leader
  kNoneAnywhere  ///< the client retries this batch first, so it is its oldest
};

struct ProduceRequest {
  uint8_t acks = 2;  ///< 0 none, 1 durable on the leader, 2 all (durable on a majority)
  struct Item {
    TopicPartition where;
    uint32_t frames = 1;  ///< blob frames of this item; each holds one or more whole batches
    /// How often the producer began anew with this partition: after a failure it waits for what is
    /// under way, then sends again from the first unacknowledged batch as the next attempt.
    uint32_t attempt = 0;
    // Only inside a broker, never encoded: the serial of the transaction that the coordinator has
    // confirmed for the item, or why it has not.
    uint64_t serial = 0;
    std::optional<Error> refusal = {};
    /// Never encoded either. As in Kafka, a retry is known by its sequence numbers alone.
    bool may_encode_again = false;
    EarlierBatches earlier = EarlierBatches::kRequired;  ///< never encoded
    /// Not 0: only the leader of this term takes the item. So it cannot be stored after a later
    /// leader has refused its retry.
    Term term = {};
    bool needs_index = false;  ///< a topic without an index of keys refuses it
    std::vector<AppendCondition> conditions = {};
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  /// For transactional batches. With a `transaction` number, the broker adds the partitions to
  /// that transaction; see TransactionRequest::number.
  std::string transactional_id = {};
  uint64_t transaction = 0;
  /// Never encoded. It does so without a number too, as in Kafka's transaction version 2.
  bool adds_partitions = false;
  bool operator==(const ProduceRequest&) const = default;
};

struct FetchRequest {
  uint32_t max_wait_ms = 500;
  uint32_t min_bytes = 1;
  uint32_t max_bytes = 1u << 20;
  struct Item {
    TopicPartition where;
    Offset from;
    uint32_t max_bytes = 1u << 20;
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool of_copy = false;  ///< what this broker has, whether it leads or not, and committed or not
  /// The consumer's rack. A leader in another rack may name a follower in this one, which then
  /// serves the fetch.
  std::string rack = {};
  bool reads_compacted = false;  ///< the client can read entries of kind kCompacted
  bool reads_committed = false;  ///< only up to the last stable offset, with `aborted`
  bool reads_large = false;      ///< the client takes frames of up to kLargeFrameBytes
  /// Not on the wire. The response does not have to fit a message, and only its first entry is of
  /// use beyond the limits.
  bool is_for_kafka = false;
  /// The broker may keep partitions without news in a session; see FetchSessions.
  bool may_park = false;
  uint64_t session = 0;  ///< of the last response; its parked partitions are part of this request
  bool reads_thinned = false;  ///< the client takes batches with fewer records than offsets
  // Not on the wire, for queues:
  bool is_exact = false;    ///< see PartitionLog::Query
  bool may_follow = false;  ///< a follower serves what it knows to be committed
  /// Not on the wire, for Kafka's Fetch. A read that finds no record continues behind that hole. If
  /// the log ends there, the fetch waits as it does at the end.
  bool passes_holes = false;
  /// Not on the wire, for links. The response has `aborted` also without `reads_committed`.
  bool lists_aborted = false;
  bool operator==(const FetchRequest&) const = default;
};

/// Start, end (by ReadIndex) of each; only a leader answers.
struct ListOffsetsRequest {
  struct Item {
    TopicPartition where;
    /// Not 0 (ms since 1970): instead of the log's start that of the first batch which was appended
    /// then or later; the end, if none was.
    int64_t appended_ms = 0;
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const ListOffsetsRequest&) const = default;
};

/// As OffsetsForTimesRequest::Item::timestamp_ms: the first record with the highest timestamp.
constexpr int64_t kMaxTimestamp = -3;

/// Finds the first record whose own timestamp is at least the given one. Only a leader responds.
struct OffsetsForTimesRequest {
  struct Item {
    TopicPartition where;
    int64_t timestamp_ms = 0;
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const OffsetsForTimesRequest&) const = default;
};

/// Counts the records from an offset to the high watermark. Only a leader responds.
struct CountRecordsRequest {
  struct Item {
    TopicPartition where;
    Offset from = {};        ///< one below the log start means the log start
    uint32_t last = 0;       ///< not 0: find that many records before `from` instead
    bool finds_age = false;  ///< of the first counted record; that can take a read
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const CountRecordsRequest&) const = default;
};

/// For the controller: readers no longer get the records below these offsets. Only a broker may
/// send it, after checking each offset against the partition's end.
struct SetLogStartRequest {
  std::vector<LogStartOffset> items;
  bool operator==(const SetLogStartRequest&) const = default;
};

/// The brokers of each new partition, in order. Empty: the controller chooses them.
using ReplicaAssignments = std::vector<std::vector<BrokerId>>;

struct CreateTopicRequest {
  std::string name;
  uint32_t partitions = 1;
  uint32_t replication = 0;  ///< 0: min(3, brokers), with fewer at first while some are down
  std::map<std::string, std::string> settings;
  ReplicaAssignments assignments = {};
  bool operator==(const CreateTopicRequest&) const = default;
};

struct DeleteTopicRequest {
  std::string name;
  bool operator==(const DeleteTopicRequest&) const = default;
};

/// For the controller, from feature level 10. It gets a DoneAnswer.
struct UndeleteTopicRequest {
  std::string name;
  std::string id = {};  ///< as text; empty: the topic of that name that was deleted last
  bool operator==(const UndeleteTopicRequest&) const = default;
};

struct AlterTopicRequest {
  std::string name;
  std::map<std::string, std::string> set;  ///< settings
  std::vector<std::string> unset;          ///< these are the broker's again
  uint32_t partitions = 0;                 ///< so many in all from now on; 0: as many as there are
  ReplicaAssignments assignments = {};
  bool operator==(const AlterTopicRequest&) const = default;
};

/// What a leader knows about its partitions; not-leader per item otherwise, beside what the asked
/// broker's own replica has, if there is one: then it is the only one in `replicas`.
struct DescribePartitionsRequest {
  std::vector<TopicPartition> items;
  bool lists_producers = false;  ///< only inside a broker, never encoded
  bool operator==(const DescribePartitionsRequest&) const = default;
};

/// Deletes the committed records below an offset. Asked again until
/// `start` is `next`; only a leader answers.
struct TrimRequest {
  struct Item {
    TopicPartition where;
    Offset before;
    bool accepts_loss = false;  ///< in a CompactRequest: it may drop records that no replica has
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool only_plan = false;  ///< nothing goes: what would?
  bool operator==(const TrimRequest&) const = default;
};

/// Starts a compaction of the records below `before`. It gets a TrimAnswer, whose `start` is the
/// end of what is compacted. The client repeats it until `start` is `next`.
struct CompactRequest {
  std::vector<TrimRequest::Item> items;
  bool operator==(const CompactRequest&) const = default;
};

struct StatusRequest {  ///< every counter and histogram of the asked broker
  bool operator==(const StatusRequest&) const = default;
};

/// What happened to the asked broker, behind what an earlier answer had.
struct EventsRequest {
  uint64_t series = 0;  ///< of that answer; of another one than the broker's, all is wanted
  uint64_t after = 0;   ///< its `last`
  bool operator==(const EventsRequest&) const = default;
};

/// The clients of the asked broker, in pages.
struct ListConnectionsRequest {
  uint64_t after = 0;  ///< `continue_after` of the last page
  bool operator==(const ListConnectionsRequest&) const = default;
};

struct FoundRequest {
  enum class Step : uint8_t {
    kInspect = 0,
    kPrepare = 1,
    kCommit = 2,
    kJoin = 3,  ///< an empty broker joins the running cluster of `document`
  };
  Step step = Step::kInspect;
  std::optional<FoundingDocument> document;  ///< except for kInspect
  bool operator==(const FoundRequest&) const = default;
};

struct WantBrokerRequest {
  BrokerId broker;
  Wanted wanted = Wanted::kActive;
  bool operator==(const WantBrokerRequest&) const = default;
};

/// The replica on `from` goes to `to`.
struct MoveReplicaRequest {
  TopicPartition where;
  BrokerId from, to;
  bool dry_run = false;         ///< only says whether it could begin
  bool needs_majority = false;  ///< a recovery adds its empty replica without one
  bool operator==(const MoveReplicaRequest&) const = default;
};

/// The move under way in this partition is taken back.
struct CancelMoveRequest {
  TopicPartition where;
  bool operator==(const CancelMoveRequest&) const = default;
};

/// A number for a new producer, which numbers its batches (store/producers.h).
struct ProducerIdRequest {
  bool operator==(const ProducerIdRequest&) const = default;
};

/// The partition has lost a majority for good and goes on from what is left of it. Of the catalog's
/// own group (the nil topic) while nobody leads it: for each broker that has a replica of it.
struct WriteOffRequest {
  TopicPartition where;
  bool dry_run = false;  ///< only says whether it could begin
  ArchiveUse archive = ArchiveUse::kIfReadable;
  std::optional<ForcedRecovery> forced =
      {};  ///< for the catalog: what its next controller recovers
  bool operator==(const WriteOffRequest&) const = default;
};

/// For the partition's leader, which answers once another one leads.
struct TransferLeaderRequest {
  TopicPartition where;
  BrokerId to;
  /// The balancer asks: the transfer fails if the follower lags, and the partition is not held.
  bool is_balancing = false;
  bool operator==(const TransferLeaderRequest&) const = default;
};

/// For the controller, which applies all items or none.
struct ReassignRequest {
  std::vector<Reassignment> items;
  bool operator==(const ReassignRequest&) const = default;
};

/// For the controller. kDescribe gets a BalanceAnswer, and the others a DoneAnswer.
struct BalanceRequest {
  enum class Action : uint8_t { kDescribe = 0, kPause = 1, kResume = 2 };
  Action action = Action::kDescribe;
  bool operator==(const BalanceRequest&) const = default;
};

/// For the controller, from feature level 20. It gets a DoneAnswer.
struct RepairRequest {
  enum class Action : uint8_t {
    kPause = 0,
    kResume = 1,
    kInvite = 2,         ///< the removed broker with the ID `number`
    kSetBrokerCount = 3  ///< see catalog::SetBrokerCount
  };
  Action action = Action::kPause;
  uint64_t number = 0;
  bool operator==(const RepairRequest&) const = default;
};

/// Makes the expiry clock of the asked broker believe the cluster's time. It gets a DoneAnswer.
struct AcceptTimeRequest {
  bool operator==(const AcceptTimeRequest&) const = default;
};

/// From a leader to the controller's balancer. Only a broker may send it.
struct ReportSizesRequest {
  struct Item {
    TopicPartition where;
    uint64_t bytes = 0;
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const ReportSizesRequest&) const = default;
};

using RequestVariant = std::variant<
    MetadataRequest, ProduceRequest, FetchRequest, ListOffsetsRequest, CreateTopicRequest,
    DeleteTopicRequest, DescribePartitionsRequest, StatusRequest, FoundRequest, AlterTopicRequest,
    TrimRequest, WantBrokerRequest, MoveReplicaRequest, CancelMoveRequest, TransferLeaderRequest,
    WriteOffRequest, ProducerIdRequest, GroupHeartbeatRequest, CommitOffsetsRequest,
    DescribeGroupsRequest, DeleteGroupRequest, EventsRequest, OffsetsForTimesRequest,
    SetLogStartRequest, ReassignRequest, BalanceRequest, ReportSizesRequest, AlterAccessRequest,
    DescribeAccessRequest, CompactRequest, TransactionRequest, WriteMarkersRequest,
    DescribeTransactionsRequest, ChangeConfigs, UndeleteTopicRequest, CountRecordsRequest,
    QueueFetchRequest, QueueOffsetsRequest, QueueHeartbeatRequest, AlterQueueRequest,
    DescribeQueuesRequest, BackupRequest, BackupStepRequest, LinkRequest, LinkStepRequest,
    RestoreState, RepairRequest, DescribeSettingsRequest, ListConnectionsRequest, AcceptTimeRequest,
    ChangeLink, ReadKeysRequest, ReportKeyChecks>;
using RequestBody = LargeVariant<RequestVariant>;

struct Request {
  uint64_t id = 0;
  uint32_t deadline_ms = 5000;  ///< relative to arrival; the broker answers or drops by then
  ClusterId cluster;            ///< nil while the client does not know it
  std::string client_id;
  uint64_t trace_id = 0;
  uint64_t minimum_catalog_index = 0;  ///< answer from a catalog at least this new, or kStale
  RequestBody body;
  std::optional<OnBehalfOf> on_behalf_of = {};
  bool has_packed_frames = false;  ///< only after Answer::reads_packed_frames on this connection
  bool operator==(const Request&) const = default;
};

// ------------------------------------------------------------------------------- client answers

struct MetadataAnswer {
  ClusterId cluster;
  BrokerId catalog_leader;  ///< 0: unknown
  uint64_t catalog_index = 0;
  struct Broker {
    BrokerAddress address;
    bool alive = false;  ///< the answering broker hears from it (itself: true)
    Wanted wanted = Wanted::kActive;
    bool crowded = false;  ///< it has no room for more replicas
    Software software = {};
    bool is_retired = false;  ///< it is unreachable, and no partition names it
    bool is_stalled = false;  ///< its disk keeps stalling, and those of the others do not
    bool operator==(const Broker&) const = default;
  };
  std::vector<Broker> brokers;
  struct Replica {
    BrokerId broker;
    Uid uid;
    bool lost = false;          ///< its store is gone
    bool faulty = false;        ///< out of service, as its broker told the answering one
    bool out_of_sync = false;   ///< as the partition's leader has announced
    bool is_truncated = false;  ///< its journal has lost entries, so it cannot vote
    /// For Kafka's ISR, health and metrics.
    bool is_in_sync(bool is_broker_alive) const {
      return is_broker_alive && !lost && !faulty && !out_of_sync;
    }
    bool operator==(const Replica&) const = default;
  };
  struct Move {
    BrokerId to;  ///< 0: somebody goes and nobody comes
    Uid uid;      ///< of the newcomer
    Uid from;     ///< who goes; 0: nobody
    bool made = false;
    bool cancelled = false;
    // A second learner, which becomes a voter together with the first; 0: there is none.
    BrokerId second_to = {};
    Uid second_uid = {};
    bool second_made = false;
    bool operator==(const Move&) const = default;
  };
  struct Partition {
    uint32_t partition = 0;
    GroupId group;
    bool created = false;
    BrokerId leader;  ///< 0: none known
    Term term;
    std::vector<Replica> replicas;
    std::optional<Move> move = {};
    uint32_t copies = 0;                  ///< so many replicas it should have; the catalog's own: 0
    std::vector<BrokerId> assigned = {};  ///< by the last reassignment, in its order
    bool operator==(const Partition&) const = default;
  };
  struct Topic {
    std::string name;
    TopicId id;
    /// Asked for by name and not there, say. With partitions: there may be more.
    std::optional<WireError> error;
    std::map<std::string, std::string> settings;
    std::vector<Partition> partitions;
    bool hides_settings = false;       ///< the user has no permission to see them
    std::string key_partitioner = {};  ///< empty unless it has an index of keys
    bool operator==(const Topic&) const = default;
  };
  std::vector<Topic> topics;
  uint32_t feature_level = kFirstFeatureLevel;  ///< of the cluster
  std::string continue_after = {};  ///< `after` for the next page; empty: this is the last
  bool may_hide_topics = false;     ///< the user has no permission to describe the topic "*"
  bool operator==(const MetadataAnswer&) const = default;
};

/// So many batches of a producer may be on their way to one partition.
constexpr size_t kProducerWindow = 64;
/// The batch is there since so long that nobody knows its place any more.
constexpr Offset kOffsetForgotten{UINT64_MAX};

struct ProduceAnswer {
  struct Item {
    TopicPartition where;
    std::optional<WireError> error;
    Offset base_offset;  ///< of the item's first record
    int64_t append_time_ms = 0;
    /// Of the first records of its batches, when these are not adjacent: some were there before.
    std::vector<Offset> offsets = {};
    /// Never encoded. With kCorruptBatch: the first of the records that the topic refuses.
    std::vector<BadRecord> bad_records = {};
    /// With an error. `offsets` then has those of the stored batches.
    std::optional<KeyRefusal> refusal = {};
    Term term = {};  ///< the leader's, if the item has named another one
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const ProduceAnswer&) const = default;
};

/// Offsets of a log that have no records.
struct Hole {
  Offset begin, end;
  bool is_lost = false;      ///< they may have had some
  int64_t timestamp_ms = 0;  ///< of what a link's source has hidden at the last offset; 0: nothing
  bool operator==(const Hole&) const = default;
};

struct FetchAnswer {
  struct Item {
    TopicPartition where;
    std::optional<WireError> error;
    Offset high_watermark;
    Offset stable_end;
    Offset log_start;        ///< with kExpired and kLost: where to go on
    uint32_t frames = 0;     ///< blob frames: runs of stored entries; skip what lies below `from`
    bool is_end = false;     ///< nothing is committed behind them
    BrokerId follower = {};  ///< not 0: the consumer should fetch from this broker
    std::string follower_address = {};  ///< its client address
    bool is_compacted = false;  ///< the frames hold entries of kind kCompacted, and they count
    std::vector<TransactionRange> aborted = {};  ///< that overlap the frames
    bool is_parked = false;  ///< requests need not name it until a response does
    // Only for a request with `is_for_kafka`, and never encoded:
    Offset local_start = {};
    Term local_start_term = {};     ///< of the last entry before that offset
    Offset read_from = {};          ///< it is behind the holes that were passed
    std::vector<Hole> passed = {};  ///< of those, one that is_compared() and one that is_reported()
    int64_t passed_timestamp_ms = 0;        ///< of the last one
    bool ends_with_dropped_marker = false;  ///< compaction has dropped one just below `stable_end`
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  uint64_t session = 0;    ///< for the next request; 0 if nothing is parked
  uint64_t continues = 0;  ///< the request's session, or 0 if the broker has forgotten it
  bool operator==(const FetchAnswer&) const = default;
};

struct ListOffsetsAnswer {
  struct Item {
    TopicPartition where;
    std::optional<WireError> error;
    Offset start;
    Offset end;                                ///< the high watermark, confirmed by a quorum
    uint64_t unstable = 0;                     ///< offsets between the last stable offset and `end`
    Offset local_start = {}, remote_end = {};  ///< 0 without a remote log; never encoded
    /// Nothing if the log starts at 0, and from brokers before 0.6.0.
    std::optional<DeletedTimes> deleted = {};
    Offset stable_end() const { return {end.value - unstable}; }
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const ListOffsetsAnswer&) const = default;
};

struct OffsetsForTimesAnswer {
  struct Item {
    TopicPartition where;
    std::optional<WireError> error;
    Offset offset;                             ///< of the record; without one, the high watermark
    std::optional<int64_t> timestamp_ms = {};  ///< of the record; nothing: there is none
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const OffsetsForTimesAnswer&) const = default;
};

struct CountRecordsAnswer {
  struct Item {
    TopicPartition where;
    std::optional<WireError> error = {};
    Offset end = {};
    uint64_t records = 0;
    uint64_t offsets_back = 0;  ///< with `last`: how far before `from` they begin
    /// With `finds_age`: since the first record was appended, at least 1. 0: none, or not known.
    uint64_t age_ms = 0;
    uint64_t deleted = 0;      ///< with `finds_age`: the offsets between `from` and the log start
    bool has_deleted = false;  ///< false if a gap may be among them
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const CountRecordsAnswer&) const = default;
};

/// Stands in for the count of a broker that does not know CountRecordsRequest.
constexpr uint64_t offsets_between(Offset from, Offset start, Offset end) {
  return end.value - std::min(end.value, std::max(from.value, start.value));
}

struct CreateTopicAnswer {
  TopicId topic;
  uint64_t catalog_index = 0;
  uint32_t replication = 0;
  bool operator==(const CreateTopicAnswer&) const = default;
};

struct DeleteTopicAnswer {
  uint64_t catalog_index = 0;
  bool operator==(const DeleteTopicAnswer&) const = default;
};

struct TrimAnswer {
  struct Item {
    TopicPartition where;
    std::optional<WireError> error;
    Offset start;  ///< where the log begins for readers
    Offset next;   ///< where it begins once what is on its way, or planned, is committed
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const TrimAnswer&) const = default;
};

enum class ReplicaCondition : uint8_t {
  kInSync = 0,
  kBehind = 1,
  kLost = 2,
  kFaulty = 3,
  kOffline = 4
};

/// A replica in a data directory that its broker has quarantined.
struct QuarantinedLog {
  BrokerId broker;
  std::string directory;
  Offset start, end;
  bool operator==(const QuarantinedLog&) const = default;
};

struct DescribePartitionsAnswer {
  struct Producer {
    int64_t id = -1;
    int16_t epoch = 0;
    int32_t last_sequence = -1;
    int64_t written_ms = -1;
    std::optional<Offset> transaction_start = {};
    bool operator==(const Producer&) const = default;
  };
  struct Replica {
    BrokerId broker;
    Uid uid;
    ReplicaCondition condition = ReplicaCondition::kOffline;
    Index match;
    uint64_t bytes = 0;  ///< of the leader's log up to there, about
    bool operator==(const Replica&) const = default;
  };
  struct Hold {
    std::string name;
    Offset from;
    bool operator==(const Hold&) const = default;
  };
  struct Item {
    TopicPartition where;
    std::optional<WireError> error;
    Term term;
    std::vector<Replica> replicas;  ///< with the one on its way
    Offset start, high_watermark, end;
    uint64_t bytes = 0;
    Offset compacted_to = {};  ///< the end of the compacted prefix; 0: there is none
    std::vector<TransactionRange> open_transactions = {};  ///< the oldest 16
    std::vector<Producer> producers = {};  ///< with `lists_producers`; never encoded
    uint64_t remote_bytes = 0;
    Offset local_start = {};  ///< 0 without a remote log
    std::vector<Hold> holds = {};
    std::optional<QuarantinedLog> quarantined = {};
    std::optional<uint64_t> indexed_to = {};  ///< while its index of keys is incomplete
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const DescribePartitionsAnswer&) const = default;
};

struct StatusAnswer {
  BrokerId broker;
  StoreId store;
  ClusterId cluster;
  FoundingState founding = FoundingState::kBlank;
  std::string version;
  std::string state;  ///< one sentence: "ready", "blank: waiting …"
  BootEpoch boot_epoch;
  std::map<std::string, uint64_t> counters;
  struct Histogram {
    uint64_t count = 0, sum = 0, p50 = 0, p99 = 0, p999 = 0, max = 0;
    bool operator==(const Histogram&) const = default;
  };
  std::map<std::string, Histogram> histograms;
  std::vector<Condition> conditions = {};
  bool operator==(const StatusAnswer&) const = default;
};

struct Event {
  int64_t time_ms = 0;  ///< since 1970, by its broker's clock
  std::string level;    ///< info, warn, error
  std::string name;     ///< stable, for programs
  std::string text;     ///< for people
  std::map<std::string, std::string> fields;
  bool operator==(const Event&) const = default;
};

struct EventsAnswer {
  BrokerId broker;
  uint64_t series = 0;        ///< names the process, which counts its events from 1
  uint64_t last = 0;          ///< so many it has had
  uint64_t missed = 0;        ///< were asked for, and are kept no longer
  std::vector<Event> events;  ///< oldest first, up to `last`
  bool operator==(const EventsAnswer&) const = default;
};

struct Connection {
  std::string protocol;  ///< native or kafka
  std::string user;      ///< empty before the login
  std::string client_id;
  std::string host;
  uint64_t age_ms = 0;
  uint64_t idle_ms = 0;  ///< since its last request arrived
  uint64_t requests = 0;
  bool operator==(const Connection&) const = default;
};

struct ListConnectionsAnswer {
  static constexpr size_t kPage = 1000;
  std::vector<Connection> connections;
  uint64_t continue_after = 0;  ///< 0: this is the last page
  bool operator==(const ListConnectionsAnswer&) const = default;
};

struct FoundAnswer {
  FoundingState state = FoundingState::kBlank;
  BrokerAddress address;                     ///< of the asked broker
  std::optional<FoundingDocument> document;  ///< what it holds
  bool operator==(const FoundAnswer&) const = default;
};

/// What was asked for is done; nothing else is to say.
struct DoneAnswer {
  uint64_t catalog_index = 0;  ///< with this; 0: the catalog had no part in it
  /// Of a WriteOffRequest to a copy of the catalog's own log that nobody leads: which one of its
  /// configurations it went by.
  Index configuration = {};
  bool operator==(const DoneAnswer&) const = default;
};

struct ProducerIdAnswer {
  int64_t id = -1;  ///< nobody else has or had it, or those behind it
  bool operator==(const ProducerIdAnswer&) const = default;
};

struct BalanceAnswer {
  std::string state;   ///< balanced, balancing, waiting, paused or disabled
  std::string reason;  ///< for people; may be empty
  /// As of the last plan, with the running moves counted as finished.
  struct Broker {
    BrokerId broker;
    std::string rack;
    uint64_t leaders = 0;
    uint64_t replicas = 0;
    uint64_t bytes = 0;
    bool operator==(const Broker&) const = default;
  };
  struct Step {
    std::string topic;
    uint32_t partition = 0;
    BrokerId from, to;
    uint64_t bytes = 0;
    bool is_running = false;
    bool operator==(const Step&) const = default;
  };
  std::vector<Broker> brokers = {};
  std::vector<Step> moves = {};
  std::vector<Step> transfers = {};
  uint64_t held_partitions = 0;
  /// By this controller.
  uint64_t moves_started = 0;
  uint64_t bytes_started = 0;
  bool operator==(const BalanceAnswer&) const = default;
};

using AnswerVariant =
    std::variant<std::monostate, MetadataAnswer, ProduceAnswer, FetchAnswer, ListOffsetsAnswer,
                 CreateTopicAnswer, DeleteTopicAnswer, DescribePartitionsAnswer, StatusAnswer,
                 FoundAnswer, DoneAnswer, TrimAnswer, ProducerIdAnswer, GroupHeartbeatAnswer,
                 CommitOffsetsAnswer, DescribeGroupsAnswer, EventsAnswer, OffsetsForTimesAnswer,
                 BalanceAnswer, DescribeAccessAnswer, TransactionAnswer, DescribeTransactionsAnswer,
                 CountRecordsAnswer, QueueFetchAnswer, QueueOffsetsAnswer, QueueHeartbeatAnswer,
                 DescribeQueuesAnswer, BackupAnswer, BackupStepAnswer, LinkAnswer, LinkStepAnswer,
                 DescribeSettingsAnswer, ListConnectionsAnswer, ReadKeysAnswer>;
using AnswerBody = LargeVariant<AnswerVariant>;

struct Answer {
  uint64_t id = 0;
  ClusterId cluster;
  uint32_t throttle_ms = 0;
  std::optional<WireError> error;  ///< the request as a whole failed; then the body is empty
  AnswerBody body;
  /// Only in a response that one broker forwards to another: the blob frames of a FetchAnswer.
  std::vector<std::string> forwarded_frames = {};
  bool reads_packed_frames = false;  ///< the broker takes Request::has_packed_frames
  bool operator==(const Answer&) const = default;
};

}  // namespace strandlog::wire
