// RequestOutbox: requests that this broker makes for itself.
#pragma once

#include <functional>
#include <vector>

#include "broker/common/responder.h"
#include "wire/client_messages.h"

namespace strandlog::broker {

struct OutgoingRequest {
  BrokerId broker;  ///< may be this one
  wire::RequestBody body;
  /// Runs once, perhaps deep inside a handler. It must neither send nor propose.
  std::function<void(const PendingResponse&)> done = {};
};
/// The Shard sends and empties it in every turn.
using RequestOutbox = std::vector<OutgoingRequest>;

}  // namespace strandlog::broker
