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

// A replica may be elected again while the disk is stalled, and the other disks may recover first.
// So the decision to resign is repeated for as long as the stall lasts.
void MachineWatch::watch_disk() {
  patience_.begin_turn(turn_.now);
  patience_.look(turn_.now, store_.disk_lanes());
  bool over = patience_.is_over(turn_.now) && !is_mutant(Mutant::kStuckDiskKeepsLeading);
  bool news = over && !stalled_;
  stalled_ = over;
  if (over) stall_shown_until_ = turn_.now.plus_ms(kShowStallMs);
  if (turn_.now >= stall_shown_until_) recent_stalls_ = 0;
  if (news && recent_stalls_++ == 0) first_stall_ = turn_.now;
  if (over) last_stall_ = turn_.now;
  const bool is_slow = recent_stalls_ > 0;
  health_.disks().set(
      self_.address.broker,
      {static_cast<uint64_t>(patience_.wait_ms(turn_.now)), is_slow,
       is_slow ? static_cast<uint64_t>(last_stall_.us - first_stall_.us) / 1000 : 0});
  const bool are_all_slow = is_slow && !health_.disks().is_outlier(self_.address.broker);
  replicas_.expect_writes_of(are_all_slow ? health_.disks().report_of(self_.address.broker).wait_ms
                                          : 0);
  if (news || (over && turn_.now >= next_resignation_)) {
    next_resignation_ = turn_.now.plus_ms(config_.heartbeat_ms);
    for (const auto& [uid, replica] : replicas_.all()) policy_.resign_for_faster_disks(replica);
  }
  if (!news) return;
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
