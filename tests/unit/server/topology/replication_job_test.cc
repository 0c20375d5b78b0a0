// Five nodes with three replicas decide about another number.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "server/topology/salvage.h"
#include "tests/unit/server/topology/world.h"

namespace kvd::topology {
namespace {

class ReplicationJobTest : public ::testing::Test {
 protected:
  static StartReplication To(uint32_t replicas) { return {replicas, true, "ops"}; }

  Decided cluster_{FoundedBy(5)};
};

TEST_F(ReplicationJobTest, NewReplicasAreReliedOnOnlyWhenTheJobIsDone) {
  const Topology begun = cluster_.Accept(StartReplication{5, false, "ops"});
  EXPECT_EQ(begun.replication, 5U);
  EXPECT_EQ(begun.jobs.back().copies_to_add, 32U);
  EXPECT_EQ(begun.AssuredReplication(), 3U);
  EXPECT_EQ(cluster_.Accept(FinishJob{JobId{1}}).AssuredReplication(), 5U);
}

TEST_F(ReplicationJobTest, ItIsStoredInAFormatThatEarlierReleasesCallTooNew) {
  const std::string record = EncodeTopology(cluster_.Accept(To(1)));
  EXPECT_EQ(record.front(), 8);
  EXPECT_EQ(DecodeTopology(record).value(), cluster_.now());
}

TEST_F(ReplicationJobTest, ItNeedsNodesConsentAndAnotherNumber) {
  EXPECT_EQ(cluster_.Reject(To(0)).why, Rejection::Why::kBadReplication);
  EXPECT_EQ(cluster_.Reject(To(8)).why, Rejection::Why::kBadReplication);
  EXPECT_THAT(cluster_.WhyNot(To(6)), ::testing::EndsWith("has 5 nodes; add nodes first"));
  EXPECT_EQ(cluster_.Reject(To(3)).why, Rejection::Why::kNothingToDo);
  EXPECT_EQ(cluster_.Reject(StartReplication{2, false, "ops"}).why,
            Rejection::Why::kLowersReplication);
}

TEST_F(ReplicationJobTest, ARepetitionNamesTheJobAndAnotherNumberWaits) {
  cluster_.Accept(To(5));
  EXPECT_EQ(cluster_.Reject(To(5)).why, Rejection::Why::kAlreadyInProgress);
  EXPECT_EQ(cluster_.WhyNot(To(4)), "job 1 is under way; wait for it or abort it");
  cluster_.Accept(StartAbort{JobId{1}});
  EXPECT_EQ(cluster_.Reject(To(5)).why, Rejection::Why::kBusy);
}

TEST_F(ReplicationJobTest, NoReplicaIsDroppedWhileANodeMayDiscardItsData) {
  cluster_.Accept(StartRenewal{NodeId{2}, cluster_.now().epoch});
  EXPECT_EQ(cluster_.Reject(To(1)).why, Rejection::Why::kBusy);
}

TEST_F(ReplicationJobTest, AnAbortKeepsTheReplicasThatHaveTheData) {
  const Topology before = cluster_.now();
  cluster_.Accept(To(5));
  const Topology& after = cluster_.Accept(StartAbort{JobId{1}});
  EXPECT_EQ(after.desired_replication, 3U);
  for (uint32_t p = 0; p < before.partitions(); ++p) {
    EXPECT_TRUE(std::ranges::is_permutation(before.ring[p], after.ring[p])) << p;
  }
}

TEST_F(ReplicationJobTest, AnAbortOrARecoveryBringsBackTheHigherNumber) {
  cluster_.Accept(To(1));
  const Salvage salvage = PlanSalvage(cluster_.now(), {NodeId{1}}, {}, UuidOf(0xdd));
  EXPECT_EQ(salvage.topology.desired_replication, 3U);
  EXPECT_EQ(cluster_.Accept(StartAbort{JobId{1}}).replication, 3U);
  EXPECT_EQ(cluster_.now().AssuredReplication(), 1U);
}

}  // namespace
}  // namespace kvd::topology
