// The cluster's feature level: when it rises, and which brokers can work at it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

/// kUnsupported, with the next step, if `level` is above `supported`.
Result<void> check_feature_level(uint32_t level, uint32_t supported);

/// kUnsupported, naming `feature`, until the cluster has reached `level`.
Result<void> require_feature_level(const Catalog& catalog, uint32_t level,
                                   const std::string& feature);

/// What a broker's running process reports; nothing if it is unreachable.
using RunningSoftware = std::function<std::optional<wire::Software>(BrokerId)>;

/// The level to commit next: the highest that every broker has registered and allows. Nothing if
/// the cluster has it, or if a broker is unreachable or runs other software than it has registered,
/// because an operator may be rolling that broker back. Pure.
std::optional<uint32_t> next_feature_level(const Catalog& catalog, const RunningSoftware& running);

}  // namespace strandlog::broker
