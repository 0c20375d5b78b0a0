// A node whose log works, but whose applier, readers or one shard do not. Three nodes; time is
// virtual.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "server/node/core/stall.h"
#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class StallTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kMaxUnappliedBytes = 100'000;

  // What `asked` says is stalled at n2; empty: nothing.
  std::string CauseAt(NodeId asked) {
    const Load load = *world_.at(asked).ViewCluster(world_.now()).nodes.at(1).load;
    EXPECT_EQ(load.disk_stalled, !load.stall_cause.empty());
    return load.stall_cause;
  }

  void StallApplierOfN2() {
    world_.HoldApplier(kN2);
    (void)world_.Put(kN1, key_of_n2_, "v");
    (void)world_.PassUntil([this] { return world_.CountServedBy(kN2) == 0; }, 4s);
    world_.Pass(200ms);
  }

  World world_{3, {.max_unapplied_bytes = kMaxUnappliedBytes}};
  const std::string key_of_n2_ = world_.KeyOf(kN2);
};

TEST_F(StallTest, ANodeThatCannotApplyHandsOverIsNotReadyAndIsNamed) {
  StallApplierOfN2();

  EXPECT_THAT(world_.WhyNotReady(kN2), HasSubstr("applying"));
  for (const NodeId node : world_.nodes()) {
    EXPECT_EQ(CauseAt(node), DescribeStall(Stall::kApplier));
    EXPECT_THAT(world_.InTime(world_.Put(node, key_of_n2_, "w")), StartsWith("written"));
  }
}

TEST_F(StallTest, ANodeThatCannotReadHandsOverAndIsNamed) {
  world_.HoldApplier(kN2);
  (void)world_.Get(kN1, key_of_n2_);

  (void)world_.PassUntil([this] { return !CauseAt(kN1).empty(); }, 4s);
  EXPECT_EQ(CauseAt(kN1), DescribeStall(Stall::kReader));
  world_.Pass(200ms);
  EXPECT_EQ(world_.InTime(world_.Get(kN1, key_of_n2_)), "absent");
}

TEST_F(StallTest, ItGetsNoPartitionBackUntilItWorksAgain) {
  StallApplierOfN2();
  world_.Pass(60s);
  EXPECT_EQ(world_.CountServedBy(kN2), 0U);

  world_.ReleaseApplier(kN2);
  (void)world_.PassUntil([this] { return world_.IsServedAsDesired(); }, 15s);
  EXPECT_EQ(world_.WhyNotReady(kN2), "");
  EXPECT_EQ(CauseAt(kN1), "");
}

TEST_F(StallTest, AWriteThatWaitsForTheApplierIsAppliedOnceByTheNextOwner) {
  world_.HoldApplier(kN2);
  const CallId increment = world_.Increment(kN1, key_of_n2_, 1, 20s);

  EXPECT_LE(world_.Await(increment), Duration(4s));
  EXPECT_EQ(world_.OutcomeOf(increment), "incremented to 1");
}

TEST_F(StallTest, StaleReadsGoToANodeThatWorks) {
  StallApplierOfN2();
  const CallId get = world_.Call(kN2, Get{.key = key_of_n2_, .stale = true});
  EXPECT_THAT(world_.InTime(get), StartsWith("found"));
}

TEST_F(StallTest, AFollowerTakesNoMoreEntriesThanItsLimitAndCatchesUpLater) {
  const std::string key = world_.KeyOf(kN1);
  const std::string value(kMaxUnappliedBytes / 10, 'v');
  world_.HoldApplier(kN2);
  for (int i = 0; i < 100; ++i) {
    ASSERT_THAT(world_.InTime(world_.Put(kN1, key, value)), StartsWith("written"));
  }
  const PartitionId partition = world_.PartitionOfKey(key);
  const LocalReplica& follower = *world_.at(kN2).replicas()->Get(partition);
  EXPECT_LE((follower.raft().last() - follower.applied()) * value.size(), 2 * kMaxUnappliedBytes);

  world_.ReleaseApplier(kN2);
  const Index last = world_.at(kN1).replicas()->Find(partition)->last();
  (void)world_.PassUntil([&] { return follower.applied() >= last; });
  EXPECT_EQ(world_.DigestOf(kN2, partition), world_.DigestOf(kN1, partition));
  EXPECT_EQ(world_.at(kN2).usage().unapplied_bytes, 0U);
}

TEST_F(StallTest, AppliersThatAreAllSlowAreNotStalledUntilNoClientWouldWait) {
  for (const NodeId node : world_.nodes()) world_.HoldApplier(node);
  (void)world_.Put(kN1, key_of_n2_, "v");
  world_.Pass(25s);
  EXPECT_EQ(CauseAt(kN1), "");
  EXPECT_TRUE(world_.IsServedAsDesired());

  world_.Pass(6s);
  EXPECT_EQ(CauseAt(kN1), DescribeStall(Stall::kApplier));
}

TEST_F(StallTest, EarlierStallsOfTheOthersExcuseNoNewOne) {
  for (const NodeId node : {kN1, kN3}) world_.HoldApplier(node);
  (void)world_.Put(kN2, key_of_n2_, "v");
  world_.Pass(20s);
  for (const NodeId node : {kN1, kN3}) world_.ReleaseApplier(node);
  (void)world_.PassUntil([this] { return world_.IsServedAsDesired(); });

  StallApplierOfN2();
  EXPECT_EQ(CauseAt(kN1), DescribeStall(Stall::kApplier));
}

TEST_F(StallTest, AnApplierThatIsAlwaysBusyButAdvancesIsNotStalled) {
  for (int i = 0; i < 5; ++i) {
    world_.HoldApplier(kN2);
    (void)world_.Put(kN1, key_of_n2_, "v");
    world_.Pass(2s);
    world_.ReleaseApplier(kN2);
  }
  EXPECT_EQ(CauseAt(kN2), "");
}

TEST_F(StallTest, ASuspendOfTheWholeProcessIsNoStall) {
  world_.HoldApplier(kN2);
  (void)world_.Put(kN1, key_of_n2_, "v");
  world_.Pass(300ms);
  world_.Freeze(kN2);
  world_.Pass(20s);
  world_.Thaw(kN2);
  world_.Pass(200ms);
  EXPECT_EQ(CauseAt(kN2), "");
}

TEST_F(StallTest, PeersNameAShardThatIsSilentWhileTheOthersSpeak) {
  uint32_t speaking_shards = 2;
  uint32_t heartbeats = 0;
  world_.SetFilter([&](World::Sent& sent) {
    if (sent.from == kN2 && sent.to == kN1 && sent.frame.heartbeat) {
      sent.frame.heartbeat->shard = {.index = ++heartbeats % speaking_shards, .count = 2};
    }
    return true;
  });
  world_.Pass(10s);
  EXPECT_EQ(CauseAt(kN1), "");

  speaking_shards = 1;
  world_.Pass(4s);
  EXPECT_EQ(CauseAt(kN1), DescribeStall(Stall::kShard));

  speaking_shards = 2;
  world_.Pass(300ms);
  EXPECT_EQ(CauseAt(kN1), "");
}

TEST(LoneStallTest, ANodeWithoutPeersIsNotReadyWhileItCannotApply) {
  World world(1);
  world.HoldApplier(kN1);
  (void)world.Put(kN1, world.KeyOf(kN1), "v");
  world.Pass(4s);
  EXPECT_THAT(world.WhyNotReady(kN1), HasSubstr("applying"));
}

}  // namespace
}  // namespace kvd::node
