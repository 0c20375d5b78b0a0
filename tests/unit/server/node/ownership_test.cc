// Who owns what, and when it changes hands without a failure: draining, return, and disks that are
// full or stand still. Three nodes; time is virtual.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class OwnershipTest : public ::testing::Test {
 protected:
  // Puts and gets of keys of every partition at every node, one after the other in each partition,
  // while `duration` passes. Returns what did not succeed.
  std::vector<std::string> LoadFor(Duration duration) {
    std::vector<CallId> calls;
    const Instant until = world_.now() + duration;
    for (int i = 0; world_.now() < until; ++i) {
      for (const NodeId node : world_.nodes()) {
        const std::string key = world_.KeyOf(kN2, i % 8);
        calls.push_back(world_.Put(node, key, "v"));
        calls.push_back(world_.Get(node, key));
      }
      world_.Pass(5ms);
    }
    std::vector<std::string> failed;
    for (const CallId call : calls) {
      const std::string outcome = world_.InTime(call);
      if (!outcome.starts_with("written") && !outcome.starts_with("found")) {
        failed.push_back(outcome);
      }
    }
    return failed;
  }

  World world_{3};
  const std::string key_ = world_.KeyOf(kN2);
};

TEST_F(OwnershipTest, DrainingNodeHandsEverythingOverAtOnceWithNoFailedOperation) {
  EXPECT_FALSE(world_.at(kN2).HasHandedOver());
  world_.at(kN2).StartDraining(world_.now());
  EXPECT_THAT(LoadFor(200ms), IsEmpty());
  EXPECT_TRUE(world_.at(kN2).HasHandedOver());
  EXPECT_EQ(world_.CountServedBy(kN2), 0U);
  EXPECT_EQ(world_.CountServedBy(kN1) + world_.CountServedBy(kN3), 16U);
}

TEST_F(OwnershipTest, DrainingUnderLoadFailsNothing) {
  std::vector<CallId> calls;
  for (int i = 0; i < 50; ++i) calls.push_back(world_.Increment(kN1, key_));
  world_.at(kN2).StartDraining(world_.now());
  for (int i = 0; i < 50; ++i) calls.push_back(world_.Increment(kN2, key_));
  for (const CallId call : calls) EXPECT_THAT(world_.InTime(call), StartsWith("incremented"));
  EXPECT_THAT(world_.InTime(world_.Get(kN3, key_)), StartsWith("found \"100\""));
}

TEST_F(OwnershipTest, DrainingNodeGetsNothingBack) {
  world_.at(kN2).StartDraining(world_.now());
  world_.Pass(30s);
  EXPECT_EQ(world_.CountServedBy(kN2), 0U);
}

TEST_F(OwnershipTest, LastNodeCanHandOverToNobodyAndSaysSo) {
  world_.Kill(kN2);
  world_.Kill(kN3);
  world_.Pass(100ms);
  world_.at(kN1).StartDraining(world_.now());
  EXPECT_TRUE(world_.at(kN1).HasHandedOver());
}

TEST_F(OwnershipTest, ReturnedNodeOwnsAgainOnlyAfterItsTimeOfHealth) {
  world_.Kill(kN2);
  world_.Pass(1s);
  world_.Restart(kN2);
  world_.Pass(9s);
  EXPECT_EQ(world_.CountServedBy(kN2), 0U);
  EXPECT_LE(world_.PassUntil([this] { return world_.IsServedAsDesired(); }), Duration(3s));
}

TEST_F(OwnershipTest, HandingBackFailsNoOperation) {
  world_.Kill(kN2);
  world_.Pass(1s);
  world_.Restart(kN2);
  world_.Pass(9s);
  EXPECT_THAT(LoadFor(3s), IsEmpty());
  EXPECT_TRUE(world_.IsServedAsDesired());
}

TEST_F(OwnershipTest, NodeThatFailedAgainWaitsLonger) {
  for (int i = 0; i < 2; ++i) {
    world_.Kill(kN2);
    world_.Pass(1s);
    world_.Restart(kN2);
    world_.Pass(1s);
  }
  world_.Pass(15s);
  EXPECT_EQ(world_.CountServedBy(kN2), 0U);
  world_.Pass(7s);
  EXPECT_TRUE(world_.IsServedAsDesired());
}

// Disks.

