// OffsetGaps: the offsets that restores and forced recoveries have skipped ahead of a queue.
#pragma once

#include "broker/queue/queue_context.h"

namespace strandlog::broker {

/// A queue counts its unread offsets as waiting jobs. Each such gap has at least kLossMarkerOffsets
/// of them, so the partition is asked for its records only when the backlog seems that large.
class OffsetGaps {
 public:
  OffsetGaps(QueueContext& context, const store::ReplicaSpec& spec)
      : context_(context), spec_(spec) {}

  /// The queue has not read the offsets from `from` to `end`.
  void advance(Offset from, Offset end) {
    if (call_ && *call_) {
      const auto item = only_item<wire::CountRecordsAnswer>(**std::exchange(call_, {}));
      if (!item.error) counted_ = {asked_from_, item.end, item.records};
      next_call_ = context_.turn.now.plus_ms(item.error ? kRetryMs : 0);
    }
    const auto is_near = [](Offset a, Offset b) { return b < a.plus(kLossMarkerOffsets); };
    if (is_near(from, end)) {
      offsets_ = 0;
    } else if (counted_.from <= from && is_near(counted_.from, from) &&
               is_near(counted_.end, end)) {
      offsets_ = counted_.end.value - counted_.from.value - counted_.records;
    } else {
      offsets_.reset();
      if (call_ || context_.turn.now < next_call_) return;
      asked_from_ = from;
      call_ = context_.call(
          spec_.uid, {{}, wire::CountRecordsRequest{{{{spec_.topic, spec_.partition}, from}}}});
    }
  }

  /// Nothing while they are being counted.
  std::optional<uint64_t> offsets() const { return offsets_; }

 private:
  static constexpr int64_t kRetryMs = 1000;
  struct Count {
    Offset from, end;
    uint64_t records = 0;
  };

  QueueContext& context_;
  const store::ReplicaSpec& spec_;
  PendingCall call_;
  Time next_call_;
  Offset asked_from_;
  Count counted_;
  std::optional<uint64_t> offsets_ = 0;
};

}  // namespace strandlog::broker
