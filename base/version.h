// The version both programs print, and the feature level that this build supports.
#pragma once

#include <cstdint>

namespace strandlog {

constexpr const char* kVersion = "0.2.0";

/// A broker may use a catalog command, entry kind, journal item or peer message only once the
/// cluster's feature level has reached the level that introduced it. docs/UPGRADING.md lists them.
constexpr uint32_t kFirstFeatureLevel = 1;
/// The SetFeatureLevel command; stores that drop the records of deleted replicas.
constexpr uint32_t kLevelForgetsDeletedReplicas = 2;
constexpr uint32_t kSupportedFeatureLevel = 2;

/// The only version at the first level. It reports neither its version nor its level.
constexpr const char* kFirstVersion = "0.1.0";

}  // namespace strandlog
