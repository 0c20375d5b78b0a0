#include "client/mirror/mirror_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace kvd::client {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;

class MirrorTableTest : public ::testing::Test {
 protected:
  static WatchEvent Held(std::string key, uint32_t partition = 0, UnixMillis expires_at = 0) {
    return {.key = std::move(key),
            .value = "v",
            .version = 1,
            .expires_at_ms = expires_at,
            .partition = {partition}};
  }

  // Returns what is reported: "+key" or "-key".
  std::vector<std::string> Apply(WatchUpdate update) {
    MirrorTable::Changes changes;
    updated_.clear();
    table_.Apply(std::move(update), &changes, &updated_);
    std::vector<std::string> shown;
    shown.reserve(changes.size());
    for (const auto& [key, entry] : changes) shown.push_back((entry ? "+" : "-") + key);
    return shown;
  }

  MirrorTable table_;
  MirrorChanges updated_;
};

TEST_F(MirrorTableTest, ARestartRemovesTheKeysOfItsRangeAndPartitionThatDoNotComeAgain) {
  (void)Apply({{Held("a"), Held("b"), Held("c"), Held("c2", 1), Held("d")}});
  const WatchEvent restart{.kind = WatchEvent::Kind::kRestart, .key = "b", .end = "d"};
  EXPECT_THAT(Apply({{restart, Held("b")}}), ElementsAre("-c"));
  EXPECT_THAT(table_.All(), ElementsAre(Key("a"), Key("b"), Key("c2"), Key("d")));
}

TEST_F(MirrorTableTest, TheDeletionOfAnAbsentKeyIsNoChange) {
  EXPECT_THAT(Apply({{{.kind = WatchEvent::Kind::kDeleted, .key = "a"}}}), IsEmpty());
}

TEST_F(MirrorTableTest, ANewWatchRemovesWhatItDoesNotBringOnceItHasCaughtUp) {
  (void)Apply({{Held("a"), Held("b")}});
  table_.BeginAnew();
  EXPECT_THAT(Apply({{Held("a", 7)}}), IsEmpty());
  EXPECT_THAT(Apply({.caught_up = true}), ElementsAre("-b"));
  EXPECT_THAT(Apply({{{.kind = WatchEvent::Kind::kRestart, .partition = {7}}}}), ElementsAre("-a"));
}

TEST_F(MirrorTableTest, AKeyIsHiddenOnceTheClustersTimeHasReachedItsExpiry) {
  (void)Apply({.events = {Held("a", 0, 1000)}, .as_of_ms = 999});
  EXPECT_TRUE(table_.Get("a"));
  (void)Apply({.as_of_ms = 1000});
  EXPECT_FALSE(table_.Get("a"));
  EXPECT_THAT(table_.All(), IsEmpty());
}

TEST_F(MirrorTableTest, AnUpdateHasOnlyTheKeysWhoseValueOrExistenceDiffersAfterwards) {
  (void)Apply({{Held("renewed"), Held("changed"), Held("deleted")}});
  const auto deletion = [](const char* key) { return WatchEvent{WatchEvent::Kind::kDeleted, key}; };
  (void)Apply({{{.key = "renewed", .value = "v", .version = 2},
                {.key = "changed", .value = "w", .version = 2},
                deletion("deleted"),
                Held("brief"),
                deletion("brief")}});
  ASSERT_THAT(updated_, ElementsAre(Key("changed"), Key("deleted")));
  EXPECT_EQ(updated_["changed"]->value, "w");
  EXPECT_FALSE(updated_["deleted"]);
}

TEST_F(MirrorTableTest, AnAtomicTableGoesOnlyByTheTimeOfTheKeysPartition) {
  table_ = MirrorTable(/*is_atomic=*/true);
  (void)Apply({.events = {Held("a", 0, 1000), Held("b", 1, 1000), Held("c", 0, 1000)},
               .caught_up = true,
               .as_of_ms = 5000,
               .times_ms = {{{0}, 999}, {{1}, 999}}});
  EXPECT_EQ(table_.All().size(), 3);
  (void)Apply({.events = {Held("c", 0, 2000)}, .caught_up = true, .times_ms = {{{0}, 1000}}});
  EXPECT_THAT(table_.All(), ElementsAre(Key("b"), Key("c")));
  EXPECT_THAT(updated_, ElementsAre(Key("a")));
  EXPECT_THAT(Apply({.events = {{WatchEvent::Kind::kExpired, "a"}}, .caught_up = true}), IsEmpty());
}

