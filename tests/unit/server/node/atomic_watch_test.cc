// Atomic watches at n3 of all keys, among them a and b, which n1 and n2 own.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/node/watch/watches.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// A client that keeps a map, and changes it only at the end of an update.
class AtomicMirror {
 public:
  AtomicMirror(World& world, NodeId node, WatchRequest request)
      : world_(world), node_(node), id_{++last_id} {
    request.atomic = true;
    world_.at(node_).OnWatch(id_, request, world_.now());
    world_.Settle();
  }

  // Reads for `time`. Returns the new states, each as the beginnings of its values by key.
  std::vector<std::string> Read(Duration time = 200ms) {
    for (const Instant until = world_.now() + time; world_.now() < until;) {
      if (!ReadOnce()) world_.Pass(5ms);
    }
    return std::exchange(states, {});
  }

  bool ReadOnce() {
    const std::vector<WatchUpdate> updates = world_.TakeUpdates(node_, id_);
    for (const WatchUpdate& update : updates) Apply(update);
    if (updates.empty() || end) return false;
    world_.at(node_).OnWatchSent(id_, world_.now());
    world_.Settle();
    return true;
  }

  std::optional<WatchUpdate> last;  // Without `more`.
  std::optional<Refusal> end;
  std::map<PartitionId, UnixMillis> times;
  std::vector<std::string> states;  // Since the last Read().
  int parts = 0;

 private:
  void Apply(const WatchUpdate& update) {
    end = update.end;
    for (const auto& page : update.pages) {
      for (const WatchEvent& event : page->events) held_.push_back(event);
    }
    parts += update.more ? 1 : 0;
    if (update.more || end) return;
    EXPECT_TRUE(update.atomic && update.caught_up);
    last = update;
    for (const auto& [partition, time] : update.times) times[partition] = time;
    if (held_.empty()) return;
    for (const WatchEvent& event : std::exchange(held_, {})) {
      values_.erase(event.key);
      if (event.kind == WatchEvent::Kind::kPut)
        values_[event.key] = event.value.view().substr(0, 2);
    }
    std::string& state = states.emplace_back();
    for (const auto& [key, value] : values_) state += (state.empty() ? "" : " ") + value;
  }

  static inline uint64_t last_id = 1000;
  World& world_;
  NodeId node_;
  WatchId id_;
  std::vector<WatchEvent> held_;
  std::map<std::string, std::string> values_;
};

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
