// Atomic reads whose values come in pieces.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/node/barrier/key_snapshot.h"
#include "tests/unit/server/node/transactions/ranging.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class PiecesTest : public Ranging {
 protected:
  // The read has five values of 1 MiB, and then the keys a and b.
  PiecesTest() {
    for (int i = 0; i < 5; ++i) {
      read_.keys.push_back("large/" + std::to_string(i));
      PutNow(read_.keys.back(), std::string(size_t{1} << 20U, 'v'));
    }
    read_.keys.insert(read_.keys.end(), {a_, b_});
    ExpectWritten(SetBoth("old"));
  }

  // The start of each value, so that a failing test prints no megabytes.
  static std::string Starts(const Result& result) {
    const auto* piece = std::get_if<Values>(&result);
    if (piece == nullptr) return Show(result);
    std::string starts;
    for (const Found& found : piece->values) {
      starts += found.version == 0 ? "- " : found.value.substr(0, 3) + " ";
    }
    return starts + (piece->snapshot.empty() ? "end" : "more");
  }

  // Waits for a piece, and turns `read_` into the request for the next one.
  Result Take(CallId call) {
    (void)world_.Await(call);
    const Result& result = world_.ResultOf(call);
    if (const auto* piece = std::get_if<Values>(&result); piece && !piece->snapshot.empty()) {
      read_.keys.erase(read_.keys.begin(), read_.keys.begin() + std::ssize(piece->values));
      read_.snapshot = piece->snapshot;
    }
    return result;
  }
  std::string Next(NodeId node = kN3) { return Starts(Take(world_.Call(node, read_))); }

  static constexpr const char* kFirst = "vvv vvv vvv vvv more";
  AtomicRead read_{.keys = {}, .accepts_pieces = true};
};

TEST_F(PiecesTest, AllPiecesShowOneStateAtAnyNodeAndKeepNoWriterWaiting) {
  EXPECT_EQ(Next(), kFirst);
  EXPECT_LT(world_.Await(SetBoth("new")), 50ms);
  EXPECT_EQ(Next(kN1), "vvv old old end");
}

TEST_F(PiecesTest, TheLastPieceReleasesTheSnapshot) {
  EXPECT_EQ(Next(), kFirst);
  EXPECT_EQ(Next(), "vvv old old end");
  EXPECT_THAT(Next(), StartsWith("NOT_FOUND"));
}

TEST_F(PiecesTest, ValuesThatFitComeInOneResponse) {
  read_.keys.erase(read_.keys.begin(), read_.keys.begin() + 2);
  EXPECT_EQ(Next(), "vvv vvv vvv old old end");
}

TEST_F(PiecesTest, ATransactionThatIsNotFinishedIsShownWhole) {
  CommitUnfinished("new");
  const CallId call = world_.Call(kN3, read_);
  LoseNothing();
  EXPECT_EQ(Starts(Take(call)), kFirst);
  EXPECT_EQ(Next(), "vvv new new end");
}

TEST_F(PiecesTest, AWriteBetweenTwoLocksOfTheSnapshotStartsItAgain) {
  Delay<RangeHold>(kN3, kN2);
  const CallId call = world_.Call(kN3, read_);
  ASSERT_FALSE(delayed_.empty());
  ExpectWritten(SetBoth("new"));
  SendDelayed(kN3, kN2);
  EXPECT_EQ(Starts(Take(call)), kFirst);
  EXPECT_EQ(Next(), "vvv new new end");
}

TEST_F(PiecesTest, AKeyIsAbsentOnlyIfItHadExpiredWhenTheReadBegan) {
  PutWithTtl("early", 100);
  PutWithTtl("late", 5000);
  read_.keys.insert(read_.keys.end(), {"absent", "early", "late"});
  world_.Pass(101ms);
  EXPECT_EQ(Next(), kFirst);
  world_.Pass(10s);
  const Result last = Take(world_.Call(kN3, read_));
  ASSERT_EQ(Starts(last), "vvv old old - -  end");
  EXPECT_EQ(std::get<Values>(last).values.back().expires_in_ms, 1U);
}

TEST_F(PiecesTest, AFurtherPieceFailsIfAnOwnerIsLost) {
  EXPECT_EQ(Next(), kFirst);
  world_.Kill(kN2);
  EXPECT_THAT(Next(), StartsWith("NOT_FOUND"));
}

