#include "client/kvctl/health/crowding.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvd::kvctl {
namespace {

// Two nodes with ten replicas each. The second one has partition 7.
std::optional<Crowding> CrowdingWith(uint64_t mean, uint64_t largest) {
  client::ClusterStatus status;
  status.nodes.resize(2);
  for (client::NodeStatus& node : status.nodes) {
    node.state = client::NodeState::kUp;
    node.replicas = 10;
    node.load = client::NodeLoad{.keys = 10 * mean, .version = {}, .largest_partition_keys = mean};
  }
  status.nodes[1].load->largest_partition = 7;
  status.nodes[1].load->largest_partition_keys = largest;
  return FindCrowding(status);
}

TEST(CrowdingTest, BeginsAboveFiveTimesTheMean) {
  EXPECT_FALSE(CrowdingWith(1000, 5000));
  EXPECT_EQ(CrowdingWith(1000, 5001).value().partition, PartitionId{7});
}

TEST(CrowdingTest, FewKeysCrowdNothing) {
  EXPECT_FALSE(FindCrowding({}));
  EXPECT_FALSE(CrowdingWith(100, 999));
  EXPECT_TRUE(CrowdingWith(100, 1000));
}

TEST(CrowdingTest, TagIsBlamedOnlyIfMostKeysHaveIt) {
  EXPECT_EQ(DominantTag({"{b}", "{a}1", "2{a}"}), "a");
  EXPECT_EQ(DominantTag({"{a}1", "{a}2", "{b}", "c"}), std::nullopt);
}

TEST(CrowdingTest, TagCannotControlTheTerminal) {
  EXPECT_THAT(DescribeCrowding({.tag = "\x1b[2J"}), ::testing::EndsWith(R"("\x1b[2J")"));
}

}  // namespace
}  // namespace kvd::kvctl