TEST_F(OwnershipTest, FullDiskGivesOwnershipAwayAndGetsItBackWhenThereIsRoom) {
  world_.SetDiskFull(kN2, true);
  EXPECT_THAT(world_.InTime(world_.Put(kN1, key_, "v")), StartsWith("written")) << "at once";
  world_.Pass(300ms);
  EXPECT_EQ(world_.CountServedBy(kN2), 0U);
  for (const NodeId node : world_.nodes()) {
    EXPECT_THAT(world_.OutcomeOf(world_.Put(node, key_, "v")), StartsWith("written"));
  }
  world_.SetDiskFull(kN2, false);
  EXPECT_LE(world_.PassUntil([this] { return world_.IsServedAsDesired(); }), Duration(3s));
}

TEST_F(OwnershipTest, DiskThatFillsJustAfterAnElectionRefusesNoPut) {
  world_.SetDiskFull(kN2, true);
  world_.Pass(300ms);
  world_.SetDiskFull(kN2, false);
  const auto is_elected = [this] {
    return world_.at(kN2).replicas()->Find(world_.PartitionOfKey(key_))->role() ==
           raft::Role::kLeader;
  };
  world_.SetFilter([&](World::Sent& sent) { return sent.to != kN2 || !is_elected(); });
  (void)world_.PassUntil(is_elected);
  world_.SetDiskFull(kN2, true);
  const CallId put = world_.Put(kN2, key_, "v");
  world_.SetFilter({});
  EXPECT_THAT(world_.InTime(put), StartsWith("written"));
}

TEST_F(OwnershipTest, WhenEveryDiskIsFullDeletesAndReadsStillWork) {
  (void)world_.Put(kN1, key_, "v");
  for (const NodeId node : world_.nodes()) world_.SetDiskFull(node, true);
  world_.Pass(2s);
  EXPECT_EQ(world_.RefusalOf(world_.Put(kN1, key_, "w")).reason, Reason::kDiskFull);
  EXPECT_EQ(world_.RefusalOf(world_.Increment(kN1, key_)).reason, Reason::kDiskFull);
  EXPECT_THAT(world_.OutcomeOf(world_.Get(kN3, key_)), StartsWith("found \"v\""));
  EXPECT_THAT(world_.OutcomeOf(world_.Delete(kN1, key_)), StartsWith("written"));
  EXPECT_EQ(world_.OutcomeOf(world_.Get(kN3, key_)), "absent");
}

// Whose disk has not even room for what others put.
class NoRoomTest : public OwnershipTest {
 protected:
  void SetUp() override { Put(); }

  void Put() {
    const std::string value(size_t{100} << 10U, 'v');
    ASSERT_THAT(world_.OutcomeOf(world_.Put(kN1, key_, value)), StartsWith("written"));
  }

  void SetNoRoom(const std::vector<NodeId>& nodes, uint64_t takes_up_to = 0) {
    for (const NodeId node : nodes) {
      world_.SetHeadroom(node, {.full = true, .takes_up_to = takes_up_to});
    }
    world_.Pass(300ms);
  }

  // How many entries the log of the key's partition on `node` lacks.
  [[nodiscard]] Index LackOf(NodeId node) {
    const GroupId group = GroupOf(world_.PartitionOfKey(key_));
    Index last = 0;
    Index here = 0;
    for (const NodeId each : world_.nodes()) {
      const auto groups = world_.log(each).Groups();
      for (const auto& extent : *groups) {
        if (extent.group != group) continue;
        last = std::max(last, extent.last);
        if (each == node) here = extent.last;
      }
    }
    return last - here;
  }
};

TEST_F(NoRoomTest, ItIsSparedWhatOthersPutUntilThereIsRoom) {
  SetNoRoom({kN3});
  for (int i = 0; i < 5; ++i) Put();
  world_.Pass(2s);
  EXPECT_EQ(LackOf(kN3), 5U);
  world_.SetDiskFull(kN3, true);  // Nothing is put there, but there is room for what others put.
  EXPECT_LE(world_.PassUntil([this] { return LackOf(kN3) == 0; }), Duration(1s));
}

TEST_F(NoRoomTest, WhatWasDeletedElsewhereIsDeletedThere) {
  SetNoRoom({kN3}, 50 << 10U);
  Put();
  world_.Pass(1s);
  EXPECT_EQ(LackOf(kN3), 1U);
  EXPECT_THAT(world_.OutcomeOf(world_.Delete(kN1, key_)), StartsWith("written"));
  EXPECT_LE(world_.PassUntil([this] { return LackOf(kN3) == 0; }), Duration(1s));
}

