// Where the owners are under a preference, also when the preferred node fails.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

std::string PreferIn(World& world, const SetPreference& set) {
  world.Pass(1s);
  return world.InTime(world.Call(kN2, Administer{set}));
}

class PreferenceTest : public ::testing::Test {
 protected:
  static constexpr uint32_t kAll = 8;

  void Prefer(const OwnerPreference& preference) {
    ASSERT_THAT(PreferIn(world_, {preference}), ::testing::StartsWith("written"));
  }

  Duration TimeUntilAllAreAt(NodeId node) {
    return world_.PassUntil([&] { return world_.CountServedBy(node) == kAll; }, 2min);
  }

  World world_{World::Options{.partitions = kAll}};
};

TEST_F(PreferenceTest, OwnersMoveToANodeOrAZoneAndBackToTheEvenRing) {
  Prefer({.node = "n3"});
  EXPECT_LT(TimeUntilAllAreAt(kN3), 2s);
  Prefer({.zone = world_.topology().Find(kN1)->card.zone});
  EXPECT_LT(TimeUntilAllAreAt(kN1), 2s);
  Prefer({});
  world_.Pass(2s);
  EXPECT_TRUE(world_.IsServedAsDesired());
}

uint64_t CountElectionTimeouts(World& world) {
  uint64_t sum = 0;
  for (const NodeId node : world.nodes()) {
    const auto elections = world.at(node).CountsAt(world.now()).groups.elections;
    sum += elections.at(static_cast<size_t>(raft::ElectionCause::kSilence));
  }
  return sum;
}

// The distance makes each change of voters last long enough for a handover to fall into it. The
// successor must confirm that change before a majority does, which n1 does as the first in turn.
TEST(MovingOwnerTest, ANewReplicaTakesOverWithoutAnElectionTimeout) {
  for (const Duration distance : {30ms, 50ms, 70ms, 90ms, 110ms}) {
    World world({.nodes = 5, .partitions = 128, .reconciles = true});
    ASSERT_THAT(PreferIn(world, {{.node = "n1"}}), ::testing::StartsWith("written"));
    world.Pass(3s);
    const uint64_t before = CountElectionTimeouts(world);
    world.SetDistance(distance);
    (void)world.Call(kN1, Administer{StartChange{LeaveNode{.node = "n4"}, "me"}});
    (void)world.PassUntil([&] { return world.IsRemoved(kN4); }, 5min);
    world.Pass(3s);
    EXPECT_EQ(CountElectionTimeouts(world), before) << distance.count();
  }
}

TEST_F(PreferenceTest, OneOtherNodeTakesOverAndThePreferenceOutlastsRestarts) {
  Prefer({.node = "n3"});
  TimeUntilAllAreAt(kN3);
  world_.Kill(kN3);
  EXPECT_LT(TimeUntilAllAreAt(kN1), 100ms);
  for (const NodeId node : {kN1, kN2, kN3}) world_.Restart(node);
  EXPECT_LT(TimeUntilAllAreAt(kN3), 30s);
}

TEST_F(PreferenceTest, ANodeWhoseDiskKeepsFillingWaitsLongerEachTime) {
  Prefer({.node = "n3"});
  TimeUntilAllAreAt(kN3);
  for (const Duration wait : {10s, 20s, 40s}) {
    world_.SetDiskFull(kN3, /*full=*/true);
    world_.Pass(300ms);
    EXPECT_EQ(world_.CountServedBy(kN3), 0U);
    world_.SetDiskFull(kN3, /*full=*/false);
    EXPECT_GE(TimeUntilAllAreAt(kN3), wait);
  }
}

TEST_F(PreferenceTest, APartitionWithoutAReplicaThereKeepsItsOwner) {
  World five(5);
  ASSERT_THAT(PreferIn(five, {{.node = "n2"}}), ::testing::StartsWith("written"));
  five.Pass(3s);
  for (uint32_t p = 0; p < five.topology().partitions(); ++p) {
    const auto& even = five.topology().ring[p];
    const bool has_it = std::ranges::count(even, kN2, &raft::ReplicaDescriptor::node) > 0;
    EXPECT_EQ(five.ServerOf(PartitionId{p}), has_it ? kN2 : even.front().node);
  }
}

TEST_F(PreferenceTest, ItNeedsOneKnownName) {
  using ::testing::StartsWith;
  EXPECT_THAT(PreferIn(world_, {{.node = "n9"}}), StartsWith("NOT_FOUND"));
  EXPECT_THAT(PreferIn(world_, {{.zone = "mars"}}), ::testing::HasSubstr("its zones are"));
  EXPECT_THAT(PreferIn(world_, {{.node = "n1", .zone = "mars"}}), StartsWith("BAD_REQUEST"));
  EXPECT_THAT(PreferIn(world_, {.preference = {.node = "n1"}, .validate_only = true}),
              StartsWith("written"));
  world_.Pass(3s);
  EXPECT_TRUE(world_.IsServedAsDesired());
}

}  // namespace
}  // namespace kvd::node
