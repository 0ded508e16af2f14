// The requests about queues, as plain structs.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/metrics.h"
#include "wire/common_messages.h"

namespace strandlog::wire {

/// Group configs.
constexpr const char* kQueueReset = "share.auto.offset.reset";
constexpr const char* kQueueDeliveryLimit = "share.delivery.count.limit";
constexpr const char* kQueueHeartbeatMs = "share.heartbeat.interval.ms";
constexpr const char* kQueueIsolation = "share.isolation.level";
constexpr const char* kQueueKeyOrder = "share.key.order.enable";
constexpr const char* kQueueMaxLocks = "share.partition.max.record.locks";
constexpr const char* kQueueLockMs = "share.record.lock.duration.ms";
constexpr const char* kQueueRenews = "share.renew.acknowledge.enable";
constexpr const char* kQueueRetryDelays = "share.retry.delays.ms";
constexpr const char* kQueueSessionMs = "share.session.timeout.ms";
constexpr const char* kDeadLetterTopic = "errors.deadletterqueue.topic.name";
constexpr const char* kDeadLetterCopies = "errors.deadletterqueue.copy.record.enable";
/// From feature level 15.
constexpr const char* kQueueAssignsAll = "share.assign.all.enable";
constexpr const char* kQueueCountsFailures = "share.count.failures.enable";
constexpr const char* kQueueFixesTopics = "share.fixed.topics.enable";
constexpr const char* kQueueAcceptsLate = "share.late.accept.enable";
constexpr const char* kQueueHandsOverLocks = "share.lock.handover.enable";
constexpr const char* kQueuePaused = "share.paused";
constexpr const char* kQueueHoldsRetention = "share.retention.hold.enable";
/// From feature level 24.
constexpr const char* kQueuePriorities = "share.priority.enable";
constexpr const char* kQueueReplacesByKey = "share.key.replace.enable";
/// A topic config.
constexpr const char* kTakesDeadLetters = "errors.deadletterqueue.group.enable";

/// Record headers. A time, as parse_not_before() reads it:
constexpr const char* kNotBeforeHeader = "strandlog-not-before";
/// A digit below kPriorities. The highest is the most urgent.
constexpr const char* kPriorityHeader = "strandlog-priority";
constexpr uint8_t kPriorities = 4, kDefaultPriority = 1;
/// "TOPIC/QUEUE": the other queues of that topic skip the record.
constexpr const char* kOnlyQueueHeader = "strandlog-queue";
constexpr const char* kDeadLetterHeaders = "__dlq.errors.";

constexpr size_t kMaxQueueItems = 4096;
constexpr size_t kMaxQueueTopics = 1000;
constexpr uint32_t kMaxListedJobs = 10'000;
constexpr uint64_t kMaxReleaseDelayMs = uint64_t{365} * 86'400'000;
constexpr size_t kMaxJobRanges = 200'000;  ///< in one request or response
constexpr size_t kMaxDeliveryBytes = 64u << 20;  ///< of one queue's state that a link copies

/// FNV-1a of a member ID or a key. It is stored, so every build must compute the same.
constexpr uint64_t queue_hash(std::string_view text) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : text) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  return hash;
}

/// The value of kPriorityHeader. Blanks around it do not count, and none at all is the default.
constexpr std::optional<uint8_t> parse_priority(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const size_t at = text.find_first_not_of(kBlanks);
  if (at == std::string_view::npos) return kDefaultPriority;
  if (at != text.find_last_not_of(kBlanks) || text[at] < '0' || text[at] >= '0' + kPriorities)
    return std::nullopt;
  return static_cast<uint8_t>(text[at] - '0');
}

// ---------------------------------------------------------------------- for a partition's leader

struct Acknowledgement {
  /// With Kafka's numbers, as far as it has them.
  enum class Kind : uint8_t {
    kGap = 0,
    kAccept = 1,
    kRelease = 2,
    kReject = 3,
    kRenew = 4,
    kPostpone = 5  ///< a release that is no failure
  };
  Offset first;
  uint32_t count = 1;
  Kind kind = Kind::kAccept;
  /// With kRelease or kPostpone: it replaces the queue's retry delay, up to kMaxReleaseDelayMs.
  std::optional<uint64_t> delay_ms = {};
  bool operator==(const Acknowledgement&) const = default;
};

/// Records that a member has locked. Each of these offsets has one.
struct AcquiredRange {
  Offset first;
  uint32_t count = 1;
  uint16_t deliveries = 1;  ///< including this one
  bool operator==(const AcquiredRange&) const = default;
};

