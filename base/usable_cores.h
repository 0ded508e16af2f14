// How many cores this process can keep busy.
#pragma once

#include <optional>
#include <string>

namespace strandlog {

/// The lowest CPU quota of the control group `group` and its ancestors below `root`, in whole cores
/// and at least 1. It reads the files of both cgroup versions.
std::optional<unsigned> cpu_quota(const std::string& root, std::string group);

/// The cores of the affinity mask, up to the CPU quota.
unsigned usable_cores();

}  // namespace strandlog
