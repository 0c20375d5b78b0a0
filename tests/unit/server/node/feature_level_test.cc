// A rolling upgrade: some nodes run the first release, and are upgraded one by one.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::Each;
using ::testing::Field;
using ::testing::Ne;
using ::testing::StartsWith;

class UpgradeTest : public ::testing::Test {
 protected:
  bool IsAtLevel(uint32_t level) {
    return std::ranges::all_of(world_.nodes(), [&](NodeId node) {
      return world_.at(node).ViewCluster(world_.now()).feature_level == level;
    });
  }

  // Many looks of the system group's leader at its members.
  static constexpr Duration kLong = 30s;

  World world_{World::Options{.nodes = 3, .old_nodes = 2}};
};

TEST_F(UpgradeTest, LevelRisesAfterTheLastNodeWasUpgraded) {
  world_.Upgrade(kN2);
  world_.Pass(kLong);
  EXPECT_TRUE(IsAtLevel(kFirstFeatureLevel));
  world_.Upgrade(kN3);
  (void)world_.PassUntil([this] { return IsAtLevel(kFeatureLevel); });
  EXPECT_FALSE(world_.at(kN1).topology()->WasFoundedWith(Feature::kDatabases));
}

TEST_F(UpgradeTest, NodeThatWentBackIsWaitedFor) {
  world_.Upgrade(kN2);
  world_.Pass(kLong);
  world_.Downgrade(kN2);
  world_.Upgrade(kN3);
  world_.Pass(kLong);
  EXPECT_TRUE(IsAtLevel(kFirstFeatureLevel));
}

TEST_F(UpgradeTest, SilentNodeThatSaidNothingIsWaitedFor) {
  world_.Kill(kN3);
  world_.Upgrade(kN2);
  world_.Pass(kLong);
  EXPECT_EQ(world_.at(kN1).ViewCluster(world_.now()).feature_level, kFirstFeatureLevel);
  world_.Upgrade(kN3);
  (void)world_.PassUntil([this] { return IsAtLevel(kFeatureLevel); });
}

// Old nodes could not read what the id was used for. What was recorded then is answered as before.
TEST_F(UpgradeTest, RequestIdsAreComparedWithTheirPurposeFromTheRiseOn) {
  const std::string key = world_.KeyOf(kN1);
  const std::string other = world_.KeyIn(world_.PartitionOfKey(key), 1);
  const auto increment = [&](NodeId node, const std::string& of, uint64_t sequence) {
    return world_.InTime(
        world_.Call(node, node::Command{.id = RequestId{9, sequence, 0, 0},
                                        .mutation = partition::Increment{.key = of},
                                        .purpose = {.who = 7}}));
  };
  EXPECT_EQ(increment(kN1, key, 1), "incremented to 1");
  EXPECT_EQ(increment(kN2, other, 1), "incremented to 1") << "of the other key";
  world_.Upgrade(kN2);
  world_.Upgrade(kN3);
  (void)world_.PassUntil([this] { return IsAtLevel(kFeatureLevel) && world_.IsServedAsDesired(); });
  EXPECT_EQ(increment(kN3, key, 1), "incremented to 1");
  EXPECT_EQ(increment(kN3, key, 2), "incremented to 2");
  EXPECT_THAT(increment(kN2, other, 2), StartsWith("REQUEST_ID_REUSED"));
}

TEST_F(UpgradeTest, RequestsAreForwardedAsOldNodesReadThemUntilTheRise) {
  const std::string key = world_.KeyOf(kN2);
  const auto is_as_released = [&] {
    world_.HoldNetwork();
    (void)world_.Put(kN1, key, "v");
    const auto& sent = world_.sent();
    const auto put = std::ranges::find_if(
        sent, [](const World::Sent& each) { return !each.frame.forwards.empty(); });
    const bool as_released = put != sent.end() && put->frame.forwards.front().as_released;
    EXPECT_NE(put, sent.end());
    world_.ReleaseNetwork();
    return as_released;
  };
  EXPECT_TRUE(is_as_released());
  world_.Upgrade(kN2);
  world_.Upgrade(kN3);
  (void)world_.PassUntil([this] { return IsAtLevel(kFeatureLevel) && world_.IsServedAsDesired(); });
  EXPECT_FALSE(is_as_released());
}

TEST_F(UpgradeTest, FrameFromBeforeTheUpgradeMayArriveAfterTheRise) {
  enum class Link : uint8_t { kWorks, kIsStuck, kDelivers } link = Link::kWorks;
  Frame late;
  world_.SetFilter([&](World::Sent& sent) {
    if (sent.from != kN3 || sent.to != kN2) return true;
    if (link == Link::kWorks) late = sent.frame;
    if (link == Link::kDelivers) sent.frame = late;
    return link != Link::kIsStuck;
  });
  world_.Upgrade(kN2);
  world_.Pass(1s);
  link = Link::kIsStuck;
  world_.Upgrade(kN3);
  (void)world_.PassUntil([this] { return IsAtLevel(kFeatureLevel); });
  (void)world_.TakeLogOf(kN2);
  link = Link::kDelivers;
  world_.Pass(1s);
  EXPECT_THAT(world_.TakeLogOf(kN2), Each(Field(&LogLine::level, Ne(LogLevel::kError))));
}

TEST_F(UpgradeTest, OldNodeIsNotHeardOnceTheLevelHasRisen) {
  world_.Upgrade(kN2);
  world_.Upgrade(kN3);
  (void)world_.PassUntil([this] { return IsAtLevel(kFeatureLevel); });
  (void)world_.TakeLogOf(kN1);
  world_.Downgrade(kN3);
  world_.Pass(5s);
  const auto nodes = world_.at(kN1).ViewCluster(world_.now()).nodes;
  EXPECT_EQ(nodes.back().state, NodeState::kDown);
  const auto says = [](const LogLine& line) {
    return line.message.starts_with("peer is not heard, its kvd is too old");
  };
  EXPECT_EQ(std::ranges::count_if(world_.TakeLogOf(kN1), says), 1);
  EXPECT_THAT(world_.InTime(world_.Put(kN1, world_.KeyOf(kN3), "v")), StartsWith("written"));
  world_.Upgrade(kN3);
  (void)world_.PassUntil([this] { return world_.IsServedAsDesired(); });
}

TEST(HeldUpgradeTest, TheLevelWaitsForTheLastCap) {
  constexpr uint32_t kHeld = kFeatureLevel - 1;
  World world(World::Options{.partitions = 2, .old_nodes = 1});
  const auto restart_with = [&](uint32_t cap) {
    world.SetMaxFeatureLevel(cap);
    world.Upgrade(kN3);
    world.Pass(std::chrono::seconds(20));
    return world.at(kN1).ViewCluster(world.now());
  };
  const ClusterView held = restart_with(kHeld);
  EXPECT_EQ(held.feature_level, kHeld);
  EXPECT_EQ(held.nodes[2].load->configured.held_feature_level, kHeld);
  EXPECT_EQ(restart_with(kFeatureLevel).feature_level, kFeatureLevel);
}

TEST(HeldUpgradeTest, ACapBelowTheStoredLevelShutsNobodyOut) {
  World world(World::Options{.partitions = 2});
  world.SetMaxFeatureLevel(kFeatureLevel - 1);
  world.Restart(kN3);
  world.Pass(std::chrono::seconds(20));
  const ClusterView late = world.at(kN1).ViewCluster(world.now());
  EXPECT_EQ(late.nodes[2].state, NodeState::kUp);
  EXPECT_EQ(late.nodes[2].load->configured.held_feature_level, 0U);
}

}  // namespace
}  // namespace kvd::node
