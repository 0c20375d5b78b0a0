// An endless backlog in virtual time, beside requests that come at a steady rate.

#include "server/node/expiry/sweep_pace.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class SweepPaceTest : public ::testing::Test {
 protected:
  // Sweeps once. Returns n if sweeps now take 1/n of the time.
  int64_t Share() {
    const Duration period = pace_.OnSwept(cost_, entries_, now_);
    sweep_at_ = now_ + period;
    return period / cost_;
  }

  int64_t ShareBeside(int per_second, Duration latency, Duration time = 5s) {
    for (const Instant end = now_ + time; now_ < end; now_ += Duration(1s) / per_second) {
      pace_.OnServed(latency, now_);
      if (now_ >= sweep_at_) Share();
    }
    return Share();
  }

  SweepPace pace_{1};
  Duration cost_ = 2ms;
  uint64_t entries_ = 64;
  Instant now_ = {};
  Instant sweep_at_ = {};
};

TEST_F(SweepPaceTest, AQuietClientDoesNotSlowAMassExpiry) {
  EXPECT_EQ(Share(), 4);
  EXPECT_EQ(ShareBeside(50, 1ms), 4);
}

TEST_F(SweepPaceTest, AFarPeerIsNoReasonToYield) {
  EXPECT_EQ(ShareBeside(50, 100ms), 4);
}

TEST_F(SweepPaceTest, SlowSweepsYieldToAQuietClientOnlyIfItWaits) {
  cost_ = 20ms;
  EXPECT_EQ(ShareBeside(50, 1ms), 4);
  EXPECT_EQ(ShareBeside(50, 10ms), 64);
}

TEST_F(SweepPaceTest, SweepsYieldMoreAsTheDelayGrows) {
  EXPECT_EQ(ShareBeside(200, 500us), 4);
  EXPECT_EQ(ShareBeside(200, 750us), 7);
  EXPECT_EQ(ShareBeside(200, 1ms), 64);
}

TEST_F(SweepPaceTest, BusyClientsAreProtectedSoonAndUntilTheyLeave) {
  EXPECT_EQ(ShareBeside(2000, 0ms, 200ms), 64);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(ShareBeside(2000, 0ms, 70ms), 64);
  now_ += 1s;
  EXPECT_EQ(Share(), 4);
}

TEST_F(SweepPaceTest, EachShardHasItsOwnApplierButYieldsToTheRequestsOfAll) {
  pace_ = SweepPace(8);
  EXPECT_EQ(Share(), 4);
  EXPECT_EQ(ShareBeside(200 / 8, 1ms), 64);
}

TEST_F(SweepPaceTest, SmallSweepsYieldLess) {
  entries_ = 10;
  EXPECT_EQ(ShareBeside(2000, 1ms), 8);
}

TEST_F(SweepPaceTest, AMassExpiryYieldsLessOnAFullDisk) {
  pace_.SetLacksSpace(true);
  EXPECT_EQ(ShareBeside(2000, 1ms), 8);
}

TEST_F(SweepPaceTest, SweepsKeepAheadOfTheWritesThatAddToABacklog) {
  ASSERT_EQ(ShareBeside(2000, 1ms), 64);
  pace_.OnFiled(96);
  EXPECT_EQ(Share(), 4);
  EXPECT_EQ(Share(), 4);
  EXPECT_EQ(Share(), 64);
}

TEST_F(SweepPaceTest, WritesBeforeABacklogDoNotHurryIt) {
  pace_.OnFiled(1'000'000);
  pace_.OnNoBacklog();
  EXPECT_EQ(ShareBeside(2000, 1ms), 64);
}

}  // namespace
}  // namespace kvd::node
