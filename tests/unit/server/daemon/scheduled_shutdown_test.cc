#include "server/daemon/process/scheduled_shutdown.h"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <string>

#include "tests/support/files.h"

namespace kvd::daemon {
namespace {

using namespace std::chrono_literals;

class ScheduledShutdownTest : public ::testing::Test {
 protected:
  static constexpr ScheduledShutdown::Time kDue{1'900'000'000s};

  void Schedule(const std::string& mode) const {
    testing::WriteWholeFile(path_, "USEC=1900000000000000\nWARN_WALL=1\nMODE=" + mode + "\n");
  }

  const testing::TempFolder folder_;
  const std::filesystem::path path_ = folder_.path() / "scheduled";
  ScheduledShutdown shutdown_{path_};
};

TEST_F(ScheduledShutdownTest, OnlyARealShutdownWithinAnHourCounts) {
  EXPECT_FALSE(shutdown_.IsNear(kDue - 1min));
  Schedule("dry-reboot");
  EXPECT_FALSE(shutdown_.IsNear(kDue - 1min));
  Schedule("reboot");
  EXPECT_FALSE(shutdown_.IsNear(kDue - 61min));
  EXPECT_TRUE(shutdown_.IsNear(kDue - 59min));
}

TEST_F(ScheduledShutdownTest, OneThatIsCancelledNoLongerCounts) {
  Schedule("poweroff");
  EXPECT_TRUE(shutdown_.IsNear(kDue - 1min));
  std::filesystem::remove(path_);
  EXPECT_FALSE(shutdown_.IsNear(kDue - 1s));
  EXPECT_FALSE(shutdown_.IsNear(kDue + 1s));
}

TEST_F(ScheduledShutdownTest, OneThatHasBegunCountsWithoutItsFileButNotForEver) {
  Schedule("reboot");
  EXPECT_TRUE(shutdown_.IsNear(kDue - 1s));
  std::filesystem::remove(path_);
  EXPECT_TRUE(shutdown_.IsNear(kDue + 1min));
  EXPECT_FALSE(shutdown_.IsNear(kDue + 1h));
}

TEST_F(ScheduledShutdownTest, AFileWithoutATimeSchedulesNothing) {
  for (const char* text : {"", "MODE=reboot", "USEC=soon", "USEC=18446744073709551615"}) {
    testing::WriteWholeFile(path_, text);
    EXPECT_FALSE(shutdown_.IsNear(kDue)) << text;
  }
}

}  // namespace
}  // namespace kvd::daemon
