#include "broker/catalog/feature_level.h"

#include <algorithm>

#include "base/mutant.h"

namespace strandlog::broker {

Result<void> check_feature_level(uint32_t level, uint32_t supported) {
  if (level <= supported) return {};
  return Error{Code::kUnsupported, "the cluster is at feature level " + std::to_string(level) +
                                       ", and the broker supports only level " +
                                       std::to_string(supported)};
}

Result<void> require_feature_level(const Catalog& catalog, uint32_t level,
                                   const std::string& feature) {
  if (catalog.feature_level() >= level) return {};
  return Error{Code::kUnsupported, feature + " needs feature level " + std::to_string(level) +
                                       ", but the cluster is at level " +
                                       std::to_string(catalog.feature_level()) +
                                       ": upgrade all brokers"};
}

std::optional<uint32_t> next_feature_level(const Catalog& catalog, const RunningSoftware& running) {
  if (catalog.brokers().empty()) return std::nullopt;
  uint32_t level = UINT32_MAX;
  for (const auto& [id, broker] : catalog.brokers()) {
    if (is_mutant(Mutant::kLevelIgnoresOldBroker) &&
        broker.software.allowed_level == kFloorFeatureLevel)
      continue;
    if (running(id) != broker.software) return std::nullopt;
    level = std::min(level, broker.software.allowed_level);
  }
  if (level == UINT32_MAX || level <= catalog.feature_level()) return std::nullopt;
  return level;
}

}  // namespace strandlog::broker
