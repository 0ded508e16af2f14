// RangeReader: reads ranges of many partitions with one consumer, in any interleaving.
#pragma once

#include <deque>
#include <set>

#include "tools/cli/records/bookmark.h"
#include "tools/cli/records/misses.h"
#include "tools/cli/records/open_transactions.h"
#include "tools/cli/records/time_limit.h"

namespace strandlog::tools {

/// It keeps the records that arrive before they are needed, up to about 64 MiB or 256 KiB for each
/// partition. Beyond that, it pauses the partitions that are ahead.
class RangeReader {
 public:
  struct Range {
    client::TopicPartition where;
    int64_t end = 0;
    std::deque<client::ConsumedRecord> records = {};
    size_t bytes = 0;
    bool is_complete = false;  ///< nothing more is to be fetched
    bool is_paused = false;
    bool has_begun = false;  ///< a record was popped
  };

  RangeReader(const Invocation& invocation, Misses& misses, TimeLimit time_limit)
      : out_(*invocation.out),
        misses_(misses),
        timeout_(invocation.values.duration("wait-timeout")),
        transactions_(invocation, misses),
        time_limit_(time_limit) {}

  Result<void> open(client::Client& client, const Offsets& from, const Offsets& to,
                    const std::map<client::TopicPartition, client::Ends>& ends);
  /// Those that are not empty.
  std::map<client::TopicPartition, Range>& ranges() { return ranges_; }
  /// Null after the last record, and after an interrupt. kTimeout if none arrives in time.
  Result<const client::ConsumedRecord*> head(Range& range);
  void pop(Range& range);

 private:
  Result<void> fill();
  void give_up_on_transactions();
  Result<void> update_pauses();

  Out& out_;  ///< flushed while it waits
  Misses& misses_;
  client::milliseconds timeout_;
  OpenTransactions transactions_;
  TimeLimit time_limit_;
  std::optional<client::Consumer> consumer_;
  std::map<client::TopicPartition, Range> ranges_;
  size_t share_ = 0;  ///< of one partition
  size_t bytes_ = 0;
  size_t unwanted_ = 0;  ///< complete ranges and records beyond them, since the last pause
};

}  // namespace strandlog::tools
