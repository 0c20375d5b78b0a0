// Three nodes, of which some find a damaged value in their store. n1 owns the key.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::StartsWith;

class DamageTest : public ::testing::Test {
 protected:
  DamageTest() : version_(world_.VersionOf(world_.Put(kN1, key_, "v"))) { world_.Pass(1s); }

  void DamageAt(NodeId node) {
    world_.store(node).DamageValue(world_.PartitionOfKey(key_), 1, key_);
  }

  // As a merge of its files does.
  void FindDamageAt(NodeId node) {
    world_.at(node).OnDamage(MakeStatus(StatusCode::kDataLoss, "a bad block"), world_.now());
  }

  World world_{3};
  const std::string key_ = world_.KeyOf(kN1);
  const Version version_;
};

TEST_F(DamageTest, TheOwnerGivesUpEverythingAndAGoodReplicaAnswers) {
  DamageAt(kN1);
  const CallId get = world_.Get(kN2, key_);
  EXPECT_LE(world_.Await(get), Duration(1s));
  EXPECT_EQ(world_.OutcomeOf(get), FoundAt("v", version_));
  world_.Pass(30s);
  EXPECT_EQ(world_.CountServedBy(kN1), 0U);
  EXPECT_THAT(world_.WhyNotReady(kN1), StartsWith("data: damaged"));
  EXPECT_TRUE(world_.at(kN3).ViewCluster(world_.now()).nodes.front().load->damaged);
}

TEST_F(DamageTest, AStaleReadGoesToTheOwner) {
  DamageAt(kN2);
  EXPECT_EQ(world_.InTime(world_.Call(kN2, Get{.key = key_, .stale = true})),
            FoundAt("v", version_));
}

TEST_F(DamageTest, WithoutAGoodReplicaItIsAnErrorAndNobodyGivesUpItsData) {
  for (const NodeId node : world_.nodes()) DamageAt(node);
  EXPECT_THAT(world_.InTime(world_.Get(kN1, key_)), StartsWith("DATA_DAMAGED"));
  world_.Pass(10s);
  for (const NodeId node : world_.nodes()) EXPECT_FALSE(world_.WantsRenewal(node));
}

TEST_F(DamageTest, ANodeIsRenewedOnlyWhenTheOthersCanDoWithoutIt) {
  world_.Kill(kN3);
  FindDamageAt(kN1);
  world_.Pass(10s);
  EXPECT_FALSE(world_.WantsRenewal(kN1));
  EXPECT_THAT(world_.TakeLogOf(kN1),
              ::testing::Contains(::testing::Field(
                  &LogLine::message, ::testing::HasSubstr("cannot do without this node"))));
  world_.Restart(kN3);
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1); });
}

TEST_F(DamageTest, OfTwoDamagedNodesOneGoesFirst) {
  FindDamageAt(kN2);
  FindDamageAt(kN3);
  world_.Pass(10s);
  EXPECT_TRUE(world_.WantsRenewal(kN2));
  EXPECT_FALSE(world_.WantsRenewal(kN3));
}

TEST(DamageOfTwoTest, ANodeThatTheMajorityNeedsKeepsItsData) {
  World world(2);
  world.at(kN1).OnDamage(MakeStatus(StatusCode::kDataLoss, "a bad block"), world.now());
  world.Pass(10s);
  EXPECT_FALSE(world.WantsRenewal(kN1));
}

}  // namespace
}  // namespace kvd::node
