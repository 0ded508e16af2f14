#include "base/usable_cores.h"

#include <sched.h>

#include <algorithm>
#include <fstream>

namespace strandlog {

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
  std::ifstream groups("/proc/self/cgroup");
  for (std::string id, controllers, group; std::getline(groups, id, ':') &&
                                           std::getline(groups, controllers, ':') &&
                                           std::getline(groups, group);) {
    cores = std::min(cores, cpu_quota("/sys/fs/cgroup/" + controllers, group).value_or(cores));
  }
  return cores;
}

}  // namespace strandlog
