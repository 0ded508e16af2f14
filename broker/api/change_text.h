// Describes administrative requests for the audit log.
#pragma once

#include <string>
#include <vector>

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

/// One text for each change; none for a request that only reads, or that moves records. The texts
/// have no secrets.
std::vector<std::string> describe_changes(const Catalog& catalog, const wire::RequestBody& body);

}  // namespace strandlog::broker
