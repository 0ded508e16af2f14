// Where partitions begin at a record timestamp, and whether they have deleted later records.
#pragma once

#include <vector>

#include "broker/view/router.h"

namespace strandlog::broker {

/// For each partition, the first offset with at least that timestamp, or the end of its log.
Async<std::vector<Offset>> find_timestamp(const Router& router,
                                          std::vector<wire::TopicPartition> partitions,
                                          int64_t time_ms, RouteLimits limits);

struct TimeStarts {
  std::vector<Offset> offsets;  ///< as from find_timestamp()
  std::vector<wire::TopicPartition> after_deleted = {};
};

Async<TimeStarts> find_time_starts(const Router& router,
                                   std::vector<wire::TopicPartition> partitions, int64_t time_ms,
                                   RouteLimits limits);

}  // namespace strandlog::broker
