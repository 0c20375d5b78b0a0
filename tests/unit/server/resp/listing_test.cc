// Scripts and transactions that list keys and write, beside other writers of those keys.

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/reserved_keys.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::Gt;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class ListingTest : public Talking {
 protected:
  ListingTest() {
    backend_.in_effect.resp.script_time = std::chrono::seconds(60);
    backend_.before = [this](const node::Operation& operation) -> std::optional<Refusal> {
      if (std::holds_alternative<node::Scan>(operation)) before_scan_();
      const auto* read = std::get_if<node::AtomicRead>(&operation);
      if (read != nullptr && !read->ranges.empty()) {
        range_reservations_.emplace_back(!read->reserves          ? "release"
                                         : read->excludes_writers ? "exclude"
                                                                  : "turn");
      }
      const auto writes = WritesOf(operation);
      if (writes.empty() || writes.front().action == node::KeyWrite::Action::kDraft) return {};
      ranges_of_commits_.push_back(RangesOf(operation).size());
      if (intrusions_ > 0) intrude_(--intrusions_);
      return {};
    };
  }

  static std::string Script(const std::string& source) { return "EVAL \"" + source + "\" 0"; }

  // A script that stores the number of keys that match in the key `count`, and returns it.
  static std::string StoreCount(const std::string& pattern) {
    return Script("local n = #redis.call('keys', '" + pattern +
                  "') redis.call('set', 'count', n) return n");
  }

  // The same for the keys t:*, which it finds by following the cursor of SCAN.
  static std::string StoreCountByScan() {
    return Script(
        "local at, n = '0', 0 repeat local page = redis.call('scan', at, 'match', 't:*', "
        "'count', 3000) at, n = page[1], n + #page[2] until at == '0' "
        "redis.call('set', 'count', n) return n");
  }

  // Another node acts just before each of the next commits.
  void BeforeCommits(int commits, std::function<void(int)> act) {
    intrusions_ = commits;
    intrude_ = std::move(act);
  }
  void PutBeforeCommit(const std::string& key) {
    BeforeCommits(1, [this, key](int) { backend_.Put(key, "other"); });
  }

  void Fill(const std::string& prefix, int keys) {
    for (int i = 0; i < keys; ++i) backend_.Put(prefix + std::to_string(i), "v");
  }

  const Round::Counts& counts() { return commons_.scheduler.counts(); }
  uint64_t unchecked() { return counts().unchecked_for_size + counts().unchecked_for_conflicts; }

  // Sends the script from a crowd at once, and returns the replies.
  std::vector<std::string> RepliesOfCrowd(int size, const std::string& source) {
    backend_.Shuffle(7);
    std::vector<Session*> crowd;
    for (int i = 0; i < size; ++i) Send(*crowd.emplace_back(&Connect()), Script(source));
    Settle();
    std::vector<std::string> replies;
    replies.reserve(crowd.size());
    for (Session* session : crowd) replies.push_back(Heard(*session));
    return replies;
  }

  std::vector<size_t> ranges_of_commits_;
  std::vector<std::string> range_reservations_;
  std::function<void()> before_scan_ = [] {};

 private:
  int intrusions_ = 0;
  std::function<void(int)> intrude_;
};

TEST_F(ListingTest, AScriptRunsAgainIfAKeyAppearsOrDisappearsInItsRange) {
  PutBeforeCommit("t:new");
  EXPECT_EQ(Say(StoreCount("t:*")), ":1");
  BeforeCommits(1, [this](int) { backend_.keys.erase("t:new"); });
  EXPECT_EQ(Say(StoreCount("t:*")), ":0");
  EXPECT_EQ(counts().conflicts, 2U);
  EXPECT_EQ(unchecked(), 0U);
  EXPECT_EQ(commons_.walk_memory.bytes(), 0U);
}

TEST_F(ListingTest, AWriteOutsideOfTheRangeIsNoConflict) {
  PutBeforeCommit("u");
  EXPECT_EQ(Say(StoreCount("t:*")), ":0");
  EXPECT_THAT(ranges_of_commits_, ElementsAre(1));
}

TEST_F(ListingTest, APopIsCheckedOnlyIfEveryReleaseOfTheClusterCanReadItsNote) {
  Say("RPUSH q a b c");
  for (const bool allows : {true, false}) {
    backend_.allows_notes_with_ranges = allows;
    Say("MULTI\nKEYS t:*\nLPOP q\nEXEC");
  }
  EXPECT_THAT(ranges_of_commits_, ElementsAre(0, 1, 0));
}

