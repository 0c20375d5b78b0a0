#include "server/daemon/process/heap_trimmer.h"

#include <gperftools/malloc_extension.h>
#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <fstream>
#include <string>
#include <vector>

namespace kvd::daemon {
namespace {

size_t ResidentMebibytes() {
  size_t all_pages = 0;
  size_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> all_pages >> resident_pages;
  return resident_pages * static_cast<size_t>(getpagesize()) >> 20U;
}

TEST(HeapTrimmerTest, TheMemoryOfABurstIsReturnedWhenItHasStayedFreeForAnInterval) {
  MallocExtension::instance()->SetMemoryReleaseRate(0);
  std::vector<std::string> burst(64, std::string(size_t{1} << 20U, 'x'));
  const size_t peak = ResidentMebibytes();
  burst.clear();

  HeapTrimmer trimmer;
  trimmer.Trim();
  EXPECT_GE(ResidentMebibytes(), peak - 8);
  trimmer.Trim();
  EXPECT_LE(ResidentMebibytes(), peak - 48);
  EXPECT_NE(prctl(PR_GET_THP_DISABLE, 0UL, 0UL, 0UL, 0UL), 0) << "huge pages would refill the gaps";
}

}  // namespace
}  // namespace kvd::daemon
