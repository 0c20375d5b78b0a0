// A follower that was away for longer than the logs of the others reach back: n3, of a partition
// that n2 owns.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::StartsWith;

class SnapshotTransferTest : public ::testing::Test {
 protected:
  [[nodiscard]] PartitionId partition() const { return world_.PartitionOfKey(key_); }

  void Write(int from, int to) {
    for (int i = from; i < to; ++i) {
      const std::string key = world_.KeyIn(partition(), i);
      ASSERT_THAT(world_.InTime(world_.Put(kN2, key, std::string(200, 'v'))),
                  StartsWith("written"));
    }
  }

  // n3 is away while keys [0, 20) are written and the logs give up what wrote them.
  void MissMuch() {
    world_.Kill(kN3);
    world_.Pass(3s);
    Write(0, 20);
    for (const NodeId node : {kN1, kN2}) world_.Flush(node);
    Write(0, 1);
    for (const NodeId node : {kN1, kN2}) world_.Flush(node);
  }

  [[nodiscard]] bool IsCaughtUp() const {
    return world_.DigestOf(kN3, partition()) == world_.DigestOf(kN2, partition());
  }

  // Transfers to n3 begin, and stand still until SetFilter({}).
  void StallTransfers() {
    world_.SetFilter([](World::Sent& sent) {
      if (sent.from == kN3) sent.frame.chunk_acks.clear();
      return true;
    });
  }

  // Returns where the owner's log begins afterwards.
  Index WriteAndFlush(size_t times) {
    for (size_t i = 0; i < times; ++i) {
      Write(0, 1);
      world_.Flush(kN2);
    }
    return world_.at(kN2).replicas()->Find(partition())->first();
  }

  // n3 returns at a round trip of 20 ms, and needs 64 chunks. Notes them in `sequences_`.
  void BeginLongTransfer() {
    Write(0, 256);
    MissMuch();
    world_.SetHeadroom(kN2, {.log_budget = 1U << 20U});
    world_.SetDistance(10ms);
    world_.SetFilter([this](World::Sent& sent) {
      for (const SnapshotChunk& chunk : sent.frame.chunks) {
        if (chunk.group == GroupOf(partition())) sequences_.push_back(chunk.sequence);
      }
      return true;
    });
    world_.Restart(kN3);
    (void)world_.PassUntil([this] { return sequences_.size() >= 8; });
  }

  Duration AwaitCaughtUp() {
    return world_.PassUntil([this] { return IsCaughtUp(); });
  }
  [[nodiscard]] auto CountBeginnings() const { return std::ranges::count(sequences_, 0U); }

  [[nodiscard]] bool HasLogged(const std::string& words) {
    return std::ranges::any_of(world_.TakeLogOf(kN2), [&](const LogLine& line) {
      return line.message.find(words) != std::string::npos;
    });
  }

  std::vector<uint32_t> sequences_;
  World world_{3};
  const std::string key_ = world_.KeyOf(kN2);
};

TEST_F(SnapshotTransferTest, APartitionIsNotHandedBackToANodeThatAwaitsItsSnapshot) {
  const std::string key = world_.KeyOf(kN3);
  world_.Kill(kN3);
  world_.Pass(3s);
  for (int i = 0; i < 2; ++i) {
    ASSERT_THAT(world_.InTime(world_.Put(kN2, key, "v")), StartsWith("written"));
    for (const NodeId node : {kN1, kN2}) world_.Flush(node);
  }
  StallTransfers();
  world_.Restart(kN3);
  for (int i = 0; i < 300; ++i) {
    ASSERT_LT(world_.Await(world_.Put(kN2, key, "v")), 20ms) << i;
    world_.Pass(100ms);
  }
  world_.SetFilter({});
  (void)world_.PassUntil([this] { return world_.IsServedAsDesired(); });
}

TEST_F(SnapshotTransferTest, FollowerThatMissedTooMuchGetsASnapshotInSeveralChunks) {
  MissMuch();
  int chunks = 0;
  world_.SetFilter([&chunks](World::Sent& sent) {
    chunks += static_cast<int>(sent.frame.chunks.size());
    return true;
  });
  world_.Restart(kN3);
  EXPECT_LE(world_.PassUntil([this] { return IsCaughtUp(); }), Duration(2s));
  EXPECT_GT(chunks, 3);
}