TEST_F(ListingTest, AListedKeyThatExpiresBeforeTheCommitIsAConflict) {
  Say("SET t:1 v PX 500");
  BeforeCommits(1, [this](int) { backend_.Pass(std::chrono::seconds(1)); });
  EXPECT_EQ(Say(StoreCount("t:*")), ":0");
}

TEST_F(ListingTest, QueuedKeysAndDbsizeShowTheMomentOfTheCommit) {
  PutBeforeCommit("t:new");
  EXPECT_THAT(Say("MULTI\nKEYS t:*\nSET a 1\nEXEC"), EndsWith("*2 *1 $5 t:new +OK"));
  Fill("u:", 2500);
  PutBeforeCommit("z");
  EXPECT_THAT(Say("MULTI\nINCR a\nDBSIZE\nEXEC"), EndsWith("*2 :2 :2503"));
}

TEST_F(ListingTest, AConflictDoesNotHideThatAWatchedKeyHasChanged) {
  Say("WATCH a");
  BeforeCommits(1, [this](int) { backend_.Put("t:new", "v"); });
  before_scan_ = [this] {
    if (!ranges_of_commits_.empty()) backend_.Put("a", "other");
  };
  EXPECT_THAT(Say("MULTI\nKEYS t:*\nSET a mine\nEXEC"), EndsWith("*-1"));
}

TEST_F(ListingTest, TheCheckIsOfTheSelectedDatabase) {
  Say("SELECT 3");
  PutBeforeCommit(KeyInDatabase(3, "t:new"));
  EXPECT_EQ(Say(StoreCount("t:*")), ":1");
  PutBeforeCommit("t:new");
  EXPECT_EQ(Say(StoreCount("*:*")), ":1");
  EXPECT_EQ(counts().conflicts, 1U);
}