TEST_F(NoRoomTest, WithoutAMajorityThatHasRoomPutsAreRefusedAndDeletesGoOn) {
  const std::string other = world_.KeyIn(world_.PartitionOfKey(key_), 7);
  ASSERT_THAT(world_.OutcomeOf(world_.Put(kN1, other, "v")), StartsWith("written"));
  SetNoRoom({kN2, kN3});
  const Refusal& refusal = world_.RefusalOf(world_.Put(kN1, key_, "w"));
  EXPECT_EQ(refusal.reason, Reason::kDiskFull);
  EXPECT_THAT(refusal.message, HasSubstr("the disk of n2 is full, and without it"));
  EXPECT_THAT(world_.OutcomeOf(world_.Get(kN1, other)), StartsWith("found"));
  EXPECT_THAT(world_.OutcomeOf(world_.Delete(kN1, other)), StartsWith("written"));
  world_.Pass(300ms);
  EXPECT_THAT(world_.OutcomeOf(world_.Delete(kN1, key_)), StartsWith("written"));
  EXPECT_THAT(world_.OutcomeOf(world_.Put(kN1, key_, "w")), StartsWith("written"))
      << "nothing is left there";
}

TEST_F(NoRoomTest, WithoutAnotherNodePutsAreRefusedAndDeletesGoOn) {
  SetNoRoom({kN3}, 50 << 10U);
  world_.Kill(kN2);
  world_.Pass(2s);
  EXPECT_EQ(world_.RefusalOf(world_.Put(kN1, key_, "w")).reason, Reason::kDiskFull);
  EXPECT_THAT(world_.OutcomeOf(world_.Delete(kN1, key_)), StartsWith("written"));
}

TEST_F(OwnershipTest, StalledDiskGivesOwnershipAwayAndSaysSo) {
  (void)world_.TakeLogOf(kN2);
  world_.HoldLog(kN2);
  (void)world_.Put(kN1, key_, "v");
  world_.Pass(450ms);
  EXPECT_GT(world_.CountServedBy(kN2), 0U) << "a slow write is no stall yet";
  world_.Pass(300ms);
  EXPECT_EQ(world_.CountServedBy(kN2), 0U);
  EXPECT_THAT(world_.TakeLogOf(kN2),
              Contains(Field(&LogLine::message, HasSubstr("the disk is stalled"))));
  for (const NodeId node : world_.nodes()) {
    EXPECT_THAT(world_.InTime(world_.Put(node, key_, "w")), StartsWith("written"));
  }
}

TEST_F(OwnershipTest, DisksThatAreAllSlowAreNotStalled) {
  for (const Duration sync : {400ms, 700ms}) {
    for (const NodeId node : world_.nodes()) world_.HoldLog(node);
    for (const NodeId node : world_.nodes()) (void)world_.Put(node, world_.KeyOf(node), "v");
    world_.Pass(sync);
    for (const NodeId node : world_.nodes()) world_.ReleaseLog(node);
    world_.Pass(200ms);
  }
  EXPECT_THAT(world_.TakeLogOf(kN2),
              ::testing::Not(Contains(Field(&LogLine::message, HasSubstr("stalled")))));
}

TEST_F(OwnershipTest, DiskThatWorksAgainWaitsBeforeItOwns) {
  world_.HoldLog(kN2);
  (void)world_.Put(kN1, key_, "v");
  world_.Pass(1s);
  world_.ReleaseLog(kN2);
  world_.Pass(8s);
  EXPECT_EQ(world_.CountServedBy(kN2), 0U);
  EXPECT_LE(world_.PassUntil([this] { return world_.IsServedAsDesired(); }), Duration(5s));
}

TEST_F(OwnershipTest, EveryNodeKnowsOfAStallThatLasts) {
  const auto knows = [&](NodeId node) {
    for (const NodeView& each : world_.at(node).ViewCluster(world_.now()).nodes) {
      if (each.card.name == "n2") return each.load->disk_stalled;
    }
    return false;
  };
  world_.HoldLog(kN2);
  (void)world_.Put(kN1, key_, "v");
  world_.Pass(1s);
  EXPECT_FALSE(knows(kN1) || knows(kN2)) << "a single slow write is no news";
  world_.Pass(2s);
  EXPECT_TRUE(knows(kN1) && knows(kN2));
  world_.ReleaseLog(kN2);
  world_.Pass(11s);
  EXPECT_FALSE(knows(kN1) || knows(kN2));
}

TEST_F(OwnershipTest, StallIsSaidOnce) {
  (void)world_.TakeLogOf(kN2);
  world_.HoldLog(kN2);
  (void)world_.Put(kN1, key_, "v");
  world_.Pass(5s);
  int said = 0;
  for (const LogLine& line : world_.TakeLogOf(kN2)) {
    said += line.message.starts_with("the disk is stalled") ? 1 : 0;
  }
  EXPECT_EQ(said, 1);
}

}  // namespace
}  // namespace kvd::node
