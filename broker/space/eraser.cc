#include "broker/space/eraser.h"

#include <utility>

#include "base/version.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kMeasureLoadMs = 2000;
constexpr uint64_t kIdleBytes = 256u << 10;  // in that time
// Deletions that follow each other share one erasure.
constexpr int64_t kIdleDelayMs = 15'000, kBusyDelayMs = int64_t{6} * 3'600'000;
constexpr int64_t kRetryRewriteMs = 3'600'000, kErasureOverdueMs = int64_t{6} * 3'600'000;
// In one tick. The first takes a journal of the default size in 13 seconds.
constexpr uint64_t kIdleStepBytes = 1u << 20, kBusyStepBytes = 64u << 10;
}  // namespace

void Eraser::measure_load() {
  next_measure_ = turn_.now.plus_ms(kMeasureLoadMs);
  const store::Store::Figures figures = store_.figures();
  const uint64_t bytes = figures.round_bytes + figures.direct_bytes;
  is_idle_ = bytes - std::exchange(written_bytes_, bytes) < kIdleBytes;
}

void Eraser::tick() {
  if (turn_.now >= next_measure_) measure_load();
  if (!running_since_) begin();
  step_.bytes = is_idle_ ? kIdleStepBytes : kBusyStepBytes;
  if (running_since_ && !store_.erase(step_)) running_since_.reset();
  report_delays();
}

void Eraser::begin() {
  const store::Store::Unerased unerased = store_.unerased();
  step_.rewrites_segments = catalog_.feature_level() >= kLevelRewrittenSegments;
  step_.retries_segments = unerased.failed_segments > 0 && turn_.now >= next_retry_;
  if (!unerased.in_journal && !(unerased.in_segments && step_.rewrites_segments) &&
      !step_.retries_segments)
    return;
  if (!due_since_) due_since_ = turn_.now;
  if (turn_.now < due_since_->plus_ms(is_idle_ ? kIdleDelayMs : kBusyDelayMs)) return;
  if (step_.retries_segments) next_retry_ = turn_.now.plus_ms(kRetryRewriteMs);
  running_since_ = turn_.now;
  due_since_.reset();
}

void Eraser::report_delays() {
  if (store_.unerased().failed_segments == 0) {
    failing_since_.reset();
  } else if (!failing_since_) {
    failing_since_ = turn_.now;
  }
  for (const std::optional<Time>& since : {running_since_, failing_since_}) {
    if (since && turn_.now >= since->plus_ms(kErasureOverdueMs))
      conditions_.raise(condition_kind("erasure-overdue"),
                        "has not been able to remove deleted records from its files for 6 hours");
  }
}

}  // namespace strandlog::broker
