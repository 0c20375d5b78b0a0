// The order of commands, what they share, and what failures mean for them.

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class SessionTest : public Talking {
 protected:
  void RefuseWritesOf(const std::string& key, Reason reason) {
    backend_.before = [key, reason](const node::Operation& operation) -> std::optional<Refusal> {
      const auto is_it = [&](const node::KeyWrite& write) { return write.key == key; };
      if (std::ranges::none_of(WritesOf(operation), is_it)) return std::nullopt;
      return Refusal{reason, "no"};
    };
  }

  // Another node writes `key` just before each of the next `times` commits.
  void Interfere(const std::string& key, int times) {
    backend_.before = [this, key, times](const node::Operation& operation) mutable {
      if (!WritesOf(operation).empty() && times-- > 0) backend_.Put(key, "theirs");
      return std::nullopt;
    };
  }

  // A hundred connections send `command` at once. Returns their replies.
  std::set<std::string> Crowd(const std::string& command) {
    for (int i = 0; i < 100; ++i) Send(Connect(), command);
    Settle();
    std::set<std::string> replies;
    for (size_t i = 1; i < sessions_.size(); ++i) replies.insert(Heard(*sessions_[i]));
    return replies;
  }
};

TEST_F(SessionTest, APipelineTakesEffectAtOneMoment) {
  EXPECT_EQ(Say("SET data 1\nPING\nDEL lock\nGET data"), "+OK +PONG :0 $1 1");
  EXPECT_THAT(backend_.served, ElementsAre("read", "transact"));
}

TEST_F(SessionTest, InStrictOrderALaterCommandWaitsEvenForAnotherKey) {
  Send(session_, "APPEND a 1");
  Send(session_, "SET b 2");
  Settle();
  EXPECT_LT(backend_.keys.at("a").version, backend_.keys.at("b").version);
}

TEST_F(SessionTest, ByKeyACommandWaitsOnlyForItsKeysAndRepliesKeepTheirOrder) {
  backend_.in_effect.resp.order = config::RespOrder::kPerKey;
  EXPECT_EQ(Say("APPEND a 1\nSET b 2\nSET a 3\nMGET a b\nDBSIZE"), ":1 +OK +OK *2 $1 3 $1 2 :2");
  EXPECT_THAT(backend_.served, ElementsAre("get", "put", "put", "put", "read", "scan"));
}

TEST_F(SessionTest, ACommandThatTheClusterRefusesFailsAlone) {
  RefuseWritesOf("b", Reason::kDiskFull);
  EXPECT_EQ(Say("SET a 1\nSET b 2\nSET c 3"), "+OK -ERR no (DISK_FULL) +OK");
}

