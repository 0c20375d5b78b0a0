// New clients of a cluster that has forgotten others, and so refuses base 0. n1 owns the key.

#include "server/node/requests/request_base.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/server/node/world.h"
#include "tests/unit/server/topology/cards.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::StartsWith;

class RequestBaseTest : public ::testing::Test {
 protected:
  RequestBaseTest() { world_.Pass(2s); }

  uint64_t BaseFrom(NodeId node) { return world_.at(node).ViewCluster(world_.now()).base; }

  CallId Add(NodeId node, uint64_t base, uint64_t client = 7) {
    return world_.Call(node, Command{.id = RequestId{.client = client, .sequence = 1, .base = base},
                                     .mutation = Increment{.key = key_, .by = 1}});
  }

  Index LastEntry() { return world_.at(kN1).replicas()->Find(world_.PartitionOfKey(key_))->last(); }

  // One client leaves more requests open than a partition remembers.
  void ForgetRequests() {
    const std::string other = world_.KeyIn(world_.PartitionOfKey(key_), 1);
    const Index base = LastEntry();
    for (uint64_t sequence = 1; sequence <= 1100; ++sequence) {
      (void)world_.Call(kN1, Command{.id = RequestId{9, sequence, 1, base + sequence - 1},
                                     .mutation = Put{.key = other, .value = "v"}});
    }
  }

  World world_{World::Options{.nodes = 4, .first_index = 1'000'000}};
  const std::string key_ = world_.KeyOf(kN1);
};

TEST_F(RequestBaseTest, TheBaseOfAnyNodeMakesAFirstWriteOneEntry) {
  EXPECT_THAT(world_.InTime(Add(kN1, 0)), StartsWith("BASE_TOO_OLD"));
  for (const NodeId node : world_.nodes()) {
    const Index before = LastEntry();
    EXPECT_THAT(world_.InTime(Add(kN2, BaseFrom(node), node.value)), StartsWith("incremented"));
    EXPECT_EQ(LastEntry(), before + 1);
  }
}

TEST_F(RequestBaseTest, AFirstWriteOutlivesAFailoverAndCountsOnce) {
  const uint64_t base = BaseFrom(kN2);
  EXPECT_EQ(world_.InTime(Add(kN2, base)), "incremented to 1");
  world_.Kill(kN1);
  EXPECT_EQ(world_.InTime(Add(kN3, base)), "incremented to 1");
  EXPECT_EQ(world_.InTime(Add(kN3, base, /*client=*/8)), "incremented to 2");
}

TEST_F(RequestBaseTest, ABaseOfBeforeWhatWasForgottenIsRefusedAndALaterOneIsNot) {
  const uint64_t early = BaseFrom(kN2);
  ForgetRequests();
  world_.Pass(1s);
  EXPECT_THAT(world_.InTime(Add(kN2, early)), StartsWith("BASE_TOO_OLD"));
  EXPECT_EQ(world_.InTime(Add(kN2, BaseFrom(kN2), /*client=*/8)), "incremented to 1");
}

TEST_F(RequestBaseTest, ABaseOutlivesARollingRestart) {
  ForgetRequests();
  world_.Pass(20s);
  const uint64_t base = BaseFrom(kN2);
  for (const NodeId node : world_.nodes()) {
    EXPECT_THAT(world_.InTime(world_.Increment(kN2, key_)), StartsWith("incremented"));
    world_.Flush(node);
    world_.Restart(node);
    world_.PassUntil([&] { return world_.IsServedAsDesired(); });
    EXPECT_THAT(world_.InTime(Add(kN2, base, node.value)), StartsWith("incremented"));
  }
}

TEST_F(RequestBaseTest, ABaseFromTheFutureIsRefusedWithOneThatWorks) {
  const CallId refused = Add(kN2, BaseFrom(kN2) + 1000);
  ASSERT_THAT(world_.InTime(refused), StartsWith("BASE_TOO_OLD"));
  const uint64_t named = std::stoull(world_.RefusalOf(refused).metadata.at("base"));
  EXPECT_EQ(world_.InTime(Add(kN2, named)), "incremented to 1");
}

TEST_F(RequestBaseTest, OneWrongClockDoesNotSpoilIt) {
  world_.SetWallClock(kN4, 48h);
  world_.Restart(kN4);
  world_.Pass(2s);
  EXPECT_EQ(world_.InTime(Add(kN4, BaseFrom(kN4))), "incremented to 1");
}

TEST_F(RequestBaseTest, ItSaysNothingToAnotherCluster) {
  EXPECT_GT(TimeOfBase(BaseFrom(kN1), world_.topology().cluster_id), 0U);
  EXPECT_EQ(TimeOfBase(BaseFrom(kN1), topology::UuidOf(0xdd)), 0U);
}

TEST(TimelineTest, ALandmarkIsOlderThanTheBasesInUseAlsoInAnIdlePartition) {
  Timeline timeline;
  for (const Index second : {1, 20, 30}) timeline.Add({second, second * 1000});
  EXPECT_EQ(timeline.Landmark(/*now=*/30'000).index, 1U);
  EXPECT_EQ(timeline.Landmark(/*now=*/40'000).index, 20U);
  EXPECT_EQ(timeline.Landmark(/*now=*/90'000).index, 30U);
}

TEST(TimelineTest, ALandmarkExtendsItUnlessItContradictsIt) {
  Timeline timeline;
  timeline.Add({.index = 50, .time = 5000});
  timeline.Insert({.index = 10, .time = 1000});
  timeline.Insert({.index = 60, .time = 2000});
  timeline.Insert({.index = 5, .time = 1500});
  EXPECT_EQ(timeline.IndexBefore(1000), 0U);
  EXPECT_EQ(timeline.IndexBefore(3000), 10U);
  EXPECT_EQ(timeline.IndexBefore(9000), 50U);
}

// Entry t is written at time t.
TEST(TimelineTest, AnIndexIsNeverTooHighAndCloseForRecentTimes) {
  Timeline timeline;
  for (UnixMillis now = 1; now < 100'000; now += 7) {
    timeline.Add({now, now});
    for (const UnixMillis ago : {0, 1, 500, 3000, 50'000}) {
      if (ago >= now) continue;
      const Index index = timeline.IndexBefore(now - ago);
      ASSERT_LT(index, now - ago);
      ASSERT_TRUE(ago > 3000 || index + 300 > now - ago) << now << " less " << ago;
    }
  }
}

}  // namespace
}  // namespace kvd::node
