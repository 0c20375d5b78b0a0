// Atomic watches at n3 of all keys, among them a and b, which n1 and n2 own.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/node/watch/watch_token.h"
#include "server/node/watch/watches.h"
#include "tests/unit/server/node/atomic_mirror.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class AtomicWatchTest : public Transacting {
 protected:
  explicit AtomicWatchTest(const World::Options& options = {}) : Transacting(options) {
    ExpectWritten(SetBoth("0"));
  }

  AtomicMirror Follow(const WatchRequest& request = {}) {
    AtomicMirror mirror(world_, kN3, request);
    (void)mirror.Read();
    return mirror;
  }

  // From now on, notes the holds that nodes send each other, and their partitions.
  void NoteHolds() {
    world_.SetFilter([this](World::Sent& sent) {
      for (const Forward& forward : sent.frame.forwards) {
        const auto* errand = std::get_if<Errand>(&forward.operation);
        const auto* hold = errand != nullptr ? std::get_if<RangeHold>(&errand->step) : nullptr;
        if (hold == nullptr) continue;
        holds_.insert(hold->age);
        held_.insert(errand->partition);
      }
      return true;
    });
  }

  // Commits the values 1 to `count` faster than `mirror` reads, and expects no part of them.
  void ExpectWholeChanges(AtomicMirror& mirror, int count, size_t padding) {
    for (int i = 1; i <= count; ++i) {
      ExpectWritten(SetBoth(fmt::format("{:02}{}", i, std::string(padding, '.'))));
      world_.Pass(20ms);
      if (i % 3 == 0) mirror.ReadOnce();
    }
    std::string before;
    for (const std::string& state : mirror.Read(1s)) {
      EXPECT_EQ(state.substr(0, 2), state.substr(3));
      EXPECT_LT(std::exchange(before, state), state);
    }
    EXPECT_EQ(before, fmt::format("{0:02} {0:02}", count));
  }

  std::set<Age> holds_;
  std::set<PartitionId> held_;
};

TEST_F(AtomicWatchTest, ATransactionIsShownOnlyWhenAllItsPartitionsHaveFinished) {
  AtomicMirror mirror(world_, kN3, {.query = {}, .progress = 100ms});
  EXPECT_THAT(mirror.Read(), ElementsAre("0 0"));
  CommitUnfinished("1");
  EXPECT_THAT(mirror.Read(500ms), IsEmpty());
  EXPECT_GE(mirror.parts, 3);
  LoseNothing();
  EXPECT_THAT(mirror.Read(2s), ElementsAre("1 1"));
}

// The first partition of n1, from `from` on, that `heir` takes over.
PartitionId PartitionLeftTo(const World& world, NodeId heir, uint32_t from) {
  const auto& ring = world.topology().ring;
  while (ring.at(from)[0].node != kN1 || ring.at(from)[1].node != heir) ++from;
  return PartitionId{from};
}

// A poll that n3 answered at once would be repeated for ever, within one turn of the node.
TEST(AtomicWatchFailoverTest, AnOwnerOfPartOfALaneIsWaitedForUntilItHasAppliedTheMoment) {
  for (Duration killed_after = 10ms; killed_after <= 100ms; killed_after += 10ms) {
    World world({.partitions = 64});
    AtomicMirror mirror(world, kN3, {.query = {"w/", true}, .progress = 10s});
    (void)mirror.Read();
    world.HoldApplier(kN3);
    const PartitionId here = PartitionLeftTo(world, kN3, 0);
    for (const PartitionId partition : {here, PartitionLeftTo(world, kN2, here.value)})
      (void)world.InTime(world.Put(kN1, world.KeyIn(partition, 0), "unwatched"));
    std::string key = "w/";
    while (world.ServerOf(world.PartitionOfKey(key)) != kN2) key += 'x';
    world.SetDistance(10ms);
    (void)world.Await(world.Put(kN2, key, "1"));
    world.Pass(killed_after);
    world.Kill(kN1);
    world.Pass(500ms);
    world.ReleaseApplier(kN3);
    EXPECT_THAT(mirror.Read(2s), ElementsAre("1"));
  }
}

