// Refusals: brokers that had no room for a newcomer, and how long nothing else is to come there.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "base/env.h"
#include "base/ids.h"

namespace strandlog::broker {

/// How long a log is, its newcomer finds out by copying it. So that no more than a fifth of the
/// time goes into copies that are given up, a pause is four times as long as the copy that was in
/// vain; six hours at most, for there may be room by then. Times are those of one clock.
class Refusals {
 public:
  /// These newcomers are on their way, and no others. To be called regularly.
  void look(Time now, const std::set<Uid>& newcomers);
  /// This one is given up.
  void add(Time now, Uid newcomer, BrokerId broker);
  /// Nothing else is to come there yet.
  bool holds(Time now, BrokerId broker) const;
  /// One was given up there less than `ms` ago.
  bool is_recent(Time now, BrokerId broker, int64_t ms) const;

 private:
  struct Refusal {
    Time at;
    int64_t pause_ms = 0;
  };
  std::map<Uid, Time> coming_;  ///< since when
  std::map<BrokerId, Refusal> refusals_;
};

}  // namespace strandlog::broker
