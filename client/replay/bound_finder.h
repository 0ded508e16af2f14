// BoundFinder: turns bounds into offsets. Every reader of a range follows these rules.
#pragma once

#include <set>

#include "client/lookup/offset_lookup.h"
#include "client/replay/range_reader.h"

namespace strandlog::client {

/// It takes the ends of the logs once, so that all bounds of a read refer to the same moment.
class BoundFinder {
 public:
  struct Log {
    int64_t start = 0;
    int64_t readable_end = 0;  ///< an open transaction may hold back the rest
    int64_t end = 0;
  };
  struct Starts {
    Offsets offsets;
    std::set<TopicPartition> skipping = {};  ///< these begin after deleted records of the bound
  };

  BoundFinder(const ReadContext& context, milliseconds request_timeout)
      : context_(context), request_timeout_(request_timeout) {}

  Result<void> open(const std::vector<TopicPartition>& partitions);
  const std::map<TopicPartition, Log>& logs() const { return logs_; }
  /// Waits for the transactions that were open at open(), for at most the context's patience.
  Result<void> await_transactions();

  /// The end, and counts of records, stop at an open transaction. An offset stays as it is.
  Result<Offsets> find(const std::vector<TopicPartition>& partitions, const Bound& bound);
  /// See Consumer::find_start().
  Result<Starts> find_start(const std::vector<TopicPartition>& partitions, const Bound& bound,
                            bool skip_deleted);
  /// kOutOfRange for the partitions that do not have the offset.
  Result<void> check_inside(const std::vector<TopicPartition>& partitions, int64_t offset,
                            bool may_be_below, bool may_be_beyond) const;
  Result<Offsets> shift(const Offsets& offsets, int64_t records);

 private:
  Result<FoundEnds> look_up(const std::vector<TopicPartition>& partitions) const;
  Result<Offsets> find_time(const std::vector<TopicPartition>& partitions,
                            const Bound& bound) const;
  /// The partitions that have deleted records from that time on. `found` is from find_time().
  Result<std::set<TopicPartition>> find_deleted(const Bound& bound, const Offsets& found) const;

  const ReadContext& context_;
  const milliseconds request_timeout_;
  std::map<TopicPartition, Log> logs_;
};

template <class Value>
std::vector<TopicPartition> partitions_of(const std::map<TopicPartition, Value>& map) {
  std::vector<TopicPartition> partitions;
  partitions.reserve(map.size());
  for (const auto& [where, value] : map) partitions.push_back(where);
  return partitions;
}

}  // namespace strandlog::client
