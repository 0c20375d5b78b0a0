// A rolling upgrade: some nodes run the previous release, and are upgraded one by one.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <variant>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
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
  EXPECT_TRUE(IsAtLevel(kLowestLevel));
  world_.Upgrade(kN3);
  (void)world_.PassUntil([this] { return IsAtLevel(kFeatureLevel); });
  EXPECT_FALSE(world_.at(kN1).topology()->WasFoundedWith(Feature::kGrantsOnly));
}

TEST_F(UpgradeTest, NodeThatWentBackIsWaitedFor) {
  world_.Upgrade(kN2);
  world_.Pass(kLong);
  world_.Downgrade(kN2);
  world_.Upgrade(kN3);
  world_.Pass(kLong);
  EXPECT_TRUE(IsAtLevel(kLowestLevel));
}

TEST_F(UpgradeTest, SilentNodeThatSaidNothingIsWaitedFor) {
  world_.Kill(kN3);
  world_.Upgrade(kN2);
  world_.Pass(kLong);
  EXPECT_EQ(world_.at(kN1).ViewCluster(world_.now()).feature_level, kLowestLevel);
  world_.Upgrade(kN3);
  (void)world_.PassUntil([this] { return IsAtLevel(kFeatureLevel); });
}

TEST_F(UpgradeTest, ARequestThatNeedsTheNewLevelIsRefusedUntilTheRise) {
  const auto read_for_backup = [this] {
    const CallId taken = world_.Call(kN1, RangeRead{.ranges = std::vector<RangeCheck>(1)});
    EXPECT_EQ(world_.InTime(taken), "snapshot");
    const ScanRequest request{.partition = PartitionId{0},
                              .backup = BackupQuery{},
                              .cut = std::get<RangesRead>(world_.ResultOf(taken)).token};
    return world_.InTime(world_.Call(kN1, std::get<Scan>(MakeScan(request))));
  };
  EXPECT_THAT(read_for_backup(), StartsWith("NODE_TOO_OLD: backups from a snapshot are refused"));
  world_.Upgrade(kN2);
  world_.Upgrade(kN3);
  (void)world_.PassUntil([this] { return IsAtLevel(kFeatureLevel) && world_.IsServedAsDesired(); });
  EXPECT_THAT(read_for_backup(), StartsWith("page"));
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

// As when an operator has overlooked a node before a cold start.
TEST_F(UpgradeTest, ANodeBelowTheLowestLevelIsReportedAndGetsNoFramesUntilItsUpgrade) {
  bool is_too_old = true;
  int frames_to_it = 0;
  world_.SetFilter([&](World::Sent& sent) {
    if (sent.from == kN3 && is_too_old) sent.frame.envelope.feature_level = kLowestLevel - 1;
    if (sent.to == kN3) ++frames_to_it;
    return true;
  });
  world_.Pass(1s);
  frames_to_it = 0;
  world_.Pass(5s);
  EXPECT_EQ(frames_to_it, 0);
  EXPECT_THAT(world_.TakeLogOf(kN1),
              Contains(Field(&LogLine::message, StartsWith("peer is not heard, its kvd is too"))));
  is_too_old = false;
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