TEST_F(AtomicWatchTest, AWriteBehindTheMomentIsLeftForTheNextUpdateAndItsToken) {
  AtomicMirror mirror = Follow({.query = {}, .progress = 100ms});
  CommitUnfinished("1");
  EXPECT_THAT(mirror.Read(50ms), IsEmpty());
  world_.Pass(200ms);  // Its progress stays unread, so it gets the moment but is not polled for.
  LoseNothing();
  (void)AwaitUnlocked();
  world_.Pass(100ms);
  ExpectWritten(SetBoth("2"));
  while (mirror.states.empty()) {
    if (!mirror.ReadOnce()) world_.Pass(5ms);
  }
  EXPECT_THAT(mirror.states, ElementsAre("1 1"));
  for (const NodeId node : world_.nodes()) {
    AtomicMirror resumed(world_, node, {.query = {}, .resume = mirror.last->token, .strict = true});
    EXPECT_THAT(resumed.Read(), ElementsAre("2 2"));
  }
}

TEST_F(AtomicWatchTest, ASlowReaderSkipsStatesButSeesNoPartOfOne) {
  AtomicMirror mirror = Follow();
  ExpectWholeChanges(mirror, 30, 0);
}

TEST_F(AtomicWatchTest, ALargeUpdateComesInParts) {
  AtomicMirror mirror = Follow();
  ExpectWholeChanges(mirror, 12, 200U << 10U);
  EXPECT_GT(mirror.parts, 0);
}

TEST_F(AtomicWatchTest, WatchersShareHoldsWhichAreRareAndEndWithTheChanges) {
  std::vector<AtomicMirror> mirrors;
  for (int i = 0; i < 5; ++i) mirrors.push_back(Follow());
  NoteHolds();
  const Instant began = world_.now();
  for (int i = 0; i < 40; ++i) {
    ExpectWritten(world_.Put(kN3, a_, "1"));
    world_.Pass(5ms);
    for (AtomicMirror& mirror : mirrors) mirror.ReadOnce();
  }
  EXPECT_LE(std::ssize(holds_), (world_.now() - began) / SharedMoments::kHoldEvery + 1);
  for (AtomicMirror& mirror : mirrors) EXPECT_THAT(mirror.Read(), ::testing::Not(IsEmpty()));
  holds_.clear();
  (void)mirrors.front().Read(3s);
  EXPECT_THAT(holds_, IsEmpty());
}

TEST_F(AtomicWatchTest, AWatchOfOneKeyHoldsOnlyItsPartition) {
  NoteHolds();
  AtomicMirror mirror = Follow({.query = {a_, /*is_prefix=*/false}, .from_now = true});
  ExpectWritten(SetBoth("1"));
  EXPECT_THAT(mirror.Read(), ElementsAre("1"));
  EXPECT_THAT(held_, ElementsAre(home_));
}

