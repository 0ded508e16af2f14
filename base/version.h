// The version both programs print, and the feature level that this build supports.
#pragma once

#include <cstdint>

namespace strandlog {

constexpr const char* kVersion = "0.5.0";

/// A broker may use a catalog command, entry kind, journal item or peer message only once the
/// cluster's feature level has reached the level that introduced it. store/format.md lists them.
constexpr uint32_t kFirstFeatureLevel = 1;
// Stored commands of the catalog have other effects below these two levels.
/// A forced recovery takes the state of a newer restore point.
constexpr uint32_t kLevelStateImage = 19;
/// The catalog remembers displaced and removed stores.
constexpr uint32_t kLevelRepairs = 20;
/// Below this level, a broker runs only the catalog; see FloorGate.
constexpr uint32_t kFloorFeatureLevel = 23;
/// The catalog stores the brokers' lifetimes, and when a topic was deleted.
constexpr uint32_t kLevelLifetimes = 24;
/// A segment reference can name the rewritten copy of a log's first segment.
constexpr uint32_t kLevelRewrittenSegments = 24;
/// Group commits describe the replicas, and a sole replica can give up its lost entries.
constexpr uint32_t kLevelSalvage = 24;
/// A trim stores the latest times among the deleted records.
constexpr uint32_t kLevelDeletedTimes = 24;
/// Links have a catalog command and typed rows, and copy transactions whole.
constexpr uint32_t kLevelTypedLinks = 24;
/// A broker that supports it responds to wire::LeaderCheck, whatever the cluster's level is.
constexpr uint32_t kLevelLeaderChecks = 24;
/// A topic can have an index of keys.
constexpr uint32_t kLevelKeyIndex = 24;
/// A queue stores its jobs in pages, and can cancel them, replace them and give them priorities.
constexpr uint32_t kLevelPagedJobs = 24;
constexpr uint32_t kSupportedFeatureLevel = 24;

/// Ends each refusal of a cluster, peer or cap below kFloorFeatureLevel.
constexpr const char* kUpgradeRoutes =
    "remove any feature.level.max below 23, and then either upgrade through version 0.5.0, or stop "
    "all brokers and start this version on each; see docs/UPGRADING.md";

/// The only version at the first level. It reports neither its version nor its level.
constexpr const char* kFirstVersion = "0.1.0";

}  // namespace strandlog
