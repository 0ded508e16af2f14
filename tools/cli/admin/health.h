// Health: from what a cluster says about itself to a verdict with reasons.
#pragma once

#include <string>
#include <vector>

#include "client/admin/health_findings.h"
#include "tools/cli/frame/exit.h"
#include "tools/cli/frame/output.h"

namespace strandlog::tools {

using client::HealthFindings, client::InDanger, client::PartitionCounts, client::Statuses;

struct Health {
  Exit exit = Exit::kDone;  ///< kDone, kDegraded or kUnavailable
  std::vector<std::string> reasons;
  std::string margin;  ///< a line about the failures that it can survive; empty: not known
  Json document;

  std::string state() const;
};

/// The verdict of judge_health(), as an exit code and a JSON document.
Health judge(const HealthFindings& findings);

/// Unavailable, because brokers answer but not about the cluster.
Health unavailable(const std::string& reason);

}  // namespace strandlog::tools
