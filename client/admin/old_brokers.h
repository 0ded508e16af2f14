// The check that no broker of a version before 0.5.0 takes part in a forced recovery.
#pragma once

#include <string>

#include "base/version.h"
#include "client/rpc/error.h"
#include "wire/client_messages.h"

namespace strandlog::client {

/// Such a broker would recover the catalog, which cannot be undone, and then refuse the next step.
inline Result<void> refuse_old_brokers(const wire::MetadataAnswer& known) {
  for (const wire::MetadataAnswer::Broker& broker : known.brokers) {
    if (!broker.alive || broker.software == wire::Software{} ||
        broker.software.supported_level >= kFloorFeatureLevel)
      continue;
    return public_error(strandlog::Code::kUnsupported,
                        "broker " + std::to_string(broker.address.broker.value) +
                            " is older than 0.5.0: recover with its own command, or stop all "
                            "brokers and start this version");
  }
  return {};
}

}  // namespace strandlog::client
