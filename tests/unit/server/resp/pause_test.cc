// A frozen node woke, and applied a SET whose client had long gone on at another node.

#include <chrono>
#include <string>

#include "server/resp/port/probation.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

class ProbationTest : public ::testing::Test {
 protected:
  ProbationTest() { probation_.Begin(std::chrono::seconds(5), Instant()); }

  bool HoldsAt(int ms, size_t input = 0) {
    const Instant now{std::chrono::milliseconds(ms)};
    probation_.OnInput(input, now);
    probation_.OnStillOpen(now);
    return probation_.is_holding();
  }

  Probation probation_;
};

TEST_F(ProbationTest, AClientThatStaysIsHeldOnce) {
  EXPECT_TRUE(HoldsAt(0, 30));
  EXPECT_TRUE(HoldsAt(49, 30));
  EXPECT_FALSE(HoldsAt(50));
  EXPECT_FALSE(HoldsAt(51, 30));
}

TEST_F(ProbationTest, InputThatTcpMayHaveSentAgainIsHeld) {
  EXPECT_FALSE(HoldsAt(50));
  EXPECT_TRUE(HoldsAt(4999, 30));
  EXPECT_FALSE(HoldsAt(5049));
}

TEST_F(ProbationTest, LaterInputIsNotHeld) {
  EXPECT_FALSE(HoldsAt(50));
  EXPECT_FALSE(HoldsAt(5000, 30));
}

TEST_F(ProbationTest, ALongPipelineIsReadAheadUpToALimit) {
  int ms = 0;
  for (; probation_.wants_input(); ms += 20) EXPECT_TRUE(HoldsAt(ms, size_t{1} << 20U));
  EXPECT_EQ(ms, 16 * 20);
  EXPECT_FALSE(HoldsAt(ms + 30));
}

TEST_F(ProbationTest, AClientThatKeepsSendingIsServedAfterHalfASecond) {
  for (int ms = 0; ms < 500; ms += 10) EXPECT_TRUE(HoldsAt(ms, 2000));
  EXPECT_FALSE(HoldsAt(500, 2000));
  EXPECT_FALSE(HoldsAt(510, 2000));
}

using WithdrawalTest = Talking;

TEST_F(WithdrawalTest, NeitherARoundThatReadsNorTheCommandsBehindItWrite) {
  Send(session_, "APPEND a 1");
  Send(session_, "SET b 2");
  session_.Withdraw();
  Settle();
  EXPECT_THAT(Heard(session_), ::testing::StartsWith("-ERR not applied"));
  EXPECT_TRUE(session_.is_over());
  EXPECT_TRUE(backend_.keys.empty());
}

TEST_F(WithdrawalTest, OthersInTheSameRoundTakeEffect) {
  for (const std::string command : {"INCR n", "APPEND s 1"}) {
    Session& gone = Connect();
    Send(session_, command);
    Send(gone, command);
    gone.Withdraw();
    gone.Close();
    Settle();
    EXPECT_EQ(Heard(session_), ":1");
  }
  EXPECT_EQ(Say("MGET n s"), "*2 $1 1 $1 1");
}

TEST_F(WithdrawalTest, ARefusedCommitIsNotTriedAgain) {
  backend_.before = [this](const node::Operation&) -> std::optional<Refusal> {
    if (backend_.served.size() > 1) return std::nullopt;
    session_.Withdraw();
    return Refusal{.reason = Reason::kOverloaded, .message = "", .retry_after = Duration(1)};
  };
  Say("SET a 1");
  EXPECT_TRUE(backend_.keys.empty());
}

TEST_F(WithdrawalTest, AWaiterTakesNothing) {
  Session& gone = Connect();
  Say(gone, "BLMOVE jobs taken LEFT LEFT 0");
  gone.Withdraw();
  EXPECT_EQ(Say("RPUSH jobs a"), ":1");
  EXPECT_EQ(Say("LLEN jobs"), ":1");
}

}  // namespace
}  // namespace kvd::resp
