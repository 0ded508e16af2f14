// The default profile that `dev up` writes, and the rule that keeps a drill from other clusters.
#pragma once

#include "tools/cli/dev/dev_cluster.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// Replaces only a profile that `dev up` has written.
Result<void> select_profile(const DevCluster& cluster);
/// Deletes the profile if it is that of this cluster.
void unselect_profile(const DevCluster& cluster);

/// Fails if commands go to another cluster now. Those of the drill would read that cluster and look
/// successful, and a new profile would redirect other shells.
Result<void> check_shell_for_drill(const Invocation& invocation);

}  // namespace strandlog::tools
