// Cleaner: one step of a compaction pass, without I/O.
#pragma once

#include <memory>

#include "broker/compaction/key_scan.h"
#include "broker/compaction/part_builder.h"

namespace strandlog::broker {

/// The log when the step begins.
struct StepInput {
  store::LogStart start;
  store::SharedPrefix prefix;
  Index min_last;  ///< the new log start lies here or later; at most the pass's last entry
  int64_t now_ms = 0;          ///< Turn::expiry_ms()
  int64_t append_ms = now_ms;  ///< Turn::append_ms()
};

/// A step replaces the first entries of the log, which may be data and parts. It builds new parts
/// from their live records, and the list in which these replace the old ones.
///
/// It builds all parts before it gives out the first, so that nothing is written in vain. If they
/// exceed its memory, it keeps only their sizes, and builds them again.
class Cleaner : public LogScan {
 public:
  using Part = store::CompactedPrefix::Part;

  Cleaner(std::shared_ptr<KeyScan> keys, StepInput input);

  store::ReadRequest wanted() const override;
  void take(const store::ReadResult& result) override;
  void skip_lost(Index first, Offset next) override;
  bool would_drop_records(Offset /*next*/) const override { return phase_ != Phase::kFindEnd; }
  bool is_done() const override { return phase_ == Phase::kDone; }

  /// It has built every part once.
  bool is_planned() const { return is_planned_; }

  // ---- once it is planned
  const store::LogStart& old_start() const { return input_.start; }
  const store::LogStart& new_start() const { return new_start_; }
  bool is_last_step() const { return new_start_.index == keys_->input().last; }
  /// The parts that it will give out, without their indexes.
  const std::vector<Part>& planned() const { return planned_; }
  /// The owner takes the parts from here, and reads for it until it is done.
  std::deque<BuiltPart>& built() { return builder_.built(); }
  /// The list for the trim entry, with the parts as they were written. Null without parts.
  store::SharedPrefix new_prefix(const std::vector<Part>& written, int64_t now_ms) const;
  uint64_t removed_records() const { return removed_records_; }
  /// Batches that no consumer can decode either. They are not copied.
  uint64_t undecodable_batches() const { return undecodable_batches_; }

 private:
  enum class Phase { kFindEnd, kCopyParts, kCopyLog, kDone };

  Result<void> take_entry(const EntryView& entry, bool may_hold);
  void consider_as_end(const EntryView& entry, bool may_hold);
  void choose_parts();
  void begin_copy();
  /// Copies what it holds, and stops at the next thing to read.
  Result<void> advance();
  const EntryView* find_held() const;
  Result<void> cover(Offset begin, Offset end, int64_t appended_ms);
  Result<void> copy(const EntryView& entry, const Part* part);
  /// Notes the parts that were built since the last call.
  void add_to_plan();
  void finish_pass(store::CompactedPrefix& prefix, int64_t now_ms) const;

  std::shared_ptr<KeyScan> keys_;
  StepInput input_;
  uint64_t step_bytes_;
  uint64_t hold_bytes_;
  size_t first_kept_ = 0;  ///< the first part of the old prefix that has not expired

  Phase phase_ = Phase::kFindEnd;
  store::ReadFrom scan_from_;
  uint64_t scanned_bytes_ = 0;
  /// The first entries of the step without a gap, so that they need no second read.
  std::vector<EntryView> held_;
  std::vector<Bytes> held_pieces_;
  store::LogStart new_start_;

  std::vector<size_t> rewritten_;  ///< numbers of old parts, rising
  size_t next_part_ = 0;           ///< in rewritten_
  Offset offset_;                  ///< the next to copy from the log
  Offset covered_;                 ///< the end of what the builder is to cover
  int64_t covered_ms_ = 0;
  PartBuilder builder_;

  std::vector<Part> planned_;
  uint64_t planned_bytes_ = 0;
  bool is_planned_ = false;
  uint64_t removed_records_ = 0, undecodable_batches_ = 0;
};

}  // namespace strandlog::broker
