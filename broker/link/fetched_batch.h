// FetchedBatch: a batch of either side of a link, as a reader of committed records sees it. Pure.
#pragma once

#include "base/record_batch.h"
#include "wire/kafka/messages.h"

namespace strandlog::broker {

/// A source's offsets must stay below this. A gap up to here takes about 20 MiB.
constexpr Offset kMaxSourceOffset{uint64_t{1} << 48};

/// Whether a log that continues at `to` has probably jumped over `from`, instead of deleting it.
/// The gap of a forced recovery ends at a round offset, and the jump of a restore is very long.
bool looks_like_jump(Offset from, Offset to);

struct FetchedBatch {
  enum class Content : uint8_t {
    kRecords,
    kHidden,  ///< a transaction marker, or aborted records
    kEmpty,
  };

  BatchHeader header;
  Bytes bytes;
  Content content = Content::kRecords;
  std::optional<int64_t> appended_ms = {};  ///< at the source, if that tells

  Offset begin() const { return header.base_offset; }
  Offset end() const { return begin().plus(static_cast<uint64_t>(header.last_offset_delta) + 1); }
  Result<void> visit(const std::function<void(const RecordView&)>& on_record) const;
};

/// The whole batches of a response that end after `from`, up to the first one that is not valid.
/// kCorruptBatch, kUnsupported or kTooLarge if there is none before that one.
Result<std::vector<FetchedBatch>> fetched_batches(const kafka::FetchResponse::Partition& fetched,
                                                  Offset from);

bool has_whole_batch(const kafka::Records& records);

/// Of the key, value and headers. It is never stored.
uint64_t record_digest(const RecordView& record);

/// What a log has at one offset.
struct OffsetContent {
  enum class Kind : uint8_t {
    kUnknown,  ///< deleted, or removed by compaction
    kSkipped,  ///< inside the jump of a restore, a failover or a forced recovery
    kHidden,
    kRecord,
  };
  enum class Match : uint8_t { kEqual, kDifferent, kUnknown };

  Kind kind = Kind::kUnknown;
  /// Of the record, or the timestamp of a hidden or an empty batch that ends here.
  std::optional<uint64_t> digest = {};
  int64_t timestamp_ms = 0;  ///< of the record
  bool may_be_hole = false;  ///< it is kSkipped, but compaction could have left the same

  /// `batch` is the first one that ends after the offset.
  static Result<OffsetContent> at(Offset offset, const FetchedBatch& batch);
  /// Compaction can leave holes that look like a jump, and Redpanda's can shift timestamps.
  Match match(const OffsetContent& at_source, bool is_compacted) const;
};

}  // namespace strandlog::broker
