// What restores and forced recoveries leave in the catalog. From feature level 19.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "wire/topic_partition.h"

namespace strandlog::wire {

/// Whether a forced recovery of an internal log takes the state of the newest restore point.
enum class ArchiveUse : uint8_t {
  kIfReadable = 0,  ///< it waits 10 seconds for the archive
  kRequired = 1,    ///< it waits until the archive can be read
  kIgnored = 2,
};

/// The catalog's loss marker carries the choice, because no controller exists to commit it.
constexpr std::string_view loss_marker_body(ArchiveUse use) {
  if (use == ArchiveUse::kIfReadable) return {};
  return use == ArchiveUse::kRequired ? "A" : "N";
}
constexpr ArchiveUse archive_use_in(std::string_view marker_body) {
  for (const ArchiveUse use : {ArchiveUse::kRequired, ArchiveUse::kIgnored}) {
    if (marker_body.starts_with(loss_marker_body(use))) return use;
  }
  return ArchiveUse::kIfReadable;
}

/// What a forced recovery has yet to do for one log. docs/design/state.md describes the steps.
struct PartitionRecovery {
  enum class Step : uint8_t {
    kNone = 0,
    /// Clients cannot use the state of an internal log. In a topic, retention waits for its check.
    kPending = 1,
    kSettling = 2,  ///< of __groups: lost transactions may have left offsets pending
    kHeld = 3,      ///< of a topic: retention waits until an operator has set its config
  };
  Step step = Step::kNone;
  ArchiveUse archive = ArchiveUse::kIfReadable;
  int64_t began_ms = 0;  ///< 0 until a controller has seen it
  int64_t ended_ms = 0;  ///< of the last one; an older restore point has nothing to add
  bool operator==(const PartitionRecovery&) const = default;
};

/// An operator's decision to recover partitions by force, and how far the controller has come.
struct ForcedRecovery {
  enum class Step : uint8_t {
    kNone = 0,
    kPartitions = 1,    ///< each takes the archive's records, and gives up its lost replicas
    kTransactions = 2,  ///< orphans are aborted
    kRestorePoint = 3,  ///< without one, another recovery would use the same offsets again
  };
  Step step = Step::kNone;
  ArchiveUse archive = ArchiveUse::kRequired;  ///< records are taken only with kRequired
  std::vector<std::string> partitions = {};    ///< such as "orders/0"; empty: all
  std::vector<std::string> may_start_empty = {};
  /// The decision lapses for the partitions that make no progress for this long.
  uint32_t progress_timeout_ms = 0;
  bool operator==(const ForcedRecovery&) const = default;
};

/// A restore has moved the state of `queue` from another topic into subscription `id`. Dead letters
/// name the subscription that kept their job when it died.
struct FormerSubscription {
  std::string queue;
  Index id;
  TopicId former_topic;
  Index former_id;
  bool operator==(const FormerSubscription&) const = default;
};

/// A request of the controller to itself, and a catalog command. It can be repeated.
struct RestoreState {
  struct Topic {
    TopicId topic;
    uint32_t wanted_replicas = 0;                 ///< 0: unchanged
    uint64_t epoch_base = 0;                      ///< it only rises
    std::vector<FormerSubscription> former = {};  ///< added to those that it has
    bool operator==(const Topic&) const = default;
  };
  struct Partition {
    TopicPartition where;
    PartitionRecovery recovery;
    bool operator==(const Partition&) const = default;
  };
  /// A replica that the catalog does not know, and that an operator has given up.
  struct Discard {
    TopicPartition where;
    Uid uid;
    BrokerId broker;
    bool operator==(const Discard&) const = default;
  };
  std::vector<Topic> topics = {};
  std::vector<Partition> partitions = {};
  std::optional<ForcedRecovery> forced = {};  ///< from feature level 24
  std::vector<Discard> discards = {};         ///< likewise
  bool operator==(const RestoreState&) const = default;
};

}  // namespace strandlog::wire
