// Printing: one read of a topic without a group, from where it begins to where it ends.
#pragma once

#include <chrono>
#include <future>
#include <map>
#include <optional>
#include <vector>

#include "strandlog/client.h"
#include "strandlog/consumer.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/position.h"
#include "tools/cli/records/latest_values.h"
#include "tools/cli/records/misses.h"
#include "tools/cli/records/open_transactions.h"
#include "tools/cli/records/record_view.h"
#include "tools/cli/records/time_limit.h"

namespace strandlog::tools {

struct Reading {
  PositionText from;
  std::optional<PositionText> to;
  std::optional<uint64_t> count;
  bool waits_for_offset = false;  ///< `to` may be an offset that a partition has not reached yet
  bool is_latest = false;         ///< only the last value of each key, when all is read
  bool counts_records = false;    ///< `from` is a number of records before the end, not of offsets
  std::chrono::milliseconds patience{30000};
};

/// Writes what a consumer gives, and knows where each partition ends.
class Printing {
 public:
  Printing(Invocation& invocation, client::Client& client, client::Consumer& consumer,
           Reading reading, RecordView view)
      : invocation_(invocation),
        client_(client),
        consumer_(consumer),
        reading_(std::move(reading)),
        view_(std::move(view)) {}
  ~Printing();
  Printing(const Printing&) = delete;
  Printing& operator=(const Printing&) = delete;

  /// `grows`: these are all of their topic, and those that it is given on the way are read, too.
  Result<Exit> run(const std::vector<client::TopicPartition>& partitions, bool grows);

 private:
  using Clock = std::chrono::steady_clock;
  Result<void> begin(const std::vector<client::TopicPartition>& partitions);
  void stop_at_ends(std::map<client::TopicPartition, int64_t>& to,
                    const std::map<client::TopicPartition, client::Ends>& ends) const;
  Result<void> read_all();
  Result<void> read_table();
  std::vector<client::ConsumerEvent> in_range(std::vector<client::ConsumerEvent> events) const;
  void look_for_partitions();
  void read_new(uint32_t partitions);
  bool has_enough() const { return reading_.count && written_ >= *reading_.count; }
  bool has_moved();
  void give_up_on_transactions();
  Error stalled() const;
  void take(const client::ConsumedRecord& record);
  Result<void> drop_finished();

  Invocation& invocation_;
  client::Client& client_;
  client::Consumer& consumer_;
  Reading reading_;
  RecordView view_;
  std::map<client::TopicPartition, int64_t> bounds_;  ///< unfinished partitions of a bounded read
  Offsets cut_at_;                             ///< the bounds that an open transaction has lowered
  std::optional<Clock::time_point> looks_at_;  ///< for new partitions
  LatestValues latest_;
  TimeLimit time_limit_;
  int64_t position_sum_ = 0;
  bool finished_ = false;
  bool passed_bound_ = false;
  uint64_t written_ = 0;
  Misses misses_{invocation_};
  OpenTransactions transactions_{invocation_, misses_};
  std::future<uint32_t> look_;  ///< how many partitions there are, asked on another thread
};

}  // namespace strandlog::tools
