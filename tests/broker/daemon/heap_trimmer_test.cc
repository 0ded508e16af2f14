// HeapTrimmer returns freed memory to the system, wherever it lies in an arena.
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

constexpr size_t kBlockBytes = 64 << 10;  // below the threshold for mmap

int64_t resident_mib() {
  int64_t size_pages = 0, resident_pages = 0;
  std::ifstream("/proc/self/statm") >> size_pages >> resident_pages;
  return resident_pages * ::sysconf(_SC_PAGESIZE) >> 20;
}

std::vector<std::string> allocate_mib(size_t mib) {
  return {(mib << 20) / kBlockBytes, std::string(kBlockBytes, 'x')};
}

// Keeps allocating and freeing a little, as a broker's threads do.
bool shrinks_below(int64_t mib) {
  const auto deadline = std::chrono::steady_clock::now() + 30s;
  while (resident_mib() >= mib) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    const auto traffic = allocate_mib(1);
    std::this_thread::sleep_for(1ms);
  }
  return true;
}

class HeapTrimmerTest : public testing::Test {
 protected:
  void SetUp() override {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    GTEST_SKIP() << "sanitizers replace malloc";
#endif
  }
};

TEST_F(HeapTrimmerTest, ReturnsFreePagesBetweenLiveAllocations) {
  std::vector<std::string> blocks = allocate_mib(64);
  for (size_t i = 0; i < blocks.size(); ++i) {
    if (i % 32 != 31) std::string().swap(blocks[i]);
  }
  const int64_t untrimmed = resident_mib();

  const HeapTrimmer trimmer(30ms);

  EXPECT_TRUE(shrinks_below(untrimmed - 32));
}

TEST_F(HeapTrimmerTest, ReturnsTheFreeEndOfAnotherThreadsArena) {
  const HeapTrimmer trimmer(30ms);
  std::thread([] {
    std::vector<std::string> burst = allocate_mib(12);  // below the threshold for trimming
    const int64_t peak = resident_mib();

    burst.clear();

    EXPECT_TRUE(shrinks_below(peak - 6));
  }).join();
}

}  // namespace
}  // namespace strandlog::broker
