#include "broker/space/journal_eraser.h"

#include <utility>

namespace strandlog::broker {
namespace {
constexpr int64_t kMeasureLoadMs = 2000;
constexpr uint64_t kIdleBytes = 256u << 10;  // in that time
// Deletions that follow each other share one erasure.
constexpr int64_t kIdleDelayMs = 15'000, kBusyDelayMs = int64_t{6} * 3'600'000;
constexpr int64_t kErasureOverdueMs = int64_t{6} * 3'600'000;
// In one tick. The first takes a journal of the default size in 26 seconds.
constexpr uint64_t kIdleStepBytes = 1u << 20, kBusyStepBytes = 64u << 10;
}  // namespace

void JournalEraser::measure_load() {
  next_measure_ = turn_.now.plus_ms(kMeasureLoadMs);
  const store::Store::Figures figures = store_.figures();
  const uint64_t bytes = figures.round_bytes + figures.direct_bytes;
  is_idle_ = bytes - std::exchange(written_bytes_, bytes) < kIdleBytes;
}

void JournalEraser::tick() {
  if (turn_.now >= next_measure_) measure_load();
  if (!running_since_) {
    if (!store_.has_deleted_records()) return;
    if (!due_since_) due_since_ = turn_.now;
    if (turn_.now < due_since_->plus_ms(is_idle_ ? kIdleDelayMs : kBusyDelayMs)) return;
    running_since_ = turn_.now;
    due_since_.reset();
  }
  if (turn_.now >= running_since_->plus_ms(kErasureOverdueMs))
    conditions_.raise(condition_kind("erasure-overdue"),
                      "has not been able to overwrite deleted records in its journal for 6 hours");
  if (!store_.erase_journal(is_idle_ ? kIdleStepBytes : kBusyStepBytes)) running_since_.reset();
}

}  // namespace strandlog::broker
