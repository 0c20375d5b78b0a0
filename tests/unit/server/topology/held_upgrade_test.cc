// Nodes whose feature level is capped found, join and return to a cluster of n1, n2 and n3.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/topology/job_progress.h"
#include "tests/unit/server/topology/founding_world.h"

namespace kvd::topology {
namespace {

class HeldUpgradeTest : public ::testing::Test {
 protected:
  static constexpr uint32_t kHeld = kFeatureLevel - 1;

  void Found() {
    for (const char* name : {"n1", "n2", "n3"}) world_.Start(name);
    world_.Run();
  }

  FoundingWorld world_{3};
};

TEST_F(HeldUpgradeTest, OneNodeKeepsTheLevelFromRising) {
  world_.options("n2").max_feature_level = kHeld;
  Found();
  EXPECT_TRUE(world_.at("n2").HoldsUpgrade());
  EXPECT_EQ(world_.TopologyOf("n1")->feature_level, kHeld);
  EXPECT_EQ(RiseDue(*world_.TopologyOf("n1"), {}), std::nullopt);
}

TEST_F(HeldUpgradeTest, ANewNodeJoinsAClusterThatIsBeyondItsCap) {
  Found();
  world_.Add(4, {1});
  world_.options("n4").max_feature_level = kHeld;
  world_.Start("n4");
  world_.Run(20);
  EXPECT_THAT(world_.AnnouncedTo("n1"), ::testing::Contains(CardOf(4)));
  EXPECT_EQ(Times(world_.LogOf("n4"), "feature level"), 0);
}

TEST_F(HeldUpgradeTest, ACapThatCameTooLateYieldsToTheRise) {
  world_.options("n2").max_feature_level = kHeld;
  Found();
  world_.Decide(RaiseLevel{kFeatureLevel});
  EXPECT_EQ(world_.at("n2").feature_level(), kFeatureLevel);
  EXPECT_FALSE(world_.at("n2").HoldsUpgrade());
}

TEST_F(HeldUpgradeTest, ANodeThatMissedTheRiseReturnsWithItsCap) {
  world_.options("n2").max_feature_level = kHeld;
  Found();
  world_.Kill("n2");
  world_.Decide(RaiseLevel{kFeatureLevel});
  world_.Start("n2");
  world_.Run();
  const auto later = world_.LaterShownTo("n2");
  ASSERT_TRUE(later.has_value());
  world_.at("n2").Supersede(*later);
  world_.Run();
  EXPECT_EQ(world_.at("n2").feature_level(), kFeatureLevel);
  EXPECT_EQ(Times(world_.LogOf("n2"), "release of the others"), 0);
}

TEST_F(HeldUpgradeTest, WithoutAFirstIndexAllNodesGetThatOfTheFoundersClock) {
  world_.options("n1").default_first_index = 1000;
  world_.options("n2").default_first_index = 2000;
  Found();
  ASSERT_NE(world_.TopologyOf("n2"), nullptr);
  EXPECT_EQ(world_.TopologyOf("n2")->first_index, 1000U);
}

TEST_F(HeldUpgradeTest, AConfiguredFirstIndexOverridesTheFoundersClock) {
  world_.options("n1").default_first_index = 1000;
  for (const char* name : {"n1", "n2", "n3"}) world_.options(name).terms.first_index = 7;
  Found();
  ASSERT_NE(world_.TopologyOf("n2"), nullptr);
  EXPECT_EQ(world_.TopologyOf("n2")->first_index, 7U);
}

TEST_F(HeldUpgradeTest, NoCapFoundsAClusterBelowTheLowestLevel) {
  world_.options("n2").max_feature_level = 1;
  Found();
  ASSERT_NE(world_.TopologyOf("n1"), nullptr);
  EXPECT_EQ(world_.TopologyOf("n1")->feature_level, kLowestLevel);
}

}  // namespace
}  // namespace kvd::topology
