// OpenTransactions: what keeps a consumer group from reaching the end of a topic.
#pragma once

#include <chrono>

#include "tools/cli/frame/ask.h"
#include "tools/cli/records/misses.h"

namespace strandlog::tools {

/// A member waits for the transactions that were open at its start, and then is partial.
class OpenTransactions {
 public:
  explicit OpenTransactions(Misses& misses) : misses_(misses) {}

  /// `ends` are those of the logs.
  Result<void> watch(client::Consumer& consumer,
                     const std::map<client::TopicPartition, client::Ends>& ends,
                     client::milliseconds patience);
  /// Call it while no record arrives. It returns the partitions that are not waited for any
  /// longer, with their positions.
  Offsets give_up(client::Consumer& consumer, const Offsets& positions);

 private:
  Misses& misses_;
  Offsets wanted_;  ///< the ends that lay after an open transaction
  std::chrono::steady_clock::time_point deadline_;
};

}  // namespace strandlog::tools
