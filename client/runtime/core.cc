// Core: the order of a turn.
#include "client/runtime/core.h"

#include <algorithm>

namespace strandlog::client {

Core::Core(Transport& transport, const CoreConfig& config)
    : requests_(transport, config.client_id),
      any_(requests_, config.servers, {config.connect_timeout_ms, 1000}),
      router_(any_, requests_) {}

void Core::turn(Time now) {
  requests_.turn(now);
  any_.turn(now);
  router_.turn(now);
  producers_.turn(now);
  consumers_.turn(now);
  groups_.turn(now);
  others_.turn(now);
  router_.turn(now);  // what the others just asked for
}

Time Core::next_deadline() const {
  return std::min({requests_.next_deadline(), any_.next_deadline(), router_.next_deadline(),
                   producers_.next_deadline(), consumers_.next_deadline(), groups_.next_deadline(),
                   others_.next_deadline()});
}

}  // namespace strandlog::client
