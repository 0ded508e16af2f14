#include "broker/daemon/heap_trimmer.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdint>
#include <fstream>
#include <string>
#include <vector>

namespace strandlog::broker {
namespace {

using namespace std::chrono_literals;

int64_t resident_mib() {
  int64_t size_pages = 0, resident_pages = 0;
  std::ifstream("/proc/self/statm") >> size_pages >> resident_pages;
  return resident_pages * ::sysconf(_SC_PAGESIZE) >> 20;
}

TEST(HeapTrimmer, ReturnsFreePagesBetweenLiveAllocations) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  GTEST_SKIP() << "sanitizers replace malloc";
#endif
  // 64 MiB in blocks below malloc's threshold for mmap. One block in 32 stays.
  std::vector<std::string> blocks(1024, std::string(64 << 10, 'x'));
  for (size_t i = 0; i < blocks.size(); ++i) {
    if (i % 32 != 31) std::string().swap(blocks[i]);
  }
  const int64_t untrimmed = resident_mib();
  const auto has_shrunk = [untrimmed] { return resident_mib() < untrimmed - 32; };

  const HeapTrimmer trimmer(1ms);
  const auto deadline = std::chrono::steady_clock::now() + 30s;
  while (!has_shrunk() && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(1ms);

  EXPECT_TRUE(has_shrunk()) << resident_mib() << " of " << untrimmed << " MiB are resident";
}

}  // namespace
}  // namespace strandlog::broker
