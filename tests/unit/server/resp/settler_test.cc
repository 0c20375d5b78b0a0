// Pops whose commit has an unknown outcome, or whose reply cannot be sent.

#include <algorithm>
#include <chrono>
#include <limits>
#include <string>

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class SettlerTest : public Talking {
 protected:
  static constexpr int kAll = std::numeric_limits<int>::max();
  static constexpr Duration kLong = Settler::kWaitTimeout * 3 / 2;

  SettlerTest() { Say("RPUSH q a b c\nZADD z 0.1 a -inf b\nSADD s a b"); }

  std::string Content() { return Say("LRANGE q 0 -1\nZRANGE z 0 -1 WITHSCORES\nSORT s ALPHA"); }
  PutBacks& put_backs() { return commons_.scheduler.put_backs(); }

  void RunFor(Duration time) {
    bool is_over = false;
    backend_.After(time, [&] { is_over = true; });
    while (!is_over && backend_.Step()) {
      for (const auto& session : sessions_) session->Advance();
    }
  }

  // The commit is applied, but no answer tells so.
  Session& PopInDoubt(std::string_view lines, Duration time = std::chrono::seconds(1)) {
    backend_.answers_to_lose = kAll;
    Session& session = Connect();
    Send(session, lines);
    RunFor(time);
    return session;
  }

  void RefuseWrites(Reason reason) {
    backend_.before = [reason](const node::Operation& operation) {
      return WritesOf(operation).empty() ? std::nullopt : std::optional(Refusal{reason, "no"});
    };
  }

  // The client leaves before it has read the reply.
  void PopAndReset(std::string_view line) {
    Session& session = Connect();
    Send(session, line);
    Settle();
    session.Close();
  }

  void Heal() {
    backend_.answers_to_lose = 0;
    backend_.before = nullptr;
    Settle();
    EXPECT_FALSE(commons_.scheduler.has_open_pops());
    EXPECT_EQ(put_backs().held_bytes(), 0U);
  }

  void ExpectUnsettled(uint32_t pops, const std::string& reason) {
    EXPECT_EQ(put_backs().counts().unsettled, pops);
    EXPECT_EQ(std::ranges::count_if(backend_.logged,
                                    [&](const LogLine& line) {
                                      return line.message.starts_with("a popped") &&
                                             line.fields.at(1).value.find(reason) !=
                                                 std::string::npos;
                                    }),
              pops);
  }
};

TEST_F(SettlerTest, ARepeatedCommitPopsOnceAndIsAnswered) {
  for (const char* pop : {"LPOP q", "BLPOP q 0", "MULTI\nLPOP q\nEXEC", "LMOVE q to LEFT LEFT",
                          "EVAL \"return redis.call('lpop', 'q')\" 0"}) {
    Say("LPUSH q job");
    backend_.answers_to_lose = 3;
    EXPECT_THAT(Say(pop), EndsWith("$3 job")) << pop;
    EXPECT_EQ(Say("LLEN q"), ":3") << pop;
  }
}

TEST_F(SettlerTest, EachPopGoesBackIfItsClientHasLeftOrHasGotUnknown) {
  const std::string before = Content();
  for (const char* pop :
       {"LPOP q", "RPOP q 2", "LPOP q\nLPOP q\nRPOP q", "LMPOP 1 q LEFT COUNT 9", "BRPOP q 0",
        "ZPOPMIN z", "ZPOPMAX z 2", "ZMPOP 1 z MIN", "BZPOPMAX z 0", "SPOP s", "SPOP s 2"}) {
    SCOPED_TRACE(pop);
    Session& gone = PopInDoubt(pop);
    gone.OnClientLeft();
    Heal();
    EXPECT_TRUE(gone.is_over());
    EXPECT_EQ(Content(), before);

    EXPECT_THAT(Heard(PopInDoubt(pop, kLong)), StartsWith("-UNKNOWN"));
    Heal();
    EXPECT_EQ(Content(), before);

    PopAndReset(pop);
    Heal();
    EXPECT_EQ(Content(), before);
  }
  ExpectUnsettled(0, "");
}

TEST_F(SettlerTest, AClientThatClosesItsSideGetsAPromptPop) {
  Send(session_, "LPOP q");
  session_.OnClientLeft();
  Settle();
  EXPECT_EQ(Heard(session_), "$1 a");
}

TEST_F(SettlerTest, APopGoesBackIfItsClientHasTimedOut) {
  Session& worker = Connect();
  Send(worker, "LPOP q");
  backend_.Pass(std::chrono::seconds(1));
  worker.OnClientLeft();
  Settle();
  EXPECT_EQ(Heard(worker), "");
  EXPECT_EQ(Say("LLEN q"), ":3");
}

TEST_F(SettlerTest, APopThatCannotGoBackIsSentToAClientThatHasClosedItsSide) {
  Session& worker = PopInDoubt("MULTI\nLPOP q\nEXEC");
  worker.OnClientLeft();
  Heal();
  EXPECT_THAT(Heard(worker), EndsWith("$1 a"));
}

