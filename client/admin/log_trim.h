// Log trim: asks leaders to let go of records, until their logs begin later.
#pragma once

#include <map>

#include "client/rpc/port.h"
#include "strandlog/admin.h"

namespace strandlog::client {

/// As Admin::trim() and, with `only_plan`, Admin::plan_trim().
Result<std::map<TopicPartition, TrimmedLog>> trim_logs(
    Port& port, const std::map<TopicPartition, int64_t>& before, bool only_plan,
    int64_t timeout_ms);

/// What Admin::compact() promises.
Result<std::map<TopicPartition, int64_t>> compact_logs(
    Port& port, const std::vector<TopicPartition>& partitions, int64_t timeout_ms,
    int64_t patience_ms, bool accepts_loss = false);

}  // namespace strandlog::client
