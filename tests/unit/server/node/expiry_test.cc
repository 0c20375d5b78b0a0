// Keys that expire on three nodes, whose wall clocks may be wrong. n1 owns the key.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

Command PutFor(const std::string& key, Duration ttl) {
  const partition::Lifetime lifetime{partition::Lifetime::Kind::kTtl,
                                     static_cast<uint64_t>(Milliseconds(ttl))};
  return {.mutation = partition::KeyWrite{.key = key, .value = "v", .lifetime = lifetime}};
}

class NodeExpiryTest : public ::testing::Test {
 protected:
  [[nodiscard]] PartitionId home() const { return world_.PartitionOfKey(key_); }
  [[nodiscard]] NodeId owner() const { return world_.ServerOf(home()).value(); }
  Index LastEntry() { return world_.at(owner()).replicas()->Find(home())->last(); }

  void Set(Duration ttl, NodeId node = kN1) {
    ASSERT_THAT(world_.InTime(world_.Call(node, PutFor(key_, ttl))), StartsWith("written"));
  }
  std::string Read(NodeId node = kN1) { return world_.InTime(world_.Get(node, key_)); }

  void StartWithClock(NodeId node, Duration ahead) {
    world_.SetWallClock(node, ahead);
    world_.Restart(node);
    world_.Pass(3s);
  }

  void ExpectEndAt(Instant end, NodeId node = kN1) {
    world_.Pass(end - world_.now() - 100ms);
    EXPECT_THAT(Read(node), StartsWith("found"));
    world_.Pass(200ms);
    EXPECT_EQ(Read(node), "absent");
  }

  bool IsCleared() {
    return std::ranges::all_of(world_.nodes(), [this](NodeId node) {
      return !world_.IsRunning(node) || world_.at(node).replicas()->CountKeys() == 0;
    });
  }

  World world_{World::Options{.nodes = 3, .partitions = 4}};
  const std::string key_ = world_.KeyOf(kN1);
};

TEST_F(NodeExpiryTest, ARepetitionAfterWeeksIsRefusedAndNotAppliedAgain) {
  const Command once{.id = partition::RequestId{.client = 7, .sequence = 1},
                     .mutation = partition::KeyWrite{.key = key_, .value = "v"}};
  const auto write_on_day = [this](int day) {
    for (const NodeId node : world_.nodes()) StartWithClock(node, day * 24h);
    ASSERT_THAT(world_.InTime(world_.Put(kN1, key_, "other")), StartsWith("written"));
  };
  const std::string first = world_.InTime(world_.Call(kN1, once));
  for (const int day : {1, 7}) write_on_day(day);
  EXPECT_EQ(world_.InTime(world_.Call(kN1, once)), first);
  for (const int day : {8, 16}) write_on_day(day);
  EXPECT_THAT(world_.InTime(world_.Call(kN1, once)), StartsWith("BASE_TOO_OLD"));
}

TEST_F(NodeExpiryTest, AReadTellsHowLongAKeyHasLeftAndWritesNothing) {
  Set(1s);
  world_.Pass(300ms);
  const Index before = LastEntry();
  EXPECT_EQ(std::get<Found>(world_.ResultOf(world_.Get(kN2, key_))).expires_in_ms, 700U);
  EXPECT_EQ(LastEntry(), before);
}

TEST_F(NodeExpiryTest, ReadsOfAKeyThatIsOverWaitForOneEntryThatSaysSo) {
  Set(50ms);
  world_.Pass(50ms);
  const Index before = LastEntry();
  world_.HoldLog(kN1);
  const CallId first = world_.Get(kN1, key_);
  const CallId second = world_.Get(kN2, key_);
  world_.Pass(30ms);
  EXPECT_EQ(world_.AnswerTo(first), nullptr);
  world_.ReleaseLog(kN1);
  EXPECT_EQ(world_.OutcomeOf(first), "absent");
  EXPECT_EQ(world_.OutcomeOf(second), "absent");
  EXPECT_EQ(LastEntry(), before + 1);
}

