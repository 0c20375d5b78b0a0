// The cluster's time is the test's own time in milliseconds. A healthy watch reports it each
// second.

#include "client/mirror/outage_hold.h"

#include <gtest/gtest.h>

#include <chrono>
#include <limits>

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

class OutageHoldTest : public ::testing::Test {
 protected:
  static constexpr UnixMillis kAnyExpiry = std::numeric_limits<UnixMillis>::max();

  OutageHoldTest() { (void)After({}, {.caught_up = true, .as_of_ms = 10'000}); }

  // An update arrives after the gap. Returns up to which expiry time keys are awaited.
  std::optional<UnixMillis> After(const WatchGap& gap, const WatchUpdate& update,
                                  bool is_holding = false) {
    now_ += gap.broken + gap.silent;
    hold_.OnUpdate(update, gap, is_holding, now_);
    return hold_.AwaitedUpTo(now_);
  }

  OutageHold hold_{/*progress=*/1s};
  Duration now_ = 10s;
};

TEST_F(OutageHoldTest, ABriefBreakOrSilenceIsNoOutage) {
  EXPECT_FALSE(After({.broken = 999ms}, {.caught_up = true, .as_of_ms = 11'000}));
  EXPECT_FALSE(After({.silent = 1999ms}, {.caught_up = true, .as_of_ms = 13'000}));
}

TEST_F(OutageHoldTest, KeysThatExpireByASecondAfterTheOutageAreAwaitedForFiveSeconds) {
  EXPECT_EQ(After({.broken = 1s}, {.caught_up = true, .as_of_ms = 11'000}), 12'000U);
  EXPECT_EQ(After({.silent = 1s}, {.caught_up = true, .as_of_ms = 12'000}), 12'000U);
  EXPECT_TRUE(hold_.AwaitedUpTo(15'999ms));
  EXPECT_FALSE(hold_.AwaitedUpTo(16s));
}

TEST_F(OutageHoldTest, TheEndTimeIsTheLatestOfAllReportedTimes) {
  EXPECT_EQ(
      After({.silent = 2s}, {.caught_up = true, .as_of_ms = 12'000, .times_ms = {{{3}, 12'500}}}),
      13'500U);
}

TEST_F(OutageHoldTest, ATimeFromBeforeTheOutageIsNotItsEndTime) {
  EXPECT_EQ(After({.silent = 20s}, {.caught_up = true, .as_of_ms = 10'100}), 31'000U);
}

TEST_F(OutageHoldTest, AnyKeyThatExpiresIsAwaitedUntilTheEndTimeIsKnown) {
  EXPECT_EQ(After({.broken = 4s}, {.as_of_ms = 14'000}), kAnyExpiry);
  EXPECT_EQ(After({.broken = 4s}, {.caught_up = true}, /*is_holding=*/true), kAnyExpiry);
  EXPECT_EQ(After({}, {.caught_up = true, .as_of_ms = 18'000}, /*is_holding=*/true), 19'000U);
}

TEST_F(OutageHoldTest, AWatchThatDoesNotCatchUpDoesNotProlongAHold) {
  EXPECT_TRUE(After({.broken = 4s}, {.as_of_ms = 14'000}));
  EXPECT_TRUE(After({.broken = 4s}, {.as_of_ms = 18'000}, /*is_holding=*/true));
  EXPECT_FALSE(hold_.AwaitedUpTo(19s));
}

TEST_F(OutageHoldTest, AWatchWhoseTimeStandsStillHasAnOutage) {
  for (int i = 0; i < 2; ++i) {
    EXPECT_FALSE(After({.silent = 1s}, {.caught_up = true, .as_of_ms = 10'000}));
  }
  EXPECT_EQ(After({.silent = 1s}, {.caught_up = true, .as_of_ms = 13'000}), 14'000U);
}

TEST_F(OutageHoldTest, AFurtherOutageDoesNotProlongAHold) {
  EXPECT_TRUE(After({.broken = 3s}, {.caught_up = true, .as_of_ms = 13'000}));
  EXPECT_TRUE(After({.broken = 3s}, {.caught_up = true, .as_of_ms = 16'000}, /*is_holding=*/true));
  EXPECT_FALSE(hold_.AwaitedUpTo(18s));
}

}  // namespace
}  // namespace kvd::client
