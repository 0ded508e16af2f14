// The types of Admin's calls about backups.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "strandlog/client.h"
#include "strandlog/result.h"

namespace strandlog::client {

struct RestoreSpec {
  std::string url = {};       ///< empty: this cluster's archive
  std::string archive = {};   ///< needed if several clusters have written to `url`
  int64_t at_ms = INT64_MAX;  ///< the newest restore point that is not after this time
  std::string topic = {};     ///< empty: all, into a cluster without topics
  std::string new_name = {};  ///< of `topic`; empty: the same
  /// New records follow the restored ones directly, so they can get offsets that lost ones had.
  bool skips_jump = false;
  /// The groups' offsets also come with a topic that gets a new name.
  bool restores_offsets = false;
};

struct BackupDescription {
  struct Point {
    uint64_t number = 0;
    int64_t time_ms = 0;
  };
  struct Restore {
    std::string state;  ///< running, done or cancelled
    Point point;
    uint64_t partitions = 0, partitions_done = 0;
    uint64_t bytes = 0, bytes_done = 0;
    std::optional<Error> error;        ///< the cluster keeps trying
    std::vector<std::string> omitted;  ///< what it could not restore, and why
    std::vector<std::string> warnings = {};
  };
  std::string url;  ///< empty: backups are off
  std::string archive;
  std::vector<Point> points;  ///< oldest first
  uint64_t wanted = 0;
  uint64_t partitions_to_upload = 0;
  std::optional<Error> error;      ///< why restore points fail
  std::optional<Restore> restore;  ///< the running one, or the last
  /// What had no leader at the newest restore point, and has an earlier state in it.
  std::vector<std::string> old = {};
  std::vector<std::string> sources = {};  ///< other archives and locations with tiered records

  bool is_created() const { return !points.empty() && points.back().number >= wanted; }
};

/// One operation that a broker has tried at its archive.url.
struct ArchiveCheck {
  int32_t broker = 0;
  std::string name;
  std::string problem;  ///< empty: it works
  bool is_required = true;
};

struct ArchiveRecovery {
  int64_t end = 0;  ///< of the partition in the archive; 0: it has nothing, or backups are off
  int64_t recovered_end = 0;  ///< of the replica that takes the records
  bool is_running = false;
};

/// Whether a forced recovery of the catalog or the groups takes the state of a newer restore point.
enum class ArchiveUse {
  kIfReadable,  ///< it waits 10 seconds for the archive
  kRequired,    ///< groups and changes to topics wait until the archive can be read
  kIgnored,
};

/// What a restore or a forced recovery will do with the state around the records.
struct StatePlan {
  struct Range {
    std::string topic;
    int32_t partition = 0;
    int64_t begin = 0, end = 0;  ///< `end` is the offset after the last one
  };
  struct Effect {
    /// Later versions may add others:
    /// - repeated: applications may process this again.
    /// - missing: the output for this input may be lost, although the input counts as processed.
    /// - aborted: open transactions are aborted, even if their commit was acknowledged.
    /// - stale: an earlier state may return.
    /// - changed: it differs from what the surviving replica or the source had.
    /// - deleted: a config deletes records.
    /// - held: retention waits until an operator sets the topic's limits.
    /// - restorable: only the archive has it, and a restore of the topic brings it back.
    /// - unused: a broker keeps a replica that the catalog does not know.
    /// - lost, omitted, dropped: it does not come back.
    std::string effect;
    std::string kind;  ///< topic, group, queue, link, broker, archive, access or cluster
    std::string name;  ///< empty: it is about all of that kind
    std::string text;
    std::vector<Range> ranges = {};  ///< of a group; a very large plan omits them
  };
  std::optional<BackupDescription::Point> point = {};  ///< nothing: no restore point is used
  std::string archive = {};
  /// Every log stands at `point`. What happened later is lost as a whole, so nothing is stored
  /// twice.
  bool is_exact = false;
  std::vector<Effect> effects = {};
};

/// A broker has it, and the catalog does not know it, so no client can read it.
struct UnknownReplica {
  std::string topic;
  std::string topic_id;
  int32_t partition = 0;
  int32_t broker = 0;
  int64_t start = 0, end = 0;
  uint64_t bytes = 0;
};

/// Its defaults are those of `strandlog restore force`.
struct RecoverySpec {
  std::vector<TopicPartition> partitions = {};  ///< empty: all that have lost their majority
  /// Those of them that start again empty, behind a gap, if neither a replica nor the archive has
  /// their records. That needs feature level 24, and deletes a faulty sole replica.
  std::vector<TopicPartition> may_start_empty = {};
  ArchiveUse archive = ArchiveUse::kRequired;  ///< only kRequired also takes its records
  /// The recovery leaves out the partitions that make no progress for this long.
  std::chrono::milliseconds progress_timeout = std::chrono::seconds(30);
};

/// What the controller does after Admin::force_recovery() or Admin::write_off().
struct RecoveryProgress {
  bool is_running = false;
  std::optional<Error> error = {};        ///< the cluster keeps trying
  std::vector<std::string> omitted = {};  ///< what it has left out, and why
  /// The partitions that wait, each with its reason. Once it has ended, it has given up on those.
  std::vector<std::string> waiting = {};
  // Only the first result after the end has these, and only from the last controller:
  std::vector<std::string> recovered = {};  ///< such as "orders/0"
  std::vector<std::string> warnings = {};
  /// Why the step after the partitions has taken too long. The cluster keeps trying, and this
  /// result has `recovered` and `warnings` already.
  std::string overdue = {};
};

}  // namespace strandlog::client
