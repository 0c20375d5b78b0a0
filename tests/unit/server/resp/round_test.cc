// What rounds read and write for scripts, large collections, many keys and messages.

#include <string>
#include <vector>

#include "common/hash.h"
#include "common/reserved_keys.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;
using ::testing::StartsWith;

class RoundTest : public Talking {
 protected:
  RoundTest() {
    backend_.before = [this](const node::Operation& operation) {
      const auto writes = WritesOf(operation);
      if (!writes.empty()) last_commit_.assign(writes.begin(), writes.end());
      return std::nullopt;
    };
  }

  // In `source`, c is redis.call.
  static std::string Script(const std::string& source) {
    return "EVAL \"local c = redis.call " + source + "\" 0";
  }

  // Another node gives `keys` the value "new" just before the operation of that number.
  void WriteBefore(size_t operation, const std::vector<std::string>& keys) {
    backend_.before = [this, operation, keys](const node::Operation&) {
      if (backend_.served.size() != operation) return std::nullopt;
      for (const std::string& key : keys) backend_.Put(key, "new");
      return std::nullopt;
    };
  }

  Session& ConnectAs(const std::string& name) {
    return Connect({.certified = security::Identity{config::IdentityRole::kClient, name,
                                                    "kvd://test/client/" + name},
                    .needs_identity = true});
  }

  std::vector<node::KeyWrite> last_commit_;
};

TEST_F(RoundTest, UndeclaredKeysAreReadTogether) {
  backend_.Put("b", "1");
  EXPECT_EQ(Say(Script("return c('incr','a') + c('incr','b') + c('incr','c')")), ":4");
  EXPECT_THAT(backend_.served, ElementsAre("read", "transact"));
}

TEST_F(RoundTest, NothingOfADiscardedPassEscapes) {
  backend_.Put("k", "v");
  EXPECT_EQ(Say(Script("if c('get','k') then return 1 end c('set','x',1) c('publish','ch','m') "
                       "redis.log(redis.LOG_WARNING,'no')")),
            ":1");
  EXPECT_EQ(Say(Script("if c('get','k') then return 1 end c('set','x',1) error('no')")), ":1");
  EXPECT_THAT(backend_.keys, SizeIs(1));
  EXPECT_THAT(backend_.logged, IsEmpty());
}

TEST_F(RoundTest, AWrongGuessMayLoopAndTheWorkerThenRunsTheScript) {
  backend_.Put("k", "v");
  EXPECT_EQ(Say(Script("while not c('get','k') do end return 1")), ":1");
  EXPECT_EQ(commons_.scheduler.counts().slow_passes, 1U);
}

TEST_F(RoundTest, AWrongGuessThatWorksTooMuchIsNotRepeatedOnTheWorker) {
  backend_.in_effect.resp.script_time = std::chrono::seconds(60);
  backend_.Put("k", "v");
  EXPECT_EQ(Say(Script("while not c('get','k') do c('setrange','t',999999,'z') c('del','t') end "
                       "return 1")),
            ":1");
  EXPECT_EQ(commons_.scheduler.counts().slow_passes, 1U);
}

TEST_F(RoundTest, TheCommitChecksAnUndeclaredKeyThatWasAbsent) {
  WriteBefore(2, {"lock"});
  EXPECT_EQ(Say(Script("return c('get','lock') or c('set','k','v')")), "$3 new");
  EXPECT_FALSE(backend_.keys.contains("k"));
}

TEST_F(RoundTest, AnErrorIsNotAnsweredIfItStemsFromReadsOfTwoMoments) {
  backend_.Put("a", "old");
  backend_.Put("b", "old");
  WriteBefore(2, {"a", "b"});
  EXPECT_EQ(Say(Script("local a = c('get','a') assert(a and a == c('get','b')) return a")),
            "$3 new");
}

TEST_F(RoundTest, AValueIsReadWhenItsHeadIsNotEnough) {
  backend_.Put("k", "v");
  EXPECT_EQ(Say(Script("return c('expire','k',9) == 1 and c('get','k')")), "$1 v");
  backend_.sent_bytes = 0;
  EXPECT_EQ(Say(Script("return c('del','k')")), ":1");
  EXPECT_EQ(backend_.sent_bytes, 0U);
}