TEST_F(ListingTest, APatternWithoutAPrefixChecksAllOfDatabaseZeroAndNoOther) {
  Fill(DatabasePrefix(1), 11'000);
  int matches = 0;
  for (const char* key : {"a:x", "z:x"}) {  // They lie on both sides of the other databases.
    PutBeforeCommit(key);
    EXPECT_EQ(Say(StoreCount("*:x")), ":" + std::to_string(++matches));
  }
  PutBeforeCommit(KeyInDatabase(1, "a:x"));
  EXPECT_EQ(Say(StoreCount("*:x")), ":2");
  EXPECT_EQ(counts().conflicts, 2U);
  EXPECT_EQ(unchecked(), 0U);
}

TEST_F(ListingTest, EachOfEightPatternsIsChecked) {
  PutBeforeCommit("8:new");
  EXPECT_EQ(Say(Script("local n = 0 for i = 1, 8 do n = n + #redis.call('keys', i .. ':*') end "
                       "redis.call('set', 'count', n) return n")),
            ":1");
  EXPECT_THAT(ranges_of_commits_, ElementsAre(8, 8));
}

TEST_F(ListingTest, KeysThatSeveralListingsCoverCountOnce) {
  Fill("t:", 6000);
  std::string multi = "MULTI\nSET a 1\nKEYS t:*x\nDBSIZE";
  for (int i = 10; i < 30; ++i) multi += "\nKEYS t:" + std::to_string(i) + "x";
  PutBeforeCommit("t:x");
  EXPECT_THAT(Say(multi + "\nEXEC"), HasSubstr("+OK *1 $3 t:x :6002"));
  EXPECT_EQ(unchecked(), 0U);
}

TEST_F(ListingTest, AKeyThatOnlyOneOfTwoListingsHasSeenIsAConflict) {
  int scans = 0;
  before_scan_ = [&] {
    if (++scans == 2) backend_.Put("t:brief", "v");
    if (scans == 3) backend_.keys.erase("t:brief");
  };
  EXPECT_THAT(Say("MULTI\nKEYS t:*\nKEYS t:b*\nKEYS u\nSET a 1\nEXEC"),
              EndsWith("*4 *0 *0 *0 +OK"));
}

// One digest of both pages would have the same number of keys and the same highest version.
TEST_F(ListingTest, AChangeBehindTheCursorOfALongListingIsAConflict) {
  Fill("t:", 1500);
  backend_.has_atomic_pages = false;
  backend_.max_atomic_keys = 1000;
  int scans = 0;
  before_scan_ = [&] {
    if (++scans != 2) return;
    backend_.keys.erase("t:0");
    backend_.Put("t:0x", "v");
    for (int i = 900; i < 1000; ++i) backend_.Put("t:" + std::to_string(i), "later");
  };
  EXPECT_EQ(Say(StoreCount("t:*x")), ":1");
}

TEST_F(ListingTest, AScanFromTheStartToTheEndIsChecked) {
  for (const int keys : {10, 5000}) {
    backend_.keys.clear();
    Fill("t:", keys);
    PutBeforeCommit("t:new");
    EXPECT_EQ(Say(StoreCountByScan()), ":" + std::to_string(keys + 1));
  }
  EXPECT_EQ(counts().conflicts, 2U);
}

TEST_F(ListingTest, AChangeOfAPartitionThatAScanHasPassedIsAConflict) {
  Fill("t:", 1500);
  for (const bool adds : {true, false}) {
    bool was_partition = false;
    bool has_changed = false;
    backend_.before = [&](const node::Operation& operation) -> std::optional<Refusal> {
      const auto* scan = std::get_if<node::Scan>(&operation);
      if (scan == nullptr) return {};
      if (was_partition && !scan->partition && !std::exchange(has_changed, true)) {
        adds ? backend_.Put("t:new", "v") : (void)backend_.keys.erase("t:new");
      }
      was_partition = scan->partition.has_value();
      return {};
    };
    EXPECT_EQ(Say(StoreCountByScan()), adds ? ":1501" : ":1500");
  }
}

TEST_F(ListingTest, AScanOfOnlySomePagesIsNotChecked) {
  Fill("t:", 1500);
  EXPECT_EQ(Say(Script("return redis.call('set', 'at', redis.call('scan', 0)[1])")), "+OK");
  EXPECT_THAT(ranges_of_commits_, ElementsAre(0));
  EXPECT_EQ(unchecked(), 0U);
}

TEST_F(ListingTest, DeletingAllListedKeysWorksHoweverLargeTheRangeIs) {
  Fill(DatabasePrefix(2) + "t:", 11'000);
  Say("SELECT 2");
  EXPECT_EQ(Say(Script("return redis.call('del', unpack(redis.call('keys', 't:*999')))")), ":11");
  EXPECT_THAT(ranges_of_commits_, ElementsAre(0));
  EXPECT_EQ(counts().unchecked_for_size, 1U);
}

TEST_F(ListingTest, DeletingAllListedKeysIsCheckedUntilItHasHadThreeConflicts) {
  Fill("t:old", 2);
  BeforeCommits(100, [this](int left) { backend_.Put("t:" + std::to_string(left), "v"); });
  EXPECT_EQ(Say(Script("return redis.call('del', unpack(redis.call('keys', 't:*')))")), ":5");
  EXPECT_THAT(ranges_of_commits_, ElementsAre(1, 1, 1, 0));
  EXPECT_EQ(counts().unchecked_for_conflicts, 1U);
}

TEST_F(ListingTest, NoTicketIsGivenTwice) {
  for (const std::string listing : {"redis.call('keys', 't:*')", "redis.call('scan', 0)[2]"}) {
    for (const int tickets : {1, 5, 1500}) {
      backend_.keys.clear();
      Fill("t:", tickets);
      std::vector<std::string> given =
          RepliesOfCrowd(8, "local free = " + listing +
                                " if #free == 0 then return 0 end table.sort(free) "
                                "redis.call('del', free[1]) return free[1]");
      std::erase(given, ":0");
      EXPECT_THAT(given, Each(HasSubstr(" t:")));
      EXPECT_EQ(std::ssize(given), std::min(tickets, 8)) << listing;
      EXPECT_EQ(std::set(given.begin(), given.end()).size(), given.size()) << listing;
    }
  }
}

TEST_F(ListingTest, TheLastKeyOfARangeThatIsTooLargeToCheckIsGivenOnce) {
  Fill("t:", 10'001);
  backend_.Put("t:last", "v");
  const auto replies = RepliesOfCrowd(3,
                                      "local free = redis.call('keys', 't:*last') "
                                      "if #free > 0 then redis.call('del', free[1]) end "
                                      "return #free");
  EXPECT_THAT(replies, ::testing::UnorderedElementsAre(":0", ":0", ":1"));
}

TEST_F(ListingTest, AScriptThatOnlyReadsSeesItsListingAndItsKeysAtOneMoment) {
  for (const std::string command : {"EVAL", "EVAL_RO"}) {
    backend_.keys.clear();
    backend_.Put("count", "0");
    bool has_listed = false;
    backend_.before = [&](const node::Operation& operation) -> std::optional<Refusal> {
      const bool is_scan = std::holds_alternative<node::Scan>(operation);
      if (has_listed && !is_scan && !backend_.keys.contains("t:new")) {
        backend_.Put("t:new", "v");
        backend_.Put("count", "1");
      }
      has_listed = has_listed || is_scan;
      return {};
    };
    EXPECT_EQ(
        Say(command + " \"return {#redis.call('keys', 't:*'), redis.call('get', 'count')}\" 0"),
        "*2 :1 $1 1");
  }
}

TEST_F(ListingTest, PartOfAScanDoesNotBringBackAKeyThatWasDeleted) {
  Fill("t:", 1500);
  const std::string first_key = Say(Script("return redis.call('scan', 0)[2][1]"));
  const std::string key = first_key.substr(first_key.find(' ') + 1);
  BeforeCommits(1, [&](int) { backend_.keys.erase(key); });
  EXPECT_EQ(Say(Script("for _, key in ipairs(redis.call('scan', 0)[2]) do "
                       "redis.call('set', key, 0) end return 1")),
            ":1");
  EXPECT_FALSE(backend_.keys.contains(key));
  EXPECT_EQ(backend_.keys.size(), 1499U);
}

TEST_F(ListingTest, DeletingAKeyThatWasNotListedIsChecked) {
  Say("SET dir v");
  PutBeforeCommit("dir/file");
  EXPECT_EQ(Say(Script("if #redis.call('keys', 'dir*/*') > 0 then return 0 end "
                       "return redis.call('del', 'dir')")),
            ":0");
}

TEST_F(ListingTest, AMessageIsCheckedLikeAWrite) {
  PutBeforeCommit("t:new");
  EXPECT_EQ(Say(Script("local n = #redis.call('keys', 't:*') redis.call('publish', 'count', n) "
                       "return n")),
            ":1");
}

TEST_F(ListingTest, AScriptThatDecidesNotToWriteOnlyScans) {
  Fill("t:", 1);
  EXPECT_EQ(Say(Script("if #redis.call('keys', 't:*') > 0 then return 0 end "
                       "return redis.call('set', 't:mine', 1)")),
            ":0");
  EXPECT_THAT(backend_.served, ElementsAre("scan"));
}

TEST_F(ListingTest, AScriptCannotWriteAfterListingMoreThan10000Keys) {
  Fill("t:", 10'000);
  EXPECT_EQ(Say(StoreCount("t:*")), ":10000");
  EXPECT_THAT(std::exchange(ranges_of_commits_, {}), ElementsAre(Gt(0)));
  Fill("t:more", 1);
  EXPECT_THAT(Say(StoreCount("t:*")), HasSubstr("more than 10000 keys"));
  EXPECT_THAT(Say(StoreCountByScan()), HasSubstr("more than 10000 keys"));
  EXPECT_THAT(ranges_of_commits_, IsEmpty());
  EXPECT_EQ(Say(Script("return #redis.call('keys', 't:*')")), ":10001");
  EXPECT_THAT(backend_.served, Contains("snapshot"));
}

TEST_F(ListingTest, AScriptThatLeavesTheEndOfAScanUnreadMayWriteAtAnySize) {
  Fill("t:", 12'000);
  EXPECT_EQ(Say(Script("local at = redis.call('scan', 0, 'count', 3000)[1] "
                       "at = redis.call('scan', at, 'count', 3000)[1] "
                       "return redis.call('set', 'at', at)")),
            "+OK");
}

TEST_F(ListingTest, ATransactionThatCountsMoreThan10000KeysIsNotChecked) {
  Fill("t:", 12'000);
  EXPECT_THAT(Say("MULTI\nSET count 0\nDBSIZE\nEXEC"), EndsWith(":12001"));
  EXPECT_THAT(ranges_of_commits_, ElementsAre(0));
  EXPECT_EQ(counts().unchecked_for_size, 1U);
}

TEST_F(ListingTest, MoreThan16RangesAreCountedAndNotChecked) {
  std::string multi = "MULTI\nSET a 1";
  for (int i = 0; i < 16; ++i) multi += "\nKEYS " + std::to_string(i) + ":*";
  Say(multi + "\nEXEC");
  Say(multi + "\nKEYS last:*\nEXEC");
  EXPECT_THAT(ranges_of_commits_, ElementsAre(16, 0));
  EXPECT_EQ(counts().unchecked_for_size, 1U);
}

TEST_F(ListingTest, AfterAConflictAScriptTakesItsTurnAndThenKeepsWritersWaiting) {
  BeforeCommits(2, [this](int left) { backend_.Put("t:" + std::to_string(left), "v"); });
  EXPECT_EQ(Say(StoreCount("t:*")), ":2");
  EXPECT_THAT(range_reservations_, ElementsAre("turn", "release", "exclude", "release"));
}

TEST_F(ListingTest, AScriptThatOnlyReadsReservesNothing) {
  int writes = 0;
  before_scan_ = [&] { backend_.Put("t:" + std::to_string(++writes), "v"); };
  EXPECT_THAT(Say(Script("return #redis.call('keys', 't:*') + #redis.call('keys', 'u:*')")),
              ::testing::StartsWith(":"));
  EXPECT_EQ(counts().conflicts, 3U);
  EXPECT_THAT(range_reservations_, IsEmpty());
}

TEST_F(ListingTest, AScriptWhoseRangeKeepsChangingWritesNothing) {
  BeforeCommits(100, [this](int left) { backend_.Put("t:" + std::to_string(left), "v"); });
  EXPECT_THAT(Say(StoreCount("t:*")), ::testing::StartsWith("-TRYAGAIN"));
  EXPECT_THAT(ranges_of_commits_, Each(1));
  EXPECT_FALSE(backend_.keys.contains("count"));
}

TEST_F(ListingTest, AScriptSharesNoRoundWithAWriterOfItsRange) {
  Session& other = Connect();
  before_scan_ = [&, is_first = true]() mutable {
    if (std::exchange(is_first, false)) Send(other, "MSET count earlier t:new v");
  };
  EXPECT_EQ(Say("EVAL \"local n = #redis.call('keys', 't:*') redis.call('set', KEYS[1], n) "
                "return n\" 1 count"),
            ":1");
  EXPECT_EQ(Say("GET count"), "$1 1");
}

TEST_F(ListingTest, ACrowdAtOneNodeTakesTurnsAndStaysWithinItsLimit) {
  backend_.Shuffle(7);
  std::vector<Session*> crowd;
  for (int i = 0; i < 150; ++i) {
    Send(*crowd.emplace_back(&Connect()),
         Script("if #redis.call('keys', 'seat:*') >= 20 then return 0 end "
                "return redis.call('incr', 'seat:" +
                std::to_string(i) + "')"));
  }
  Settle();
  std::vector<std::string> replies;
  for (Session* session : crowd) replies.push_back(Heard(*session));
  EXPECT_EQ(std::ranges::count(replies, ":1"), 20);
  EXPECT_EQ(std::ranges::count(replies, ":0"), 130);
  EXPECT_EQ(unchecked(), 0U);
}

TEST_F(ListingTest, ATaskWaitsForItsTurnOnlySoLong) {
  Task stuck{.listings = {{.pattern = "t:*"}}, .flags = kWalks | kWrites};
  stuck.range_conflicts = 1;
  commons_.listing_turns.Enter(stuck, [] {});
  Send(session_, StoreCount("t:*"));
  Session& other = Connect();
  Send(other, StoreCount("u:*"));
  Settle(ListingTurns::kLongestWait / 2);
  EXPECT_EQ(Heard(other), ":0");
  EXPECT_THAT(Heard(session_), IsEmpty());
  Settle();
  EXPECT_EQ(Heard(session_), ":0");
}

TEST_F(ListingTest, AConflictOfALargeCommitLeavesNoDraftAndAppliesItOnce) {
  backend_.in_effect.resp.page_bytes = 64;
  backend_.in_effect.max_commit_bytes = 1000;
  PutBeforeCommit("t:new");
  EXPECT_EQ(Say(Script("for i = 1, 500 do redis.call('rpush', 'list', i) end "
                       "return #redis.call('keys', 't:*')")),
            ":1");
  EXPECT_THAT(backend_.served, Contains("write")) << "its pages went ahead into drafts";
  EXPECT_THAT(backend_.drafts, IsEmpty());
  EXPECT_EQ(Say("LLEN list"), ":500");
}

TEST_F(ListingTest, WhatListsNothingNeitherScansNorChecksARange) {
  Say(Script("redis.call('set', 'a', 1)") + "\nMULTI\nINCR a\nINCR b\nEXEC");
  EXPECT_THAT(backend_.served, Not(Contains("scan")));
  EXPECT_THAT(ranges_of_commits_, Each(0));
}

}  // namespace
}  // namespace kvd::resp
