// The cores and the memory that this process can use.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace strandlog {

/// The lowest CPU quota of the control group `group` and its ancestors below `root`, in whole cores
/// and at least 1. It reads the files of both cgroup versions.
std::optional<unsigned> cpu_quota(const std::string& root, std::string group);

/// The cores of the affinity mask, up to the CPU quota.
unsigned usable_cores();

/// Like cpu_quota(), for the memory limit in bytes.
std::optional<uint64_t> memory_limit(const std::string& root, std::string group);

/// The memory limit of this process's container, if it has one.
std::optional<uint64_t> usable_memory();

}  // namespace strandlog
