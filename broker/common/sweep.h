// Sweep: periodic work on all replicas, a limited number at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/env.h"

namespace strandlog::broker {

/// Visits the entries of an ordered map in passes. A pass over a small map takes one step. A pass
/// over a large map takes longer than its period, so the cost per second has a limit.
template <class Key>
class Sweep {
 public:
  static constexpr size_t kStepEntries = 256;
  static constexpr int64_t kStepMs = 200;
  /// How long a pass takes if nothing delays its steps.
  static constexpr int64_t pass_ms(size_t entries) {
    return static_cast<int64_t>(entries / kStepEntries) * kStepMs;
  }

  /// The period for entries that need no attention: 80 of them are visited per second.
  static constexpr int64_t idle_period_ms(size_t entries) { return 16 * pass_ms(entries); }

  /// Starts a pass if none is running and the last one started at least `period_ms` ago.
  bool start(Time now, int64_t period_ms) {
    if (next_ || now < next_pass_) return false;
    next_ = Key{};
    next_pass_ = now.plus_ms(period_ms);
    next_step_ = now;
    return true;
  }
  /// The next start() need not wait for the period.
  void hurry() { next_pass_ = {}; }

  /// Takes the next step if it is due. `visit` must not erase entries. True if the pass has ended.
  template <class Map, class Visit>
  bool step(Time now, const Map& map, const Visit& visit) {
    if (!next_ || now < next_step_) return false;
    next_step_ = now.plus_ms(kStepMs);
    auto at = map.lower_bound(*next_);
    for (size_t left = kStepEntries; left > 0 && at != map.end(); --left, ++at) {
      visit(at->first, at->second);
    }
    next_ = at == map.end() ? std::nullopt : std::optional<Key>(at->first);
    return !next_;
  }

 private:
  std::optional<Key> next_;  ///< none between passes
  Time next_pass_;
  Time next_step_;
};

}  // namespace strandlog::broker
