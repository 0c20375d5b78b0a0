// What control groups leave a process of the machine's CPUs.

#include "common/machine/cpus.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>

#include <thread>

#include "common/machine/cgroup.h"
#include "tests/support/files.h"

namespace kvd::machine {
namespace {

using ::testing::ElementsAre;

TEST(CpusTest, AQuotaIsWorthAsManyCpusAsItKeepsBusy) {
  EXPECT_EQ(CpusOfQuota("100000 100000\n"), 1U);
  EXPECT_EQ(CpusOfQuota("150000 100000\n"), 2U);
  EXPECT_EQ(CpusOfQuota("50000 100000\n"), 1U);
  EXPECT_EQ(CpusOfQuota("1600000 100000\n"), 16U);
}

TEST(CpusTest, WhatSaysNoQuotaIsNone) {
  for (const char* text : {"max 100000\n", "-1\n 100000\n", "", "100000", "0 0", "100000 0", "?"}) {
    EXPECT_EQ(CpusOfQuota(text), std::nullopt) << text;
  }
}

TEST(CpusTest, TheGroupsAroundAServiceCountToo) {
  EXPECT_THAT(
      CgroupFolders("cpu", "0::/system.slice/kvd@n1.service\n",
                    "21 1 8:1 / / rw,relatime - ext4 /dev/sda1 rw\n"
                    "31 22 0:28 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw\n"),
      ElementsAre("/sys/fs/cgroup/system.slice/kvd@n1.service", "/sys/fs/cgroup/system.slice",
                  "/sys/fs/cgroup"));
}

TEST(CpusTest, VersionOneHasAFolderOfTheController) {
  EXPECT_THAT(CgroupFolders("cpu", "5:cpuset:/elsewhere\n4:cpu,cpuacct:/kvd\n0::/\n",
                            "32 31 0:30 / /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset\n"
                            "33 31 0:31 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu,cpuacct\n"),
              ElementsAre("/sys/fs/cgroup/cpu/kvd", "/sys/fs/cgroup/cpu"));
}

TEST(CpusTest, AContainerSeesItsOwnGroupWhereGroupsAreMounted) {
  const std::string in_version_1 = "33 31 0:31 /docker/0a /cpu ro - cgroup cgroup rw,cpu\n";
  EXPECT_THAT(CgroupFolders("cpu", "4:cpu:/docker/0a\n", in_version_1), ElementsAre("/cpu"));
  EXPECT_THAT(CgroupFolders("cpu", "4:cpu:/docker/0a/in\n", in_version_1),
              ElementsAre("/cpu/in", "/cpu"));
  for (const char* group : {"0::/\n", "0::/../other\n", ""}) {
    EXPECT_THAT(CgroupFolders("cpu", group, "31 22 0:28 / /groups ro - cgroup2 cgroup rw\n"),
                ElementsAre("/groups"))
        << group;
  }
}

TEST(CpusTest, TheSmallestQuotaCounts) {
  const testing::TempFolder temp;
  const auto outer = temp.path() / "slice";
  const auto inner = outer / "service";
  const auto of_version_1 = temp.path() / "cpu";
  std::filesystem::create_directories(inner);
  std::filesystem::create_directories(of_version_1);
  testing::WriteWholeFile(inner / "cpu.max", "max 100000\n");
  EXPECT_EQ(SmallestQuota({inner, outer, temp.path()}), std::nullopt);
  testing::WriteWholeFile(outer / "cpu.max", "400000 100000\n");
  EXPECT_EQ(SmallestQuota({inner, outer, temp.path()}), 4U);
  testing::WriteWholeFile(of_version_1 / "cpu.cfs_quota_us", "250000\n");
  testing::WriteWholeFile(of_version_1 / "cpu.cfs_period_us", "100000\n");
  EXPECT_EQ(SmallestQuota({inner, outer, of_version_1}), 3U);
  testing::WriteWholeFile(of_version_1 / "cpu.cfs_quota_us", "-1\n");
  EXPECT_EQ(SmallestQuota({of_version_1}), std::nullopt);
}

TEST(CpusTest, WhoMayRunOnOneCpuHasOne) {
  std::thread([] {  // The test's other threads go on as they are.
    EXPECT_GE(UsableCpus(), 1U);
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(static_cast<size_t>(sched_getcpu()), &one);
    ASSERT_EQ(sched_setaffinity(0, sizeof(one), &one), 0);
    EXPECT_EQ(UsableCpus(), 1U);
  })
      .join();
}

}  // namespace
}  // namespace kvd::machine