TEST_F(MirrorTableTest, AnAtomicTableKeepsItsStateUntilANewWatchHasCaughtUp) {
  table_ = MirrorTable(/*is_atomic=*/true);
  (void)Apply({.events = {Held("a"), Held("b")}, .caught_up = true});
  table_.BeginAnew();
  EXPECT_THAT(table_.All(), ElementsAre(Key("a"), Key("b")));
  (void)Apply({.events = {Held("b"), Held("c")}, .caught_up = true});
  EXPECT_THAT(table_.All(), ElementsAre(Key("b"), Key("c")));
  EXPECT_THAT(updated_, ElementsAre(Key("a"), Key("c")));
}

TEST_F(MirrorTableTest, StagedUpdatesAreShownAsOne) {
  (void)Apply({{Held("changed"), Held("gone"), Held("renewed"), Held("same")}});
  table_.Stage({{{WatchEvent::Kind::kExpired, "gone"},
                 {WatchEvent::Kind::kExpired, "renewed"},
                 Held("brief"),
                 Held("new")}});
  table_.Stage({{{WatchEvent::Kind::kDeleted, "brief"},
                 {.key = "changed", .value = "w", .version = 2},
                 {.key = "renewed", .value = "v", .version = 2}}});
  EXPECT_THAT(table_.All(), ElementsAre(Key("changed"), Key("gone"), Key("renewed"), Key("same")));
  EXPECT_EQ(table_.Get("changed").value().value, "v");
  EXPECT_FALSE(table_.Get("new"));

  MirrorTable::Changes changes;
  MirrorChanges updated;
  table_.ShowStaged(&changes, &updated);
  EXPECT_THAT(table_.All(), ElementsAre(Key("changed"), Key("new"), Key("renewed"), Key("same")));
  EXPECT_THAT(changes, ElementsAre(Key("changed"), Key("gone"), Key("new"), Key("renewed")));
  EXPECT_THAT(updated, ElementsAre(Key("changed"), Key("gone"), Key("new")));
}

TEST_F(MirrorTableTest, AnExpiringKeyIsLackingUntilItIsBackOrSomebodyDeletesIt) {
  table_ = MirrorTable(/*is_atomic=*/true);
  (void)Apply({{Held("a", 0, 1000), Held("b", 1, 1000), Held("lasting")}});
  table_.Stage({{{.kind = WatchEvent::Kind::kDeleted, .key = "lasting", .catching_up = true}}});
  EXPECT_FALSE(table_.LacksKeyExpiringBy(5000));

  table_.Stage({.times_ms = {{{0}, 4000}}});
  EXPECT_TRUE(table_.LacksKeyExpiringBy(1000));
  EXPECT_FALSE(table_.LacksKeyExpiringBy(999));
  table_.Stage({{Held("a", 0, 9000)}});
  EXPECT_FALSE(table_.LacksKeyExpiringBy(5000));

  table_.Stage({{{.kind = WatchEvent::Kind::kDeleted, .key = "b", .catching_up = true}}});
  EXPECT_TRUE(table_.LacksKeyExpiringBy(5000));
  table_.Stage({{Held("b", 1, 9000), {WatchEvent::Kind::kDeleted, "b"}}});
  EXPECT_FALSE(table_.LacksKeyExpiringBy(5000));
}

TEST_F(MirrorTableTest, AKeyThatTheNewestTimeHidesIsLacking) {
  (void)Apply({.events = {Held("late", 0, 9000), Held("a", 1, 1000)}, .as_of_ms = 500});
  table_.Stage({.as_of_ms = 4000});
  EXPECT_TRUE(table_.Get("a"));
  EXPECT_TRUE(table_.LacksKeyExpiringBy(5000));
  table_.ShowStaged(nullptr, nullptr);
  EXPECT_FALSE(table_.Get("a"));
  EXPECT_FALSE(table_.LacksKeyExpiringBy(5000));
}

}  // namespace
}  // namespace kvd::client
