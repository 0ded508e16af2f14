// ReplayRun: carries out a plan, saves the position, and keeps the receipt.
#pragma once

#include <deque>

#include "client/replay/pace.h"
#include "client/replay/record_copier.h"
#include "client/runtime/runtime.h"

namespace strandlog::client {

/// Invariant: a saved position passes only records that have arrived, that the filter or the name's
/// first timestamp excludes, or that are unreadable and that the spec gives up.
class ReplayRun {
 public:
  ReplayRun(const ReadContext& context, Runtime& runtime, const ReplaySpec& spec,
            ReplayPlanner& planner, ReplayListener& listener, ReplayReceipt& receipt,
            bool is_rehearsal);

  /// Call it once. Gaps are no error.
  Result<void> run();

 private:
  struct Progress {
    int64_t next = 0;
    uint64_t records = 0;    ///< that the current range had
    bool has_moved = false;  ///< since the last checkpoint
    bool has_given = false;
    bool is_stopped = false;  ///< at a record that is too late, which the position must not pass
  };
  /// The position after the first `given` records, as far as it has moved.
  struct Checkpoint {
    uint64_t given = 0;
    Offsets offsets;
  };

  Result<void> begin();
  Result<void> read_all();
  Result<std::unique_ptr<RangeSource>> open_source(const std::vector<ReplayRange>& ranges);
  Result<void> read(const std::vector<ReplayRange>& ranges);
  Result<std::vector<ReplayRange>> extended(std::vector<ReplayRange> ranges) const;
  void take_gap(RangeSource& reader, size_t index, const ReplayRange& range,
                const ConsumerEvent& event);
  Result<void> take(RangeSource& reader, size_t range, ConsumedRecord& record);
  Result<void> deliver(size_t range, ConsumedRecord& record, int64_t records);
  bool copies_whole_batches() const;
  Result<void> wait_for_turn(const ConsumedRecord& record);
  void add_gap(ReplayGap gap);
  bool has_enough() const { return spec_.limit && receipt_.matched >= *spec_.limit; }

  void pass(size_t range, int64_t next);
  Offsets take_moved();
  Result<void> save_if_due();
  Result<void> save();
  Result<void> write_position(const Offsets& offsets);
  Result<Offsets> confirm(bool is_last);
  Result<void> finish();
  /// Calls it again for as long as its error may pass.
  Result<void> with_patience(const std::function<Result<void>()>& call);

  const ReadContext& context_;
  Runtime& runtime_;
  const ReplaySpec& spec_;
  ReplayPlanner& planner_;
  ReplayListener& listener_;
  ReplayReceipt& receipt_;
  const bool is_rehearsal_;
  const bool is_transactional_;
  const bool saves_position_;
  Pace pace_;
  TimeWindow window_;
  std::optional<RecordCopier> copier_;
  std::optional<PositionWriter> writer_;  ///< for a name, unless transactions save its position
  std::vector<Progress> progress_;        ///< of each range of the plan
  std::vector<size_t> moved_;
  size_t max_moved_ = SIZE_MAX;  ///< that one transaction can commit
  std::deque<Checkpoint> checkpoints_;
  uint64_t given_ = 0;
  uint64_t unsaved_bytes_ = 0, max_unsaved_bytes_ = 4u << 20;  ///< of a transaction
  Time next_save_;
  bool may_save_ = false;  ///< false before the position is loaded, and after a failure to save it
};

}  // namespace strandlog::client
