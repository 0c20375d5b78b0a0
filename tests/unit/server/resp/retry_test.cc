// Some libraries repeat a whole pipeline if a reply invites that. No write behind it may be
// applied.

#include <algorithm>
#include <string>

#include "common/standby.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

class RetryTest : public Talking {
 protected:
  RetryTest() {
    backend_.before = [this](const node::Operation& operation) -> std::optional<Refusal> {
      const auto is_it = [](const node::KeyWrite& write) { return write.key == "refused"; };
      return std::ranges::any_of(WritesOf(operation), is_it) ? std::optional(why_) : std::nullopt;
    };
  }

  std::string SayPiece(std::string_view bytes) {
    session_.OnInput(bytes);
    Settle();
    return Heard(session_);
  }

  Refusal why_{Reason::kNoMajority, "no"};
  const std::string outage_ = "-CLUSTERDOWN no (NO_MAJORITY)";
};

TEST_F(RetryTest, AStandbySaysREADONLYOnlyIfNoWriteCanFollow) {
  why_ = {.reason = Reason::kPermissionDenied, .message = "no", .metadata = {{kStandbyOf, "east"}}};
  const std::string reworded = "-ERR not applied, but later writes may be: READONLY no";
  EXPECT_EQ(Say("INCR n\nSET refused 1\nGET n"), ":1 -READONLY no $1 1");
  EXPECT_EQ(Say("SET refused 1\nINCR n"), reworded + " :2");
  EXPECT_EQ(SayPiece("SET refused 1\nIN"), reworded);
  EXPECT_EQ(SayPiece("CR n\n"), ":3");
}

TEST_F(RetryTest, TheRefusalReachesThePiecesOfAPipelineThatArriveLater) {
  EXPECT_EQ(SayPiece("SET refused 1\nIN"), outage_);
  EXPECT_EQ(SayPiece("CR n" + std::string(4091, ' ') + "\n"), outage_);
  EXPECT_EQ(SayPiece("INCR n\n"), outage_);
  EXPECT_EQ(SayPiece("INCR n\n"), ":1");
}

TEST_F(RetryTest, AnEndlessPipelineIsServedAgain) {
  EXPECT_EQ(SayPiece("SET refused 1\nIN"), outage_);
  backend_.Pass(PipelineRefusal::kLongest / 2);
  EXPECT_EQ(SayPiece("CR n\nIN"), outage_);
  backend_.Pass(PipelineRefusal::kLongest / 2);
  EXPECT_EQ(SayPiece("CR n\nIN"), ":1");
}

TEST_F(RetryTest, ARefusalThatAWriteHasOvertakenInvitesNoRetry) {
  backend_.in_effect.resp.order = config::RespOrder::kPerKey;
  EXPECT_EQ(Say("SET refused 1\nAPPEND n 1"),
            "-ERR not applied, but later writes may be: CLUSTERDOWN no (NO_MAJORITY) :1");
  EXPECT_EQ(Say("SET refused 1\nGET n"), "-CLUSTERDOWN no (NO_MAJORITY) $1 1");
}

TEST_F(RetryTest, AScriptThatFailsAfterAWriteCountsAsAWrite) {
  why_.metadata[kStandbyOf] = "other";
  backend_.in_effect.resp.order = config::RespOrder::kPerKey;
  Send(session_, "SET refused v\nEVAL \"redis.call('incr', 'k') error('no')\" 0");
  Settle();
  EXPECT_TRUE(Heard(session_).starts_with("-ERR not applied, but later writes may be"));
  EXPECT_EQ(Say("GET k"), "$1 1");
}

}  // namespace
}  // namespace kvd::resp
