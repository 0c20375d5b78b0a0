// Each of three nodes is alone in its zone, so a removal that is due shows as halted.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class MaintenanceTest : public ::testing::Test {
 protected:
  std::string Set(const std::string& node, Duration duration) {
    world_.Pass(1s);
    return world_.InTime(world_.Call(kN2, Administer{SetMaintenance{node, duration}}));
  }

  ClusterView View() { return world_.at(kN2).ViewCluster(world_.now()); }

  World world_{World::Options{.partitions = 2, .remove_after = 5s}};
};

TEST_F(MaintenanceTest, ItOutlastsRestartsAndLeadersAndEndsByItself) {
  ASSERT_THAT(Set("n1", 60s), ::testing::StartsWith("written"));
  ASSERT_EQ(world_.ServerOf(topology::kSystemPartition), kN1);
  world_.Kill(kN1);
  for (const NodeId node : {kN2, kN3}) world_.Restart(node);
  world_.Pass(50s);
  EXPECT_EQ(View().halted, "");
  EXPECT_EQ(std::chrono::round<std::chrono::seconds>(View().nodes[0].maintenance_left), 10s);
  world_.Pass(25s);
  EXPECT_EQ(View().nodes[0].maintenance_left, 0s);
  EXPECT_THAT(View().halted, ::testing::StartsWith("n1 is not removed"));
}

TEST_F(MaintenanceTest, OneWrongClockDoesNotEndItButTheOperatorDoes) {
  ASSERT_THAT(Set("n3", 1h), ::testing::StartsWith("written"));
  world_.SetWallClock(kN1, 5h);
  world_.Restart(kN1);
  world_.Pass(20s);
  EXPECT_GT(View().nodes[2].maintenance_left, 59min);
  ASSERT_THAT(Set("n3", 0s), ::testing::StartsWith("written"));
  world_.Pass(1s);
  EXPECT_EQ(View().nodes[2].maintenance_left, 0s);
}

TEST_F(MaintenanceTest, ItNeedsAMemberAndABoundedTime) {
  EXPECT_THAT(Set("n9", 1h), ::testing::StartsWith("NOT_FOUND"));
  EXPECT_THAT(Set("n1", 24h * 31), ::testing::HasSubstr("at most 30 days"));
}

}  // namespace
}  // namespace kvd::node
