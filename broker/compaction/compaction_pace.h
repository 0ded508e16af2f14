// CompactionPace: when compaction may start its next read or write.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/common/config.h"

namespace strandlog::broker {

/// With a configured rate, it charges for bytes. Otherwise it charges for time, because no one rate
/// suits both a cloud volume and a local SSD: while clients write, a pass takes half of the disk's
/// time.
class CompactionPace {
 public:
  explicit CompactionPace(const CleanerConfig& config) : config_(config) {}

  Time resume_at() const { return resume_at_; }
  void pause_until(Time time) { resume_at_ = std::max(resume_at_, time); }

  void on_bytes(Time now, uint64_t bytes) {
    if (config_.bytes_per_second > 0)
      charge(now, static_cast<int64_t>(bytes) * 1'000'000 / config_.bytes_per_second);
  }
  /// The pass waits for a read or a commit. Its worker has a low priority, and needs no rest.
  void on_work_begun(Time now) { working_since_ = working_since_.value_or(now); }
  void on_work_done(Time now, bool do_clients_write) {
    const std::optional<Time> began = std::exchange(working_since_, std::nullopt);
    if (began && do_clients_write && config_.bytes_per_second == CleanerConfig::kAdaptiveRate)
      charge(*began, 2 * std::min(now.us - began->us, kLongestWorkUs));
  }

 private:
  static constexpr int64_t kBurstMs = 10;
  /// A longer wait was for an outage, and not for work.
  static constexpr int64_t kLongestWorkUs = 1'000'000;

  void charge(Time from, int64_t us) {
    pause_until(from.plus_ms(-kBurstMs));
    resume_at_.us += us;
  }

  const CleanerConfig& config_;
  Time resume_at_;
  std::optional<Time> working_since_;
};

}  // namespace strandlog::broker