TEST_F(SnapshotTransferTest, FollowerGoesOnFromTheSnapshotAndCounts) {
  MissMuch();
  world_.Restart(kN3);
  (void)world_.PassUntil([this] { return IsCaughtUp(); });
  Write(20, 25);
  world_.Kill(kN1);
  Write(25, 30);
  world_.Pass(1s);
  EXPECT_TRUE(IsCaughtUp());
}

TEST_F(SnapshotTransferTest, WhatASnapshotBroughtSurvivesARestart) {
  MissMuch();
  world_.Restart(kN3);
  (void)world_.PassUntil([this] { return IsCaughtUp(); });
  Write(20, 25);
  world_.Restart(kN3);
  EXPECT_LE(world_.PassUntil([this] { return IsCaughtUp(); }), Duration(3s));
}

TEST_F(SnapshotTransferTest, LostChunkIsSentAgainInTheEnd) {
  MissMuch();
  int left = 1;
  world_.SetFilter([&left](World::Sent& sent) {
    if (!sent.frame.chunks.empty() && left-- > 0) sent.frame.chunks.clear();
    return true;
  });
  world_.Restart(kN3);
  EXPECT_LE(world_.PassUntil([this] { return IsCaughtUp(); }), Duration(30s));
}

TEST_F(SnapshotTransferTest, SenderThatDiesIsReplaced) {
  MissMuch();
  StallTransfers();
  world_.Restart(kN3);
  world_.Pass(100ms);
  EXPECT_FALSE(IsCaughtUp());
  world_.SetFilter({});
  world_.Kill(kN2);
  (void)world_.PassUntil(
      [this] { return world_.DigestOf(kN3, partition()) == world_.DigestOf(kN1, partition()); });
  EXPECT_THAT(world_.InTime(world_.Get(kN3, key_)), StartsWith("found"));
}

TEST_F(SnapshotTransferTest, WritesGoOnMeanwhile) {
  MissMuch();
  StallTransfers();
  world_.Restart(kN3);
  Write(20, 30);
  world_.SetFilter({});
  (void)world_.PassUntil([this] { return IsCaughtUp(); });
}

TEST_F(SnapshotTransferTest, ANodeIsNotReadyBeforeItsSnapshotsHaveCome) {
  MissMuch();
  StallTransfers();
  world_.Restart(kN3);
  world_.Pass(2s);
  EXPECT_THAT(world_.WhyNotReady(kN3), ::testing::ContainsRegex("^caught_up: .* snapshot"));
  EXPECT_GT(world_.at(kN1).ViewCluster(world_.now()).weakened.partitions, 0U);
  world_.SetFilter({});
  (void)world_.PassUntil([this] { return world_.WhyNotReady(kN3).empty(); });
  EXPECT_TRUE(IsCaughtUp());
}

TEST_F(SnapshotTransferTest, NoneBeginsWhileTheFollowerIsAwaySoNoneHasToTimeOut) {
  MissMuch();
  world_.Pass(1s);
  Write(0, 1);
  world_.Restart(kN3);
  EXPECT_LE(world_.PassUntil([this] { return IsCaughtUp(); }), Duration(1s));
}

TEST_F(SnapshotTransferTest, AChunkThatNoReplicaTakesIsRefusedAtOnce) {
  MissMuch();
  int left = 1;
  world_.SetFilter([this, &left](World::Sent& sent) {
    for (SnapshotChunk& chunk : sent.frame.chunks) {
      if (chunk.group == GroupOf(partition()) && left-- > 0) chunk.to = ReplicaId{99};
    }
    return true;
  });
  world_.Restart(kN3);
  EXPECT_LE(world_.PassUntil([this] { return IsCaughtUp(); }), Duration(3s));
}

TEST_F(SnapshotTransferTest, ANodeWithoutRoomToMergeRefusesItBeforeTheOwnerKnows) {
  MissMuch();
  const std::string large(size_t{100} << 10U, 'v');
  ASSERT_THAT(world_.InTime(world_.Put(kN2, key_, large)), StartsWith("written"));
  world_.SetFilter([](World::Sent& sent) {
    if (sent.frame.heartbeat) sent.frame.heartbeat->takes_up_to.reset();
    return true;
  });
  world_.HoldNetwork();
  world_.Restart(kN3);
  world_.SetHeadroom(kN3, {.full = true, .takes_up_to = 0});
  world_.ReleaseNetwork();
  world_.Pass(2s);
  EXPECT_FALSE(IsCaughtUp());
  world_.SetHeadroom(kN3, {});
  EXPECT_LE(world_.PassUntil([this] { return IsCaughtUp(); }), Duration(2s));
}

