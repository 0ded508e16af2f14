// The rights that each native request needs.
#pragma once

#include <vector>

#include "broker/common/responder.h"
#include "broker/security/security.h"
#include "broker/view/partition_locator.h"

namespace strandlog::broker {

/// A request that has not reached its handler yet.
struct PendingRequest {
  ReplyTo to;
  wire::RequestBody body;
  std::vector<Bytes> frames;
};

/// False if the request is denied; it has its response then. Otherwise the items that are denied
/// are removed from it, and its response gets filters: they add the errors of those items, hide
/// what the principal may not see, and audit a change.
bool apply_access_rules(Security& security, const Catalog& catalog, const PartitionLocator& locator,
                        PendingRequest& request);

}  // namespace strandlog::broker
