// What is told of machines that do not suit kvd, and that nothing is told of those that do.

#include "server/daemon/data/fitness.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/runtime/steady_clock.h"

namespace kvd::daemon {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr std::chrono::system_clock::time_point kToday(std::chrono::sys_days(2026y / 12 / 18));

Durations Syncs(int fast, int slow) {
  Durations syncs;
  for (int i = 0; i < fast; ++i) syncs.Add(2ms);
  for (int i = 0; i < slow; ++i) syncs.Add(40ms);
  return syncs;
}

TEST(FitnessTest, ADiskIsSlowIfMostOfItsWritesAre) {
  EXPECT_FALSE(CheckDiskSpeed(Syncs(20, 0)));
  EXPECT_FALSE(CheckDiskSpeed(Syncs(10, 10)));
  const auto line = CheckDiskSpeed(Syncs(9, 11));
  ASSERT_TRUE(line);
  EXPECT_EQ(line->level, LogLevel::kWarn);
  EXPECT_THAT(line->fields, ElementsAre(LogField("average_ms", 22), LogField("writes", 20)));
}

TEST(FitnessTest, AClockThatIsSlowToReadOrInThePastIsTold) {
  EXPECT_FALSE(CheckClock(30ns, kToday));
  EXPECT_THAT(CheckClock(900ns, kToday)->fields, ElementsAre(LogField("read_ns", 900)));
  EXPECT_THAT(CheckClock(30ns, std::chrono::system_clock::time_point())->message,
              HasSubstr("in the past"));
}

TEST(FitnessTest, AFolderInMemoryIsTold) {
  EXPECT_FALSE(ExamineFolder("/proc"));
  EXPECT_FALSE(ExamineFolder("/no/such/folder"));
  EXPECT_THAT(ExamineFolder("/dev/shm")->fields, ElementsAre(LogField("data_dir", "/dev/shm")));
}

}  // namespace
}  // namespace kvd::daemon
