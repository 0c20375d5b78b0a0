// Which replicas may come to a node: partition 4, group 5, seen through a node's registry.

#include "server/node/replicas/replica_registry.h"

#include <gtest/gtest.h>

#include "tests/unit/server/node/names.h"

namespace kvd::node {
namespace {

constexpr GroupId kGroup = GroupOf(kP4);
const raft::Configuration kInitial{
    .voters = {{ReplicaId{1}, NodeId{1}}}, .outgoing = {}, .learners = {}};

Create Make(uint64_t id) {
  return {.group = kGroup, .replica = ReplicaId{id}, .initial = kInitial};
}

NotHere NotHereOf(uint64_t id, bool gone) {
  return {.group = kGroup, .replica = ReplicaId{id}, .gone = gone};
}

class ReplicaRegistryTest : public ::testing::Test {
 protected:
  void Come(uint64_t id) {
    const auto write = registry_.Begin(Make(id));
    ASSERT_TRUE(write.has_value());
    ASSERT_TRUE(registry_.OnDurable(kGroup, write->number).created.has_value());
  }
  void Go() {
    ASSERT_TRUE(registry_.OnDurable(kGroup, registry_.End(kP4).number).removed);
    registry_.OnDropped(kP4);
  }
  [[nodiscard]] std::optional<NotHere> AnswerFor(uint64_t id) const {
    return registry_.AnswerFor(kGroup, ReplicaId{id});
  }

  ReplicaRegistry registry_;
};

TEST_F(ReplicaRegistryTest, WhatNeverWasIsNotHereAndMayCome) {
  EXPECT_EQ(AnswerFor(7), NotHereOf(7, false));
  const auto write = registry_.Begin(Make(7));
  ASSERT_TRUE(write.has_value());
  EXPECT_EQ(write->write.group, kGroup);
  EXPECT_EQ(write->write.create->id, ReplicaId{7});
  EXPECT_EQ(write->write.create->initial, raft::EncodeConfiguration(kInitial));
}

TEST_F(ReplicaRegistryTest, WhatIsComingAnswersByItselfOnceItIsDurable) {
  const auto write = registry_.Begin(Make(7));
  EXPECT_EQ(AnswerFor(7), std::nullopt);
  EXPECT_FALSE(registry_.Begin(Make(7)).has_value());
  EXPECT_EQ(registry_.OnDurable(kGroup, write->number).created, Make(7));
  EXPECT_EQ(registry_.OnDurable(kGroup, 1).created, std::nullopt) << "it comes once";
}

TEST_F(ReplicaRegistryTest, ARemovedIdIsGoneAndSoAreThoseBelow) {
  Come(7);
  Go();
  for (const uint64_t id : {1U, 6U, 7U}) {
    EXPECT_EQ(AnswerFor(id), NotHereOf(id, true)) << id;
    EXPECT_FALSE(registry_.Begin(Make(id)).has_value()) << id;
  }
  EXPECT_EQ(AnswerFor(8), NotHereOf(8, false));
  Come(8);
}

TEST_F(ReplicaRegistryTest, AnOlderIdThanTheOneHereIsGone) {
  Come(7);
  EXPECT_EQ(AnswerFor(6), NotHereOf(6, true));
  EXPECT_EQ(AnswerFor(8), NotHereOf(8, false));
}

TEST_F(ReplicaRegistryTest, TheNextOneWaitsUntilTheOneBeforeIsRemovedWithItsData) {
  Come(7);
  EXPECT_FALSE(registry_.Begin(Make(8)).has_value());
  const raft::Write end = registry_.End(kP4);
  EXPECT_EQ(end.write.remove, ReplicaId{7});
  EXPECT_FALSE(registry_.Begin(Make(8)).has_value());
  EXPECT_FALSE(registry_.OnDurable(kGroup, 3).removed) << "an earlier write of the replica's own";
  EXPECT_TRUE(registry_.OnDurable(kGroup, end.number).removed);
  EXPECT_FALSE(registry_.Begin(Make(8)).has_value()) << "its data is still there";
  EXPECT_EQ(AnswerFor(7), NotHereOf(7, true));
  registry_.OnDropped(kP4);
  EXPECT_TRUE(registry_.Begin(Make(8)).has_value());
}

TEST_F(ReplicaRegistryTest, WhatStartUpFoundHolds) {
  registry_.FoundTombstone(kP4, ReplicaId{6});
  EXPECT_EQ(AnswerFor(6), NotHereOf(6, true));
  EXPECT_FALSE(registry_.Begin(Make(6)).has_value());
  registry_.Found(kP4, ReplicaId{9});
  EXPECT_FALSE(registry_.Begin(Make(10)).has_value());
  EXPECT_EQ(registry_.End(kP4).write.remove, ReplicaId{9});
}

}  // namespace
}  // namespace kvd::node
