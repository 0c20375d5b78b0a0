// When a round runs on what its node has just committed, and that no reply comes from a guess.

#include "server/resp/rounds/recent_commits.h"

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

class RecentCommitsTest : public Talking {
 protected:
  RecentCommitsTest() { Say("APPEND k a"); }

  // The reply, and the number of operations that it took.
  std::string Cost(std::string_view command) {
    backend_.served.clear();
    const std::string reply = Say(command);
    return reply + " in " + std::to_string(backend_.served.size());
  }
};

TEST_F(RecentCommitsTest, ARoundDoesNotReadWhatItsNodeHasJustWritten) {
  EXPECT_EQ(Cost("APPEND k b"), ":2 in 1");
  EXPECT_EQ(Cost("GETDEL k"), "$2 ab in 1");
  EXPECT_EQ(Cost("RPUSH k x"), ":1 in 1");
  backend_.Pass(RecentCommits::kKeptFor);
  EXPECT_EQ(Cost("RPUSH k y"), ":2 in 2");
}

TEST_F(RecentCommitsTest, AfterAWrongGuessTheKeyIsReadForAWhile) {
  backend_.Put("k", "other");
  EXPECT_EQ(Cost("APPEND k b"), ":6 in 3");
  EXPECT_EQ(Cost("APPEND k c"), ":7 in 2");
  backend_.Pass(RecentCommits::kDistrustFor);
  Say("APPEND k d");
  EXPECT_EQ(Cost("APPEND k e"), ":9 in 1");
}

TEST_F(RecentCommitsTest, APassThatWritesNothingReadsAfterAll) {
  backend_.keys.erase("k");
  EXPECT_EQ(Say("RPUSH k x"), ":1");  // The guess has the wrong type.
  backend_.Put("k", "other");
  EXPECT_EQ(Say("EVAL \"return redis.call('get', KEYS[1])\" 1 k"), "$5 other");
}

TEST_F(RecentCommitsTest, ARefusalOfAGuessedWriteIsNotTheReply) {
  backend_.keys.erase("k");
  backend_.before = [](const node::Operation& operation) -> std::optional<Refusal> {
    if (WritesOf(operation).empty()) return std::nullopt;
    return Refusal{.reason = Reason::kDiskFull, .message = "full"};
  };
  EXPECT_EQ(Say("SET k v XX GET"), "$-1");
}

TEST_F(RecentCommitsTest, OwnBlindWritesAndExpiryTimesEndTheGuess) {
  Say("SET k 1");
  EXPECT_EQ(Cost("APPEND k 0"), ":2 in 2");
  Say("INCR k");
  EXPECT_EQ(Cost("APPEND k 0"), ":3 in 2");
  Say("EXPIRE k 100");
  EXPECT_EQ(Cost("APPEND k 0"), ":4 in 2");
  EXPECT_EQ(Cost("APPEND k 0"), ":5 in 2");
}

TEST_F(RecentCommitsTest, AScriptFindsTheLockOfTheLastOneUnlessItHasExpired) {
  const std::string lock = "EVAL \"redis.call('set', 'lock', 'me', 'px', 50)\" 0";
  const std::string unlock = "EVAL \"return redis.call('getdel', 'lock')\" 0";
  Say(lock);
  EXPECT_EQ(Cost(unlock), "$2 me in 1");
  Say(lock);
  EXPECT_EQ(Say("EVAL \"redis.call('append', 'lock', '!') return redis.call('pttl', 'lock')\" 0"),
            ":50");
  backend_.Pass(std::chrono::milliseconds(60));
  EXPECT_EQ(Say(unlock), "$-1");
}

}  // namespace
}  // namespace kvd::resp
