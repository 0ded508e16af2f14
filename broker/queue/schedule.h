// Schedule: which of a queue's jobs are parked until they are due. Pure.
#pragma once

#include <compare>
#include <map>
#include <set>
#include <vector>

#include "base/ids.h"

namespace strandlog::broker {

struct DuePosition {
  int64_t ms = 0;
  Offset offset = {};
  auto operator<=>(const DuePosition&) const = default;  // NOLINT(modernize-use-nullptr)
};

/// A set of offsets, as a sparse bitmap that notes its changes.
class OffsetSet {
 public:
  static constexpr uint64_t kWordBits = 64;
  /// Bit 0 is offset `number` * kWordBits.
  struct Word {
    uint64_t number = 0, bits = 0;
    bool operator==(const Word&) const = default;
  };

  bool contains(Offset offset) const {
    return (bits_of(offset.value / kWordBits) & bit_of(offset)) != 0;
  }
  void insert(Offset offset) {
    put({offset.value / kWordBits, bits_of(offset.value / kWordBits) | bit_of(offset)});
  }
  void erase(Offset offset) {
    if (contains(offset))
      put({offset.value / kWordBits, bits_of(offset.value / kWordBits) & ~bit_of(offset)});
  }
  void erase_below(Offset end);
  /// Replaces the word with its number.
  void put(Word word);

  uint64_t count() const { return count_; }
  size_t word_count() const { return words_.size(); }
  std::vector<Word> words() const;
  std::vector<Word> changes() const;
  void forget_changes() { changed_.clear(); }

 private:
  static uint64_t bit_of(Offset offset) { return uint64_t{1} << offset.value % kWordBits; }
  uint64_t bits_of(uint64_t number) const;

  std::map<uint64_t, uint64_t> words_;
  std::set<uint64_t> changed_;
  uint64_t count_ = 0;
};

/// The part of a Schedule that has a fixed size.
struct ScheduleHead {
  /// An index is valid for one ID. It changes unless the schedule only moves forward. 0: the queue
  /// has never had one.
  uint64_t id = 0;
  uint64_t copy_of = 0;  ///< its ID at a link's source, until it changes here
  Offset begin = {}, end = {};
  /// Below it, only the jobs of the state's ParkedSpans can be parked.
  Offset spans_end = {};
  DuePosition released = {};
  /// The jobs that are due at its time are released in the order of their offsets, so that they
  /// share their reads. Those below its offset are released already.
  DuePosition sweep = {};
  uint64_t count = 0;  ///< an estimate after records were deleted
  /// Jobs from `ordered_from` on were parked behind the earlier ones of their keys.
  bool is_ordered = false;
  Offset ordered_from = {};
  uint64_t max_unpacked_bytes = 0;  ///< no leader has parked a job of a batch that needs more
  /// A job may wait behind one whose record was deleted, until the indexes are built again.
  bool has_lost_jobs = false;
  Offset compacted_to = {};  ///< as the leader last saw it
  bool operator==(const ScheduleHead&) const = default;

  bool is_empty() const { return begin >= end; }
  bool is_sweeping() const { return sweep.ms > released.ms; }
  bool has_released(DuePosition job) const {
    return job <= released || (job.ms <= sweep.ms && job.offset < sweep.offset);
  }
};

/// A job in [begin, end) is parked unless has_released() its not-before time and its offset. So the
/// state does not grow with the scheduled jobs. A job that waits for an earlier one of its key is
/// listed in `behind` instead: a rule could not find it once that record has been deleted.
struct Schedule : ScheduleHead {
  OffsetSet behind = {};
};

}  // namespace strandlog::broker
