// Folders that look like those of control groups, with limits of memory.

#include "common/machine/memory.h"

#include <gtest/gtest.h>

#include <string>

#include "common/machine/cgroup.h"
#include "tests/support/files.h"

namespace kvd::machine {
namespace {

class MemoryLimitTest : public ::testing::Test {
 protected:
  MemoryLimitTest() { std::filesystem::create_directories(temp_.path() / "pod/kvd"); }

  void Write(const std::string& file, const std::string& text) {
    testing::WriteWholeFile(temp_.path() / file, text);
  }

  std::optional<uint64_t> Limit(const std::string& mount) {
    return LowestMemoryLimit(
        CgroupFolders("memory", "5:cpu:/other\n4:memory:/pod/kvd\n0::/pod/kvd\n",
                      "31 22 0:28 / " + temp_.path().string() + " rw - " + mount));
  }

  testing::TempFolder temp_;
};

TEST_F(MemoryLimitTest, TheLowestAlongThePathCountsInVersionTwo) {
  const std::string mount = "cgroup2 cgroup2 rw";
  Write("pod/kvd/memory.max", "max\n");
  EXPECT_EQ(Limit(mount), std::nullopt);
  Write("pod/kvd/memory.max", "9000000000\n");
  Write("pod/memory.max", "8000000000\n");
  EXPECT_EQ(Limit(mount), 8'000'000'000U);
  Write("pod/kvd/memory.high", "4096\n");
  EXPECT_EQ(Limit(mount), 4096U);
}

TEST_F(MemoryLimitTest, AHiddenAncestorCountsInVersionOne) {
  const std::string mount = "cgroup cgroup rw,memory";
  Write("memory.limit_in_bytes", "9223372036854771712\n");
  EXPECT_EQ(Limit(mount), std::nullopt);
  Write("pod/memory.limit_in_bytes", "8192\n");
  EXPECT_EQ(Limit(mount), 8192U);
  Write("memory.stat", "cache 1\nhierarchical_memory_limit 4096\ntotal_cache 1\n");
  EXPECT_EQ(Limit(mount), 4096U);
}

}  // namespace
}  // namespace kvd::machine