/// Acknowledges records, and then acquires others. The response waits until the acknowledgements
/// are committed.
struct QueueFetchRequest {
  struct Item {
    TopicPartition where;
    bool fetches = false;
    std::vector<Acknowledgement> acknowledgements = {};  ///< ascending
    bool operator==(const Item&) const = default;
  };
  std::string queue;
  std::string member;
  std::vector<Item> items = {};
  uint32_t max_records = 0;  ///< 0: it only waits until records are available
  uint32_t max_bytes = 8u << 20;
  uint32_t max_wait_ms = 0;
  bool leaves = false;         ///< releases the member's other records in these partitions
  uint64_t catalog_index = 0;  ///< the leader must have applied it
  /// Otherwise, as in Kafka, one record that the member does not hold fails its whole item.
  bool skips_unheld = false;
  bool follows_leaders =
      false;                ///< the member acknowledges at a new leader, so its locks are stored
  bool holds_jobs = false;  ///< on any broker, so it must not get a suspect
  /// The broker may keep partitions without news in a session; see FetchSessions.
  bool may_park = false;
  uint64_t session = 0;  ///< of the last response; its parked partitions are part of this request
  bool operator==(const QueueFetchRequest&) const = default;
};

struct QueueFetchAnswer {
  struct Item {
    TopicPartition where;
    std::optional<WireError> error = {};  ///< the acknowledgements may or may not count
    /// They do not count. kConflict: the member does not hold one of the records.
    std::optional<WireError> refusal = {};
    std::vector<AcquiredRange> acquired = {};
    uint32_t frames = 0;    ///< blob frames, each a batch; it may have other records too
    bool has_more = false;  ///< records were available
    std::vector<Acknowledgement> unheld = {};  ///< with `skips_unheld`: these do not count
    bool is_parked = false;                    ///< requests need not name it until a response does
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  uint32_t lock_ms = 0;
  /// It has one suspect. The member should take no other job until it has answered for that one.
  bool is_isolated = false;
  /// A suspect waits for this member, which should take no jobs elsewhere until it holds none.
  bool awaits_idle = false;
  uint64_t session = 0;    ///< for the next request; 0 if nothing is parked
  uint64_t continues = 0;  ///< the request's session, or 0 if the broker has forgotten it
  bool operator==(const QueueFetchAnswer&) const = default;
};

struct JobRange {
  Offset begin, end;
  bool operator==(const JobRange&) const = default;
};

/// One job, or several that the leader knows only together.
struct ListedJobs {
  enum class State : uint8_t { kWaiting = 0, kInFlight = 1, kDelayed = 2, kDying = 3, kDead = 4 };
  JobRange offsets;
  uint64_t count = 1;
  State state = State::kWaiting;
  uint16_t deliveries = 0;
  uint16_t failures = 0;
  int64_t due_ms = 0;   ///< when the first delay ends, or the lock
  uint64_t holder = 0;  ///< the queue_hash() of the member ID
  std::optional<uint64_t> priority = {};  ///< if the queue has priorities, and the leader knows it
  bool operator==(const ListedJobs&) const = default;
};

/// What a job was when it was to be cancelled or made due.
enum class FoundJob : uint8_t {
  kNone = 0,
  kWaiting = 1,
  kMayHaveStarted = 2,  ///< waiting, but a worker without a lock may have it
  kRunning = 3,
  kFinished = 4
};

/// A part of a queue's whole state, which may be too large for one message.
struct DeliveryPart {
  uint64_t hash = 0;      ///< the queue_hash() of all parts together
  uint64_t bytes = 0;     ///< of all parts together; 0: there is only one
  uint64_t position = 0;  ///< of this one
  bool operator==(const DeliveryPart&) const = default;
};

/// Describes a queue's progress, after a quorum has confirmed it.
struct QueueOffsetsRequest {
  /// What it does first.
  enum class Action : uint8_t {
    kNone = 0,
    kList = 1,           ///< the jobs from `start` on
    kRevive = 2,         ///< the dead jobs in `ranges`
    kForgetExpired = 3,  ///< those in `ranges` whose records are deleted, and the `forgotten` count
    kPurgeDead = 4,
    kPurge = 5,   ///< the waiting and delayed jobs
    kCancel = 6,  ///< the job at `start`, or those with `key`
    kMakeDue = 7  ///< the same
  };
  struct Item {
    TopicPartition where;
    Offset start = {};
    std::vector<JobRange> ranges = {};
    std::string delivery = {};  ///< with `copied_by`: what another cluster has exported, or nothing
    DeliveryPart part = {};     ///< that `delivery` is, or that `exports` asks for
    bool operator==(const Item&) const = default;
  };
  std::string queue;
  std::vector<Item> items = {};
  bool resets = false;  ///< first forgets all deliveries, and starts at `start`
  uint64_t catalog_index = 0;
  Action action = Action::kNone;
  uint32_t max_jobs = 0;  ///< with kList: entries per item. All items get kMaxListedJobs together
  std::optional<ListedJobs::State> state = {};  ///< with kList: only these
  // Only for brokers, from feature level 21:
  bool exports = false;  ///< the response has each item's `delivery`
  /// This link replaces the state, unless a worker or an operator has changed its last copy.
  uint64_t copied_by = 0;
  /// With `copied_by`: a state that is no copy yet stays too, if it is further than the new one.
  bool keeps_finished = false;
  /// With `resets`, from a native client: `start` may lie after unfinished jobs.
  bool skips_jobs = false;
  bool exports_pages = false;  ///< with `exports`: the reader knows the formats of level 24
  /// With kRevive: `expired` may be only the beginning of the list. Otherwise that is an error.
  bool pages_expired = false;
  bool is_by_key = false;
  std::string key = {};
  bool finds_delays = false;  ///< an ordered queue reads its backlog, to tell `has_distant_job`
  bool operator==(const QueueOffsetsRequest&) const = default;
};

struct QueueOffsetsAnswer {
  struct Item {
    TopicPartition where;
    std::optional<WireError> error = {};
    Offset start = {};  ///< all records below it are finished
    QueueCounts counts = {};
    /// As requested. Version 0.5.0 checks it.
    QueueOffsetsRequest::Action action = QueueOffsetsRequest::Action::kNone;
    uint64_t changed = 0;  ///< jobs that were revived or purged
    /// With kRevive: dead jobs whose records are deleted. They may have dead letters.
    std::vector<JobRange> expired = {};
    uint64_t forgotten = 0;  ///< other dead jobs that it could not revive
    std::vector<ListedJobs> jobs = {};
    uint64_t subscription = 0;  ///< the ID under which the queue reads the topic
    /// It has finished the jobs from before its topic grew to this many partitions.
    uint32_t ordered_partitions = 0;
    /// "TOPIC-ID/SUBSCRIPTION" of the subscriptions whose state a restore has brought here.
    std::vector<std::string> former_ids = {};
    Offset former_end = {};      ///< that state covers the deleted records below it
    std::string delivery = {};   ///< the whole state, as in a log entry, but without locks
    uint64_t copied_by = 0;      ///< the link that has brought the state here
    bool is_taken_over = false;  ///< a worker or an operator has changed it since
    DeliveryPart part = {};      ///< that `delivery` is
    uint64_t expired_jobs = 0;   ///< with kRevive: also those that `expired` had no room for
    Offset expired_below = {};
    FoundJob found = FoundJob::kNone;  ///< with kCancel and kMakeDue
    Offset found_at = {};
    /// In an ordered queue: a job is delayed for so long that added partitions should not wait.
    bool has_distant_job = false;
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const QueueOffsetsAnswer&) const = default;
};

// --------------------------------------------------------------------------- for the coordinator

struct QueueMember {
  std::string id;
  std::string client = {};
  std::string host = {};
  std::vector<std::string> topics = {};
  std::vector<TopicPartition> assigned = {};
  bool operator==(const QueueMember&) const = default;
};

struct QueueHeartbeatRequest {
  enum class Action : uint8_t {
    kWork = 0,       ///< the member fetches from all partitions of an existing queue
    kSubscribe = 1,  ///< to `topics`, for a share of their partitions; creates the queue
    kKeep = 2,       ///< its subscription; kFenced if the coordinator does not know the member
    kLeave = 3
  };
  std::string queue;
  std::string member;
  Action action = Action::kWork;
  std::string client = {};
  std::vector<std::string> topics = {};
  bool operator==(const QueueHeartbeatRequest&) const = default;
};

struct QueueHeartbeatAnswer {
  uint32_t epoch = 0;  ///< rises with each change of `assigned`
  uint32_t interval_ms = 0;
  std::vector<std::string> topics = {};  ///< with kWork
  std::vector<TopicPartition> assigned = {};
  uint64_t catalog_index = 0;
  bool operator==(const QueueHeartbeatAnswer&) const = default;
};

/// It gets a DoneAnswer, or kConflict while the queue has members.
struct AlterQueueRequest {
  enum class Action : uint8_t {
    kCreate = 0,     ///< kConflict if it exists
    kAddTopics = 1,  ///< creates it if needed
    kRemoveTopics = 2,
    kDelete = 3,
    kDeleteWithConfigs = 4
  };
  std::string queue;
  Action action = Action::kCreate;
  std::vector<std::string> topics = {};
  std::map<std::string, std::string> configs = {};  ///< with kCreate
  bool operator==(const AlterQueueRequest&) const = default;
};

struct DescribeQueuesRequest {
  uint32_t partition = 0;  ///< of kGroupsTopic
  std::string queue = {};  ///< empty: all of that partition, without members and configs
  bool operator==(const DescribeQueuesRequest&) const = default;
};

struct DescribeQueuesAnswer {
  struct Queue {
    std::string name;
    std::vector<std::string> topics = {};
    uint32_t epoch = 0;
    uint32_t member_count = 0;
    std::vector<QueueMember> members = {};
    std::map<std::string, std::string> configs = {};
    std::string id = {};  ///< "CLUSTER/NUMBER"; another queue of the same name gets another one
    bool operator==(const Queue&) const = default;
  };
  std::vector<Queue> queues;
  uint64_t catalog_index = 0;
  bool operator==(const DescribeQueuesAnswer&) const = default;
};

}  // namespace strandlog::wire
