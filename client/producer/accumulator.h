// Accumulator: records of a producer gathering into batches, until the core takes them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/record_batch.h"
#include "strandlog/producer.h"
#include "wire/keys/placement.h"

namespace strandlog::client {

/// A number for each partition that was ever sent to; small, dense, of one producer.
using Slot = uint32_t;

/// What a key's partition depends on.
struct Partitioning {
  uint32_t partitions = 0;
  TopicId topic = {};                                     ///< nil: not known
  std::optional<wire::Partitioner> key_partitioner = {};  ///< if it has an index of keys
};

/// Makes a record the last one of a conditional append.
struct AppendIf {
  int64_t last_offset = kNoRecord;
  std::vector<Record> earlier = {};
};

/// The value of its last kMessageIdHeader.
std::optional<std::string_view> id_header_of(const Record& record);

/// A batch on its way from send() to the core.
struct GatheredBatch {
  uint64_t id = 0;  ///< rising in the order of opening
  Slot slot = 0;
  TopicPartition where;
  std::optional<Partitioning> hashed_for;  ///< if keys have chosen its partition
  BatchBuilder builder;
  std::string stored =
      {};  ///< instead of the builder: a batch from a log, with a callback per record
  std::vector<Callback> callbacks;  ///< of the records in order, up to the last with one
  uint64_t memory_bytes = 0;        ///< of buffer.memory, until completion
  Time opened;
  bool needs_index = false;
  std::optional<int64_t> condition = {};
};

/// What the core finished since it last said so.
struct Settled {
  std::vector<uint64_t> batches;  ///< ids
  uint64_t memory_bytes = 0;
  uint64_t acked = 0;
  uint64_t failed = 0;
  uint64_t possible_duplicates = 0;
  uint64_t duplicates = 0;
  uint64_t requests = 0;
  uint64_t sent_batches = 0;
  std::vector<BatchBuilder> builders;  ///< emptied, for the next batches
  bool empty() const {
    return batches.empty() && possible_duplicates == 0 && requests == 0 && builders.empty();
  }
};

/// Where the core gets its batches. In a program it is an Accumulator behind a lock.
class BatchSource {
 public:
  virtual ~BatchSource() = default;
  using MayTakeOpen = std::function<bool(const GatheredBatch&)>;
  /// Moves out all closed batches, and the open ones that `may_take` agrees to; each partition's
  /// in their order.
  virtual void collect(const MayTakeOpen& may_take, std::vector<GatheredBatch>& out) = 0;
  virtual void settle(Settled settled) = 0;
  /// Records without a key avoid the `unavailable` partitions.
  virtual void set_partitions(const std::string& topic, Partitioning partitioning,
                              std::set<uint32_t> unavailable) = 0;
  /// No such topic any more: later records are looked up again.
  virtual void forget_topic(const std::string& topic) = 0;
};

/// Not synchronised. Bounded by buffer.memory and by the number of batches not completed.
class Accumulator : public BatchSource {
 public:
  /// Records without a key begin in partition `spread` modulo their number: producers that live for
  /// one batch would otherwise all fill the same one.
  explicit Accumulator(const ProducerConfig& config, uint32_t spread = 0);

  enum class Verdict {
    kGathered,          ///< into an open batch; nobody needs to be woken
    kOpenedOrClosed,    ///< and the core should look
    kUnknownTopic,      ///< set_partitions() first
    kUnknownPartition,  ///< the topic may have it by now: set_partitions(), else see `refusal`
    kFull,              ///< wait for settle()
    kRefused,           ///< never: see `refusal`
  };
  /// Takes `record` and `done` only when it answers kGathered or kOpenedOrClosed.
  Verdict append(Time now, int64_t wall_ms, const Record& record, Callback& done, Error& refusal,
                 const AppendIf* condition = nullptr);
  /// Like append(), for a batch from a log, which is the value of a record with a partition.
  Verdict append_stored(Time now, Record& batch, std::vector<Callback>& done, Error& refusal);
  void set_partitions(const std::string& topic, Partitioning partitioning,
                      std::set<uint32_t> unavailable) override;
  void forget_topic(const std::string& topic) override;
  /// Counts a record that must wait for its topic's metadata. kGathered, kFull or kRefused.
  Verdict reserve(const Record& record, Error& refusal, const AppendIf* condition = nullptr);
  /// Like append(), but never kFull. The reservation ends if it takes the record.
  Verdict append_reserved(Time since, const Record& record, Callback& done, Error& refusal,
                          const AppendIf* condition = nullptr);
  void fail_reserved(const Record& record, const AppendIf* condition = nullptr);
  /// Closes what is open, so that it leaves without waiting for linger.
  void close_open();

  void collect(const MayTakeOpen& may_take, std::vector<GatheredBatch>& out) override;
  void settle(Settled settled) override;

  /// Batches opened from now on have at least this id.
  uint64_t next_batch_id() const { return next_id_; }
  /// True when every batch with an id below is completed.
  bool completed_below(uint64_t id) const {
    return unfinished_.empty() || *unfinished_.begin() >= id;
  }
  /// Adds the records that the core has not collected yet.
  void count_pending(std::map<TopicPartition, ProducerStatistics>& all) const;
  const Producer::Totals& totals() const { return totals_; }

 private:
  struct Partition {
    Slot slot = 0;
    const TopicPartition* where = nullptr;  ///< its key in partitions_
    std::unique_ptr<GatheredBatch> open;
  };
  struct Topic {
    TopicId id;
    std::optional<wire::Partitioner> key_partitioner;
    std::vector<Partition*> partitions;
    std::set<uint32_t> unavailable;  ///< never all of them
    uint32_t sticky = 0;             ///< the partition of records without a key
    size_t sticky_bytes = 0;         ///< of those that went there, each as a batch of its own
    Time sticky_since;
  };

  Verdict place(Time now, const Record& record, const RecordView& view, Callback& done,
                Error& refusal, bool is_reserved, const AppendIf* condition);
  Verdict add_conditional(Time now, Topic& topic, const Record& record, const RecordView& view,
                          const AppendIf& condition, Callback& done, Error& refusal,
                          bool is_reserved);
  /// What decides the partition of a record that names none.
  static std::optional<std::string_view> placing_name(const Topic& topic, const Record& record);
  bool is_too_large(size_t bytes, Error& refusal) const;
  void count_accepted(const Record& record, const AppendIf* condition = nullptr);
  bool has_too_many_batches() const {
    return config_.max_in_flight_batches != 0 &&
           unfinished_.size() >= config_.max_in_flight_batches;
  }
  Partition* choose(Topic& topic, const Record& record, Error& refusal);
  Partition* stick(Topic& topic, Time now, size_t bytes) const;
  Verdict add(Time now, Partition& partition, const Record& record, const RecordView& view,
              Callback& done, Error& refusal, bool is_reserved);
  void open_batch(Time now, Partition& partition);
  void close_batch(Partition& partition);
  size_t batch_limit() const;
  bool has_room(size_t bytes) const {
    return memory_used_ == 0 || memory_used_ + bytes <= config_.buffer_memory;
  }

  ProducerConfig config_;
  uint32_t spread_;
  std::map<std::string, Topic, std::less<>> topics_;
  std::map<TopicPartition, Partition> partitions_;
  std::map<Slot, Partition*> with_open_;
  std::deque<GatheredBatch> closed_;
  std::vector<BatchBuilder> spare_builders_;
  std::set<uint64_t> unfinished_;
  uint64_t memory_used_ = 0;
  uint64_t next_id_ = 1;
  Slot next_slot_ = 0;
  Producer::Totals totals_;
};

}  // namespace strandlog::client
