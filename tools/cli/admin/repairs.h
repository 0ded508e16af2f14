// The cluster's automatic repairs, for `restore status`, `restore pause` and `restore resume`.
#pragma once

#include <vector>

#include "tools/cli/frame/ask.h"

namespace strandlog::tools {

/// Whether repairs may start, and those that the reachable brokers have reported since they
/// started. The table has only the newest ones, and is empty if there is nothing to say.
Result<Report> repairs_report(client::Admin& admin);

std::vector<Command> repair_commands();

}  // namespace strandlog::tools