TEST_F(SessionTest, AnOutageIsAnErrorThatClientsRepeat) {
  RefuseWritesOf("a", Reason::kNoMajority);
  EXPECT_EQ(Say("SET a 1"), "-CLUSTERDOWN no (NO_MAJORITY)");
  EXPECT_THAT(Say("DEL a" + Numbered("k", 1500)), ":0");
  backend_.Put("a", "1");
  EXPECT_THAT(Say("DEL a" + Numbered("k", 1500)), StartsWith("-CLUSTERDOWN"));
  EXPECT_THAT(Say(AsArray("DEL a" + Numbered("k", 16'001))),
              StartsWith("-ERR for a part of the keys"));
}

TEST_F(SessionTest, AnOutageRefusesTheRestOfAPipelineWhichClientsRepeatAsAWhole) {
  RefuseWritesOf("a", Reason::kNoMajority);
  Send(session_, "SET a 1");
  EXPECT_EQ(Say("INCR b"), "-CLUSTERDOWN no (NO_MAJORITY) -CLUSTERDOWN no (NO_MAJORITY)");
  EXPECT_EQ(Say("INCR b"), ":1");
}

TEST_F(SessionTest, NothingBeginsAfterAnUnknownOutcome) {
  RefuseWritesOf("data", Reason::kOutcomeUnknown);
  backend_.Put("lock", "mine");
  Send(session_, "SET data 1");
  EXPECT_EQ(Say("WAIT 1 0\nDEL lock"), "-UNKNOWN no (OUTCOME_UNKNOWN)");
  EXPECT_TRUE(session_.is_over());
  EXPECT_TRUE(backend_.keys.contains("lock"));
}

TEST_F(SessionTest, ACommandRunsAgainIfItsKeyHasChangedButNotForEver) {
  Interfere("k", 3);
  EXPECT_EQ(Say("APPEND k !"), ":7");
  EXPECT_EQ(commons_.scheduler.counts().conflicts, 3U);
  backend_.before = [this](const node::Operation&) {
    backend_.Put("k", "theirs");
    backend_.Pass(std::chrono::milliseconds(100));
    return std::nullopt;
  };
  EXPECT_THAT(Say("APPEND k !"), StartsWith("-TRYAGAIN other clients kept changing the key 'k'"));
}

TEST_F(SessionTest, AKeyIsReservedAfterAConflictUntilNobodyElseWantsIt) {
  Interfere("k", 1);
  for (int i = 0; i < 3; ++i) (void)Say("APPEND k !");
  EXPECT_THAT(backend_.served, ElementsAre("get", "put", "reserve", "transact", "reserve",
                                           "transact", "get", "put"));
}

TEST_F(SessionTest, ARoundThatWritesNothingReleasesItsReservation) {
  Interfere("k", 1);
  EXPECT_EQ(Say("SETNX k mine"), ":0");
  EXPECT_EQ(Say("SETNX k mine"), ":0");
  EXPECT_THAT(backend_.served, ElementsAre("get", "put", "reserve", "release", "get"));
}

TEST_F(SessionTest, ACommandThatALongQueueRefusesAsksAgain) {
  backend_.before = [this](const node::Operation&) -> std::optional<Refusal> {
    if (backend_.served.size() > 3) return std::nullopt;
    return Refusal{.reason = Reason::kOverloaded,
                   .message = "no",
                   .metadata = {{node::kBusy, "1"}, {node::kQueue, "1"}},
                   .retry_after = std::chrono::milliseconds(50)};
  };
  EXPECT_EQ(Say("APPEND k !"), ":1");
}

TEST_F(SessionTest, ACommandOutwaitsALargeWriteOfAnotherNodeButNotForEver) {
  int seconds_left = 60;
  backend_.before = [&](const node::Operation&) -> std::optional<Refusal> {
    if (--seconds_left < 0) return std::nullopt;
    backend_.Pass(std::chrono::seconds(1));
    return Refusal{.reason = Reason::kOverloaded,
                   .message = "no",
                   .metadata = {{node::kBusy, "1"}, {node::kQueue, "1"}, {node::kLargeWrite, "1"}},
                   .retry_after = std::chrono::milliseconds(50)};
  };
  EXPECT_EQ(Say("APPEND k !"), ":1");
  seconds_left = 200;
  EXPECT_THAT(Say("APPEND k !"), StartsWith("-TRYAGAIN"));
}

TEST_F(SessionTest, ACommandThatHasWaitedForALargeWriteAlsoOutwaitsItsLocks) {
  backend_.before = [this](const node::Operation&) -> std::optional<Refusal> {
    if (backend_.served.size() > 3) return std::nullopt;
    Refusal locked{.reason = Reason::kOverloaded,
                   .message = "no",
                   .metadata = {{node::kBusy, "1"}},
                   .retry_after = std::chrono::milliseconds(50)};
    if (backend_.served.size() == 1) {
      locked.metadata[node::kQueue] = "1";
      locked.metadata[node::kLargeWrite] = "1";
    }
    return locked;
  };
  EXPECT_EQ(Say("APPEND k !"), ":1");
}

TEST_F(SessionTest, BlindWritesThatAreLinkedByKeysShareACommit) {
  for (const char* command : {"MSET a 1 b 1", "SET c 2\nSET d 2", "MSET b 3 c 3", "MSET d 4 e 4"}) {
    Send(Connect(), command);
  }
  Settle();
  EXPECT_THAT(backend_.served, ElementsAre("transact"));
  EXPECT_EQ(Say("MGET a b c d e"), "*5 $1 1 $1 3 $1 3 $1 4 $1 4");
}

TEST_F(SessionTest, AKeyThatWasOnlyReadMustNotHaveChangedEither) {
  backend_.Put("from", "old");
  Interfere("from", 1);
  EXPECT_EQ(Say("COPY from to"), ":1");
  EXPECT_EQ(backend_.keys.at("to").value, "theirs");
}

TEST_F(SessionTest, AHundredCallersOnOneKeyShareACommit) {
  EXPECT_EQ(Crowd("HINCRBY k f 1").size(), 100U);
  EXPECT_THAT(backend_.served, ElementsAre("get", "put"));
}

TEST_F(SessionTest, CallersThatShareAnyKeyNeverConflictAtOneNode) {
  for (int i = 0; i < 100; ++i) {
    Send(Connect(), "INCR own" + std::to_string(i % 7) + "\nINCR shared" + std::to_string(i % 3));
    if (i % 10 == 0) (void)backend_.Step();
  }
  Settle();
  EXPECT_EQ(backend_.keys.at("shared0").value, "34");
  EXPECT_EQ(commons_.scheduler.counts().conflicts, 0U);
}

TEST_F(SessionTest, IncrementsOfOneKeyAreAddedByItsOwner) {
  EXPECT_THAT(Crowd("INCRBY k 2"), ::testing::IsSupersetOf({":2", ":4", ":200"}));
  EXPECT_THAT(backend_.served, ElementsAre("increment"));
}

TEST_F(SessionTest, OfIncrementsThatOverflowTogetherOnlyTheLastFails) {
  backend_.Put("k", "9223372036854775806");
  EXPECT_THAT(Say("INCR k\nINCR k"), StartsWith(":9223372036854775807 -ERR increment or"));
  EXPECT_THAT(Say("INCR k\nDECR k"), EndsWith("overflow :9223372036854775806"));
}

TEST_F(SessionTest, ExecFailsIfAWatchedKeyChangesAtAnyTimeBeforeItsCommit) {
  const std::string exec = "MULTI\nSET other v\nEXEC";
  EXPECT_EQ(Say("WATCH k\nSET k mine\n" + exec), "+OK +OK +OK +QUEUED *-1");
  Say("WATCH k");
  Interfere("k", 1);
  EXPECT_EQ(Say(exec), "+OK +QUEUED *-1");
  EXPECT_FALSE(backend_.keys.contains("other"));
  EXPECT_EQ(Say("SET k mine\nWATCH k\n" + exec), "+OK +OK +OK +QUEUED *1 +OK");
}

TEST_F(SessionTest, ExecFailsAfterAWatchThatWasRefused) {
  EXPECT_THAT(Say("WATCH " + std::string(5000, 'k') + "\nMULTI\nSET k v\nEXEC"),
              HasSubstr("-EXECABORT"));
}

TEST_F(SessionTest, AnEndlessMultiTakesBoundedMemory) {
  backend_.in_effect.limits.max_inflight_bytes = 16U << 20U;
  Say("MULTI");
  for (int i = 0; i < 400; ++i) Say("SET k " + std::string(60'000, 'v'));
  EXPECT_LT(session_.bytes(), 8U << 20U);
  EXPECT_THAT(Say("EXEC"), StartsWith("-EXECABORT"));
}

TEST_F(SessionTest, AClientThatDoesNotReadIsNeitherServedNorRead) {
  backend_.Put("k", std::string(1'000'000, 'v'));
  std::string gets = "GET k";
  for (int i = 1; i < 100; ++i) gets += "\nGET k";
  Send(session_, gets);
  Settle();
  EXPECT_LT(session_.bytes(), Session::kMaxUnsentBytes + (4U << 20U));
  EXPECT_FALSE(session_.wants_input());
}

TEST_F(SessionTest, ACrowdOfKeysCommandsTakesTurnsAndAllAreAnswered) {
  backend_.in_effect.limits.max_inflight_bytes = 32U << 20U;
  for (int i = 0; i < 2500; ++i) backend_.Put(std::to_string(i), "");
  int begun = 0;
  backend_.before = [&](const node::Operation& operation) {
    if (std::get<node::Scan>(operation).query.range.Contains("0")) ++begun;
    const auto is_answered = [](const auto& session) { return session->unsent_bytes() > 0; };
    EXPECT_LE(begun - std::ranges::count_if(sessions_, is_answered), 5);
    return std::nullopt;
  };
  EXPECT_THAT(Crowd("KEYS *"), ElementsAre(StartsWith("*2500 ")));
  EXPECT_EQ(commons_.walk_memory.bytes(), 0U);
}

TEST_F(SessionTest, WritesWithLargeRepliesTakeTurnsAndEachIsAppliedOnce) {
  backend_.in_effect.limits.max_inflight_bytes = 8U << 20U;
  for (int i = 0; i < 10; ++i) {
    backend_.Put(std::to_string(i), std::string(1'000'000, 'v'));
    Send(Connect(), "GETDEL " + std::to_string(i));
  }
  while (backend_.keys.size() == 10) ASSERT_TRUE(backend_.Step());
  EXPECT_EQ(backend_.keys.size(), 8U);
  Settle();
  for (size_t i = 1; i <= 10; ++i) EXPECT_THAT(Heard(*sessions_[i]), StartsWith("$1000000 v"));
  EXPECT_TRUE(backend_.keys.empty());
  EXPECT_EQ(commons_.reply_memory.bytes(), 0U);
}

TEST_F(SessionTest, AClosedConnectionKeepsOnlyItsRunningTasksWhichStillCount) {
  const std::string value(50'000, 'v');
  Send(session_, "ROLE\nSET running " + value);
  Send(session_, "SET waiting v\nMULTI\nSET queued v");
  session_.Close();
  EXPECT_EQ(session_.bytes(), 0U);
  EXPECT_GT(commons_.running_bytes, value.size());
  Settle();
  EXPECT_THAT(backend_.keys, ElementsAre(::testing::Key("running")));
  EXPECT_EQ(commons_.running_bytes + session_.bytes(), 0U);
}

TEST_F(SessionTest, TheKeysOfAWaitingWatchCountAfterUnwatch) {
  Send(session_, "GET k\nWATCH" + Numbered(std::string(1000, 'k'), 50) + "\nUNWATCH");
  EXPECT_GT(session_.bytes(), 50'000U);
}

TEST_F(SessionTest, RequestsBeforeAMalformedOneAreAnswered) {
  EXPECT_EQ(Say("SET k v\n*1\n$x\nDEL k"), "+OK -ERR Protocol error: invalid bulk length");
  EXPECT_TRUE(session_.is_over());
}

TEST_F(SessionTest, EachReplyIsInTheProtocolOfItsRequest) {
  EXPECT_THAT(Say("GET k\nhello 3 setname me\nGET k"),
              ::testing::AllOf(StartsWith("$-1 %7 $6 server"), EndsWith("*0 _")));
}

class UsersTest : public Talking {
 protected:
  UsersTest() {
    // The password is "test".
    users_ = {{"billing", "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"}};
  }

  std::vector<config::RespUser>& users_ = backend_.in_effect.resp.users;
};

TEST_F(UsersTest, NothingWorksWithoutThePasswordAndThreeGuessesEndTheConnection) {
  EXPECT_EQ(Say("GET k\nKEYS *\nINFO"),
            "-NOAUTH Authentication required. -NOAUTH Authentication required. -NOAUTH "
            "Authentication required.");
  EXPECT_THAT(Say("HELLO 3"), StartsWith("-NOAUTH"));
  EXPECT_THAT(Say("AUTH test\nAUTH billing x\nHELLO 3 AUTH billing y\nAUTH billing test"),
              EndsWith("pair or user is disabled."));
  EXPECT_TRUE(session_.is_over());
  EXPECT_THAT(Say(Connect(), "*2\n$4\nAUTH\r\n$20000"), HasSubstr("a request may have 16 KiB"));
}

TEST_F(UsersTest, AUserWhoIsRemovedLosesAccessAtOnce) {
  EXPECT_EQ(Say("AUTH billing test\nSET k v"), "+OK +OK");
  users_.front().name = "other";
  EXPECT_THAT(Say("GET k"), StartsWith("-NOAUTH"));
}

TEST_F(UsersTest, RulesJudgeEveryKeyOfEveryCommand) {
  using config::Permission;
  backend_.rules = {{"kvd://test/client/billing", {Permission::kWrite}, "drop/"},
                    {"kvd://test/client/billing", {Permission::kRead, Permission::kWrite}, "b/"}};
  EXPECT_EQ(Say("AUTH billing test\nMSET b/1 v drop/1 v\nEXPIRE drop/1 9"), "+OK +OK :1");
  for (const char* command : {"MSET b/2 v x v", "GETSET drop/1 v", "COPY drop/1 b/2", "WATCH x",
                              "EVAL \"return 1\" 1 drop/1", "FLUSHALL"}) {
    EXPECT_THAT(Say(command), StartsWith("-NOPERM")) << command;
  }
  EXPECT_EQ(backend_.keys.size(), 2U);
}

TEST_F(UsersTest, ExecIsJudgedByTheRulesOfItsOwnTime) {
  Say("AUTH billing test\nMULTI\nSET k v");
  backend_.rules = {{"kvd://test/client/billing", {}, ""}};
  EXPECT_THAT(Say("EXEC"), StartsWith("-EXECABORT Transaction discarded because of: NOPERM"));
  EXPECT_THAT(Say("EVAL \"return 1\" 0"), StartsWith("-NOPERM"));
}

TEST_F(UsersTest, ACertificateNeedsNoPasswordAndIsNeededIfThereAreNoUsers) {
  const security::Identity alice{config::IdentityRole::kAdmin, "alice", "kvd://test/admin/alice"};
  EXPECT_EQ(Say(Connect({.certified = alice, .needs_identity = true}), "FLUSHALL"), "+OK");
  users_.clear();
  EXPECT_THAT(Say(Connect({.needs_identity = true}), "GET k"), StartsWith("-NOAUTH"));
}

}  // namespace
}  // namespace kvd::resp