TEST_F(SnapshotTransferTest, ChunksDoNotWaitForEachOther) {
  BeginLongTransfer();
  EXPECT_LT(AwaitCaughtUp(), 20 * 20ms);
}

TEST_F(SnapshotTransferTest, ItResumesAfterABrokenLinkThoughMoreThanThePartitionIsWritten) {
  BeginLongTransfer();
  world_.Break(kN2, kN3);
  WriteAndFlush(300);
  world_.Link(kN2, kN3);
  EXPECT_LT(AwaitCaughtUp(), 2s);
  EXPECT_EQ(CountBeginnings(), 1);
}

TEST_F(SnapshotTransferTest, ItResumesAfterChunksWereLost) {
  BeginLongTransfer();
  world_.Cut(kN2, kN3);
  world_.Pass(50ms);
  world_.Heal();
  AwaitCaughtUp();
  EXPECT_EQ(CountBeginnings(), 1);
}

TEST_F(SnapshotTransferTest, ItBeginsAgainAtOnceAfterARestartOfTheReceiver) {
  BeginLongTransfer();
  world_.Restart(kN3);
  EXPECT_LT(AwaitCaughtUp(), 2s);
  EXPECT_EQ(CountBeginnings(), 2);
}

TEST_F(SnapshotTransferTest, ItsPinLapsesAfterAMinuteWithoutProgress) {
  BeginLongTransfer();
  world_.Kill(kN3);
  const Index first = WriteAndFlush(3);
  world_.Pass(55s);
  EXPECT_EQ(WriteAndFlush(3), first);
  world_.Pass(5s);
  EXPECT_GT(WriteAndFlush(1), first);
  EXPECT_TRUE(HasLogged("it makes no progress"));
}

TEST_F(SnapshotTransferTest, ItIsAbortedAsSoonAsItsLogMustGo) {
  BeginLongTransfer();
  world_.Break(kN2, kN3);
  const Index first = WriteAndFlush(3);
  world_.SetHeadroom(kN2, {.log_budget = 0});
  EXPECT_GT(WriteAndFlush(0), first);
  EXPECT_TRUE(HasLogged("the log after it is gone"));
}

TEST_F(SnapshotTransferTest, NoLogIsKeptForAnAbsentNodeThatNeedsASnapshotAnyway) {
  MissMuch();
  world_.SetHeadroom(kN2, {.log_budget = 1U << 20U});
  const Index first = WriteAndFlush(0);
  EXPECT_GT(WriteAndFlush(2), first);
}

TEST(SnapshotPaceTest, ALearnerIsPacedAndAVoterIsNot) {
  World world({.nodes = 4, .partitions = 1, .transfer_bytes_per_second = 10'000});
  const PartitionId partition{0};
  const std::vector<raft::ReplicaDescriptor> voters = world.topology().ring[0];
  const NodeId owner = voters[0].node;
  const auto await = [&](NodeId node) {
    const Index last = world.at(owner).replicas()->Find(partition)->last();
    return world.PassUntil([&] {
      const LocalReplica* replica = world.at(node).replicas()->Get(partition);
      return replica != nullptr && replica->applied() >= last;
    });
  };
  world.Kill(voters[2].node);
  for (int i = 0; i < 50; ++i) {
    world.Await(world.Put(owner, std::to_string(i), std::string(980, 'v')));
    world.Flush(owner);
  }
  world.Restart(voters[2].node);
  EXPECT_LT(await(voters[2].node), 1s);

  const raft::Replica& leader = *world.at(owner).replicas()->Find(partition);
  std::vector<NodeId> others = world.nodes();
  for (const raft::ReplicaDescriptor& voter : voters) std::erase(others, voter.node);
  const Step step{partition,
                  leader.term(),
                  leader.configuration_index(),
                  voters,
                  {{ReplicaId{900}, others[0]}}};
  (void)world.at(owner).OnStep(step, world.now());
  const Duration took = await(others[0]);
  EXPECT_GT(took, 4500ms);
  EXPECT_LT(took, 6500ms);
}

}  // namespace
}  // namespace kvd::node
