// EventReporter: records an event with the current time and the name of its partition.
#pragma once

#include <utility>
#include <vector>

#include "broker/common/conditions.h"
#include "broker/common/events.h"
#include "broker/common/turn.h"
#include "store/store.h"

namespace strandlog::broker {

class EventReporter {
 public:
  EventReporter(const Turn& turn, store::Store& store, Events& events)
      : turn_(turn), store_(store), events_(events) {}

  void tell(const EventKind& kind, std::vector<LogField> fields) {
    events_.tell(turn_.wall_ms, kind, std::move(fields));
  }
  /// Adds the partition and uid of a replica in this broker's store.
  void tell_of(Uid uid, const EventKind& kind, std::vector<LogField> fields);
  /// For faults that last.
  Conditions& conditions() { return conditions_; }

 private:
  const Turn& turn_;
  store::Store& store_;
  Events& events_;
  Conditions conditions_{turn_, events_};
};

}  // namespace strandlog::broker
