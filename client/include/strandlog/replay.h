// Replay: reads a range of a topic again, and proves whether it got all of it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "strandlog/consumer.h"

namespace strandlog::client {

/// With ReplaySpec::mark_origin, each copy gets this header: "TOPIC/PARTITION/OFFSET".
constexpr const char* kOriginHeader = "strandlog-origin";

enum class ReplayOrder {
  kTime,       ///< merges the partitions by timestamp
  kPartition,  ///< one partition after another
  kArrival,    ///< the fastest: only the records of each partition are in order
};

struct ReplaySpec {
  std::string topic;
  std::vector<int32_t> partitions = {};  ///< empty: all
  /// `to` is exclusive. A record time also filters, because timestamps can be out of order.
  Bound from = Bound::start(), to = Bound::end();
  /// Begins at the first kept record if `from` or a name's position lies among deleted ones,
  /// instead of failing. It also lets that position pass lost and corrupt records.
  bool skip_deleted = false;
  /// If `to` is an offset that a partition has not reached.
  enum class Beyond { kFail, kStopAtEnd, kWait } beyond_end = Beyond::kFail;

  /// It selects the records. An error ends the run before that record.
  std::function<Result<bool>(const ConsumedRecord&)> filter = {};
  /// A named replay with a filter or with `keys` needs it. Change it whenever they change.
  std::string filter_name = {};
  std::optional<uint64_t> limit = {};  ///< it ends after this many matches

  /// The topic that gets copies with the same keys, values, headers and timestamps. They keep their
  /// partition if both topics have equally many, and otherwise go by key, as they always do into a
  /// topic with key.index=true. Empty: the listener.
  std::string into = {};
  /// The partition of a key, or nothing for any. Without it, keys are placed as by Java's producer.
  std::function<std::optional<int32_t>(std::string_view key, uint32_t partitions)> partitioner = {};
  bool mark_origin = false;
  /// Copies into a compacted topic that has records, although old values will replace newer ones.
  bool force = false;

  /// Saves the position in the consumer group "replay.NAME", which never expires. A later run
  /// resumes there and ignores `from`. The name belongs to `topic`, `into` and `filter_name`.
  std::string name = {};
  bool retarget = false;  ///< resumes although one of those has changed
  /// With `name` and `into`: the copies and the position share the transactions of "replay.NAME".
  bool exactly_once = true;

  ReplayOrder order = ReplayOrder::kTime;
  double speed = 0;  ///< with kTime: 1 is the pace of the timestamps, 10 is faster, 0 does not wait
  double rate = 0;   ///< the most matches per second; 0: no limit
  /// How long it waits for a record, or for an open transaction.
  milliseconds wait_timeout{30'000};
  ConsumerConfig consumer = {};  ///< for the isolation level and the rack; without a group
  /// Only records with one of these keys. If the topic has key.index=true, it reads no others.
  std::vector<std::string> keys = {};
};

/// The offsets [from, to) of one partition.
struct ReplayRange {
  TopicPartition where;
  int64_t from = 0, to = 0;
  bool is_resumed = false;     ///< `from` is the saved position
  bool skips_deleted = false;  ///< ReplaySpec::skip_deleted has applied
};

/// Offsets [from, to) that belong to a replay, and that it does not deliver.
struct ReplayGap {
  enum class Cause {
    kDeleted,          ///< by retention or a trim
    kLost,             ///< in a forced recovery, or before a restore
    kCorrupt,          ///< no replica can read them
    kOpenTransaction,  ///< a later run can read them
    kLaterTimestamp,   ///< a named replay must not pass the record at `from`, which is after `to`
  };
  Cause cause = Cause::kDeleted;
  TopicPartition where;
  int64_t from = 0, to = 0;
  std::string text = {};  ///< all of that, in one line
};

struct ReplayPlan {
  std::vector<ReplayRange> ranges;
  /// Those that are known without reading. An open transaction may still end in time.
  std::vector<ReplayGap> gaps;
  /// It leaves out earlier timestamps. A name keeps the one of its first run.
  std::optional<int64_t> from_timestamp_ms;
  bool is_exactly_once = false;
};

/// Of one run. Exit with an error unless `is_complete`.
struct ReplayReceipt {
  uint64_t read = 0;     ///< the records within the bounds
  uint64_t matched = 0;  ///< those that the filter has selected
  /// Those that are known to have arrived: acknowledged, committed, or processed by the listener.
  uint64_t written = 0;
  std::vector<ReplayGap> gaps;
  bool is_finished = false;  ///< it has delivered all that can be read
  bool is_complete = false;  ///< it is finished, and has no gaps
  uint64_t duplicates = 0;   ///< not written, because the target had their message IDs
};

/// Called by Replay::run(), on its thread. An error ends the run.
class ReplayListener {
 public:
  virtual ~ReplayListener() = default;
  /// Each match, unless they go into a topic.
  virtual Result<void> on_record(const ConsumedRecord& /*record*/) { return {}; }
  /// How many of the `given` records are safely processed. A name's position passes only those.
  /// With `is_last`, wait until all are.
  virtual Result<uint64_t> processed(uint64_t given, bool /*is_last*/) { return given; }
  virtual void on_gap(const ReplayGap& /*gap*/) {}
  /// The run continues after it.
  virtual void on_trouble(const Error& /*error*/) {}
  /// The speed or the rate holds the record back for this long.
  virtual void on_delay(const ConsumedRecord& /*record*/, milliseconds /*delay*/) {}
  /// The run is about to wait, so this is the time to flush.
  virtual Result<void> on_idle() { return {}; }
};

/// Client::replay() makes the plan, and changes nothing. One thread. Client::interrupt() ends a
/// run.
class STRANDLOG_API Replay {
 public:
  Replay(Replay&&) noexcept;
  Replay& operator=(Replay&&) noexcept;
  ~Replay();

  const ReplayPlan& plan() const;
  /// Call it once. It succeeds only if the replay is complete. After a gap it delivers the rest,
  /// and then returns that gap as an error. kConflict if another run of the name has taken over.
  /// It needs a listener unless the records go into a topic.
  Result<void> run(ReplayListener* listener = nullptr);
  /// Reads and counts like run(), but delivers nothing, does not wait for `speed` or `rate`, and
  /// saves no position.
  Result<void> rehearse(ReplayListener* listener = nullptr);
  /// Of the last of those calls, also if it has failed.
  const ReplayReceipt& receipt() const;

 private:
  friend class Client;
  class Impl;
  explicit Replay(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace strandlog::client
