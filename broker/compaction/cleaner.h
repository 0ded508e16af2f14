// Cleaner: one compaction pass over one partition, without I/O.
#pragma once

#include <bitset>
#include <map>

#include "base/security/crypto.h"
#include "broker/common/config.h"
#include "broker/common/topic_settings.h"
#include "broker/compaction/key_map.h"
#include "broker/compaction/part_builder.h"
#include "store/store.h"

namespace strandlog::broker {

/// What a pass needs to know. Everything up to `last` is committed, and its transactions are
/// decided.
struct CleanerInput {
  GroupId group;
  store::LogStart start;
  store::SharedPrefix prefix;
  Index last;
  Offset end;  ///< after entry `last`
  std::vector<store::TransactionTable::Transaction> aborted;
  Offset deleted_below;
  CleanupPolicy policy;
  int64_t retention_ms = -1;  ///< -1: records do not expire
  int64_t now_ms = 0;
  CleanerConfig config;
  uint64_t max_unpacked_bytes = 0;
};

/// A pass reads the old prefix and the log, and builds a new prefix from the latest record of each
/// key. It first marks the superseded records, in one scan per range of the KeyMap. Then it copies
/// the others. Its owner reads for it, and may call it from any one thread at a time.
class Cleaner {
 public:
  explicit Cleaner(CleanerInput input);

  /// The next read; its uid is not set. Only while the pass is neither done nor failed.
  store::ReadRequest wanted() const;
  /// The result of that read.
  void take(const store::ReadResult& result);
  /// No replica can read those entries. The pass goes on without their records.
  void skip_lost(Index first, Offset next);

  bool is_done() const { return phase_ == Phase::kDone; }
  const std::optional<Error>& error() const { return error_; }
  /// The owner takes the parts from here.
  std::deque<BuiltPart>& built() { return builder_.built(); }
  /// Once it is done: builds the same parts again. The owner can thus learn their size first.
  void copy_again();

  // Once it is done:
  /// The new log start. It is the old one if there was nothing to compact.
  const store::LogStart& new_start() const { return new_start_; }
  Offset prefix_start() const { return builder_.start(); }
  /// It has left records for another pass, to stay within its memory.
  bool is_partial() const { return is_partial_; }
  uint64_t removed_records() const { return removed_records_; }
  /// Batches that no consumer can decode either. They are not copied.
  uint64_t undecodable_batches() const { return undecodable_batches_; }

 private:
  enum class Phase { kMarkLog, kFindEnd, kMarkPrefix, kCopyPrefix, kCopyLog, kDone };
  static constexpr uint64_t kChunkPositions = 32'768;

  Result<void> take_entry(const EntryView& entry);
  Result<void> take_log_entry(const EntryView& entry);
  Result<void> take_part(const EntryView& entry);
  Result<std::vector<RecordView>> records_of(const EntryView& entry);
  bool must_stop_before(const EntryHeader& header);
  bool is_aborted(const EntryView& entry) const;
  bool is_expired(int64_t appended_ms) const;
  Result<void> copy(const RecordView& record, uint64_t position, const PartBuilder::Origin& origin);
  /// Enters the next phase that has something to read.
  Result<void> advance();
  Result<void> next_phase();
  void enter(Phase phase);
  void next_part();

  KeyHash hash_of(ByteView key);
  // The records of the prefix have the first positions. Those of the log follow, by offset.
  uint64_t position_of(Offset offset) const {
    return prefix_records_ + offset.value - input_.start.offset.value;
  }
  void supersede(uint64_t position);
  bool is_superseded(uint64_t position) const;

  CleanerInput input_;
  uint64_t prefix_records_ = 0;
  /// The first offset of each aborted transaction, by its producer and the offset of its marker.
  std::map<std::pair<int64_t, Offset>, Offset> aborted_;

  Phase phase_ = Phase::kMarkLog;
  Offset offset_;                  ///< the next to read in the log
  size_t part_ = 0;                ///< the next to read in the prefix
  uint64_t part_position_ = 0;     ///< of that part's first record
  std::optional<int64_t> end_ms_;  ///< the append time of entry `last`, once it has been read
  store::LogStart new_start_;
  bool is_partial_ = false;
  std::optional<Error> error_;

  std::optional<KeyMap> keys_;
  std::map<uint64_t, std::bitset<kChunkPositions>> superseded_;
  PartBuilder builder_;
  security::Sha256 sha256_;
  std::vector<uint8_t> scratch_;

  uint64_t log_records_ = 0;
  uint64_t removed_records_ = 0, undecodable_batches_ = 0;
};

/// Times are rounded to an eighth of the retention that they are compared with. That keeps the
/// number of parts, and of passes that only expire something, small.
inline int64_t period_of(int64_t retention_ms) {
  return retention_ms < 0 ? INT64_MAX : std::max<int64_t>(retention_ms / 8, 1);
}

}  // namespace strandlog::broker