TEST_F(NodeExpiryTest, AReadFindsAKeyWhoseRenewalWasUnderwayAtItsEnd) {
  Set(50ms);
  for (const NodeId node : world_.nodes()) world_.HoldLog(node);
  (void)world_.Call(kN1, PutFor(key_, 1s));
  world_.Pass(60ms);
  const CallId read = world_.Get(kN1, key_);
  for (const NodeId node : world_.nodes()) world_.ReleaseLog(node);
  EXPECT_THAT(world_.InTime(read), StartsWith("found"));
}

TEST_F(NodeExpiryTest, AStaleReadOfAKeyThatIsOverGoesToTheOwner) {
  Set(2100ms);
  world_.Pass(2090ms);
  const Get stale{.key = key_, .stale = true};
  EXPECT_EQ(world_.AnswerTo(world_.Call(kN2, stale))->owner, "n2");
  world_.Pass(10ms);
  EXPECT_EQ(world_.InTime(world_.Call(kN2, stale)), "absent");
}

TEST_F(NodeExpiryTest, KeysThatNobodyReadsAreClearedInFewEntriesEvenOnFullDisks) {
  partition::Batch batch;
  for (int i = 0; batch.items.size() < 150; ++i) {
    const std::string key = std::to_string(i);
    if (world_.PartitionOfKey(key) != home()) continue;
    batch.items.emplace_back(PutFor(key, 100ms).mutation.writes.front());
  }
  const Index written = world_.VersionOf(world_.Call(kN1, Command{.mutation = batch}));
  for (const NodeId node : {kN2, kN3}) world_.SetDiskFull(node, true);
  world_.Pass(200ms);
  world_.SetDiskFull(kN1, true);
  EXPECT_EQ(world_.at(kN1).CountsAt(world_.now()).expiry_backlog_ms, 100U);
  EXPECT_LE(world_.PassUntil([this] { return IsCleared(); }), Duration(1s));
  world_.Pass(3s);
  EXPECT_EQ(LastEntry(), written + 3);
  EXPECT_EQ(world_.at(kN2).CountsAt(world_.now()).expired, 150U);
  EXPECT_EQ(world_.at(kN1).CountsAt(world_.now()).expiry_backlog_ms, 0U);
}

TEST_F(NodeExpiryTest, TheNextOwnerKeepsTheEnd) {
  Set(3s);
  const Instant end = world_.now() + 3s;
  world_.Kill(kN1);
  ExpectEndAt(end, kN2);
  EXPECT_LE(world_.PassUntil([this] { return IsCleared(); }), Duration(1s));
}

TEST_F(NodeExpiryTest, TimeRunsWhileTheWholeClusterIsDown) {
  Set(10s);
  world_.Pass(200ms);
  for (const NodeId node : world_.nodes()) world_.Flush(node);
  for (const NodeId node : world_.nodes()) world_.Kill(node);
  world_.Pass(10s);
  for (const NodeId node : world_.nodes()) world_.Restart(node);
  EXPECT_FALSE(IsCleared());
  EXPECT_LE(world_.PassUntil([this] { return IsCleared(); }), Duration(4s));
}

TEST_F(NodeExpiryTest, WallClocksThatJumpUnderRunningNodesMoveNothing) {
  Set(3s);
  for (const NodeId node : world_.nodes()) world_.SetWallClock(node, 48h);
  ExpectEndAt(world_.now() + 3s);
}

TEST_F(NodeExpiryTest, ANodeTellsHowFarItsWallClockHasJumped) {
  world_.SetWallClock(kN2, 8h);
  world_.Pass(1s);
  const auto nodes = world_.at(kN1).ViewCluster(world_.now()).nodes;
  EXPECT_EQ(nodes[0].load->wall_clock_ahead, 0s);
  EXPECT_GT(nodes[1].load->wall_clock_ahead, 8h - 1s);
}

TEST_F(NodeExpiryTest, AKeyThatWasSeenGoneDoesNotComeBackAtANodeThatStartsAlone) {
  const std::string lasting = world_.KeyIn(home(), 1);
  (void)world_.Put(kN1, lasting, "v");
  Set(3s);
  world_.Pass(500ms);
  world_.Flush(kN3);
  world_.Kill(kN3);
  world_.Pass(3s);
  ASSERT_EQ(Read(), "absent");
  for (const NodeId node : {kN1, kN2}) world_.Kill(node);
  world_.Restart(kN3);
  for (const NodeId node : {kN1, kN2}) world_.at(kN3).OnRefused(node, world_.now());
  world_.Pass(3s);
  const auto read_stale = [this](const std::string& key) {
    return world_.InTime(world_.Call(kN3, Get{.key = key, .stale = true}));
  };
  EXPECT_THAT(read_stale(lasting), StartsWith("found"));
  EXPECT_THAT(read_stale(key_), StartsWith("NO_MAJORITY"));
}

