#include "broker/compaction/part_builder.h"

#include <algorithm>

#include "base/entry.h"

namespace strandlog::broker {
namespace {
constexpr uint64_t kMaxPartOffsets = uint64_t{1} << 30;

bool is_tombstone(const RecordView& record) { return record.key && !record.value; }
}  // namespace

void PartBuilder::restart(Offset start, int64_t period_ms) {
  begin_ = next_ = start;
  period_ms_ = period_ms;
}

bool PartBuilder::fits(const RecordView& record, const Origin& origin) const {
  const bool mixes_tombstones = is_tombstone(record) && origin_.tombstones_ms != 0 &&
                                origin_.tombstones_ms != origin.tombstones_ms;
  return batch_.estimated_bytes_with(record) <= part_bytes_ && !mixes_tombstones &&
         origin.appended_ms / period_ms_ == origin_.appended_ms / period_ms_;
}

Result<void> PartBuilder::add(const RecordView& record, const Origin& origin) {
  if (!batch_.empty() && !fits(record, origin)) TRY(flush());
  origin_.appended_ms = origin.appended_ms;
  TRY(skip_to(record.offset));
  if (origin.codec != Codec::kNone) origin_.codec = origin.codec;
  if (is_tombstone(record)) origin_.tombstones_ms = origin.tombstones_ms;
  max_timestamp_ms_ = std::max(max_timestamp_ms_, record.timestamp_ms);
  next_ = next_.plus(1);
  return batch_.add(record);
}

Result<void> PartBuilder::skip_to(Offset offset) {
  while (next_ < offset) {
    if (next_ >= begin_.plus(kMaxPartOffsets)) TRY(flush());
    const Offset end = std::min(offset, begin_.plus(kMaxPartOffsets));
    batch_.skip(static_cast<int32_t>(end.value - next_.value));
    next_ = end;
  }
  return {};
}

Result<void> PartBuilder::finish(Offset end, int64_t appended_ms) {
  if (batch_.empty()) origin_.appended_ms = appended_ms;
  TRY(skip_to(end));
  return next_ > begin_ ? flush() : Result<void>();
}

Result<void> PartBuilder::flush() {
  BuiltPart built;
  if (batch_.empty()) {
    built.batch = empty_batch(begin_, static_cast<int32_t>(next_.value - begin_.value));
  } else {
    ASSIGN(built.batch, batch_.build(origin_.codec));
    // The producer may have compressed a huge record better than its codec's defaults do.
    if (built.batch.size() > max_bytes_) {
      ASSIGN(built.batch, batch_.build(Codec::kZstd));
    }
    if (built.batch.size() > max_bytes_)
      return Error{Code::kTooLarge, "the record below offset " + std::to_string(next_.value) +
                                        " does not compress to " +
                                        std::to_string(max_bytes_ >> 20) +
                                        " MiB: replace or delete its key"};
    set_base_offset(built.batch, begin_);
  }
  built.part = {{},
                next_,
                static_cast<uint32_t>(kEntryHeaderBytes + built.batch.size()),
                static_cast<uint32_t>(batch_.record_count()),
                origin_.appended_ms,
                max_timestamp_ms_,
                origin_.tombstones_ms};
  built_.push_back(std::move(built));
  batch_.clear();
  begin_ = next_;
  origin_ = {.appended_ms = origin_.appended_ms};
  max_timestamp_ms_ = 0;
  return {};
}

}  // namespace strandlog::broker
