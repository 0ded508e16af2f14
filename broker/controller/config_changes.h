// The rules for a change of dynamic configs.
#pragma once

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

constexpr size_t kMaxConfigEntities = 10'000;

/// kUnsupported: a broker config that cannot be changed this way.
/// kInvalidArgument: a bad name or value. kNotFound: no such broker. kTooLarge: a full table.
Result<void> check_config_change(const Catalog& catalog, const wire::ChangeConfigs& change);

}  // namespace strandlog::broker
