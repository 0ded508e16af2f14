#include "base/usable_cores.h"

#include <sched.h>

#include <algorithm>
#include <fstream>
#include <utility>
#include <vector>

namespace strandlog {
namespace {

/// The root and the group of each hierarchy that this process is in.
std::vector<std::pair<std::string, std::string>> own_control_groups() {
  std::vector<std::pair<std::string, std::string>> all;
  std::ifstream groups("/proc/self/cgroup");
  for (std::string id, controllers, group; std::getline(groups, id, ':') &&
                                           std::getline(groups, controllers, ':') &&
                                           std::getline(groups, group);) {
    all.emplace_back("/sys/fs/cgroup/" + controllers, group);
  }
  return all;
}

}  // namespace

std::optional<unsigned> cpu_quota(const std::string& root, std::string group) {
  std::optional<unsigned> lowest;
  for (;; group.resize(group.rfind('/'))) {
    int64_t quota = 0, period = 0;  // no limit is "max" or -1
    std::ifstream(root + group + "/cpu.max") >> quota >> period;
    std::ifstream(root + group + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(root + group + "/cpu.cfs_period_us") >> period;
    if (quota > 0 && period > 0)
      lowest = static_cast<unsigned>(
          std::clamp<int64_t>(quota / period, 1, lowest.value_or(CPU_SETSIZE)));
    if (!group.starts_with('/')) return lowest;
  }
}

unsigned usable_cores() {
  cpu_set_t allowed;
  unsigned cores = sched_getaffinity(0, sizeof allowed, &allowed) == 0
                       ? static_cast<unsigned>(CPU_COUNT(&allowed))
                       : 1;
  for (const auto& [root, group] : own_control_groups())
    cores = std::min(cores, cpu_quota(root, group).value_or(cores));
  return cores;
}

std::optional<uint64_t> memory_limit(const std::string& root, std::string group) {
  constexpr int64_t kUnlimited = int64_t{1} << 60;  // version 1 shows about 2^63, version 2 "max"
  int64_t lowest = kUnlimited;
  for (;; group.resize(group.rfind('/'))) {
    for (const char* name : {"/memory.max", "/memory.limit_in_bytes"}) {
      int64_t bytes = 0;
      std::ifstream(root + group + name) >> bytes;
      if (bytes > 0) lowest = std::min(lowest, bytes);
    }
    if (!group.starts_with('/')) break;
  }
  return lowest < kUnlimited ? std::optional(static_cast<uint64_t>(lowest)) : std::nullopt;
}

std::optional<uint64_t> usable_memory() {
  std::optional<uint64_t> lowest;
  for (const auto& [root, group] : own_control_groups()) {
    if (const auto limit = memory_limit(root, group))
      lowest = std::min(*limit, lowest.value_or(*limit));
  }
  return lowest;
}

}  // namespace strandlog
