// The operations on consumer groups. Each runs with the rights of its router.
#pragma once

#include "broker/view/router.h"

namespace strandlog::broker {

struct OffsetReset {
  std::string group;
  std::vector<wire::TopicPartition> partitions = {};
  Offset offset = {};                   ///< one outside the log becomes its start or end
  std::optional<int64_t> time_ms = {};  ///< instead: the first record with at least this timestamp
  bool is_dry_run = false;
  /// Instead: the committed offset plus this. Partitions without one are left out.
  std::optional<int64_t> shift = {};
  bool deletes = false;  ///< instead: the group loses these offsets
  /// `partitions` are those in which the group has an offset.
  bool takes_all_topics = false;
};
struct MovedOffset {
  wire::TopicPartition where;
  std::optional<Offset> previous;
  std::optional<Offset> offset;
};
/// kNotFound if the group does not exist, and kConflict while it has members. Offsets of
/// a topic that no member reads can still be deleted.
Async<std::vector<MovedOffset>> reset_offsets(const Router& router, OffsetReset reset,
                                              RouteLimits limits);

}  // namespace strandlog::broker
