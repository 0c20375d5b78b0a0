// Atomic watches at n3 whose writers are faster than their readers.

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/partition/edit.h"
#include "tests/unit/server/node/atomic_mirror.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::IsEmpty;

class LaggingWatchTest : public Transacting {
 protected:
  static constexpr size_t kKeys = 8;

  explicit LaggingWatchTest(uint8_t old_nodes = 0)
      : Transacting({.old_nodes = old_nodes, .recent_event_bytes = 1}) {}

  // Rewrites all keys in one transaction. They take about four responses.
  void Rewrite() {
    std::vector<KeyWrite> items;
    items.reserve(kKeys);
    const std::string value = fmt::format("{:02}{}", ++value_, std::string(140U << 10U, '.'));
    for (size_t key = 0; key < kKeys; ++key) items.push_back(Set(fmt::format("w/{}", key), value));
    ExpectWritten(Transact(std::move(items)));
  }

  // Rewrites all keys so many times, and lets the mirror read one response after each.
  void Outrun(AtomicMirror& mirror, int times) {
    for (int i = 0; i < times; ++i) {
      Rewrite();
      world_.Pass(60ms);
      mirror.ReadOnce();
    }
  }

  // Expects that each state is that of one transaction, and that the mirror ends at the last.
  void ExpectWholeStates(AtomicMirror& mirror) {
    std::string before;
    for (const std::string& state : mirror.Read(3s)) {
      const std::vector<std::string> same(kKeys, state.substr(0, 2));
      EXPECT_EQ(state, fmt::format("{}", fmt::join(same, " ")));
      EXPECT_LT(std::exchange(before, same.front()), same.front());
    }
    EXPECT_EQ(before, fmt::format("{:02}", value_));
  }

  [[nodiscard]] uint64_t KeptSnapshots() {
    uint64_t kept = 0;
    for (const NodeId node : world_.nodes()) {
      kept += world_.at(node).CountsAt(world_.now()).range_snapshots;
    }
    return kept;
  }

  int value_ = 0;
};

TEST_F(LaggingWatchTest, ItGoesOnShowingStatesAndReleasesTheirSnapshots) {
  AtomicMirror mirror(world_, kN3, {.query = {"w/"}});
  Outrun(mirror, 30);
  EXPECT_GE(mirror.states.size(), 3U);
  EXPECT_LE(mirror.events, mirror.states.size() * 2 * kKeys);
  ExpectWholeStates(mirror);
  EXPECT_EQ(KeptSnapshots(), 0U);
}

TEST_F(LaggingWatchTest, ItGetsALargeFirstStateBesideTheWriters) {
  Rewrite();
  AtomicMirror mirror(world_, kN3, {.query = {"w/"}});
  Outrun(mirror, 10);
  EXPECT_GE(mirror.states.size(), 1U);
  ExpectWholeStates(mirror);
}

TEST_F(LaggingWatchTest, ItGetsAnotherSnapshotIfAnOwnerIsLost) {
  for (int killed_after = 2; killed_after < 6; ++killed_after) {
    AtomicMirror mirror(world_, kN3, {.query = {"w/"}});
    Outrun(mirror, killed_after);
    world_.Kill(kN1);
    const size_t before = mirror.states.size();
    Outrun(mirror, 14);
    EXPECT_GT(mirror.states.size(), before);
    ExpectWholeStates(mirror);
    world_.Restart(kN1);
    (void)world_.PassUntil([this] { return world_.IsServedAsDesired(); }, 10min);
  }
}

TEST_F(LaggingWatchTest, TheWatchOfOneKeyGoesOnToo) {
  AtomicMirror mirror(world_, kN3, {.query = {"w/0", /*is_prefix=*/false}, .progress = 100ms});
  Outrun(mirror, 20);
  EXPECT_GE(mirror.states.size(), 3U);
  EXPECT_EQ(mirror.Read(1s).back(), "20");
}

TEST_F(LaggingWatchTest, AnUpdateWithPartsComesWithASnapshotOfItsState) {
  const auto set_part = [this](const std::string& value) {
    const partition::Edit edit{.value = "root",
                               .parts = {{1, partition::PartChange::Kind::kPut, value}}};
    ExpectWritten(Transact(
        {{.key = b_, .action = KeyWrite::Action::kEdit, .value = partition::EncodeEdit(edit)}}));
  };
  AtomicMirror mirror(world_, kN3,
                      {.query = {}, .accepts_parts = true, .snapshot_for_parts = true});
  ExpectWritten(SetBoth("0"));
  (void)mirror.Read();
  EXPECT_EQ(mirror.last->snapshot, "");
  EXPECT_EQ(KeptSnapshots(), 0U);

  set_part("old");
  (void)mirror.Read();
  const std::string token = mirror.last->snapshot;
  set_part("new");
  (void)mirror.Read();
  const Scan parts = std::get<Scan>(MakePartsScan({.key = b_, .cut = token}));
  EXPECT_EQ(world_.InTime(world_.Call(kN1, parts)), "page " + b_ + " 1=old");
  world_.Pass(61s);
  EXPECT_EQ(KeptSnapshots(), 0U);
}

class LaggingWatchDuringUpgradeTest : public LaggingWatchTest {
 protected:
  LaggingWatchDuringUpgradeTest() : LaggingWatchTest(/*old_nodes=*/1) {}
};

TEST_F(LaggingWatchDuringUpgradeTest, ItShowsNoStateUntilItHasCaughtUp) {
  Rewrite();
  AtomicMirror mirror(world_, kN3, {.query = {"w/"}});
  Outrun(mirror, 10);
  EXPECT_THAT(mirror.states, IsEmpty());
  ExpectWholeStates(mirror);
}

}  // namespace
}  // namespace kvd::node
