#include "base/descriptors.h"

#include <fcntl.h>
#include <sys/resource.h>

#include <algorithm>
#include <climits>

namespace strandlog {

uint64_t descriptor_limit() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

bool has_free_descriptors(size_t count) {
  // Opening that many could take the last ones from other threads.
  for (auto fd = static_cast<int>(std::min<uint64_t>(descriptor_limit(), INT_MAX));
       fd > 0 && count > 0;) {
    if (::fcntl(--fd, F_GETFD) < 0) --count;
  }
  return count == 0;
}

}  // namespace strandlog