TEST_F(AtomicWatchTest, ARenewalWaitsForASecondAndBringsItsPartitionsTime) {
  AtomicMirror mirror = Follow();
  ExpectWritten(SetBoth("0"));
  (void)mirror.Read();
  const UnixMillis before = mirror.times.at(home_);
  const KeyWrite touch{.key = a_,
                       .action = KeyWrite::Action::kTouch,
                       .lifetime = {partition::Lifetime::Kind::kTtl, 60'000}};
  (void)world_.Await(world_.Call(kN3, Command{.mutation = touch}));
  EXPECT_THAT(mirror.Read(Watches::kRenewalsWait / 2), IsEmpty());
  EXPECT_THAT(mirror.Read(Watches::kRenewalsWait), ElementsAre("0 0"));
  ASSERT_EQ(mirror.last->times.size(), 1U);
  EXPECT_GT(mirror.times.at(home_), before);
}

TEST_F(AtomicWatchTest, ProgressMovesAsOfButNoPartitionsTime) {
  AtomicMirror mirror = Follow({.query = {}, .progress = 100ms});
  const UnixMillis before = mirror.last->as_of;
  (void)mirror.Read(2s);
  EXPECT_GT(mirror.last->as_of, before + 1000);
  EXPECT_THAT(mirror.last->times, IsEmpty());
}

TEST_F(AtomicWatchTest, TheWatchOutlivesAnOwner) {
  AtomicMirror mirror = Follow();
  world_.Kill(kN1);
  ExpectWritten(SetBoth("1"));
  EXPECT_THAT(mirror.Read(2s), ElementsAre("1 1"));
}

TEST_F(AtomicWatchTest, AHoldThatKeepsFailingEndsTheWatch) {
  AtomicMirror mirror = Follow();
  CommitUnfinished("1");
  EXPECT_THAT(mirror.Read(6s), IsEmpty());
  ASSERT_TRUE(mirror.end);
  EXPECT_EQ(mirror.end->reason, Reason::kOverloaded) << mirror.end->message;
}

TEST_F(AtomicWatchTest, AnIntervalSpacesTheHoldsButDoesNotDelayTheFirstChange) {
  AtomicMirror mirror = Follow({.query = {}, .interval = 1s});
  ExpectWritten(SetBoth("1"));
  EXPECT_THAT(mirror.Read(), ElementsAre("1 1"));
  ExpectWritten(SetBoth("2"));
  ExpectWritten(SetBoth("3"));
  EXPECT_THAT(mirror.Read(500ms), IsEmpty());
  EXPECT_THAT(mirror.Read(500ms), ElementsAre("3 3"));
}

TEST(AtomicWatchCrowdTest, BusyPrefixesTakeTurnsWithinOneBudgetOfHolds) {
  constexpr uint32_t kPartitions = 256;
  World world({.partitions = kPartitions});
  std::vector<AtomicMirror> mirrors;
  mirrors.reserve(20);
  for (int i = 0; i < 20; ++i) {
    mirrors.emplace_back(world, kN3, WatchRequest{.query = {fmt::format("{}/", i)}});
  }
  const Instant began = world.now();
  for (int round = 0; round < 20; ++round) {
    for (size_t i = 0; i < mirrors.size(); ++i) {
      (void)world.InTime(world.Put(kN3, fmt::format("{}/key", i), std::to_string(round)));
      mirrors[i].ReadOnce();
    }
    world.Pass(SharedMoments::kHoldEvery);
  }
  size_t states = 0;
  for (const AtomicMirror& mirror : mirrors) {
    EXPECT_THAT(mirror.states, ::testing::Not(IsEmpty()));
    states += mirror.states.size();
  }
  const auto allowed = (world.now() - began) / (SharedMoments::kPausePerPartition * kPartitions);
  EXPECT_LE(states,
            static_cast<size_t>(allowed) + SharedMoments::kMaxBatchPartitions / kPartitions);
  for (AtomicMirror& mirror : mirrors) EXPECT_EQ(mirror.Read(2s).back(), "19");
}

TEST(AtomicWatchCrowdTest, AQuietPrefixDoesNotWaitForAllTheBusyOnes) {
  World world({.partitions = 256});
  std::vector<AtomicMirror> busy;
  busy.reserve(64);
  for (int i = 0; i < 64; ++i) {
    busy.emplace_back(world, kN3, WatchRequest{.query = {fmt::format("{}/", i)}});
  }
  AtomicMirror quiet(world, kN3, {.query = {"quiet/"}});
  // Changes all busy prefixes, and returns how many states their mirrors have shown so far.
  const auto write_and_read = [&] {
    size_t states = 0;
    for (size_t i = 0; i < busy.size(); ++i) {
      (void)world.InTime(world.Put(kN3, fmt::format("{}/key", i), "busy"));
      busy[i].ReadOnce();
      states += busy[i].states.size();
    }
    world.Pass(100ms);
    quiet.ReadOnce();
    return states;
  };
  size_t before = 0;
  while (before < 2 * busy.size()) before = write_and_read();
  (void)world.InTime(world.Put(kN3, "quiet/key", "1"));
  size_t after = before;
  while (quiet.states.empty() && after < 4 * busy.size()) after = write_and_read();
  EXPECT_THAT(quiet.states, ElementsAre("1"));
  EXPECT_LE(after - before, 2 * SharedMoments::kMaxBatchPartitions / 256);
}

TEST_F(AtomicWatchTest, AStuckHoldDoesNotStopTheWatchesOfOtherPrefixes) {
  AtomicMirror stuck = Follow();
  AtomicMirror other = Follow({.query = {"other/"}});
  CommitUnfinished("1");
  ExpectWritten(world_.Put(kN3, "other/key", "2"));
  EXPECT_THAT(other.Read(SharedMoments::kBatchWithin * 2), ElementsAre("2"));
  EXPECT_THAT(stuck.Read(), IsEmpty());
}

TEST_F(AtomicWatchTest, ASmallPrefixOpensWithoutAHoldAndItsTokenResumesBehindThatState) {
  NoteHolds();
  AtomicMirror mirror(world_, kN3, {});
  EXPECT_THAT(mirror.Read(), ElementsAre("0 0"));
  EXPECT_THAT(holds_, IsEmpty());
  EXPECT_TRUE(mirror.times.contains(home_));
  const WatchRequest again{.query = {}, .resume = mirror.last->token};
  const auto cursors = std::get<0>(FirstCursors(again, world_.topology()));
  for (const WatchCursor& cursor : cursors) EXPECT_NE(cursor.reign, partition::Reign{});

  ExpectWritten(world_.Put(kN3, a_, "1"));
  AtomicMirror resumed(world_, kN1, again);
  EXPECT_THAT(resumed.Read(), ElementsAre("1"));
  EXPECT_EQ(resumed.events, 1U);
}

TEST_F(AtomicWatchTest, AWriteWhileAWatchOpensIsReportedOnce) {
  world_.SetDistance(5ms);
  int value = 0;
  for (Duration delay = 0ms; delay < 60ms; delay += 4ms) {
    AtomicMirror mirror(world_, kN3, {});
    world_.Pass(delay);
    ExpectWritten(SetBoth(fmt::format("{:02}", ++value)));
    const std::vector<std::string> states = mirror.Read(1s);
    ASSERT_THAT(states, ::testing::Not(IsEmpty()));
    EXPECT_EQ(states.back(), fmt::format("{0:02} {0:02}", value));
    for (const std::string& state : states) {
      EXPECT_EQ(state.substr(0, state.find(' ')), state.substr(state.find(' ') + 1));
    }
    EXPECT_LE(mirror.events, 4U);
  }
}

TEST_F(AtomicWatchTest, APrefixBeyondOnePageOpensWithAllItsKeys) {
  for (uint32_t i = 0; i <= FirstPages::kMaxKeys; ++i) {
    ExpectWritten(world_.Put(kN3, fmt::format("many/{}", i), ""));
  }
  EXPECT_EQ(Follow({.query = {"many/"}}).events, FirstPages::kMaxKeys + 1);
}

class AtomicWatchOfDiskTest : public AtomicWatchTest {
 protected:
  AtomicWatchOfDiskTest() : AtomicWatchTest({.recent_event_bytes = 1}) {}
};

TEST_F(AtomicWatchOfDiskTest, WhoCatchesUpFromTheDiskSeesNoPartOfAChange) {
  AtomicMirror mirror = Follow();
  ExpectWholeChanges(mirror, 30, 200U << 10U);
}

}  // namespace
}  // namespace kvd::node
