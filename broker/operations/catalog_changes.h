// The operation behind every change of topics, configs, users, ACLs and quotas.
#pragma once

#include "broker/view/router.h"

namespace strandlog::broker {

/// Sends the request to the controller, again only if it had no effect. Then waits until the
/// reachable brokers have applied it: up to 4 s for this one, and 2 s for the others. Returns the
/// change's index.
Async<Index> change_catalog(const Router& router, wire::RequestBody request, RouteLimits limits);

}  // namespace strandlog::broker