TEST_F(SettlerTest, APopGoesBackIfItsClientLeftBehindARepeatedCommit) {
  PopInDoubt("LPOP q");
  PopInDoubt("LPOP q", Duration::zero()).OnClientLeft();
  Heal();
  EXPECT_EQ(Say("LRANGE q 0 -1"), "*2 $1 b $1 c");
}

TEST_F(SettlerTest, TheNodeDoesNotApplyACommitAfterItHasSaidUnknown) {
  RefuseWrites(Reason::kOutcomeUnknown);
  EXPECT_THAT(Heard(PopInDoubt("LPOP q\nSET late 1", kLong)), StartsWith("-UNKNOWN"));
  Heal();
  EXPECT_EQ(Say("LLEN q\nEXISTS late"), ":3 :0");
}

TEST_F(SettlerTest, ARefusedRepetitionIsNoOutcome) {
  Session& worker = PopInDoubt("LPOP q");
  RefuseWrites(Reason::kNoMajority);
  RunFor(std::chrono::seconds(1));
  Heal();
  EXPECT_EQ(Heard(worker), "$1 a");
}

TEST_F(SettlerTest, TheOutcomeIsLearnedAfterAChangeOfAccess) {
  backend_.access_revision = 1;
  Session& worker = PopInDoubt("BLPOP q 0");
  backend_.access_revision = 2;
  Heal();
  EXPECT_EQ(Heard(worker), "*2 $1 q $1 a");
  EXPECT_EQ(Say("LLEN q"), ":2");
}

TEST_F(SettlerTest, APutBackOutlastsAnOutageAndIsAppliedOnce) {
  for (const Reason reason : {Reason::kNoMajority, Reason::kDiskFull, Reason::kOutcomeUnknown}) {
    PopAndReset("LPOP q");
    RefuseWrites(reason);
    RunFor(kLong);
    Heal();
  }
  PopAndReset("LPOP q");
  backend_.answers_to_lose = kAll;
  RunFor(kLong);
  Heal();
  EXPECT_EQ(Say("LRANGE q 0 -1"), "*3 $1 a $1 b $1 c");
  EXPECT_EQ(put_backs().counts().put_back, 4U);
}

TEST_F(SettlerTest, AnElementGoesBackToItsDatabase) {
  PopAndReset("SELECT 3\nRPUSH q job\nLPOP q");
  Heal();
  EXPECT_EQ(Say("LLEN q\nSELECT 3\nLPOP q"), ":3 +OK $3 job");
}

TEST_F(SettlerTest, APopOfAScriptOrTransactionIsCountedAndNotUndone) {
  PopAndReset("MULTI\nLPOP q\nEXEC");
  PopInDoubt("EVAL \"return redis.call('lpop', 'q')\" 0", kLong);
  Heal();
  EXPECT_EQ(Say("LLEN q"), ":1");
  ExpectUnsettled(2, "script or EXEC");
}

TEST_F(SettlerTest, AnOwnerWhoseClockIsBehindStillTellsTheOutcome) {
  commons_.scheduler.settler().SetBase(1);
  Session& worker = PopInDoubt("LPOP q");
  backend_.answers_to_lose = 0;
  backend_.before = [](const node::Operation& operation) -> std::optional<Refusal> {
    const auto* command = std::get_if<node::Command>(&operation);
    if (command == nullptr || !command->id || command->id->base == 0) return std::nullopt;
    return Refusal{Reason::kBaseTooOld, "the base is ahead of the clocks"};
  };
  Settle();
  EXPECT_THAT(Heard(worker), EndsWith("a"));
  ExpectUnsettled(0, "");
}

TEST_F(SettlerTest, AForgottenIdIsCounted) {
  commons_.scheduler.settler().SetBase(1);
  Session& worker = PopInDoubt("LPOP q");
  RefuseWrites(Reason::kBaseTooOld);
  Settle();
  EXPECT_THAT(Heard(worker), HasSubstr("UNKNOWN"));
  ExpectUnsettled(1, "BASE_TOO_OLD");
}

TEST_F(SettlerTest, AKeyThatHasChangedItsTypeIsCounted) {
  PopAndReset("LPOP q");
  backend_.Put("q", "text");
  Heal();
  ExpectUnsettled(1, "WRONGTYPE");
}

TEST_F(SettlerTest, AStopCountsEachOpenPopOnce) {
  PopAndReset("SPOP s");
  PopInDoubt("ZPOPMIN z", kLong);
  PopInDoubt("LPOP q");
  commons_.scheduler.Stop();
  ExpectUnsettled(3, "stops");
}

TEST_F(SettlerTest, ALongOutageTakesBoundedMemory) {
  backend_.in_effect.limits.max_inflight_bytes = 8;
  for (int i = 0; i < 3; ++i) PopInDoubt("LPOP q", kLong);
  Heal();
  EXPECT_EQ(Say("LRANGE q 0 -1"), "*1 $1 a");
  ExpectUnsettled(2, "limits.max_inflight_bytes");
}

}  // namespace
}  // namespace kvd::resp
