// RestorePace: how fast replicas that are being made anew are sent what they lack.
#pragma once

#include <cstdint>

#include "base/env.h"
#include "broker/common/config.h"

namespace strandlog::broker {

/// As fast as they take it while no client writes. Else at a steady rate, and several times what
/// clients write besides: who is sent less than comes in is never done. One thread.
class RestorePace {
 public:
  explicit RestorePace(const BrokerConfig& config) : config_(config) {}

  /// Records were committed here; `bytes` of them in logs that this broker leads.
  void clients_wrote(Time now, uint64_t bytes);
  /// So much left for a replica that is being made anew.
  void sent(Time now, uint64_t bytes);
  /// From then on the next may leave.
  Time next() const { return next_; }
  /// In this second, or in the one before.
  bool do_clients_write(Time now) const;
  /// Many short appends disturb others less than one long one does.
  bool is_bounded(Time now) const { return rate(now) > 0; }

 private:
  struct Second {
    int64_t number = -2;
    uint64_t bytes = 0;
  };

  /// Bytes a second; 0: no bound.
  uint64_t rate(Time now) const;

  const BrokerConfig& config_;
  Second before_, last_;  ///< in which clients wrote
  Time next_;
};

}  // namespace strandlog::broker
