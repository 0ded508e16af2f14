// Requests about backups, and their responses. From feature level 12.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "wire/common_messages.h"
#include "wire/group_messages.h"

namespace strandlog::wire {

/// For the controller. Each action can be repeated.
struct BackupRequest {
  enum class Action : uint8_t {
    kDescribe = 0,
    kList = 1,
    kCreate = 2,
    kRestore = 3,
    kCancelRestore = 4,
    kStartArchive = 5,  ///< in place of `archive`
    kAdopt = 6,         ///< `archive` at `url`; the response has its newest restore point
    // The broker that gets the request serves these itself:
    kCheck = 7,
    kRecover = 8,  ///< extends its replica of partition `number` of `topic` from the archive
    kDisown = 9,   ///< for the controller: undoes kAdopt
    // Repeat these two while `recovery.is_running`.
    kPlanRecovery = 10,    ///< kStale unless this broker has the newest catalog
    kFollowRecovery = 11,  ///< for the controller; `archive_use` can end its wait for the archive
    kPlanRestore = 12,     ///< as kRestore, but it changes nothing
    kForce = 13,           ///< for the controller: starts `forced`, which kFollowRecovery watches
    /// For the controller: lists the replicas that the catalog does not know, of `topic` or of all
    /// topics. Without `dry_run`, it has them deleted, which needs feature level 24.
    kDiscardReplicas = 14,
  };
  Action action = Action::kDescribe;
  uint64_t number = 0;  ///< kCreate: 0 at first, and then BackupAnswer::wanted
  // For kRestore:
  std::string url = {};      ///< empty: this cluster's archive
  std::string archive = {};  ///< empty: the only one at `url`
  int64_t at_ms = INT64_MAX;
  std::string topic = {};  ///< empty: the whole cluster
  std::string new_name = {};
  bool dry_run = false;  ///< for kAdopt, kRecover and kDiscardReplicas
  bool skips_jump = false;
  bool restores_offsets = false;  ///< also under a new name
  ArchiveUse archive_use = ArchiveUse::kIfReadable;
  std::optional<ForcedRecovery> forced = {};
  bool operator==(const BackupRequest&) const = default;
};

/// One thing that a move does not carry exactly. strandlog/backup.h lists the effects and kinds.
struct PlanEffect {
  struct Range {
    std::string topic;
    uint32_t partition = 0;
    Offset begin = {}, end = {};
    bool operator==(const Range&) const = default;
  };
  std::string effect;
  std::string kind;
  std::string name;
  std::string text;
  std::vector<Range> ranges = {};
  bool operator==(const PlanEffect&) const = default;
};

/// A replica as its own store describes it.
struct StoredReplica {
  CatalogReplica replica;
  TopicPartition where;
  std::string topic_name;
  Offset start = {}, end = {};
  uint64_t bytes = 0;
  bool operator==(const StoredReplica&) const = default;
};

struct BackupAnswer {
  struct Point {
    uint64_t number = 0;
    int64_t time_ms = 0;
    bool operator==(const Point&) const = default;
  };
  struct Restore {
    std::string state = {};  ///< running, done or cancelled; empty: there has been none
    Point point = {};
    uint64_t partitions = 0, partitions_done = 0;
    uint64_t bytes = 0, bytes_done = 0;
    std::optional<WireError> error = {};  ///< the controller keeps trying
    std::string omitted = {};             ///< lines for people
    std::string warnings = {};            ///< likewise
    bool operator==(const Restore&) const = default;
  };
  struct Check {
    std::string name;
    std::string problem = {};  ///< empty: it works
    bool is_required = true;
    bool operator==(const Check&) const = default;
  };
  struct Recovery {
    Offset end = {};            ///< of the partition in the archive
    Offset recovered_end = {};  ///< of the replica
    bool is_running = false;
    // For kFollowRecovery; see client::RecoveryProgress.
    std::vector<std::string> waiting = {}, recovered = {}, warnings = {};
    std::string overdue = {};
    bool operator==(const Recovery&) const = default;
  };
  struct Plan {
    Point point = {};  ///< number 0: there is none
    std::string archive = {};
    bool is_exact = false;
    std::vector<PlanEffect> effects = {};
    bool operator==(const Plan&) const = default;
  };
  std::string url = {};  ///< empty: backups are off
  std::string archive = {};
  std::vector<Point> points = {};  ///< oldest first; without kList, only the newest
  uint64_t wanted = 0;  ///< a restore point with at least this number is newer than the request
  uint64_t partitions_to_upload = 0;
  std::optional<WireError> error = {};  ///< of the last attempt to create a restore point
  Restore restore = {};
  std::string old = {};      ///< a line for each old partition of the newest restore point
  std::string sources = {};  ///< a line for each other archive or location that it needs
  std::vector<Check> checks = {};
  Recovery recovery = {};
  std::optional<Plan> plan = {};
  std::vector<StoredReplica> replicas = {};  ///< for kDiscardReplicas
  bool operator==(const BackupAnswer&) const = default;
};

/// What a forced recovery wants to know of a replica.
struct SurveyQuestion {
  GroupId group;
  Term term = {};  ///< whether its log has this entry
  Index index = {};
  int64_t began_ms = 0;   ///< when retention was stopped; 0: it still runs
  int64_t producer = -1;  ///< whether it has the commit marker of this transaction
  uint64_t serial = 0;
  bool operator==(const SurveyQuestion&) const = default;
};

struct ReplicaSurvey {
  bool is_voter = false, leads = false;
  bool has_entry = false, has_commit = false;  ///< the answers to the question
  Term term = {};                              ///< of its last entry
  Index last = {};
  Offset start = {}, end = {};
  Index last_queue_entry = {};
  uint32_t open_transactions = 0;
  uint64_t bytes = 0;
  int64_t oldest_ms = 0;  ///< when its first segment ended; 0: it has no records
  int64_t newest_ms = 0;
  /// Retention is known to have run after this time, and has left so many bytes from before it.
  int64_t checked_ms = 0;
  uint64_t checked_bytes = 0;
  uint64_t compacted_bytes = 0;  ///< of its compacted prefix
  bool operator==(const ReplicaSurvey&) const = default;
};

/// A part of the state in one partition of __groups, or changes to it.
struct GroupsPage {
  enum class Part : uint8_t { kOffsets = 0, kTransactions = 1, kPendingOffsets = 2 };
  /// The next page begins with this group or transactional ID, after so many of its offsets.
  std::string after = {};
  uint64_t skip = 0;
  bool has_more = false;
  std::vector<groups::Commit> offsets = {};
  std::vector<TransactionState> transactions = {};
  std::vector<WriteMarkersRequest> markers =
      {};  ///< when read: those that would end pending offsets
  bool operator==(const GroupsPage&) const = default;
};

struct BackupItem {
  TopicPartition where;
  std::string data = {};
  uint64_t number = 0;
  std::optional<WireError> error = {};
  std::optional<SurveyQuestion> question = {};
  std::optional<ReplicaSurvey> survey = {};
  std::optional<GroupsPage> groups = {};
  bool operator==(const BackupItem&) const = default;
};

/// From the controller to the leader of the items. docs/design/backups.md describes the steps.
/// Unless noted, `data` is a store::PartitionPoint, and the response has it with more fields set.
struct BackupStepRequest {
  enum class Step : uint8_t {
    kHold = 0,       ///< for partitions of __groups, without data; `number` 1: markers may be stuck
    kPositions = 1,  ///< for those too; `number` in the response counts their pages of offsets,
                     ///< and `question` has their position
    kEnds = 2,
    kRelease = 3,  ///< as kHold
    kOffsets = 4,  ///< `number` chooses a page, and the response has it as `data`
    kUpload = 5,   ///< kBusy until the archive has the entries
    kRestore = 6,  ///< kBusy until it is done; `number` in the response counts the bytes so far
    kProbe = 7,    ///< from a tiered partition's leader, without items: reads the object at `url`
    kLocate = 8,   ///< from level 16: `url` must be its archive.url; `number` 1: it leads the item
    // From level 19, without data. Any broker serves the first two from its own replica.
    kSurvey = 9,        ///< gives a `survey` for each `question`, if it has such a replica
    kReadGroups = 10,   ///< `number` is a GroupsPage::Part, and `groups` says where to go on.
                        ///< With `attempt` 1, the broker must confirm that it leads
    kWriteGroups = 11,  ///< commits the changes in `groups`
    /// Without items: a page of this broker's `replicas` of topics, from the ID `attempt` on.
    kListReplicas = 12,
    kHoldForLink = 13,  ///< from level 24: as kHold, but kBusy if commits would wait for long
  };
  Step step = Step::kHold;
  uint64_t attempt = 0;
  std::string url = {};        ///< store::Archive::logs()
  uint64_t catalog_index = 0;  ///< the leader's catalog must have come this far
  std::vector<BackupItem> items = {};
  bool operator==(const BackupStepRequest&) const = default;
};

struct BackupStepAnswer {
  std::vector<BackupItem> items;
  std::vector<StoredReplica> replicas = {};
  bool operator==(const BackupStepAnswer&) const = default;
};

}  // namespace strandlog::wire
