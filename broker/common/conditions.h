// Conditions: the register of a broker's lasting faults.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/health.h"
#include "broker/common/events.h"
#include "broker/common/turn.h"

namespace strandlog::broker {

/// A feature raises a condition each time that it fails or refuses. The condition ends by itself
/// when that stops, so no code path can forget to clear it.
class Conditions {
 public:
  Conditions(const Turn& turn, Events& events) : turn_(turn), events_(events) {}

  /// `kind` must have a `hold_ms`. `cause` completes a sentence that begins with the broker.
  void raise(const ConditionKind& kind, const std::string& cause);
  /// All that hold now, including those that the counters of `status` show. It reports an event
  /// for each that has begun or ended since the last call.
  const std::vector<Condition>& update(HealthFacts::Status status);

 private:
  struct Raised {
    const ConditionKind* kind = nullptr;
    Time first, last;
    std::string cause;
  };

  const Turn& turn_;
  Events& events_;
  std::map<std::string_view, Raised> raised_;
  std::vector<Condition> current_;
};

}  // namespace strandlog::broker
