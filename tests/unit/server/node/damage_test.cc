// Three nodes, of which some find a damaged value in their store. n1 owns the key.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::StartsWith;

class DamageTest : public ::testing::Test {
 protected:
  DamageTest() : version_(world_.VersionOf(world_.Put(kN1, key_, "v"))) { world_.Pass(1s); }

  void DamageAt(NodeId node) { world_.store(node).DamageValue(partition_, 1, key_); }

  // As a merge of its files does.
  void FindDamageAt(NodeId node) {
    world_.at(node).OnDamage(MakeStatus(StatusCode::kDataLoss, "a bad block"), world_.now());
  }

  DamageReport ReportOfN1() {
    return world_.at(kN2).ViewCluster(world_.now()).nodes.front().load->damage;
  }

  // The states of n1, n2 and n3.
  std::vector<Verification::State> Verify() {
    Verification last;
    while (!last.is_done) {
      const CallId call = world_.Call(kN2, Administer{VerifyPartition{partition_}});
      (void)world_.Await(call);
      last = std::get<Verification>(world_.ResultOf(call));
    }
    std::ranges::sort(last.replicas, {}, &Verification::Replica::node);
    return {last.replicas.at(0).state, last.replicas.at(1).state, last.replicas.at(2).state};
  }

  World world_{3};
  const std::string key_ = world_.KeyOf(kN1);
  const PartitionId partition_ = world_.PartitionOfKey(key_);
  const Version version_;
};

TEST_F(DamageTest, TheOwnerGivesUpEverythingAndAGoodReplicaAnswers) {
  world_.at(kN1).SetRestartObstacle("it has no room");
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
                  &LogLine::message, ::testing::HasSubstr("not copied anew yet: n3 is not up"))));
  world_.Restart(kN3);
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1); });
}

TEST_F(DamageTest, OfTwoDamagedNodesOneGoesFirst) {
  FindDamageAt(kN2);
  FindDamageAt(kN3);
  world_.Pass(10s);
  EXPECT_NE(world_.WantsRenewal(kN2), world_.WantsRenewal(kN3));
}

TEST_F(DamageTest, TheLastSoundReplicaIsKeptThoughNobodyKnewThatItIsTheLast) {
  DamageAt(kN2);
  DamageAt(kN3);
  FindDamageAt(kN1);
  world_.Pass(30s);
  EXPECT_FALSE(world_.WantsRenewal(kN1));
  EXPECT_TRUE(world_.WantsRenewal(kN2) || world_.WantsRenewal(kN3));
  EXPECT_EQ(world_.InTime(world_.Get(kN2, key_)), FoundAt("v", version_));
}

TEST_F(DamageTest, ANodeThatCouldNotStartAgainKeepsItsDataAndSaysWhy) {
  world_.at(kN1).SetRestartObstacle("its file is bad");
  FindDamageAt(kN1);
  world_.Pass(10s);
  EXPECT_FALSE(world_.WantsRenewal(kN1));
  EXPECT_EQ(ReportOfN1().renewal_obstacle, "its file is bad");
}

TEST_F(DamageTest, TheTurnOfANodeThatStaysAwayEnds) {
  FindDamageAt(kN1);
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1); });
  ASSERT_TRUE(world_.at(kN2).topology()->AwaitsRenewalOf(kN1));
  world_.Kill(kN1);
  (void)world_.PassUntil([this] { return !world_.at(kN2).topology()->AwaitsRenewalOf(kN1); }, 1min);
}

TEST_F(DamageTest, AReplicaThatCannotApplyHaltsAndGoesOnVoting) {
  world_.Kill(kN3);
  DamageAt(kN1);
  EXPECT_THAT(world_.InTime(world_.Delete(kN2, key_)), StartsWith("written"));
  EXPECT_THAT(ReportOfN1().replicas, ElementsAre(std::pair(partition_, Soundness::kHalted)));
  EXPECT_THAT(world_.InTime(world_.Put(kN1, key_, "w")), StartsWith("written"));
  EXPECT_THAT(world_.InTime(world_.Call(kN1, Get{.key = key_, .stale = true})),
              StartsWith("found \"w\""));
}

TEST_F(DamageTest, AReplicaWithoutItsRecordVotesAndNeverLeads) {
  world_.Flush(kN1);
  world_.Kill(kN3);
  world_.store(kN1).DamageRecord(partition_);
  world_.Restart(kN1);
  world_.Pass(20s);
  EXPECT_EQ(world_.ServerOf(partition_), kN2);
  EXPECT_THAT(world_.InTime(world_.Put(kN1, key_, "w")), StartsWith("written"));
}

TEST_F(DamageTest, NodesThatHaveLostRecordsDoNotWaitForEachOtherForEver) {
  for (const NodeId node : {kN1, kN2}) {
    world_.Flush(node);
    world_.store(node).DamageRecord(world_.PartitionOfKey(world_.KeyOf(node)));
    world_.Restart(node);
  }
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1) || world_.WantsRenewal(kN2); });
}

TEST_F(DamageTest, VerifyTellsEqualDamagedAndUnreachableReplicas) {
  using enum Verification::State;
  EXPECT_THAT(Verify(), ElementsAre(kEqual, kEqual, kEqual));
  DamageAt(kN2);
  world_.Kill(kN3);
  EXPECT_THAT(Verify(), ElementsAre(kEqual, kDamaged, kUnreachable));
}

TEST_F(DamageTest, AReplicaThatDiffersFromTheMajorityStopsServingAndWaitsForAPerson) {
  using enum Verification::State;
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::Put{partition_, 1, key_, {version_, "x"}});
  ASSERT_TRUE(world_.store(kN1).Write(batch).ok());
  EXPECT_THAT(Verify(), ElementsAre(kDifferent, kEqual, kEqual));
  world_.Pass(10s);
  EXPECT_EQ(world_.InTime(world_.Get(kN1, key_)), FoundAt("v", version_));
  EXPECT_FALSE(world_.WantsRenewal(kN1));
}

TEST(DamageOfOneTest, AWriteOfAnUnreadableKeyIsRefusedAndItsPartitionGoesOn) {
  World world(1);
  const PartitionId partition = world.PartitionOfKey("k");
  (void)world.Put(kN1, "k", "v");
  world.store(kN1).DamageValue(partition, 1, "k");
  EXPECT_THAT(world.InTime(world.Get(kN1, "k")), StartsWith("DATA_DAMAGED"));
  EXPECT_THAT(world.InTime(world.Delete(kN1, "k")), StartsWith("DATA_DAMAGED"));
  EXPECT_THAT(world.InTime(world.Put(kN1, world.KeyIn(partition), "v")), StartsWith("written"));
}

TEST(DamageOfTwoTest, ANodeThatTheMajorityNeedsKeepsItsData) {
  World world(2);
  world.at(kN1).OnDamage(MakeStatus(StatusCode::kDataLoss, "a bad block"), world.now());
  world.Pass(10s);
  EXPECT_FALSE(world.WantsRenewal(kN1));
}

}  // namespace
}  // namespace kvd::node
