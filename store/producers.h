// ProducerTable: what a log remembers of who wrote to it, so that a batch sent again is found.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/entry.h"
#include "base/result.h"
#include "store/transactions.h"

namespace strandlog::store {

/// Who sent a batch, and where it stands in that producer's sequence for this partition.
struct ProducerBatch {
  int64_t producer = -1;
  int16_t epoch = -1;
  int32_t first = -1;  ///< sequence number of its first record; 0 follows 2^31 - 1
  uint32_t records = 0;
  uint32_t crc = 0;  ///< the batch's own; 0: not known
  /// That of the first record behind it.
  int32_t next() const {
    return static_cast<int32_t>((static_cast<uint32_t>(first) + records) & 0x7fffffff);
  }
  /// The same producer's, with nothing between them.
  bool is_followed_by(const ProducerBatch& other) const {
    return other.producer == producer && other.epoch == epoch && other.first == next();
  }
};
/// None of a producer that does not number its batches. Needs a whole batch header.
std::optional<ProducerBatch> producer_batch_of(ByteView batch);

/// A function of a log's data entries, in their order: every replica comes to the same, also one
/// that starts again, and one whose log begins later gets what it lacks. After Kafka's KIP-98 and
/// KIP-679.
class ProducerTable {
 public:
  /// So many batches a producer may have on their way to one partition: each of them is found.
  static constexpr size_t kWindow = 64;
  /// By the log's own time: of who is idle for so long one batch is remembered. Nobody may send
  /// again what is older than that (producer.h: delivery_timeout).
  static constexpr int64_t kIdleMs = 900'000;
  /// After so long it is forgotten, and only behind so many entries: a clock may have been wrong.
  static constexpr int64_t kForgottenMs = 86'400'000;
  static constexpr uint64_t kForgottenEntries = 10'000;
  /// Beyond these, who wrote longest ago is forgotten first, or all but its last batch.
  static constexpr size_t kMostProducers = 20'000;
  static constexpr size_t kMostBatches = 40'000;
  /// The batch is there; where, is forgotten.
  static constexpr Offset kForgotten{UINT64_MAX};

  struct Batch {
    Index index;
    Offset offset;  ///< of its first record
    int32_t first = 0;
    uint32_t records = 0;
    uint32_t crc = 0;  ///< of what this process has seen; not on disk, 0: not known
    bool operator==(const Batch& other) const {
      return index == other.index && offset == other.offset && first == other.first &&
             records == other.records;
    }
  };
  enum class Verdict {
    kFirst,  ///< of its producer
    kNext,
    kWritten,  ///< it is there
    kGap,      ///< what comes before it is not there, and neither is it
    kFenced,   ///< its producer has written in a later epoch
    kAnother,  ///< something else has its place: two producers have one number
    kUnknown,  ///< nothing is known of its producer: it may have been written long ago
  };
  struct Judgement {
    Verdict verdict = Verdict::kNext;
    std::optional<Batch> written = {};  ///< kWritten; it is committed once `index` is
    /// kWritten only if its producer began at sequence number 0. A Kafka producer need not have.
    bool is_assumed = false;
  };
  Judgement judge(const ProducerBatch& batch) const;
  bool has_batch_of(int64_t producer) const {
    const auto found = producers_.find(producer);
    return found != producers_.end() && !found->second.batches.empty();
  }
  /// Of its last entry. Requires a producer that the table has.
  Index last_index_of(int64_t producer) const { return producers_.at(producer).written; }

  /// Of its last batch. Requires has_batch_of().
  Offset last_offset_of(int64_t producer) const {
    return producers_.at(producer).batches.back().offset;
  }

  /// The log has grown by this data entry or marker.
  void add(const EntryHeader& header, ByteView body);
  /// Entries behind `last` are gone.
  void cut(Index last);
  /// As it was when that entry was the last, as far as it matters to who goes on from there.
  ProducerTable up_to(Index last) const;

  struct Summary {
    int16_t epoch = 0;
    int32_t last_sequence = -1;
    int64_t written_ms = -1;
  };
  /// By producer ID.
  std::map<int64_t, Summary> summaries() const;

  const TransactionTable& transactions() const { return transactions_; }
  /// The entries up to `last` are gone.
  void trim(Index last) { transactions_.trim(last); }
  void limit_ended_transactions(size_t count) { transactions_.limit_ended(count); }

  std::vector<uint8_t> encode() const;
  static Result<ProducerTable> decode(ByteView bytes);
  bool operator==(const ProducerTable& other) const {
    return producers_ == other.producers_ && transactions_ == other.transactions_;
  }
  size_t size() const { return producers_.size(); }
  /// About, of encode().
  size_t bytes() const { return producers_.size() * 32 + batches_ * 12; }
  /// Until there are no more producers than that, and no more batches; the last one of each stays.
  void forget_oldest(size_t producers, size_t batches);

 private:
  struct Producer {
    int16_t epoch = 0;
    int64_t written_ms = 0;
    Index written;  ///< its last entry
    /// The last ones of that epoch, oldest first; none: it wrote some, and they were cut off.
    std::vector<Batch> batches;
    /// The records just before `batches` that this process has seen in the log. Not stored.
    uint64_t earlier_records = 0;
    bool operator==(const Producer& other) const {
      return epoch == other.epoch && written_ms == other.written_ms && written == other.written &&
             batches == other.batches;
    }
  };
  void keep(Producer& producer, size_t last);
  void forget_idle(const EntryHeader& now);

  std::map<int64_t, Producer> producers_;
  TransactionTable transactions_;
  size_t batches_ = 0;  ///< of all of them
  int64_t swept_ms_ = 0;
};

}  // namespace strandlog::store
