#include "client/kvctl/watch/told_keys.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/watch/render_event.h"

namespace kvd::kvctl {
namespace {

class ToldKeysTest : public ::testing::Test {
 protected:
  using Event = client::WatchEvent;

  static Event Put(std::string key, Version version, std::string value = "v") {
    return {.key = std::move(key), .value = std::move(value), .version = version};
  }
  static Event Deleted(std::string key, Version version) {
    return {.kind = Event::Kind::kDeleted, .key = std::move(key), .version = version};
  }
  static Event Restart(std::string from = "", std::string to = "") {
    return {.kind = Event::Kind::kRestart, .key = std::move(from), .end = std::move(to)};
  }

  // Returns what the command is told. If it would be more than `most` events, the run ends there,
  // and the next one begins.
  std::string Update(const std::vector<Event>& events, size_t most = SIZE_MAX) {
    std::string said;
    for (std::span rest(events); !rest.empty(); rest = rest.subspan(1)) {
      for (const Event& event : told_.NewsOf(rest)) {
        if (most-- == 0) {
          RunAgain();
          return said;
        }
        said += fmt::format("{} {}={};", EventKindName(event.kind), event.key, event.value);
        told_.OnTold(event);
      }
    }
    told_.OnUpdateDone(/*caught_up=*/false);
    return said;
  }

  void RunAgain() {
    const std::string saved = told_.Encode();
    told_ = ToldKeys(options_);
    EXPECT_TRUE(told_.Decode(saved));
  }

  static Uuid ClusterId(char byte) { return *Uuid::FromBytes(std::string(16, byte)); }

  void Use(ToldKeys::Options options) { told_ = ToldKeys(options_ = std::move(options)); }

