// Counts the records of partitions from given offsets on, by asking their leaders.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "client/rpc/port.h"
#include "strandlog/client.h"

namespace strandlog::client {

/// By partition and first offset. Nothing: its leader has not responded.
using RecordCounts =
    std::map<std::pair<TopicPartition, int64_t>, std::optional<wire::CountRecordsAnswer::Item>>;

/// Fills `counts`, with `timeout_ms` for every few thousand of them. It stops at the first error.
/// A broker that cannot count gives the number of offsets.
Result<void> count_records(Port& port, RecordCounts& counts, bool finds_ages, int64_t timeout_ms);

}  // namespace strandlog::client