TEST_F(PiecesTest, TheNodeStartsAgainIfTheSnapshotIsLostBeforeTheFirstPiece) {
  read_.keys.pop_back();
  read_.keys.insert(read_.keys.begin(), b_);
  Delay<ReadKept>(kN3, kN2);
  const CallId call = world_.Call(kN3, read_);
  ASSERT_FALSE(delayed_.empty());
  world_.Kill(kN2);
  EXPECT_EQ(Starts(Take(call)), "old vvv vvv vvv more");
  EXPECT_EQ(Next(), "vvv vvv old end");
}

TEST_F(PiecesTest, ATokenThatIsDamagedOrOfAnotherReadIsRefused) {
  EXPECT_EQ(Next(), kFirst);
  const AtomicRead right = read_;
  read_.keys = {"another"};
  EXPECT_THAT(Next(), HasSubstr("belongs to another read"));
  read_ = right;
  read_.snapshot = "x";
  EXPECT_THAT(Next(), HasSubstr("the token is damaged"));
  read_ = right;
  read_.reserves = true;
  EXPECT_THAT(Next(), HasSubstr("cannot reserve"));
  read_ = right;
  EXPECT_EQ(Next(), "vvv old old end");
}

TEST_F(PiecesTest, AClusterWithANodeOfTheLastReleaseRefusesEveryToken) {
  EXPECT_EQ(Next(), kFirst);
  World old(World::Options{.old_nodes = 1});
  EXPECT_THAT(old.InTime(old.Call(kN1, read_)), HasSubstr("the token is damaged"));
}

TEST_F(PiecesTest, AReadThatReservesHasNoPieces) {
  read_.reserves = true;
  EXPECT_THAT(Next(), StartsWith("VALUE_TOO_LARGE"));
}

TEST_F(PiecesTest, ValuesOfVeryDifferentSizesComeInTheirOrderAndInFewPieces) {
  std::vector<std::string> expected;
  read_.keys.clear();
  for (size_t i = 0; i < 4000; ++i) {
    const bool is_large = i % 700 == 699;
    read_.keys.push_back(is_large ? "large/" + std::to_string(i / 700) : std::to_string(i));
    expected.push_back(is_large ? "vvvv" : i % 100 == 0 ? read_.keys.back() : "");
    if (i % 100 == 0) PutNow(read_.keys.back(), read_.keys.back());
  }
  std::vector<std::string> found;
  for (int pieces = 1; found.size() < expected.size(); ++pieces) {
    ASSERT_LE(pieces, 3);
    const Result piece = Take(world_.Call(kN3, read_));
    ASSERT_TRUE(std::holds_alternative<Values>(piece)) << Show(piece);
    uint64_t bytes = 0;
    for (const Found& each : std::get<Values>(piece).values) {
      found.push_back(each.value.substr(0, 4));
      bytes += each.value.size();
    }
    EXPECT_LE(bytes, kMaxReadBytes);
  }
  EXPECT_EQ(found, expected);
}

TEST(PiecesInUpgradeTest, AClusterWithANodeOfTheLastReleaseHasNoPieces) {
  World world(World::Options{.old_nodes = 1});
  AtomicRead read{.keys = {"1", "2", "3", "4", "5"}, .accepts_pieces = true};
  for (const std::string& key : read.keys) {
    (void)world.Await(world.Put(kN1, key, std::string(size_t{1} << 20U, 'v')));
  }
  EXPECT_THAT(world.InTime(world.Call(kN1, read)).substr(0, 20), StartsWith("VALUE_TOO_LARGE"));
}

TEST(RangesAroundTest, FewKeysAreLockedExactly) {
  using namespace std::string_literals;
  EXPECT_THAT(RangesAround({"b", "a"}), ElementsAre(KeyRange{"a", "a\0"s}, KeyRange{"b", "b\0"s}));
}

TEST(RangesAroundTest, ManyKeysShareRangesThatLeaveOutOtherPrefixes) {
  std::vector<std::string> keys;
  for (int i = 0; i < 100; ++i) keys.push_back((i % 2 == 0 ? "a/" : "z/") + std::to_string(i));
  const std::vector<KeyRange> ranges = RangesAround({keys.begin(), keys.end()});
  const auto has = [](const std::string& key) {
    return Contains(::testing::Truly([key](const KeyRange& range) { return range.Contains(key); }));
  };
  EXPECT_EQ(ranges.size(), kMaxRanges);
  for (const std::string& key : keys) EXPECT_THAT(ranges, has(key));
  EXPECT_THAT(ranges, ::testing::Not(has("m/1")));
}

}  // namespace
}  // namespace kvd::node