TEST_F(RoundTest, ScriptsShareARoundByAKeyThatRecurs) {
  const std::string count = Script("return c('incr','hits')");
  for (int i = 0; i < 2; ++i) Say(count);
  for (int i = 0; i < 10; ++i) Send(Connect(), count);
  Settle();
  EXPECT_EQ(backend_.keys.at("hits").value, "12");
  EXPECT_EQ(commons_.scheduler.counts().conflicts, 0U);
}

TEST_F(RoundTest, ScriptsWithKeysOfTheirOwnTakeTurnsAtAKeyThatTheyFind) {
  for (int i = 0; i < 10; ++i) {
    Send(Connect(), "EVAL \"return redis.call('incr','hits')\" 1 own" + std::to_string(i));
  }
  Settle();
  EXPECT_EQ(backend_.keys.at("hits").value, "10");
  EXPECT_EQ(commons_.scheduler.counts().conflicts, 0U);
}

TEST_F(RoundTest, AScriptKeepsItsWritesAfterAnErrorButNotBeyondALimit) {
  EXPECT_EQ(Say(Script("c('incr','k') return redis.error_reply('WRONG pin')") + "\nGET k"),
            "-WRONG pin $1 1");
  for (const std::string failure : {"error('no')", "c('hget','k','f')"}) {
    EXPECT_THAT(Say(Script("c('incr','k') " + failure)), StartsWith("-"));
  }
  EXPECT_EQ(Say("GET k"), "$1 3");
  backend_.in_effect.resp.script_time = std::chrono::milliseconds(20);
  EXPECT_THAT(Say(Script("c('incr','k') while true do end") + "\nGET k"), EndsWith("$1 3"));
  EXPECT_EQ(commons_.scheduler.counts().undone_scripts, 1U);
}

TEST_F(RoundTest, AFailedScriptIsUndoneAndReportedIfTheSettingSaysSo) {
  backend_.in_effect.resp.script_errors = config::ScriptErrors::kUndo;
  const std::string fails = Script("c('incr','k') c('incr','k') error('no')");
  EXPECT_THAT(Say("MULTI\nINCR k\n" + fails + "\nEXEC\nGET k"), EndsWith("$1 1"));
  EXPECT_EQ(commons_.scheduler.counts().undone_scripts, 1U);
}

TEST_F(RoundTest, AKeyWithoutTheRightIsNotEvenRead) {
  using config::Permission;
  backend_.rules = {{"kvd://test/client/ann", {Permission::kRead, Permission::kWrite}, "ann/"}};
  Session& ann = ConnectAs("ann");
  for (const char* call : {"c('get','bob/k')", "c('set','bob/k',1)", "c('publish','bob/c',1)",
                           "c('select',1) c('get','ann/k')"}) {
    EXPECT_THAT(Say(ann, Script(call)), StartsWith("-NOPERM")) << call;
  }
  EXPECT_THAT(backend_.served, IsEmpty());
}

TEST_F(RoundTest, AnErrorOfASharedRoundNamesNoKeyToAnotherUser) {
  backend_.before = [](const node::Operation&) {
    return Refusal{Reason::kOverloaded, "key \"secret\" is locked"};
  };
  Session& ann = ConnectAs("ann");
  Send(ann, "MSET shared 1 secret 1");
  EXPECT_THAT(Say(ConnectAs("bob"), "APPEND shared 1"),
              AllOf(StartsWith("-TRYAGAIN"), Not(HasSubstr("secret"))));
  (void)Heard(ann);
  EXPECT_THAT(Say(ann, "GET secret"), HasSubstr("secret"));
}

TEST_F(RoundTest, ByKeyAScriptWaitsForAllEarlierCommands) {
  backend_.in_effect.resp.order = config::RespOrder::kPerKey;
  EXPECT_EQ(Say("APPEND k a\nAPPEND k b\n" + Script("return c('append','k','c')") + "\nGET k"),
            ":1 :2 :3 $3 abc");
}

