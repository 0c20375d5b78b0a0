// What a node says of the owners of partitions of which it has no replica, though no request has
// told it. Five nodes; time is virtual.

#include <gtest/gtest.h>

#include <optional>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class AnnouncedOwnersTest : public ::testing::Test {
 protected:
  // Compares the ring and the status of every running node with the truth.
  void ExpectOwnersKnownEverywhere() {
    for (const NodeId asked : world_.nodes()) {
      if (world_.IsRunning(asked)) ExpectOwnersKnownAt(asked);
    }
  }

  void ExpectOwnersKnownAt(NodeId asked) {
    const RingView ring = *world_.at(asked).ViewRing(world_.now());
    uint32_t unserved = 0;
    for (uint32_t p = 0; p < ring.partitions.size(); ++p) {
      const PartitionView& shown = ring.partitions[p];
      const NodeId owner = world_.topology().members.at(shown.owner).id;
      const std::optional<NodeId> server = world_.ServerOf(PartitionId{p});
      EXPECT_EQ(shown.leaderless ? std::nullopt : std::optional(owner), server)
          << "partition " << p << " at n" << asked.value;
      unserved += server ? 0 : 1;
    }
    EXPECT_EQ(ring.cluster.leaderless + ring.cluster.leaderless_elsewhere, unserved);
  }

  [[nodiscard]] uint32_t OwnedByN2At(NodeId asked) {
    return world_.at(asked).ViewCluster(world_.now()).nodes.at(1).owned;
  }

  World world_{World::Options{.nodes = 5, .partitions = 64}};
};

TEST_F(AnnouncedOwnersTest, EveryNodeKnowsTheNewOwnersWithinTwoSecondsOfAFailover) {
  world_.Kill(kN2);
  world_.Pass(2s);
  ExpectOwnersKnownEverywhere();
  EXPECT_EQ(OwnedByN2At(kN1), 0U);
}

TEST_F(AnnouncedOwnersTest, EveryNodeKnowsThePartitionsThatLostTheirMajority) {
  world_.Kill(kN2);
  world_.Kill(kN3);
  world_.Pass(2s);
  ASSERT_GT(world_.at(kN1).ViewCluster(world_.now()).leaderless_elsewhere, 0U);
  ExpectOwnersKnownEverywhere();
}

TEST_F(AnnouncedOwnersTest, AHandoverLeavesNoPartitionWithoutAnOwner) {
  world_.Pass(1s);
  world_.at(kN2).StartDraining(world_.now());
  for (int i = 0; i < 100; ++i) {
    world_.Pass(10ms);
    ASSERT_EQ(world_.at(kN1).ViewCluster(world_.now()).leaderless_elsewhere, 0U) << i;
  }
  ExpectOwnersKnownEverywhere();
}

TEST_F(AnnouncedOwnersTest, LostAnnouncementsAreRepeated) {
  world_.SetFilter([](World::Sent& sent) {
    if (sent.frame.heartbeat) sent.frame.heartbeat->owned.reset();
    return true;
  });
  world_.Kill(kN2);
  world_.Pass(3s);
  world_.SetFilter(nullptr);
  world_.Pass(1200ms);
  ExpectOwnersKnownEverywhere();
}

TEST_F(AnnouncedOwnersTest, WithoutAnnouncementsADeadNodeOwnsNothingAndNoKeyCountsAsLost) {
  world_.SetFilter([](World::Sent& sent) {
    if (sent.frame.heartbeat) sent.frame.heartbeat->owned.reset();
    return true;
  });
  world_.Restart(kN1);
  world_.Kill(kN2);
  world_.Pass(5s);
  EXPECT_EQ(OwnedByN2At(kN1), 0U);
  EXPECT_EQ(world_.at(kN1).ViewCluster(world_.now()).leaderless_elsewhere, 0U);
}

TEST_F(AnnouncedOwnersTest, AnOwnerBehindACutLinkStillOwns) {
  world_.Cut(kN1, kN2);
  world_.Pass(5s);
  EXPECT_EQ(world_.at(kN1).ViewCluster(world_.now()).leaderless_elsewhere, 0U);
}

}  // namespace
}  // namespace kvd::node
