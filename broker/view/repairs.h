// What all automatic repairs share: one switch, and one event.
#pragma once

#include <string>
#include <string_view>

#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "broker/common/event_reporter.h"

namespace strandlog::broker {

/// docs/design/repairs.md has the conditions under which each kind is safe.
struct Repair {
  std::string_view kind;  ///< for programs; one of the constants below
  std::string subject;    ///< a broker, a topic or a partition
  std::string evidence;
};

namespace repairs {
constexpr std::string_view kEvacuation = "evacuation";
constexpr std::string_view kCatalogVoters = "catalog-voters";
constexpr std::string_view kCatalogRacks = "catalog-racks";
constexpr std::string_view kRacks = "racks";
constexpr std::string_view kGrowth = "growth";
constexpr std::string_view kGroupsReplicas = "groups-replicas";
constexpr std::string_view kTwoReplicas = "two-replicas";
constexpr std::string_view kStaleDirectory = "stale-directory";
constexpr std::string_view kOriginalResumes = "original-resumes";
constexpr std::string_view kInvitation = "invitation";
}  // namespace repairs

/// Only the controller's config counts. Rebuilds from a majority need no permission.
inline bool may_repair(const BrokerConfig& config, const Catalog& catalog) {
  return config.repairs_enabled && !catalog.repairs().is_paused;
}

/// For repairs that copy intact replicas, as the balancer does.
inline bool may_rearrange(const BrokerConfig& config, const Catalog& catalog) {
  return may_repair(config, catalog) && config.balance.is_enabled && !catalog.is_balancing_paused();
}

inline void report_repair(EventReporter& reporter, const Repair& repair) {
  reporter.tell(events::kRepairStarted,
                {kv("repair", std::string(repair.kind)), kv("subject", repair.subject),
                 kv("evidence", repair.evidence)});
}

}  // namespace strandlog::broker
