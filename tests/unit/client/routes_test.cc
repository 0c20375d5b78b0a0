// Which node a key is sent to, from what is known of the ring.

#include "client/engine/routes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/hash.h"

namespace kvd::client {
namespace {

constexpr uint32_t kPartitions = 4;

// Two nodes, which own every other partition.
Ring TwoNodes() {
  Ring ring;
  ring.nodes = {{.name = "n1", .address = "10.0.0.1:7400", .zone = {}},
                {.name = "n2", .address = "10.0.0.2:7400", .zone = {}}};
  for (uint32_t p = 0; p < kPartitions; ++p) {
    ring.partitions.push_back({.replicas = {p % 2}, .owner = p % 2});
  }
  return ring;
}

std::string KeyIn(uint32_t partition) {
  for (int i = 0;; ++i) {
    std::string key = "key-" + std::to_string(i);
    if (PartitionOf(key, kPartitions).value == partition) return key;
  }
}

TEST(RoutesTest, NothingIsKnownAtFirst) {
  Routes routes;
  EXPECT_EQ(routes.OwnerOf("k"), kNoNode);
  EXPECT_FALSE(routes.Learn(PartitionId{0}, "n1"));
}

TEST(RoutesTest, AKeyBelongsToTheOwnerOfItsPartition) {
  Routes routes;
  routes.Learn(TwoNodes(), {7, 8});
  for (uint32_t p = 0; p < kPartitions; ++p) {
    EXPECT_EQ(routes.OwnerOf(KeyIn(p)), 7 + p % 2);
  }
}

TEST(RoutesTest, AnAnswerMovesItsPartitionAlone) {
  Routes routes;
  routes.Learn(TwoNodes(), {7, 8});
  EXPECT_TRUE(routes.Learn(PartitionId{2}, "n2"));
  EXPECT_EQ(routes.OwnerOf(KeyIn(2)), 8U);
  EXPECT_EQ(routes.OwnerOf(KeyIn(0)), 7U);
}

TEST(RoutesTest, AnOwnerThatIsNotInTheRingIsNotBelieved) {
  Routes routes;
  routes.Learn(TwoNodes(), {7, 8});
  EXPECT_FALSE(routes.Learn(PartitionId{2}, "n3"));
  EXPECT_FALSE(routes.Learn(PartitionId{99}, "n1"));
  EXPECT_EQ(routes.OwnerOf(KeyIn(2)), 7U);
}

TEST(RoutesTest, ATaggedKeyBelongsToTheOwnerOfItsTag) {
  Ring ring = TwoNodes();
  ring.key_tags = true;
  Routes routes;
  routes.Learn(ring, {7, 8});
  for (uint32_t i = 0; i < 20; ++i) {
    const std::string tag = KeyIn(i % kPartitions);
    EXPECT_EQ(routes.OwnerOf("{" + tag + "}" + std::to_string(i)), routes.OwnerOf(tag));
  }
}

}  // namespace
}  // namespace kvd::client
