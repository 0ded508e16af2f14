// PartBuilder: packs the records that survive compaction into entries.
#pragma once

#include <deque>

#include "base/record_batch.h"
#include "store/compacted_prefix.h"

namespace strandlog::broker {

/// The body of one entry of kind kCompacted. Its index is not known yet.
struct BuiltPart {
  store::CompactedPrefix::Part part;
  std::vector<uint8_t> batch;
};

/// Records of many batches share one new batch, without a producer. The batches cover every offset
/// from the start to finish(), with holes where records are gone.
class PartBuilder {
 public:
  /// What a record has from the entry that held it.
  struct Origin {
    Codec codec = Codec::kNone;
    int64_t appended_ms = 0;
    int64_t tombstones_ms = 0;
  };

  /// A part expires as a whole, so its append times stay within one period of `period_ms`.
  PartBuilder(Offset start, uint64_t part_bytes, int64_t period_ms, uint64_t max_bytes)
      : begin_(start),
        next_(start),
        part_bytes_(part_bytes),
        period_ms_(period_ms),
        max_bytes_(max_bytes) {}

  /// Begins another range of offsets. Only after finish().
  void restart(Offset start, int64_t period_ms);
  /// Offsets must rise.
  Result<void> add(const RecordView& record, const Origin& origin);
  /// Covers the remaining offsets.
  Result<void> finish(Offset end, int64_t appended_ms);
  std::deque<BuiltPart>& built() { return built_; }

 private:
  bool fits(const RecordView& record, const Origin& origin) const;
  Result<void> skip_to(Offset offset);
  Result<void> flush();

  Offset begin_, next_;  ///< the offsets of the part being built
  uint64_t part_bytes_;
  int64_t period_ms_;
  uint64_t max_bytes_;  ///< of a part with one large record
  BatchBuilder batch_;
  Origin origin_;
  int64_t max_timestamp_ms_ = 0;
  std::deque<BuiltPart> built_;
};

}  // namespace strandlog::broker