TEST_F(RoundTest, AScriptCannotCatchTheLimitOfKeys) {
  backend_.in_effect.resp.script_time = std::chrono::seconds(60);
  EXPECT_THAT(Say(Script("for i = 1, 16001 do redis.pcall('set', i, '') end")),
              StartsWith("-ERR this would use more than 16000 keys"));
  EXPECT_THAT(backend_.keys, IsEmpty());
}

TEST_F(RoundTest, ValuesBeyondOneReadAreOfOneMoment) {
  for (int i = 0; i < 8; ++i) backend_.Put("k" + std::to_string(i), std::string(600'000, 'v'));
  WriteBefore(3, {"k0", "k7"});
  const std::string values = Say("MGET" + Numbered("k", 8));
  EXPECT_TRUE(values.starts_with("*8 $3 new $600000 v") && values.ends_with("v $3 new"));
  EXPECT_EQ(commons_.reply_memory.bytes(), 0U);
}

TEST_F(RoundTest, AFieldOfALargeHashCostsItsOwnSize) {
  Say("HSET h" + Numbered("field", 2000) + "\nEXPIRE h 100");
  EXPECT_EQ(Say("HINCRBY h visits 1"), ":1");
  EXPECT_EQ(Say("HINCRBY h visits 1"), ":2");
  EXPECT_LT(last_commit_.at(0).bytes(), 100U);
  EXPECT_EQ(Say("HLEN h\nTTL h"), ":1001 :100");
  EXPECT_EQ(backend_.sent_bytes, 0U);
  backend_.Put("h", "theirs");
  EXPECT_EQ(Say("GET h"), "$6 theirs");
}

TEST_F(RoundTest, APopIsAPatchWhichAFullDiskTakes) {
  Say("RPUSH q a b");
  Say("LPOP q");
  EXPECT_TRUE(last_commit_.at(0).is_patch());
}

TEST_F(RoundTest, ANodeThatKnowsNoClusterAsksClientsToTryAgain) {
  backend_.knows_cluster = false;
  backend_.in_effect.limits.max_value_bytes = 16;
  for (const char* command : {"LPUSH q a", "XGROUP CREATE s g 0 MKSTREAM", "BLPOP q 0",
                              "PUBLISH c m", "SUBSCRIBE c", "SET k longer-than-one-value"}) {
    EXPECT_THAT(Say(command), EndsWith("try again (NODE_JOINING)")) << command;
  }
  EXPECT_TRUE(backend_.keys.empty());
}

TEST_F(RoundTest, MessagesAreTheFirstItemAndInPartitionZero) {
  for (int i = 0; i < 10; ++i) {
    Say("MULTI\nSET a result\nPUBLISH c 1\nPUBLISH c 2\nEXEC");
    ASSERT_THAT(last_commit_, SizeIs(2));
    EXPECT_TRUE(IsMessageKey(last_commit_[0].key));
    EXPECT_EQ(PartitionOf(last_commit_[0].key, FakeBackend::kPartitions), PartitionId{0});
  }
}

TEST_F(RoundTest, AWriteThatHasWaitedIsJudgedAgainAndOthersOfItsRoundGoOn) {
  for (const char* write : {"SET k 5", "INCRBY k 5", "APPEND k 5"}) {
    backend_.rules = {};
    backend_.Put("k", "1");
    Session& loser = ConnectAs("a");
    Session& other = ConnectAs("b");
    Send(loser, write);
    Send(other, "INCR k");
    backend_.rules = {
        {"kvd://test/client/b", {config::Permission::kRead, config::Permission::kWrite}, ""}};
    Settle();
    EXPECT_THAT(Heard(loser), StartsWith("-NOPERM")) << write;
    EXPECT_EQ(Heard(other), ":2") << write;
  }
}

TEST_F(RoundTest, APipelineKeepsItsOrderAroundAWriteThatHasLostItsRight) {
  Session& session = ConnectAs("a");
  Send(session, "INCR mine\r\nSET lost 1\r\nINCR mine");
  backend_.rules = {{"*", {config::Permission::kRead, config::Permission::kWrite}, "mine"}};
  Settle();
  EXPECT_THAT(Heard(session), ::testing::MatchesRegex(":1 -NOPERM .* :2"));
}

}  // namespace
}  // namespace kvd::resp
