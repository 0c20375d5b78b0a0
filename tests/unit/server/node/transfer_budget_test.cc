// A partition of 1000 bytes gets a learner on node 2, at 100 bytes a second.

#include "server/node/cluster/transfer_budget.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "tests/unit/server/topology/reported.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class TransferBudgetTest : public ::testing::Test {
 protected:
  static constexpr raft::ReplicaDescriptor kOwner{ReplicaId{1}, NodeId{1}};
  static constexpr raft::ReplicaDescriptor kLearner{ReplicaId{2}, NodeId{2}};

  void Ask() {
    budget_.Expect({.partition = report_.partition, .voters = {kOwner}, .learners = {kLearner}},
                   report_);
  }

  uint64_t BudgetAfter(Duration duration) {
    topology::Reports reports(1);
    EXPECT_TRUE(reports.Take(1, report_));
    budget_.Account(reports, silent_);
    return budget_.At(now_ += duration, 1);
  }

  void Begin() {
    ASSERT_EQ(BudgetAfter(0s), 100U);
    Ask();
    report_.configuration.learners = {kLearner};
    ASSERT_EQ(BudgetAfter(0s), 0U);
  }

  topology::GroupReport report_ = topology::ReportOf(PartitionId{0}, {kOwner});
  std::set<NodeId> silent_;
  Instant now_ = Instant{} + 1h;
  TransferBudget budget_{100};
};

TEST_F(TransferBudgetTest, StepsThatAreNotTakenCostNothing) {
  for (int i = 0; i < 3; ++i) {
    Ask();
    EXPECT_EQ(BudgetAfter(0s), 100U);
  }
}

TEST_F(TransferBudgetTest, ATransferIsPaidOnceAlsoIfItEndsEarly) {
  Begin();
  Ask();
  EXPECT_EQ(BudgetAfter(4s), 0U);
  report_ = topology::ReportOf(PartitionId{0}, {kOwner, kLearner});
  EXPECT_EQ(BudgetAfter(5s), 0U);
  EXPECT_EQ(BudgetAfter(1s), 100U);
}

TEST_F(TransferBudgetTest, AnAbortedTransferLeavesNoDebt) {
  Begin();
  report_.configuration.learners.clear();
  EXPECT_EQ(BudgetAfter(100ms), 10U);
}

TEST_F(TransferBudgetTest, ASilentReceiverLeavesNoDebt) {
  Begin();
  silent_ = {kLearner.node};
  EXPECT_EQ(BudgetAfter(100ms), 10U);
}

}  // namespace
}  // namespace kvd::node
