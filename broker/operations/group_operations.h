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
};
struct MovedOffset {
  wire::TopicPartition where;
  std::optional<Offset> previous;
  Offset offset;
};
/// kNotFound if the group does not exist, and kConflict while it has members.
Async<std::vector<MovedOffset>> reset_offsets(const Router& router, OffsetReset reset,
                                              RouteLimits limits);

}  // namespace strandlog::broker
