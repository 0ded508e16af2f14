// The offsets of groups in a StateImage. The coordinators capture them.
#pragma once

#include "broker/state/state_move.h"

namespace strandlog::broker {

void restore_offsets(const StateMove& move, StateChanges& changes);
void restore_topic_offsets(const StateMove& move, StateChanges& changes);

/// One lost partition of __groups.
struct SurvivingOffsets {
  enum class Newer {
    kSurvivor,
    kImage,
    kUnknown,  ///< the image has no position in that log, so the times of the commits decide
  };
  uint32_t partition = 0, partitions = 1;
  Newer newer = Newer::kSurvivor;
  GroupOffsets offsets = {};
  int64_t began_ms = INT64_MAX;  ///< later commits are those of an interrupted attempt
};

/// What the partition has after a forced recovery. The higher offset would not do, because it
/// would undo a rewind.
GroupOffsets recovered_offsets(const StateImage& image, const Catalog& catalog,
                               const SurvivingOffsets& survivor);
/// The image's offsets in the logs that the catalog continues.
GroupOffsets offsets_in_same_logs(const StateImage& image, const Catalog& catalog);
/// The commits that turn `present` into `wanted`, whoever is a member.
std::vector<wire::groups::Commit> plan_offset_changes(const GroupOffsets& wanted,
                                                      const GroupOffsets& present);
/// Null if the group has none there.
const wire::CommittedOffset* find_offset(const GroupOffsets& offsets, const std::string& group,
                                         const wire::TopicPartition& where);

constexpr size_t kOffsetsPerCommit = 200;  // each may have 4 KiB of metadata

}  // namespace strandlog::broker
