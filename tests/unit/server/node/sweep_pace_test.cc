#include "server/node/expiry/sweep_pace.h"

#include <gtest/gtest.h>

#include <chrono>

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class SweepPaceTest : public ::testing::Test {
 protected:
  // After a sweep of ten entries that stands for three.
  int64_t Share() { return pace_.OnSwept(1ms, 10, 3, now_) / 3ms; }

  SweepPace pace_;
  Instant now_ = {};
};

TEST_F(SweepPaceTest, SweepsRestLongerWhileClientsAreServed) {
  EXPECT_EQ(Share(), SweepPace::kShare);
  pace_.OnRequest(now_);
  EXPECT_EQ(Share(), SweepPace::kShareBesideClients);
  now_ += SweepPace::kClientsLinger;
  EXPECT_EQ(Share(), SweepPace::kShare);
}

TEST_F(SweepPaceTest, SweepsKeepAheadOfTheWritesThatAddToABacklog) {
  pace_.OnRequest(now_);
  pace_.OnFiled(15);
  EXPECT_EQ(Share(), SweepPace::kShare);
  EXPECT_EQ(Share(), SweepPace::kShare);
  EXPECT_EQ(Share(), SweepPace::kShareBesideClients);
}

TEST_F(SweepPaceTest, AMassExpiryYieldsMostUnlessADiskIsFullOrWritesAddToIt) {
  pace_.OnRequest(now_);
  EXPECT_EQ(pace_.OnSwept(1ms, SweepPace::kFullSweep, 1, now_),
            SweepPace::kShareOfFullSweeps * 1ms);
  pace_.SetLacksSpace(true);
  EXPECT_EQ(pace_.OnSwept(1ms, SweepPace::kFullSweep, 1, now_),
            SweepPace::kShareBesideClients * 1ms);
  pace_.OnFiled(SweepPace::kFullSweep);
  EXPECT_EQ(pace_.OnSwept(1ms, SweepPace::kFullSweep, 1, now_), SweepPace::kShare * 1ms);
}

TEST_F(SweepPaceTest, WritesBeforeABacklogDoNotHurryIt) {
  pace_.OnRequest(now_);
  pace_.OnFiled(1'000'000);
  pace_.OnNoBacklog();
  EXPECT_EQ(Share(), SweepPace::kShareBesideClients);
}

}  // namespace
}  // namespace kvd::node