TEST_F(NodeExpiryTest, TtlsStillEndWhenTheLogIsAheadOfAllClocks) {
  Set(1s);
  for (const NodeId node : world_.nodes()) StartWithClock(node, -48h);
  Set(3s);
  ExpectEndAt(world_.now() + 3s);
}

TEST_F(NodeExpiryTest, ALogThatIsAheadOfAllClocksDoesNotLeapWithTheOwner) {
  Set(1s);
  for (const NodeId node : world_.nodes()) StartWithClock(node, -48h);
  world_.Restart(kN1);
  (void)world_.PassUntil([this] { return world_.ServerOf(home()) == kN1; }, 60s);
  Set(3s);
  const Instant end = world_.now() + 3s;
  world_.Kill(kN1);
  world_.Pass(end - world_.now() - 100ms);
  EXPECT_THAT(Read(kN2), StartsWith("found"));
}

TEST_F(NodeExpiryTest, ASilentNodesClockIsTheLatestThatAnybodyRemembers) {
  world_.Kill(kN3);
  world_.SetFilter([](World::Sent& sent) {
    if (sent.from != kN2 || !sent.frame.heartbeat) return true;
    for (auto& [member, time] : sent.frame.heartbeat->silent_clocks) time += 5000;
    return true;
  });
  world_.Pass(800ms);
  EXPECT_EQ(world_.at(kN1).ViewCluster(world_.now()).nodes.back().clock_ahead, 5s);
}

TEST_F(NodeExpiryTest, AnEndMoreThanACenturyAheadIsRefused) {
  const partition::KeyWrite write{
      .key = key_, .lifetime = {partition::Lifetime::Kind::kUntil, partition::kLatestTime}};
  EXPECT_THAT(world_.InTime(world_.Call(kN2, Command{.mutation = write})),
              AllOf(StartsWith("BAD_REQUEST"), HasSubstr("100 years")));
}

// By so many hours.
class WrongClockTest : public NodeExpiryTest, public ::testing::WithParamInterface<int> {
 protected:
  static Duration error() { return std::chrono::hours(GetParam()); }
};
INSTANTIATE_TEST_SUITE_P(AheadAndBehind, WrongClockTest, ::testing::Values(48, -48));

TEST_P(WrongClockTest, OfTheOwnerMovesNoEnd) {
  Set(30s);
  const Instant end = world_.now() + 30s;
  StartWithClock(kN1, error());
  (void)world_.PassUntil([this] { return world_.ServerOf(home()) == kN1; });
  ExpectEndAt(end);
  EXPECT_EQ(world_.at(kN2).ViewCluster(world_.now()).nodes.front().clock_ahead, error());
}

TEST_P(WrongClockTest, IsOutvotedByASilentNodeThatOthersRemember) {
  world_.Kill(kN2);
  world_.Pass(1s);
  StartWithClock(kN3, error());
  StartWithClock(kN1, 0h);
  Set(3s);
  const Instant end = world_.now() + 3s;
  world_.Restart(kN2);
  ExpectEndAt(end);
}

TEST_P(WrongClockTest, StopsOnlyTtlsWhileNobodyCanTellWhichIsWrong) {
  for (const NodeId node : world_.nodes()) world_.Kill(node);
  StartWithClock(kN3, error());
  StartWithClock(kN1, 0h);
  for (const NodeId node : {kN1, kN3}) {
    EXPECT_THAT(world_.InTime(world_.Call(node, PutFor(key_, 3s))),
                AllOf(StartsWith("NO_MAJORITY"), HasSubstr("172800 s apart")));
  }
  EXPECT_THAT(world_.InTime(world_.Put(kN1, key_, "v")), StartsWith("written"));
  StartWithClock(kN2, 0h);
  Set(3s);
  ExpectEndAt(world_.now() + 3s);
}

}  // namespace
}  // namespace kvd::node
