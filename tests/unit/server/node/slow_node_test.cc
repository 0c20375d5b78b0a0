// A node whose disk or link works, but is much slower than those of its peers. Three nodes; time is
// virtual.

#include <gtest/gtest.h>

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class SlowNodeTest : public ::testing::Test {
 protected:
  SlowNodeTest() {
    // The world has no bandwidth. A heartbeat seems to have waited if it understates how long its
    // sender has held the timestamps that it echoes.
    world_.SetFilter([this](World::Sent& sent) {
      std::erase_if(sent.frame.raft, [&](const GroupMessage& each) {
        return lacks_appends_ == std::pair(sent.to, PartitionOf(each.group)) &&
               std::holds_alternative<raft::AppendRequest>(each.message.body);
      });
      std::optional<Heartbeat>& heartbeat = sent.frame.heartbeat;
      if (!heartbeat) return true;
      if (heartbeat->speed->probe != 0) ++probes_;
      if (old_releases_.contains(sent.from)) heartbeat->speed.reset();
      if (!slow_links_.contains(sent.from) && !slow_links_.contains(sent.to)) return true;
      if (heartbeat->speed) heartbeat->speed->echo_held -= 130ms;
      if (heartbeat->seen_ago && has_queues_) *heartbeat->seen_ago -= 5ms;
      return true;
    });
  }

  // Writes to a partition of each node, again and again. A slow disk needs 150 ms for that.
  void WriteFor(Duration duration) {
    for (const Instant end = world_.now() + duration; world_.now() < end;) {
      for (const NodeId node : slow_disks_) world_.HoldLog(node);
      for (const NodeId node : {kN1, kN2, kN3}) {
        (void)world_.Put(kN1, world_.KeyOf(node), std::string(2000, 'v'));
      }
      world_.Pass(150ms);
      for (const NodeId node : slow_disks_) world_.ReleaseLog(node);
    }
  }

  void FillLinksOf(std::set<NodeId> nodes) {
    WriteFor(4s);
    slow_links_ = std::move(nodes);
    has_queues_ = true;
  }

  // The slow nodes as `asked` sees them, such as "n3 disk".
  std::string SlowAt(NodeId asked) {
    std::string slow;
    for (const NodeView& node : world_.at(asked).ViewCluster(world_.now()).nodes) {
      if (!node.load || !node.load->slowness) continue;
      slow += node.card.name + " " + std::string(node.load->slowness->part_name());
    }
    return slow;
  }

  World world_{3};
  std::set<NodeId> slow_disks_;
  std::set<NodeId> slow_links_;
  std::set<NodeId> old_releases_;
  std::optional<std::pair<NodeId, PartitionId>> lacks_appends_;
  bool has_queues_ = false;
  size_t probes_ = 0;
};

TEST_F(SlowNodeTest, ASlowDiskIsNamedHandsOverStaysReadyAndReturnsAfterItsRepair) {
  slow_disks_ = {kN3};
  WriteFor(12s);
  for (const NodeId node : world_.nodes()) EXPECT_EQ(SlowAt(node), "n3 disk");
  WriteFor(25s);
  EXPECT_EQ(world_.CountServedBy(kN3), 0U);
  EXPECT_EQ(world_.WhyNotReady(kN3), "");

  slow_disks_ = {};
  WriteFor(25s);
  EXPECT_EQ(SlowAt(kN1), "");
  EXPECT_TRUE(world_.IsServedAsDesired());
  EXPECT_EQ(probes_, 0U);
}

TEST_F(SlowNodeTest, ASlowLinkStaysSlowWhenItsQueueIsGone) {
  FillLinksOf({kN3});
  WriteFor(15s);
  EXPECT_EQ(SlowAt(kN1), "n3 link");

  has_queues_ = false;
  world_.Pass(60s);
  EXPECT_EQ(world_.CountServedBy(kN3), 0U);

  slow_links_ = {};
  (void)world_.PassUntil([this] { return world_.IsServedAsDesired(); }, 30s);
  probes_ = 0;
  world_.Pass(10s);
  EXPECT_EQ(probes_, 0U);
}

TEST_F(SlowNodeTest, AClusterThatIsSlowAsAWholeKeepsItsOwnersAndProbesRarely) {
  FillLinksOf({kN1, kN2, kN3});
  slow_disks_ = slow_links_;
  WriteFor(20s);
  EXPECT_EQ(SlowAt(kN1), "");
  EXPECT_TRUE(world_.IsServedAsDesired());
  EXPECT_LE(probes_, 24U);
}

TEST_F(SlowNodeTest, DistanceIsNoSlowness) {
  world_.SetDistance(40ms);
  WriteFor(20s);
  EXPECT_EQ(SlowAt(kN1), "");
  EXPECT_TRUE(world_.IsServedAsDesired());
}

TEST_F(SlowNodeTest, APeerOfTheLastReleaseIsNoWitness) {
  old_releases_ = {kN2};
  slow_disks_ = {kN3};
  WriteFor(15s);
  EXPECT_EQ(SlowAt(kN1), "");
}

TEST_F(SlowNodeTest, ASlowNodeDoesNotWaitForASuccessorThatIsFarBehind) {
  const std::string key = world_.KeyOf(kN3);
  world_.SetDiskFull(kN2, true);
  lacks_appends_ = {kN1, world_.PartitionOfKey(key)};
  for (uint64_t i = 0; i <= kInFlightEntries; ++i) (void)world_.Delete(kN3, key);
  slow_disks_ = {kN3};
  WriteFor(12s);
  ASSERT_EQ(SlowAt(kN1), "n3 disk");
  for (int i = 0; i < 5; ++i) {
    EXPECT_LT(world_.Await(world_.Delete(kN3, key)), 50ms);
    world_.Pass(130ms);
  }
}

TEST_F(SlowNodeTest, ASlowNodeTakesOverOnlyWhereNoOtherCan) {
  slow_disks_ = {kN3};
  WriteFor(12s);
  world_.at(kN1).StartDraining(world_.now());
  world_.Settle();
  EXPECT_EQ(world_.CountServedBy(kN3), 0U);
  world_.Pass(1s);

  world_.SetDiskFull(kN2, true);
  world_.Pass(1s);
  EXPECT_EQ(world_.CountServedBy(kN1) + world_.CountServedBy(kN2), 0U);
  EXPECT_GT(world_.CountServedBy(kN3), 0U);
}

}  // namespace
}  // namespace kvd::node
