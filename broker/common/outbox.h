// RequestOutbox: requests that this broker makes for itself, and whose responses it does not need.
#pragma once

#include <vector>

#include "wire/client_messages.h"

namespace strandlog::broker {

struct OutgoingRequest {
  BrokerId broker;  ///< may be this one
  wire::RequestBody body;
};
/// The Shard sends and empties it in every turn.
using RequestOutbox = std::vector<OutgoingRequest>;

}  // namespace strandlog::broker
