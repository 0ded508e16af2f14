#include "base/descriptors.h"

#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include <vector>

namespace strandlog {

uint64_t descriptor_limit() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

bool has_free_descriptors(size_t count) {
  std::vector<int> probes;
  while (probes.size() < count) {
    const int probe = ::eventfd(0, EFD_CLOEXEC);
    if (probe < 0) break;
    probes.push_back(probe);
  }
  for (const int probe : probes) ::close(probe);
  return probes.size() == count;
}

}  // namespace strandlog
