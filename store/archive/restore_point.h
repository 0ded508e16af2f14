// RestorePoint: a consistent state of a cluster. Pure. See store/format.md, "Archive".
#pragma once

#include "base/deleted_times.h"
#include "store/archive/remote_pages.h"

namespace strandlog::store {

struct PartitionPoint {
  GroupId group = {};
  uint64_t creation = 0;
  Index start = {};  ///< the log's start, and its offset
  Offset start_offset = {};
  Offset deleted_below = {};
  LogEnd commit = {};
  Offset end = {};
  Index prefix_at = {};  ///< the trim entry that lists the compacted prefix; 0: there is none
  Index queues_from = {}, queues_to = {};  ///< the entries with the queues' state; 0: none
  std::vector<Index> subscriptions = {};   ///< the IDs in those entries that still count
  uint64_t bytes = 0;                      ///< about
  LogLink head = {};                       ///< the last object ends here; 0: none is needed
  /// A restore replays only what follows it. An empty root stands for that of the restore point.
  RemoteLog remote = {};
  // From format 2:
  Term start_term = {};
  uint64_t start_chain = 0;
  std::vector<LogObject> tail = {};  ///< slices of packs, which follow `head` without a gap
  /// It had no leader, so it has the state of this earlier time. 0: none is known, so it is empty.
  std::optional<int64_t> old_ms = {};
  std::optional<DeletedTimes> deleted = {};  ///< from format 4: of those below `deleted_below`
  bool operator==(const PartitionPoint&) const = default;

  std::string folder() const { return log_folder(creation, group); }
  /// Whether the entries up to `last` are enough. Those of elections are not needed, so an idle
  /// partition causes no upload.
  bool is_covered_by(Index last, Offset last_end) const {
    return last_end >= end && last >= prefix_at && last >= queues_to;
  }
  bool needs_objects() const { return !is_covered_by(start, start_offset); }

  /// All that it needs, in order. kCorruption names a missing object in the folder at `url`.
  Result<std::vector<LogObject>> objects(const ArchivedLog& listed, const std::string& url) const;

  std::string encode() const;
  static Result<PartitionPoint> decode(std::string_view bytes);
};

struct TopicPoint {
  using Settings = std::map<std::string, std::string>;
  enum class State : uint8_t { kArchived = 0, kOptedOut = 1, kHidden = 2 };

  TopicId id;
  std::string name;
  /// Unless it is kArchived, the partitions have only their folders, which keeps their objects.
  State state = State::kArchived;
  uint32_t replication = 0;
  Settings settings = {};
  Settings retention = {};  ///< the configs that delete records, with the defaults that applied
  std::vector<PartitionPoint> partitions = {};
  Offset min_offset = {};              ///< of new records, if it was itself restored
  int64_t expiry_paused_until_ms = 0;  ///< from format 2
  // From format 3:
  /// An earlier restore has brought the state of a queue from this subscription.
  struct FormerQueue {
    std::string queue;
    TopicId topic;
    Index subscription;
    bool operator==(const FormerQueue&) const = default;
  };
  uint64_t epoch_base = 0;
  std::vector<FormerQueue> former_queues = {};
  bool operator==(const TopicPoint&) const = default;
};

/// The last entry of an internal log whose effect a restore point has.
struct LogPosition {
  GroupId group = {};  ///< nil: it is not known
  LogEnd end = {};
  bool operator==(const LogPosition&) const = default;
};

struct RestorePoint {
  ClusterId cluster = {};
  uint64_t next_creation = 0;   ///< partitions from this number on are newer
  uint64_t producer_range = 0;  ///< above the upper halves of all producer IDs
  std::vector<TopicPoint> topics = {};
  /// Encoded native requests that recreate the configs, queues, users, ACLs, quotas and offsets.
  std::vector<std::string> requests = {};
  // From format 2:
  /// A clock that runs only while the cluster does, and never jumps. 0: the point has format 1.
  int64_t steady_ms = 0;
  uint64_t first_pack = 0;  ///< neither this point nor a later one needs a pack of an earlier claim
  std::string origin = {};  ///< of the archive, for people
  std::vector<std::string> restored_from = {};  ///< see OtherRoots
  std::optional<int64_t> old_groups_ms =
      {};  ///< as PartitionPoint::old_ms, for some groups' offsets
  // From format 3, whose requests also have links, adoptions and the configs of single brokers:
  std::optional<LogPosition> catalog = {};   ///< without it, the point has an earlier format
  std::vector<LogPosition> group_logs = {};  ///< of each partition of __groups
  /// From format 4 and feature level 24: the cluster admitted no anonymous clients.
  std::optional<bool> is_secured = {};
  bool operator==(const RestorePoint&) const = default;

  Bytes encode() const;
  /// kCorruption. kUnsupported for a later format.
  static Result<RestorePoint> decode(ByteView bytes);
  /// Downloads it, and checks that it decodes.
  static ObjectRequest download(const PointName& name);
  /// Sets the empty roots of its remote logs.
  void resolve(const std::string& root);
  /// Null unless it is archived.
  const PartitionPoint* find(const TopicId& topic, uint32_t partition, const GroupId& group) const;
  /// A line for each of the first few partitions that had no leader. If there is any, transactions
  /// may be incomplete.
  std::string describe_old(int64_t time_ms) const;
};

}  // namespace strandlog::store
