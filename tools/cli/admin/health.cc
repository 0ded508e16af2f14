// Health: from what a cluster says about itself to a verdict with reasons.
#include "tools/cli/admin/health.h"

#include "base/quantity_text.h"

namespace strandlog::tools {

std::string Health::state() const {
  return exit == Exit::kDone ? "healthy" : exit == Exit::kDegraded ? "degraded" : "unavailable";
}

Health judge(const HealthFindings& findings) {
  const HealthVerdict verdict = judge_health(facts_of(findings));
  Health health;
  if (verdict.state == HealthState::kDegraded) health.exit = Exit::kDegraded;
  if (verdict.state == HealthState::kUnavailable) health.exit = Exit::kUnavailable;
  health.reasons = verdict.reasons;
  if (!verdict.weakest_partition.empty())
    health.margin = "can survive " + counted(verdict.survivable_failures, "broker failure") +
                    " (limited by " + verdict.weakest_partition + ")";
  if (findings.in_danger.counts_min_in_sync)
    health.reasons.emplace_back(
        "min.insync.replicas asks for more than a majority: lower it before the stop");
  health.document = {{"state", health.state()},
                     {"cluster", findings.cluster.cluster},
                     {"brokers", findings.cluster.brokers.size()},
                     {"brokers_alive", verdict.brokers_alive},
                     {"disk_full", verdict.disk_full},
                     {"partitions", findings.partitions.total},
                     {"leaderless", findings.partitions.leaderless},
                     {"under_replicated", findings.partitions.under_replicated},
                     {"survivable_failures", verdict.survivable_failures},
                     {"weakest_partition", verdict.weakest_partition},
                     {"catalog_leader", findings.cluster.catalog_leader},
                     {"reasons", health.reasons}};
  if (findings.in_danger.broker)
    health.document["without_majority"] = findings.in_danger.partitions;
  return health;
}

Health unavailable(const std::string& reason) {
  Health health;
  health.exit = Exit::kUnavailable;
  health.reasons = {reason};
  health.document = {{"state", health.state()}, {"reasons", health.reasons}};
  return health;
}

}  // namespace strandlog::tools
