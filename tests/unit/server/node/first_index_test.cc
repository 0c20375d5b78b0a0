// Clusters whose partitions begin above index 0.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <variant>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using ::testing::StartsWith;

constexpr Index kHighStart = Index{1} << 52U;

void ExpectHighVersions(World& world) {
  (void)world.PassUntil([&] { return world.IsServedAsDesired(); });
  for (const NodeId node : world.nodes()) {
    for (uint32_t p = 0; p < world.topology().partitions(); ++p) {
      const CallId put = world.Put(node, world.KeyIn(PartitionId{p}), "v");
      ASSERT_THAT(world.InTime(put), StartsWith("written"));
      EXPECT_GT(world.VersionOf(put), kHighStart);
    }
  }
}

TEST(FirstIndexTest, VersionsAreAboveItWhetherARestartFindsDataOrNone) {
  World world(World::Options{.nodes = 4, .first_index = kHighStart});
  ExpectHighVersions(world);
  world.Flush(kN1);
  for (const NodeId node : world.nodes()) world.Restart(node);
  ExpectHighVersions(world);
}

TEST(FirstIndexTest, ARequestIdOfAnEarlierClusterIsRefusedAndEveryNodeTellsAValidBase) {
  World world(World::Options{.nodes = 4, .first_index = kHighStart});
  const auto increment = [&](NodeId node, Index base) {
    return world.InTime(world.Call(
        node, Command{.id = RequestId{.client = node.value, .sequence = 1, .base = base},
                      .mutation = Increment{.key = world.KeyIn(PartitionId{0}), .by = 1}}));
  };
  for (const NodeId node : world.nodes()) {
    EXPECT_THAT(increment(node, kHighStart - 1), StartsWith("BASE_TOO_OLD"));
    const Index base = world.at(node).ViewRing(world.now())->partitions.front().base;
    EXPECT_EQ(increment(node, base), "incremented to " + std::to_string(node.value));
    EXPECT_EQ(increment(node, base), "incremented to " + std::to_string(node.value));
  }
}

// A leader that has applied nothing has no snapshot to fall back on.
TEST(FirstIndexTest, ALinkThatBreaksBeforeTheFirstEntryArrivesNeedsNoSnapshot) {
  World world(World::Options{.nodes = 2, .first_index = kHighStart, .linked = false});
  const auto is_append = [](const GroupMessage& each) {
    return each.group != kSystemGroup &&
           std::holds_alternative<raft::AppendRequest>(each.message.body);
  };
  size_t lost = 0;
  world.SetFilter([&](World::Sent& sent) {
    lost += std::erase_if(sent.frame.raft, is_append);
    return true;
  });
  world.Link(kN1, kN2);
  (void)world.PassUntil([&] { return lost > 0; });
  world.Break(kN1, kN2);
  world.SetFilter([](const World::Sent& sent) {
    EXPECT_TRUE(sent.frame.chunks.empty());
    return true;
  });
  world.Link(kN1, kN2);
  ExpectHighVersions(world);
}

TEST(FirstIndexTest, ABlankReplicaCatchesUpByASnapshot) {
  World world(World::Options{.first_index = kHighStart});
  const std::string key = world.KeyOf(kN1);
  world.Kill(kN3);
  world.Pass(std::chrono::seconds(3));
  for (int i = 0; i < 3; ++i) {
    (void)world.Await(world.Increment(kN1, key));
    world.Flush(kN1);
  }
  const PartitionId partition = world.PartitionOfKey(key);
  world.Restart(kN3);
  (void)world.PassUntil(
      [&] { return world.DigestOf(kN3, partition) == world.DigestOf(kN1, partition); });
  EXPECT_GT(world.store(kN3).OpenSnapshot(partition).value()->applied().snapshot_index, kHighStart);
}

}  // namespace
}  // namespace kvd::node
