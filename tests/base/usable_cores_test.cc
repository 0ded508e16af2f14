// CPU quotas of control groups.
#include "base/usable_cores.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace strandlog {
namespace {

TEST(CpuQuota, IsTheLowestOfAGroupAndItsAncestors) {
  std::string root = testing::TempDir() + "cgroup-XXXXXX";
  ASSERT_NE(mkdtemp(root.data()), nullptr);
  std::filesystem::create_directories(root + "/pod/broker");
  std::ofstream(root + "/pod/broker/cpu.max") << "max 100000\n";
  EXPECT_EQ(cpu_quota(root, "/pod/broker"), std::nullopt);

  std::ofstream(root + "/pod/cpu.max") << "450000 100000\n";
  EXPECT_EQ(cpu_quota(root, "/pod/broker"), 4U);

  std::ofstream(root + "/cpu.cfs_quota_us") << "50000\n";
  std::ofstream(root + "/cpu.cfs_period_us") << "100000\n";
  EXPECT_EQ(cpu_quota(root, "/not/mounted"), 1U);
  std::filesystem::remove_all(root);
}

TEST(MemoryLimit, IsTheLowestOfAGroupAndItsAncestors) {
  std::string root = testing::TempDir() + "cgroup-XXXXXX";
  ASSERT_NE(mkdtemp(root.data()), nullptr);
  std::filesystem::create_directories(root + "/pod/broker");
  std::ofstream(root + "/pod/broker/memory.max") << "max\n";
  std::ofstream(root + "/memory.limit_in_bytes") << "9223372036854771712\n";
  EXPECT_EQ(memory_limit(root, "/pod/broker"), std::nullopt);

  std::ofstream(root + "/pod/memory.max") << "536870912\n";
  EXPECT_EQ(memory_limit(root, "/pod/broker"), 512U << 20);
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace strandlog
