#include "client/backup/restore_plan.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/random.h"

namespace kvd::backup {
namespace {

// A node that has half of the partitions, and 1000 bytes more than it keeps free.
client::ClusterStatus SmallTarget() {
  client::ClusterStatus target;
  target.partitions = 16;
  client::NodeStatus& node = target.nodes.emplace_back();
  node.replicas = 8;
  node.load.emplace().disk_capacity_bytes = 200 << 20;
  node.load->disk_free_bytes = (128 << 20) + 1000;
  node.load->disk_bytes = 4000;
  return target;
}

TEST(RestorePlanTest, LeavesOutWhatHasEnded) {
  RestorePlan plan;
  EXPECT_EQ(plan.Add({{"a1", "v"}, {"a2", "long", 100}, {"a3", "v", 101}}, 100).size(), 2U);
  EXPECT_EQ(plan.expired, 1U);
  EXPECT_EQ(plan.largest_value, 1U);
}

TEST(RestorePlanTest, OnlyRepetitionWithinABlockSavesRoom) {
  Random random(1);
  std::string noise(5000, ' ');
  for (char& c : noise) c = static_cast<char>(random.Next());
  RestorePlan noisy;
  noisy.Add(std::vector<Record>(1000, {"k", noise}), 0);
  EXPECT_GT(noisy.stored_bytes, 4'800'000U);
  EXPECT_LT(noisy.stored_bytes, 5'200'000U);

  const std::string blanks(5000, ' ');
  RestorePlan blank;
  blank.Add(std::vector<Record>(1000, {"k", blanks}), 0);
  EXPECT_LT(blank.stored_bytes, 100'000U);
}

TEST(RestorePlanTest, TheFirstIndexIsFarAboveTheBackupAndGrowsWithTheTime) {
  const Manifest manifest{.partitions = {{.index = 7}, {.index = 3}}};
  EXPECT_EQ(FirstIndexFor(manifest, 0), (Index{1} << 40U) + 7);
  EXPECT_GT(FirstIndexFor(manifest, 1'800'000'001'000),
            FirstIndexFor(manifest, 1'800'000'000'000) + 1'000'000);
}

TEST(RestorePlanTest, EveryNodeNeedsRoomForItsShare) {
  const RestorePlan compressible{.keys = 10, .bytes = 9000, .stored_bytes = 2000};
  client::ClusterStatus target = SmallTarget();
  EXPECT_FALSE(FindMisfit(compressible, target));
  EXPECT_TRUE(IsTight(compressible, target));
  EXPECT_TRUE(FindMisfit({.keys = 10, .stored_bytes = 2002}, target));
  target.nodes[0].load->disk_full = true;
  EXPECT_TRUE(FindMisfit(compressible, target));
}

TEST(RestorePlanTest, WhatAnInterruptedRestoreWroteNeedsNoMoreRoom) {
  client::ClusterStatus target = SmallTarget();
  target.nodes[0].load->keys = 3;
  EXPECT_FALSE(FindMisfit({.keys = 10, .stored_bytes = 4000}, target));
  EXPECT_TRUE(IsTight({.keys = 10, .bytes = 4000}, target));  // They may be other keys.
}

TEST(RestorePlanTest, TheTargetMustTakeEveryKey) {
  client::ClusterStatus target;
  target.max_key_bytes = 10;
  target.max_value_bytes = 20;
  EXPECT_FALSE(FindMisfit({.largest_key = 10, .largest_value = 20}, target));
  EXPECT_EQ(FindMisfit({.largest_key = 11}, target).value().kind, Misfit::Kind::kKeyTooLarge);
  EXPECT_EQ(FindMisfit({.largest_value = 21}, target).value().kind, Misfit::Kind::kValueTooLarge);
}

}  // namespace
}  // namespace kvd::backup
