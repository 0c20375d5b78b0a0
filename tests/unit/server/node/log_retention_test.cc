// n3 is away while the others write and flush. Values have 10 kB.

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class LogRetentionTest : public ::testing::Test {
 protected:
  using Partitions = std::set<PartitionId>;
  static constexpr uint64_t kValueBytes = 10'000;

  LogRetentionTest() {
    world_.SetFilter([this](World::Sent& sent) {
      for (const SnapshotChunk& chunk : sent.frame.chunks) copied_.insert(PartitionOf(chunk.group));
      for (const GroupMessage& each : sent.frame.raft) {
        const auto* append = std::get_if<raft::AppendRequest>(&each.message.body);
        if (append == nullptr || sent.to != kN3) continue;
        for (const storage::LogEntry& entry : append->entries) sent_ += entry.payload.size();
      }
      return true;
    });
    Write(large_, 40);
    FlushOften();
  }

  void Write(PartitionId partition, int keys) {
    for (int i = 0; i < keys; ++i) {
      const CallId put = world_.Put(kN1, world_.KeyIn(partition, i), std::string(kValueBytes, 'v'));
      ASSERT_TRUE(world_.InTime(put).starts_with("written"));
    }
  }

  void FlushOften() {
    for (int i = 0; i < 4; ++i) {
      world_.Pass(500ms);
      for (const NodeId node : world_.nodes()) {
        if (world_.IsRunning(node)) world_.Flush(node);
      }
    }
  }

  void Miss(int keys) {
    world_.Kill(kN3);
    Write(large_, keys);
    FlushOften();
  }

  // Starts n3, and returns the partitions of which it needs snapshots.
  Partitions Return(NodeId like = kN1) {
    sent_ = 0;
    world_.Restart(kN3);
    world_.Pass(5s);
    EXPECT_EQ(world_.DigestOf(kN3, large_), world_.DigestOf(like, large_));
    return copied_;
  }

  uint64_t RetainedBy(NodeId node) {
    return world_.at(node).CountsAt(world_.now()).retained_log_bytes;
  }
  const raft::Replica& On(NodeId node) { return *world_.at(node).replicas()->Find(large_); }

  World world_{World::Options{.log_budget = 1U << 30U}};
  const PartitionId large_ = world_.PartitionOfKey(world_.KeyOf(kN2));
  Partitions copied_;
  uint64_t sent_ = 0;  // Bytes of entries for n3.
};

TEST_F(LogRetentionTest, AnOwnerThatHungWithoutWritesIsSentNothing) {
  Write(world_.PartitionOfKey(world_.KeyOf(kN3)), 5);
  FlushOften();
  world_.Freeze(kN3);
  world_.Pass(4s);
  Miss(0);
  EXPECT_EQ(Return(), Partitions());
  EXPECT_LT(sent_, kValueBytes);
}

TEST_F(LogRetentionTest, ANodeIsSentWhatItMissedAndThenTheLogsAreShortAgain) {
  Miss(10);
  EXPECT_GT(RetainedBy(kN1), 10 * kValueBytes);
  EXPECT_EQ(Return(), Partitions());
  EXPECT_EQ(sent_ / kValueBytes, 10U);
  FlushOften();
  for (const NodeId node : world_.nodes()) EXPECT_GT(On(node).first(), On(node).last());
}

TEST_F(LogRetentionTest, AFollowerThatBecomesTheOwnerHasTheLog) {
  Miss(10);
  world_.Kill(kN2);
  EXPECT_EQ(Return(), Partitions());
}

TEST_F(LogRetentionTest, TheLogOutlastsRestartsOfAllThatKeepIt) {
  Miss(10);
  for (const NodeId node : {kN1, kN2}) world_.Restart(node);
  for (int i = 0; i < 3; ++i) FlushOften();
  EXPECT_EQ(Return(), Partitions());
}

TEST_F(LogRetentionTest, AFollowerKeepsItsLogThoughARestartedOwnerAsksForMore) {
  Write(large_, 1);
  world_.Pass(1s);
  for (int i = 0; i < 2; ++i) world_.Flush(kN1);
  world_.Kill(kN3);
  world_.Restart(kN2);
  world_.PassUntil([this] { return world_.ServerOf(large_) == kN2; });
  Miss(5);
  world_.Kill(kN2);
  EXPECT_EQ(Return(), Partitions());
}

TEST_F(LogRetentionTest, BeyondHalfOfThePartitionNothingIsKept) {
  Miss(25);
  Miss(1);
  for (const NodeId node : {kN1, kN2}) EXPECT_GT(On(node).first(), On(node).last());
  EXPECT_EQ(Return(), Partitions{large_});
}

TEST_F(LogRetentionTest, AShrinkingBudgetAtOnceGivesUpTheSmallerPartition) {
  const PartitionId small = world_.PartitionOfKey(world_.KeyOf(kN1));
  Write(small, 20);
  world_.Kill(kN3);
  Write(small, 5);
  Miss(5);
  for (const NodeId node : {kN1, kN2}) {
    world_.SetHeadroom(node, {.log_budget = 7 * kValueBytes});
    EXPECT_EQ(RetainedBy(node) / kValueBytes, 5U);
  }
  const Partitions copied = Return();
  EXPECT_TRUE(copied.contains(small));
  EXPECT_FALSE(copied.contains(large_));
}

TEST_F(LogRetentionTest, ADamagedEntryIsReportedAndCostsOneSnapshot) {
  Miss(10);
  world_.log(kN2).DamageEntry(GroupOf(large_), On(kN2).last() - 5);
  world_.Kill(kN1);
  EXPECT_EQ(Return(kN2), Partitions{large_});
  EXPECT_TRUE(world_.at(kN2).IsDamaged());
}

TEST_F(LogRetentionTest, ANodeThatCannotApplyIsSentOneWindowByEachPeer) {
  world_.Kill(kN3);
  for (uint32_t p = 0; p < 16; ++p) {
    const std::string key = world_.KeyIn(PartitionId{p});
    for (int i = 0; i < 8; ++i) world_.Await(world_.Put(kN1, key, std::string(250'000, 'v')));
  }
  sent_ = 0;
  world_.HoldNetwork();
  world_.Restart(kN3);
  world_.HoldApplier(kN3);
  world_.ReleaseNetwork();
  world_.Pass(2s);
  EXPECT_GT(sent_, 0U);
  EXPECT_LE(sent_, 2 * ReplicaOptions().catch_up_window_bytes);
  world_.ReleaseApplier(kN3);
  world_.Pass(1s);
  EXPECT_EQ(sent_ / 250'000, 16 * 8U);
}

}  // namespace
}  // namespace kvd::node
