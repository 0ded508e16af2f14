// RangeReader: reads ranges of many partitions with one consumer, in a chosen order.
#pragma once

#include <deque>
#include <map>
#include <queue>
#include <set>
#include <tuple>
#include <vector>

#include "client/rpc/port.h"
#include "strandlog/replay.h"

namespace strandlog::client {

using Offsets = std::map<TopicPartition, int64_t>;

/// What the parts of a replay read with.
struct ReadContext {
  Client& client;
  Port& port;
  ConsumerConfig config;
  milliseconds patience;
};

/// Gives the records of ranges, at most one for each partition.
class RangeSource {
 public:
  /// Its pointers are valid until the next call, and the record may be moved from.
  struct Step {
    enum class Kind {
      kRecord,
      kGap,      ///< `event`
      kEnd,      ///< of the range, at `offset`; an open transaction may have lowered that
      kTrouble,  ///< `event` has an error that passes
      kIdle,     ///< the next call may wait for a moment
      kDone
    };
    Kind kind = Kind::kDone;
    size_t range = 0;
    ConsumedRecord* record = nullptr;
    const ConsumerEvent* event = nullptr;
    int64_t offset = 0;
  };

  RangeSource() = default;
  RangeSource(const RangeSource&) = delete;
  RangeSource& operator=(const RangeSource&) = delete;
  virtual ~RangeSource() = default;

  virtual Result<Step> next() = 0;
  /// Gives nothing more of the range of the last step.
  virtual void drop_range() = 0;
};

/// To merge, it keeps the records that arrive before they are needed, up to about 64 MiB or 256 KiB
/// for each partition. Beyond that, it pauses the partitions that are ahead.
class RangeReader final : public RangeSource {
 public:
  RangeReader(const ReadContext& context, ReplayOrder order) : context_(context), order_(order) {}

  /// Call it once, with at most one range for each partition. For `gives_batches`, see
  /// whole_batch.h; the ranges must then end between batches.
  Result<void> open(const std::vector<ReplayRange>& ranges, bool gives_batches = false);
  /// kTimeout if nothing that it needs arrives in time, unless open transactions are the cause.
  Result<Step> next() override;
  void drop_range() override;

 private:
  struct Lane {
    TopicPartition where;
    int64_t end = 0;
    int64_t position = 0;  ///< of the consumer, as last seen
    std::deque<ConsumedRecord> records = {};
    std::deque<ConsumerEvent> gaps = {};
    size_t bytes = 0;
    bool is_fetched = false;
    bool is_paused = false;
    bool has_ended = false;

    bool has_step() const {
      return !has_ended && (is_fetched || !records.empty() || !gaps.empty());
    }
    bool is_at_gap() const {
      return !gaps.empty() && (records.empty() || gaps.front().next <= records.front().offset);
    }
  };
  /// The lane with the lowest key is next, and of those the one that has waited longest.
  using Turn = std::tuple<int64_t, uint64_t, size_t>;

  /// In client/replay.cc, because it reaches into the consumer.
  static void ask_for_whole_batches(Consumer& consumer);
  Step give(size_t index);
  void schedule(size_t index);
  bool may_give() const;
  Result<bool> fill();
  void take_events(std::vector<ConsumerEvent>& events, std::vector<size_t>& changed);
  void take_records(std::vector<ConsumedRecord>& records, std::vector<size_t>& changed);
  Result<void> update(size_t index);
  Result<void> update_pauses();
  Result<void> give_up();

  const ReadContext& context_;
  const ReplayOrder order_;
  std::optional<Consumer> consumer_;
  std::vector<Lane> lanes_;
  std::map<TopicPartition, size_t> indexes_;
  std::priority_queue<Turn, std::vector<Turn>, std::greater<>> ready_;
  std::set<size_t> awaited_;  ///< the lanes that have no step yet
  uint64_t turns_ = 0;
  std::optional<size_t> current_;
  bool has_given_record_ = false;
  ConsumerEvent given_event_;
  std::deque<ConsumerEvent> troubles_;
  std::string last_trouble_;
  std::optional<Error> failure_;  ///< returned after the records that came before it
  int64_t waited_us_ = 0;         ///< in vain, without the time between calls
  bool is_idle_ = false;
  bool awaits_paused_ = false;
  size_t poll_records_ = 0;
  size_t share_ = 0;  ///< of one partition
  size_t bytes_ = 0;
  size_t unwanted_ = 0;  ///< fetched ranges and records beyond them, since the last pause
};

}  // namespace strandlog::client
