// The first seeds of kvsim.

#include "tests/simulation/simulation.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <ostream>

#include "tests/simulation/sweep.h"

namespace kvd::simulation {
namespace {

struct Seeds {
  uint64_t from = 0;
  uint64_t to = 0;

  friend std::ostream& operator<<(std::ostream& out, const Seeds& seeds) {
    return out << seeds.from << "To" << seeds.to;
  }
};

// The checks of watches and transactions say nothing unless these took place.
SweepReport SweepCleanly(const SweepOptions& options) {
  SweepReport report = Sweep(options);
  for (const SeedFailure& failure : report.failures) ADD_FAILURE() << Line(failure, options);
  EXPECT_EQ(report.runs, options.to - options.from + 1);
  EXPECT_GT(report.done, report.runs * 20);
  EXPECT_GT(report.transactions, report.runs * 20);
  EXPECT_GT(report.ranges, report.runs * 5);
  EXPECT_GT(report.events, report.runs * 20);
  return report;
}

class SeedsTest : public ::testing::TestWithParam<Seeds> {};

TEST_P(SeedsTest, AreClean) {
  const SweepReport report = SweepCleanly({.from = GetParam().from, .to = GetParam().to});
  EXPECT_EQ(report.too_hard, 0U);
  EXPECT_GT(report.states, report.runs * 2);
  EXPECT_GT(report.log_events, report.runs * 10);
  EXPECT_GT(report.engine_calls, report.runs * 10);
  EXPECT_GT(report.parts, report.runs * 3);
}

TEST_P(SeedsTest, AreCleanWhileReplicasMove) {
  const SweepReport report = SweepCleanly(
      {.from = GetParam().from, .to = GetParam().to, .nemesis = NemesisKind::kReconfigure});
  EXPECT_GT(report.steps, report.runs * 5);
}

// A fifth as many: these runs take longer.
TEST_P(SeedsTest, AreCleanWhileNodesComeAndGo) {
  const SweepReport report = SweepCleanly(
      {.from = GetParam().from / 5 + 1, .to = GetParam().to / 5, .nemesis = NemesisKind::kMembers});
  EXPECT_GT(report.steps, report.runs * 3);
}

TEST_P(SeedsTest, AreCleanWhileTheNumberOfReplicasChanges) {
  const SweepReport report = SweepCleanly({.from = GetParam().from / 5 + 1,
                                           .to = GetParam().to / 5,
                                           .nemesis = NemesisKind::kMembers,
                                           .fault = "replication"});
  EXPECT_GT(report.replication_changes, 0U);
}

TEST_P(SeedsTest, AreCleanWithTheRedisPort) {
  const SweepOptions options{
      .from = GetParam().from / 3 + 1, .to = GetParam().to / 3, .has_redis = true};
  const SweepReport report = Sweep(options);
  for (const SeedFailure& failure : report.failures) ADD_FAILURE() << Line(failure, options);
  EXPECT_GT(report.jobs, report.runs * 10);
}

INSTANTIATE_TEST_SUITE_P(First, SeedsTest, ::testing::Values(Seeds{1, 30}));
INSTANTIATE_TEST_SUITE_P(Further, SeedsTest, ::testing::Values(Seeds{31, 120}));

TEST(SimulationTest, ANodeIsNotReadyWhileOnlyOneShardHasHeardOfItsLag) {
  const SweepOptions options{.from = 5204, .to = 5204, .has_bank = false};
  for (const SeedFailure& failure : Sweep(options).failures)
    ADD_FAILURE() << Line(failure, options);
}

// The first seed has a stalled owner that comes back to its open transactions. In the second, the
// shard that leads the system group is stuck.
TEST(SimulationTest, WhatANodeLedBeforeItHungGoesOn) {
  for (const uint64_t seed : {504, 540}) {
    const SweepOptions options{.from = seed,
                               .to = seed,
                               .nemesis = NemesisKind::kMembers,
                               .fault = "hangs,replication",
                               .has_bank = false};
    for (const SeedFailure& failure : Sweep(options).failures) {
      ADD_FAILURE() << Line(failure, options);
    }
  }
}

TEST(SimulationTest, ADistantNodeWhoseClockDriftedInAnOutageIsNotTakenForSlow) {
  const SweepOptions options{.from = 81, .to = 81};
  for (const SeedFailure& failure : Sweep(options).failures) {
    ADD_FAILURE() << Line(failure, options);
  }
}

TEST(SimulationTest, ASeedDecidesEverything) {
  const RunReport report = simulation::Run({.seed = 3});
  EXPECT_EQ(report.digest, simulation::Run({.seed = 3}).digest);
  EXPECT_NE(report.digest, simulation::Run({.seed = 4}).digest);
}

}  // namespace
}  // namespace kvd::simulation
