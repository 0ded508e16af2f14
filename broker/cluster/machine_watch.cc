#include "broker/cluster/machine_watch.h"

#include <cstdlib>
#include <utility>

#include "base/mark.h"
#include "base/mutant.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kSkewLastsMs = 1000;
constexpr int64_t kFullForMs = 5000;
constexpr int64_t kShowStallMs = 20'000;
}  // namespace

// A replica may be elected again while the disk is stalled. ClusterServices makes it step down.
void MachineWatch::watch_disk() {
  patience_.begin_turn(turn_.now);
  patience_.look(turn_.now, store_.disk_lanes());
  bool over = patience_.is_over(turn_.now) && !is_mutant(Mutant::kStuckDiskKeepsLeading);
  bool news = over && !stalled_;
  stalled_ = over;
  if (over) stall_shown_until_ = turn_.now.plus_ms(kShowStallMs);
  if (turn_.now >= stall_shown_until_) recent_stalls_ = 0;
  if (!news) return;
  ++recent_stalls_;
  replicas_.step_down_all();
  mark<"broker: a stalled disk gives up leaderships">();
  ++metrics_.counters[counter_name("disk_stalls_total")];
  reporter_.tell(events::kDiskStalled, {kv("limit_ms", config_.disk_stall_ms)});
}

// When all clocks are set at once, each looks wrong until the others' heartbeats arrive.
void MachineWatch::watch_clock() {
  const int64_t skew_ms = turn_.clock.skew_ms();
  if (skew_ms == 0) skewed_since_.reset();
  if (skew_ms != 0 && !skewed_since_) skewed_since_ = turn_.now;
  const bool is_skewed = skewed_since_ && turn_.now >= skewed_since_->plus_ms(kSkewLastsMs);
  metrics_.counters[counter_name("clock_skew_ms")] =
      is_skewed ? static_cast<uint64_t>(std::abs(skew_ms)) : 0;
  if (std::exchange(is_skew_reported_, is_skewed) == is_skewed) return;
  if (!is_skewed) return reporter_.tell(events::kClockInSync, {});
  reporter_.tell(events::kClockSkew,
                 {kv("ahead_ms", skew_ms), kv("limit_ms", config_.max_clock_skew_ms)});
}

// Near the bound it comes and goes with every file of the journal.
void MachineWatch::watch_space(bool is_near_budget) {
  const bool is_full = store_.figures().disk_full != 0;
  if (is_full) full_until_ = turn_.now.plus_ms(kFullForMs);
  const bool news = is_full && !full_;
  const bool was_full = std::exchange(full_, turn_.now < full_until_);
  if (was_full && !full_) {
    reporter_.tell(events::kDiskHasRoom, {kv("free_bytes", store_.figures().free_bytes)});
  }
  health_.hear_of_space(self_.address.broker, full_, is_near_budget);
  if (!news) return;
  peers_.speak_now();
  policy_.on_disk_full();
  mark<"broker: a full disk gives up leaderships">();
  reporter_.tell(events::kDiskFull, {kv("free_bytes", store_.figures().free_bytes)});
}

}  // namespace strandlog::broker
