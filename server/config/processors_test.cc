#include "config/processors.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace config {
namespace {

class CpuQuota : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }
  void write(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text << "\n";
  }
  unsigned of_64() const { return limit_to_cpu_quota(64, root_); }

 private:
  std::string root_ = testing::TempDir() + "conclave-cgroup-XXXXXX";
};

TEST_F(CpuQuota, V2UsesTheSmallestOfAllAncestors) {
  write("/proc/self/mountinfo", "30 23 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw,nsdelegate");
  write("/proc/self/cgroup", "0::/pods/a:b");
  write("/sys/fs/cgroup/pods/a:b/cpu.max", "750000 100000");
  EXPECT_EQ(of_64(), 8u);
  write("/sys/fs/cgroup/pods/cpu.max", "400000 100000");
  EXPECT_EQ(of_64(), 4u);
  write("/sys/fs/cgroup/cpu.max", "1000 100000");
  EXPECT_EQ(of_64(), 1u);
}

TEST_F(CpuQuota, V1WithOnlyTheOwnSubtreeMounted) {
  write("/proc/self/mountinfo", "37 36 0:33 /docker/a\\134x2db /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu,cpuacct");
  write("/proc/self/cgroup", "3:cpuset:/other\n2:cpu,cpuacct:/docker/a\\x2db\n0::/");
  write("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "50000");
  write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "300000");
  EXPECT_EQ(of_64(), 6u);
  write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1");
  EXPECT_EQ(of_64(), 64u);
}

TEST_F(CpuQuota, MissingMalformedAndLargerQuotasChangeNothing) {
  EXPECT_EQ(of_64(), 64u);
  write("/proc/self/mountinfo", "nonsense\n30 23 0:26 / /cg rw - cgroup2 cgroup2 rw");
  write("/proc/self/cgroup", "0::/");
  for (const char* text : {"max 100000", "", "5", "5 0", "9000000 100000", "99999999999999999999999 1"}) {
    write("/cg/cpu.max", text);
    EXPECT_EQ(of_64(), 64u) << text;
  }
  write("/cg/cpu.max", "200000 100000");
  EXPECT_EQ(of_64(), 2u);
}

}  // namespace
}  // namespace config
