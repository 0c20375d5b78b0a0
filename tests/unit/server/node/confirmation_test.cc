// How an owner learns that it still is one, before it answers a read.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/node/requests/roll_calls.h"
#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

class ConfirmationTest : public ::testing::Test {
 protected:
  explicit ConfirmationTest(uint8_t nodes = 3) : world_({.nodes = nodes, .partitions = 256}) {}

  // Gets of different keys that n1 owns, in one round.
  std::vector<CallId> GetAtOnce(int count) {
    std::vector<CallId> calls;
    for (int i = 0; i < count; ++i) {
      calls.push_back(CallId{++last_call_});
      world_.at(kN1).OnCall(calls.back(), Get{world_.KeyOf(kN1, i)}, std::nullopt, world_.now());
    }
    world_.Settle();
    return calls;
  }

  // From now on counts the frames in which n1 asks for a confirmation, in either way.
  void CountQuestions() {
    world_.SetFilter([this](World::Sent& sent) {
      if (sent.from != kN1) return true;
      roll_calls_ += sent.frame.roll_calls.empty() ? 0 : 1;
      beats_ += sent.frame.reply_now ? 1 : 0;
      return true;
    });
  }

  // The others elect a new owner of `key_` and overwrite it. n1 hears none of it, nor the time.
  void DeposeUnnoticed() {
    ASSERT_THAT(world_.InTime(world_.Put(kN1, key_, "old")), StartsWith("written"));
    world_.SetFilter([](World::Sent& sent) {
      if (sent.to == kN1) sent.frame.raft.clear();
      if (sent.from == kN1) sent.frame.raft.clear();
      return true;
    });
    world_.at(kN2).OnRefused(kN1, world_.now());
    world_.Break(kN1, kN2);
    world_.Break(kN1, kN3);
    world_.PassUntil([this] { return world_.ServerOf(partition_).value_or(kN1) != kN1; });
    ASSERT_THAT(world_.InTime(world_.Put(kN2, key_, "new")), StartsWith("written"));
    world_.Link(kN1, kN2);
    world_.Link(kN1, kN3);
    ASSERT_EQ(ReplicaOn(kN1).role(), raft::Role::kLeader);
  }

  const raft::Replica& ReplicaOn(NodeId node) {
    return *world_.at(node).replicas()->Find(partition_);
  }

  World world_;
  const std::string key_ = world_.KeyOf(kN1);
  const PartitionId partition_ = world_.PartitionOfKey(key_);
  uint64_t last_call_ = 1000;
  int roll_calls_ = 0;
  int beats_ = 0;
};

TEST_F(ConfirmationTest, ReadsOfManyGroupsShareOneQuestionToOnePeer) {
  world_.HoldNetwork();
  const std::vector<CallId> calls = GetAtOnce(40);
  ASSERT_THAT(world_.sent(), SizeIs(1));
  EXPECT_THAT(world_.sent()[0].frame.roll_calls, SizeIs(1));
  EXPECT_FALSE(world_.sent()[0].frame.reply_now) << "no group is asked";
  EXPECT_EQ(world_.AnswerTo(calls[0]), nullptr);
  world_.ReleaseNetwork();
  for (const CallId call : calls) EXPECT_EQ(world_.OutcomeOf(call), "absent");
}

TEST_F(ConfirmationTest, ReadsThatComeDuringACallShareTheNext) {
  CountQuestions();
  world_.HoldNetwork();
  std::vector<CallId> calls;
  for (int n = 0; n < 20; ++n) calls.push_back(world_.Get(kN1, world_.KeyOf(kN1, n)));
  world_.ReleaseNetwork();
  for (const CallId call : calls) EXPECT_EQ(world_.OutcomeOf(call), "absent");
  EXPECT_EQ(roll_calls_, 2);
}

TEST_F(ConfirmationTest, ACallThatTakesItsTimeHoldsNoReadUpForLong) {
  world_.SetFilter([](World::Sent& sent) { return sent.frame.roll_calls.empty(); });
  const CallId lost = world_.Get(kN1, key_);
  world_.SetFilter({});
  EXPECT_LE(world_.Await(world_.Get(kN1, key_)), 5ms);
  EXPECT_LE(world_.Await(lost), 2 * RollCalls::kLateAfter);
}

