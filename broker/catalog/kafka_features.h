// The cluster's features, as Kafka's clients and kafka-features see them (KIP-584).
#pragma once

#include <vector>

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

struct KafkaFeature {
  const char* name;
  int16_t level;
  int16_t max_level;  ///< that this broker supports
};

inline std::vector<KafkaFeature> kafka_features(const Catalog& catalog) {
  const auto level = static_cast<int16_t>(catalog.feature_level());
  return {{"group.version", 1, 1},
          {"strandlog.feature.level", level, kSupportedFeatureLevel},
          {"transaction.version", 2, 2},
          {"share.version", 2, 2}};
}

}  // namespace strandlog::broker
