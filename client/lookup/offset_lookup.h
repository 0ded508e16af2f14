// Offset lookup: start and end of partitions, from their leaders.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/deleted_times.h"
#include "client/rpc/port.h"
#include "strandlog/consumer.h"

namespace strandlog::client {

struct FoundEnds {
  std::map<TopicPartition, Ends> ends;
  std::map<TopicPartition, TopicId> topics;  ///< whose ends they are
  std::optional<Error> missing = {};         ///< why not all are there
  std::map<TopicPartition, int64_t> stable_ends = {};
  std::map<TopicPartition, DeletedTimes> deleted = {};  ///< of the logs that do not start at 0
};

/// As look_up_ends(), but with what is known when `timeout_ms` is over.
FoundEnds find_ends(Port& port, const std::vector<TopicPartition>& partitions, int64_t timeout_ms,
                    IsolationLevel isolation = IsolationLevel::kReadUncommitted);

/// Asks each partition's leader, again after elections, until all have answered. kNotFound for an
/// unknown topic or partition; else the last error when `timeout_ms` is over.
Result<std::map<TopicPartition, Ends>> look_up_ends(
    Port& port, const std::vector<TopicPartition>& partitions, int64_t timeout_ms,
    IsolationLevel isolation = IsolationLevel::kReadUncommitted);

/// For each partition the offset of the first batch that was appended then (ms since 1970) or
/// later, or its confirmed end. Errors as look_up_ends().
Result<std::map<TopicPartition, int64_t>> look_up_times(
    Port& port, const std::map<TopicPartition, int64_t>& times, int64_t timeout_ms);

/// The same by the records' own timestamps, exact to the record.
Result<std::map<TopicPartition, int64_t>> look_up_record_times(
    Port& port, const std::map<TopicPartition, int64_t>& times, int64_t timeout_ms);

/// Of the copies that the broker at `address` has, whoever leads: `end` is behind its last record,
/// which may not be committed. kNotFound where it has none.
Result<std::map<TopicPartition, Ends>> look_up_copies(
    Port& port, const std::string& address, const std::map<TopicPartition, TopicId>& partitions,
    int64_t timeout_ms);

}  // namespace strandlog::client
