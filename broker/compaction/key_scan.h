// KeyScan: the first phase of a compaction pass, which finds the superseded records. No I/O.
#pragma once

#include <bitset>
#include <functional>
#include <map>

#include "base/record_batch.h"
#include "base/security/crypto.h"
#include "broker/common/config.h"
#include "broker/common/topic_settings.h"
#include "broker/compaction/key_map.h"
#include "broker/compaction/log_scan.h"
#include "broker/compaction/schedule.h"

namespace strandlog::broker {

/// What a pass needs to know. Everything up to `last` is committed, and its transactions are
/// decided.
struct PassInput {
  GroupId group;
  store::LogStart start;
  store::SharedPrefix prefix;
  Index last;
  Offset end;  ///< records below it may supersede others; at most the offset after entry `last`
  /// The last stable offset when the pass began. The record just below it is never removed.
  Offset stable_end = {};
  /// `last` and `end` are those of the prefix's unfinished pass.
  bool continues = false;
  /// The pass reaches at least this entry, even if the records before it are too young to compact.
  Index min_last;
  std::vector<store::TransactionTable::Transaction> aborted;
  CompactionRule rule;
  int64_t now_ms = 0;
  CleanerConfig config;
  uint64_t max_unpacked_bytes = 0;
  uint64_t max_part_bytes = kLargeBatchBytes;
};

/// It reads the dirty records, once for each range of the KeyMap, and marks the superseded ones in
/// a bitmap. The clean parts are read only for the ranges before the last: the map of the last
/// range stays, so that the steps can look their keys up.
class KeyScan : public LogScan {
 public:
  explicit KeyScan(PassInput input);

  store::ReadRequest wanted() const override;
  void take(const store::ReadResult& result) override;
  void skip_lost(Index first, Offset next) override;
  bool would_drop_records(Offset next) const override {
    return phase_ != Phase::kLog || next > floor_;
  }
  /// Ends the pass before the unreadable entry `first`. False if the pass must reach that far.
  bool stop_before(Index first);
  bool is_done() const override { return phase_ == Phase::kDone; }

  // ---- once it is done
  /// With `last` and `end` lowered to what min.compaction.lag.ms and the memory allow.
  const PassInput& input() const { return input_; }
  store::CompactedPrefix::Pass pass() const { return {input_.last, input_.end}; }
  /// The records below it are expired or deleted.
  Offset floor() const { return floor_; }
  /// As far as their age has raised floor(); 0 if it has not.
  Offset aged_to() const { return aged_to_; }
  /// It has left records for another pass, to stay within its memory.
  bool is_partial() const { return is_partial_; }
  /// An estimate of what the pass writes.
  uint64_t live_bytes() const { return live_bytes_; }

  /// Calls `visit` for each record of a log entry, or of a part that the pass has not rewritten,
  /// unless its transaction was aborted. False for a batch that no consumer can decode either.
  Result<bool> visit(const EntryView& entry, const store::CompactedPrefix::Part* part,
                     const std::function<bool(const RecordView&, bool is_superseded)>& visit);

 private:
  enum class Phase { kDirtyParts, kLog, kCleanParts, kDone };
  static constexpr uint64_t kChunkPositions = 32'768;
  /// Dirty records that follow each other, with the bytes of their entries.
  struct Span {
    uint64_t first = 0, end = 0, bytes = 0;
  };

  Result<void> take_entry(const EntryView& entry);
  bool must_stop_before(int64_t appended_ms, uint64_t end_position);
  void count_dirty(uint64_t position, uint64_t records, uint64_t bytes);
  Result<bool> for_each_record(const EntryView& entry, const store::CompactedPrefix::Part* part,
                               const std::function<bool(const RecordView&, uint64_t)>& visit);
  bool is_aborted(const EntryView& entry) const;
  bool is_expired(int64_t appended_ms, Offset end) const;
  /// Moves on to the next thing to read.
  void advance();
  bool find_dirty_part();
  bool find_clean_part();
  bool is_rewritten(size_t part) const {
    return input_.continues && input_.prefix->parts[part].index > input_.last;
  }
  void estimate_live_bytes();

  KeyHash hash_of(ByteView key);
  // The records of the prefix have the first positions. Those of the log follow, by offset.
  uint64_t position_of(Offset offset) const {
    return positions_.back() + offset.value - input_.start.offset.value;
  }
  void look_up_hashed();
  void supersede(uint64_t position);
  bool is_marked(uint64_t position) const;

  PassInput input_;
  std::vector<uint64_t> positions_;  ///< of each part's first record, and of the log's
  /// The first offset of each aborted transaction, by its producer and the offset of its marker.
  std::map<std::pair<int64_t, Offset>, Offset> aborted_;
  Offset floor_, aged_to_;
  size_t first_kept_ = 0;   ///< the first part above floor_
  size_t first_dirty_ = 0;  ///< the first part whose keys go into the map

  Phase phase_ = Phase::kDirtyParts;
  size_t part_ = 0;  ///< the next to read in the prefix
  Offset offset_;    ///< the next to read in the log
  bool is_first_range_ = true;
  bool is_partial_ = false;

  std::vector<std::pair<KeyHash, uint64_t>> hashed_;  ///< with positions, until they are looked up
  std::optional<KeyMap> keys_;
  std::map<uint64_t, std::bitset<kChunkPositions>> superseded_;
  std::vector<Span> spans_;
  uint64_t dirty_records_ = 0;
  uint64_t live_bytes_ = 0;
  security::Sha256 sha256_;
  std::vector<uint8_t> scratch_;
};

}  // namespace strandlog::broker
