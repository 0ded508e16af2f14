#include "broker/space/eraser.h"

#include <utility>

#include "base/version.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kMeasureLoadMs = 2000;
constexpr uint64_t kIdleBytes = 256u << 10;  // in that time
// A long step delays the group commit that meets it, so it is only for a few small ones.
constexpr uint64_t kSilentBytes = 32U << 10;
// Deletions that follow each other share one erasure.
constexpr int64_t kIdleDelayMs = 15'000, kBusyDelayMs = int64_t{6} * 3'600'000;
// Nobody knows how long the previous process has waited.
constexpr int64_t kFirstBusyDelayMs = 300'000;
constexpr int64_t kRetryRewriteMs = 3'600'000;
constexpr int64_t kErasureOverdueMs = int64_t{24} * 3'600'000 - kBusyDelayMs;
// In one tick. The first takes a journal of the default size in 13 seconds.
constexpr uint64_t kLongStepBytes = 1u << 20, kShortStepBytes = 128u << 10;
}  // namespace

void Eraser::measure_load() {
  next_measure_ = turn_.now.plus_ms(kMeasureLoadMs);
  const store::Store::Figures figures = store_.figures();
  const uint64_t bytes = figures.round_bytes + figures.direct_bytes;
  const uint64_t recent = bytes - std::exchange(written_bytes_, bytes);
  is_idle_ = recent < kIdleBytes;
  step_bytes_ = recent < kSilentBytes ? kLongStepBytes : kShortStepBytes;
}

bool Eraser::is_running(Job& job, bool is_due) const {
  if (job.running_since || !is_due) return job.running_since.has_value();
  const Time due = job.due_since.value_or(turn_.now);
  const int64_t busy_delay_ms = job.has_run ? kBusyDelayMs : kFirstBusyDelayMs;
  job.due_since = due;
  if (turn_.now >= due.plus_ms(is_idle_ ? kIdleDelayMs : busy_delay_ms))
    job = {{}, turn_.now, true};
  return job.running_since.has_value();
}

void Eraser::tick() {
  if (turn_.now >= next_measure_) measure_load();
  const store::Store::Unerased unerased = store_.unerased();
  if (is_running(journal_, unerased.in_journal) && !store_.erase_journal(step_bytes_))
    journal_.running_since.reset();
  if (catalog_.feature_level() >= kLevelRewrittenSegments) rewrite_segments(unerased);
  for (const auto& since : {journal_.running_since, segments_.running_since, failing_since_}) {
    if (since && turn_.now >= since->plus_ms(kErasureOverdueMs))
      conditions_.raise(condition_kind("erasure-overdue"),
                        "has been trying to remove deleted records from its files for 18 hours");
  }
}

// Retention also cuts inside the segments of followers. Its next trim takes the rest.
void Eraser::rewrite_segments(const store::Store::Unerased& unerased) {
  const bool has_failed = unerased.failed_segments > 0;
  failing_since_ = has_failed ? std::optional(failing_since_.value_or(turn_.now)) : std::nullopt;
  const bool retries = has_failed && turn_.now >= next_retry_;
  if (!is_running(segments_, unerased.in_segments || retries)) return;
  const auto is_needed = [this](const store::ReplicaState& log, Offset from) {
    const auto replica = replicas_.all().find(log.spec.uid);
    return log.prefix != nullptr ||
           (replica != replicas_.all().end() && replica->second.deleted_below > from);
  };
  if (store_.rewrite_segments({step_bytes_, is_needed, retries})) return;
  segments_.running_since.reset();
  if (retries) next_retry_ = turn_.now.plus_ms(kRetryRewriteMs);
}

}  // namespace strandlog::broker