TEST_F(ConfirmationTest, AVoterThatHangsDelaysReadsBrieflyAndTheNextOnesNotAtAll) {
  for (const NodeId hanging : {kN2, kN3}) {
    world_.Freeze(hanging);
    const CallId first = GetAtOnce(1).back();
    EXPECT_LE(world_.Await(first), 2 * RollCalls::kLateAfter);
    EXPECT_EQ(world_.OutcomeOf(first), "absent");
    EXPECT_EQ(world_.OutcomeOf(GetAtOnce(1).back()), "absent") << "at once";
    world_.Thaw(hanging);
    world_.Pass(1s);
  }
}

TEST_F(ConfirmationTest, AfterADifferingDigestTheGroupsAreAskedForAWhile) {
  world_.SetFilter([](World::Sent& sent) {
    for (RollCall& message : sent.frame.roll_calls) {
      ++message.digest;
    }
    return true;
  });
  EXPECT_EQ(world_.OutcomeOf(world_.Get(kN1, key_)), "absent");
  CountQuestions();
  EXPECT_EQ(world_.OutcomeOf(world_.Get(kN1, key_)), "absent");
  EXPECT_EQ(std::pair(roll_calls_, beats_), std::pair(0, 2));
  world_.Pass(200ms);
  EXPECT_EQ(world_.OutcomeOf(world_.Get(kN1, key_)), "absent");
  EXPECT_EQ(std::pair(roll_calls_, beats_), std::pair(1, 2));
}

TEST_F(ConfirmationTest, DigestsAgreeAgainAfterAFailoverAndTheWayBack) {
  EXPECT_EQ(world_.OutcomeOf(world_.Get(kN1, key_)), "absent");
  world_.Restart(kN2);
  world_.PassUntil([this] { return world_.IsServedAsDesired(); }, 60s);
  world_.Pass(1s);
  CountQuestions();
  EXPECT_EQ(world_.OutcomeOf(world_.Get(kN1, key_)), "absent");
  EXPECT_EQ(std::pair(roll_calls_, beats_), std::pair(1, 0));
}

TEST_F(ConfirmationTest, NoRollCallConfirmsADeposedOwner) {
  EXPECT_EQ(world_.OutcomeOf(world_.Get(kN1, key_)), "absent");  // Both sides keep their digests.
  DeposeUnnoticed();
  const CallId call = world_.Get(kN1, key_);
  world_.Pass(50ms);
  world_.SetFilter({});
  EXPECT_THAT(world_.InTime(call), StartsWith("found \"new\""));
}

TEST_F(ConfirmationTest, AGetThatAFollowerForwardsIsConfirmedAlready) {
  CountQuestions();
  EXPECT_EQ(world_.OutcomeOf(world_.Get(kN2, key_)), "absent");
  EXPECT_EQ(roll_calls_ + beats_, 0);
}

TEST_F(ConfirmationTest, AVoucherOfALaterTermConfirmsNothing) {
  DeposeUnnoticed();
  Frame frame;
  frame.forwards.push_back({.id = 1,
                            .remaining = 1s,
                            .partition = partition_,
                            .replica = {},
                            .operation = Get{key_},
                            .voucher = {ReplicaOn(kN2).self().id, ReplicaOn(kN2).term()}});
  world_.HoldNetwork();
  world_.Deliver(kN2, kN1, std::move(frame));
  for (const World::Sent& sent : world_.sent()) EXPECT_THAT(sent.frame.replies, IsEmpty());
}

class ConfirmationAmongFourTest : public ConfirmationTest {
 protected:
  ConfirmationAmongFourTest() : ConfirmationTest(4) {}
};

TEST_F(ConfirmationAmongFourTest, ANodeWithoutAReplicaCannotVouch) {
  for (const NodeId node : world_.nodes()) {
    if (world_.at(node).replicas()->Find(partition_) != nullptr) continue;
    CountQuestions();
    EXPECT_EQ(world_.InTime(world_.Get(node, key_)), "absent");
  }
  EXPECT_EQ(roll_calls_, 1);
}

}  // namespace
}  // namespace kvd::node
