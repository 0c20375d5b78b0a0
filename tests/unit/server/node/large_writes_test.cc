// Large writes whose entries take long to reach the followers, as on a slow link.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using ::testing::StartsWith;

class LargeWritesTest : public ::testing::Test {
 protected:
  // Heartbeats and forwards pass, but no append does.
  void HoldAppends() {
    world_.SetFilter([](World::Sent& sent) {
      std::erase_if(sent.frame.raft, [](const GroupMessage& each) {
        return std::holds_alternative<raft::AppendRequest>(each.message.body);
      });
      return true;
    });
  }
  void ReleaseAppends() { world_.SetFilter({}); }

  CallId PutWithId(NodeId node, const std::string& value) {
    return world_.Call(node, Command{.id = RequestId{.client = 7, .sequence = 1},
                                     .mutation = Put{.key = key_, .value = value}});
  }

  [[nodiscard]] Index LastIndex() {
    return world_.at(kN1).replicas()->Find(world_.PartitionOfKey(key_))->last();
  }

  World world_{3};
  const std::string key_ = world_.KeyOf(kN1);
  const std::string value_ = std::string(512U << 10U, 'v');
};

TEST_F(LargeWritesTest, AWriteWithoutATimeoutGetsTimeForItsSize) {
  HoldAppends();
  const CallId large = world_.Put(kN2, key_, value_);
  const CallId small = world_.Put(kN2, key_, "v");
  const CallId hurried = world_.Put(kN2, key_, value_, std::chrono::seconds(1));
  world_.Pass(std::chrono::seconds(5));
  ReleaseAppends();
  EXPECT_THAT(world_.InTime(large), StartsWith("written"));
  EXPECT_THAT(world_.OutcomeOf(small), StartsWith("OUTCOME_UNKNOWN"));
  EXPECT_THAT(world_.OutcomeOf(hurried), StartsWith("OUTCOME_UNKNOWN"));
}

TEST_F(LargeWritesTest, AWriteThatCannotMakeProgressDoesNotUseUpThatTime) {
  world_.Isolate(kN1);
  const CallId call = world_.Put(kN1, key_, value_);
  EXPECT_LT(world_.Await(call), std::chrono::seconds(4));
  EXPECT_THAT(world_.OutcomeOf(call), StartsWith("OUTCOME_UNKNOWN"));
}

TEST_F(LargeWritesTest, NorDoesAForwardedOneWhoseOwnerHasLostItsMajority) {
  world_.SetFilter([](World::Sent& sent) {
    if (sent.from == kN1 || sent.to == kN1) sent.frame.raft.clear();
    return true;
  });
  const CallId call = world_.Put(kN2, key_, value_);
  EXPECT_LT(world_.Await(call), std::chrono::seconds(4));
}

TEST_F(LargeWritesTest, ARepetitionWaitsForTheEntryOfTheFirstAttempt) {
  HoldAppends();
  const Index before = LastIndex();
  const CallId first = PutWithId(kN1, value_);
  const CallId second = PutWithId(kN2, value_);
  EXPECT_EQ(LastIndex(), before + 1);
  ReleaseAppends();
  EXPECT_THAT(world_.InTime(first), StartsWith("written"));
  EXPECT_EQ(world_.InTime(second), world_.OutcomeOf(first));
}

TEST_F(LargeWritesTest, AnotherWriteUnderTheSameIdIsStillRefused) {
  HoldAppends();
  const CallId first = PutWithId(kN1, value_);
  const CallId second = PutWithId(kN2, value_ + "!");
  ReleaseAppends();
  EXPECT_THAT(world_.InTime(first), StartsWith("written"));
  EXPECT_THAT(world_.InTime(second), StartsWith("REQUEST_ID_REUSED"));
}

}  // namespace
}  // namespace kvd::node