  ToldKeys::Options options_;
  ToldKeys told_{options_};
};

TEST_F(ToldKeysTest, ARestartBecomesWhatHasHappenedToKeys) {
  Update({Put("changed", 1), Put("gone", 2), Put("same", 3)});
  RunAgain();
  EXPECT_EQ(Update({Restart(), Put("changed", 8, "w"), Put("new", 9), Put("same", 3)}),
            "deleted gone=;put changed=w;put new=v;");
  EXPECT_FALSE(told_.may_have_missed_deletions());
}

TEST_F(ToldKeysTest, ARestartDeletesOnlyInItsPartitionAndRange) {
  Event elsewhere = Put("b2", 1);
  elsewhere.partition = PartitionId{1};
  Update({Put("a", 1), Put("b", 2), Put("c", 3), elsewhere});
  EXPECT_EQ(Update({Restart("b", "c")}), "deleted b=;");
  EXPECT_EQ(Update({Restart("c")}), "deleted c=;");
}

TEST_F(ToldKeysTest, AfterLostHistoryAVersionSaysNothingOfAValue) {
  Update({Put("a", 5), Put("b", 6)});
  EXPECT_EQ(Update({Put("c", 7), Put("d", 8)}, 1), "put c=v;");
  EXPECT_EQ(Update({Restart(), Put("a", 5, "w"), Put("b", 2, "w"), Put("c", 3, "w")}),
            "put a=w;put b=w;put c=w;");

  Use({.has_values = false});
  Update({Put("a", 5, "")});
  EXPECT_EQ(Update({Restart(), Put("a", 5, "")}), "put a=;");
}

TEST_F(ToldKeysTest, RunsOfOneEventTellEachChangeOnce) {
  const std::vector events = {Put("k", 1, "1"), Deleted("k", 2), Put("k", 3, "3"), Deleted("k", 4)};
  std::string said;
  for (int run = 0; run < 4; ++run) said += Update(events, 1);
  EXPECT_EQ(said, "put k=1;deleted k=;put k=3;deleted k=;");
  EXPECT_THAT(told_.Doubts(), ::testing::IsEmpty());
}

TEST_F(ToldKeysTest, WhatTheWatchDoesNotRepeatIsInDoubt) {
  Update({Put("gone", 5), Put("lost", 6), Put("same", 7), Put("z", 8)}, 3);
  EXPECT_EQ(Update({Put("lost", 4, "w"), Put("same", 7)}), "");
  EXPECT_THAT(told_.Doubts(), ::testing::ElementsAre(::testing::Field(&Event::key, "gone"),
                                                     ::testing::Field(&Event::key, "lost")));
  EXPECT_EQ(Update({Deleted("gone", 0), Put("lost", 4, "w")}), "deleted gone=;put lost=w;");
  EXPECT_THAT(told_.Doubts(), ::testing::IsEmpty());
}

TEST_F(ToldKeysTest, ACommandThatAsksForRestartsGetsAllKeysAfterEachAndGetsFurther) {
  Use({.tells_restarts = true});
  Update({Put("a", 1), Put("b", 2), Put("gone", 3)});
  std::string said;
  for (int run = 0; run < 3; ++run) said += Update({Restart(), Put("a", 1), Put("b", 2)}, 1);
  EXPECT_EQ(said, "restart =;put a=v;put b=v;");
  told_.OnUpdateDone(/*caught_up=*/true);
  EXPECT_EQ(Update({Restart(), Put("a", 1)}), "restart =;put a=v;");
}

TEST_F(ToldKeysTest, WithoutMemoryOnlyTheDeletionOfOneWatchedKeyIsKnown) {
  Use({.keys = {.key = "k"}, .begins_with_state = false});
  EXPECT_EQ(Update({Restart("k")}), "deleted k=;");
  EXPECT_EQ(Update({Restart("k")}), "");
  EXPECT_FALSE(told_.may_have_missed_deletions());

  Use({.keys = {.key = "k"}, .begins_with_state = false});
  EXPECT_EQ(Update({Restart("k"), Put("k", 1)}), "put k=v;");
}

TEST_F(ToldKeysTest, AReaderThatMayHaveUnknownKeysMayMissDeletionsAtARestart) {
  Use({.begins_with_state = false});
  EXPECT_EQ(Update({Restart(), Put("k", 1)}), "put k=v;");
  EXPECT_TRUE(told_.may_have_missed_deletions());
}

TEST_F(ToldKeysTest, WithAListOfTheKeysARestartBecomesTheirDeletions) {
  Use({.begins_with_state = false});
  told_.OnListed({.entries = {{"gone"}}, .next = "more"}, {});
  ASSERT_TRUE(told_.needs_list());
  told_.OnListed({.entries = {{"stays"}}}, {});
  RunAgain();
  EXPECT_FALSE(told_.needs_list());
  EXPECT_EQ(Update({Deleted("before the list", 1)}), "deleted before the list=;");
  EXPECT_EQ(Update({Restart(), Put("stays", 1)}), "deleted gone=;put stays=v;");
  EXPECT_FALSE(told_.may_have_missed_deletions());
}

TEST_F(ToldKeysTest, AListThatIsTooLongIsDroppedForGood) {
  Use({.begins_with_state = false});
  Update({Put("told", 1)});
  client::ScanPage page;
  for (int i = 0; i < 1200; ++i) page.entries.push_back({fmt::format("{:4000}", i)});
  told_.OnListed(page, {});
  RunAgain();
  EXPECT_FALSE(told_.needs_list());
  EXPECT_EQ(Update({Restart()}), "deleted told=;");
  EXPECT_TRUE(told_.may_have_missed_deletions());
}

TEST_F(ToldKeysTest, WhatAnotherClusterLacksIsNotDeletedAndMayComeBack) {
  told_.OnCluster(ClusterId('a'));
  Update({Put("back", 1), Put("both", 2), Put("never", 3)});
  Update({Put("ahead", 4), Put("z", 5)}, 1);
  told_.OnCluster(ClusterId('b'));
  EXPECT_EQ(Update({Restart(), Put("both", 2)}), "put both=v;");
  EXPECT_EQ(Update(told_.Doubts()), "");
  RunAgain();
  const auto change = told_.TakeClusterChange().value_or(ToldKeys::ClusterChange{});
  EXPECT_EQ(change.from, ClusterId('a'));
  EXPECT_EQ(change.to, ClusterId('b'));
  EXPECT_THAT(change.stranded, ::testing::ElementsAre("ahead", "back", "never"));
  EXPECT_FALSE(told_.TakeClusterChange());

  EXPECT_EQ(Update({Put("back", 1)}), "put back=v;");
  EXPECT_EQ(Update({Restart(), Put("both", 2)}), "deleted back=;");
  EXPECT_EQ(Update({Deleted("never", 9)}), "deleted never=;");
}

TEST_F(ToldKeysTest, BackAtItsClusterTheWatchTellsWhatHasHappenedThere) {
  told_.OnCluster(ClusterId('a'));
  Update({Put("gone", 1), Put("same", 2)});
  told_.OnCluster(ClusterId('b'));
  EXPECT_EQ(Update({Restart(), Put("other", 1)}), "put other=v;");
  RunAgain();
  told_.OnCluster(ClusterId('a'));
  EXPECT_EQ(Update({Restart(), Put("same", 2)}), "deleted gone=;");
}

TEST_F(ToldKeysTest, ATokenOfAnUnknownClusterDeletesNoWatchedKey) {
  Use({.keys = {.key = "k"},

       .begins_with_state = false,
       .has_token = true});
  told_.OnCluster(ClusterId('b'));
  EXPECT_EQ(Update({Restart("k")}), "");
  EXPECT_TRUE(told_.may_have_missed_deletions());
}

TEST_F(ToldKeysTest, TheDeletionOfAnAbsentKeyIsNoNewsUnlessTheReaderMayHaveIt) {
  EXPECT_EQ(Update({Put("k", 1), Deleted("k", 2), Deleted("k", 3), Deleted("never", 4)}),
            "put k=v;deleted k=;");
  const std::string of_killed_run = told_.Encode(/*is_final=*/false);
  Use({});
  ASSERT_TRUE(told_.Decode(of_killed_run));
  EXPECT_EQ(Update({Deleted("unsaved", 5)}), "deleted unsaved=;");
  told_.OnUpdateDone(/*caught_up=*/true);
  EXPECT_EQ(Update({Deleted("never", 6)}), "");

  Use({.begins_with_state = false});
  EXPECT_EQ(Update({Deleted("unseen", 1)}), "deleted unseen=;");
}

TEST_F(ToldKeysTest, ItsMemoryIsBoundedAndItSaysWhenThatMatters) {
  for (Version i = 1; i < 1200; ++i) Update({Put(fmt::format("{:4000}", i), i)});
  EXPECT_LT(told_.Encode().size(), client::kMaxKnownKeyBytes + 100);
  RunAgain();
  Update({Restart("x")});
  EXPECT_TRUE(told_.may_have_missed_deletions());
}

TEST_F(ToldKeysTest, APutThatTheReaderMayHaveIsToldAgainOrDeleted) {
  for (const Event& put : {Put("gone", 1), Put("stays", 2)}) told_.OnPerhapsTold(put);
  RunAgain();
  EXPECT_EQ(Update({Restart(), Put("stays", 2)}), "deleted gone=;put stays=v;");
}

TEST_F(ToldKeysTest, WhatIsCutOffIsNotRead) {
  Update({Put("a", 1), Put("b", 2)}, 1);
  const std::string saved = told_.Encode();
  for (size_t size = 0; size < saved.size(); ++size) {
    EXPECT_FALSE(ToldKeys({}).Decode(saved.substr(0, size))) << size;
  }
}

}  // namespace
}  // namespace kvd::kvctl
