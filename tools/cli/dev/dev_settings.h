// `dev up --set`: broker settings in the configuration files of a development cluster.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/dev/dev_cluster.h"

namespace strandlog::tools {

/// Writes each KEY=VALUE into every broker's configuration file, in place of an earlier value.
/// `program` is strandlogd, which checks the result first: after an error no file has changed.
Result<void> apply_dev_settings(const DevCluster& cluster, const std::vector<std::string>& settings,
                                const std::string& program);

}  // namespace strandlog::tools
