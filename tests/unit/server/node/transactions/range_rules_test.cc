// Some rules of ranges matter only after a chain of events that the simulator draws too seldom.
// Each chain is staged here, with its rule and with the rule broken.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "tests/simulation/broken_rule.h"
#include "tests/unit/server/node/transactions/ranging.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::StartsWith;

class RangeRulesTest : public Ranging, public ::testing::WithParamInterface<bool> {
 protected:
  RangeRulesTest() { ExpectWritten(Transact({Set(ra_, "old"), Set(rb_, "old")})); }

  void PerhapsBreak(Rule rule) {
    if (GetParam()) broken_.emplace(rule);
  }
  static void Expect(const std::string& outcome, const char* right, const char* wrong) {
    EXPECT_THAT(outcome, StartsWith(GetParam() ? wrong : right));
  }

  // `to` is elected before any time passes.
  void HandOver(PartitionId partition, NodeId from, NodeId to) {
    const raft::Replica& owner = *world_.at(from).replicas()->Find(partition);
    Frame order;
    order.raft.push_back({GroupOf(partition),
                          {.from = owner.self().id,
                           .to = world_.at(to).replicas()->Find(partition)->self().id,
                           .term = owner.term(),
                           .body = raft::TimeoutNow{}}});
    world_.Deliver(from, to, order);
    ASSERT_EQ(world_.ServerOf(partition), to);
  }

 private:
  std::optional<BrokenRule> broken_;
};

TEST_P(RangeRulesTest, ALateCopyOfAHoldDoesNotStandInForTheOneThatWasBroken) {
  PerhapsBreak(Rule::kHoldFiles);
  Delay<RangeHold>(kN3, kN1);
  const CallId snapshot = AskForSnapshot();
  Frame holds;
  holds.forwards = std::exchange(delayed_, {});
  Delay<Release>(kN3, kN1);
  world_.Deliver(kN3, kN1, holds);
  PutNow(rb_, "first");
  PutNow(ra_, "second");
  world_.Deliver(kN3, kN1, holds);
  SendDelayed(kN3, kN1);
  Expect(ValuesIn(TokenOf(snapshot)), " second first", " second old");
}

TEST_P(RangeRulesTest, AnOwnerThatComesBackHasNoStateOfABrokenRound) {
  PerhapsBreak(Rule::kRoundsShareAName);
  Delay<Release>(kN3, kN2);
  const CallId snapshot = AskForSnapshot();
  PutNow(ra_, "first");
  PutNow(rb_, "second");
  HandOver(world_.PartitionOfKey(ra_), kN1, kN3);
  SendDelayed(kN3, kN2);
  const std::string token = TokenOf(snapshot);
  EXPECT_EQ(ValuesIn(token), " first second");
  HandOver(world_.PartitionOfKey(ra_), kN3, kN1);
  Expect(ValuesOf({.prefix = "r/", .snapshot_token = token}, kN1), " first second", " old second");
}

TEST_P(RangeRulesTest, AnOwnerThatIsDeposedUnawaresGivesNoSnapshot) {
  PerhapsBreak(Rule::kReleaseUnconfirmed);
  const std::string tag = "{" + a_ + "}";
  int n = 1;
  while (world_.PartitionOfKey(world_.KeyOf(kN1, n)) == home_) ++n;
  world_.Isolate(kN1);
  HandOver(home_, kN1, kN3);
  PutNow(tag + "new");
  const CallId snapshot = AskForSnapshot({tag, "{" + world_.KeyOf(kN1, n) + "}"}, kN1);
  Expect(world_.InTime(snapshot), "NO_MAJORITY", "snapshot");
}

// The range is as it was scanned only if the expired key still counts.
TEST_P(RangeRulesTest, AKeyThatExpiresUnderACheckFailsIt) {
  PerhapsBreak(Rule::kCheckIgnoresExpiry);
  PutWithTtl(ra_, 100);
  const RangeCheck before = Unchanged();
  const std::string visitor = KeyAt(kN2, "r/visitor");
  PutNow(visitor);
  Delay<RangeHold>(kN1, kN2);
  const CallId call = TransactIf({before}, {Set(a_, "v")});
  world_.Pass(150ms);
  EXPECT_EQ(world_.InTime(world_.Get(kN3, ra_)), "absent");
  ExpectWritten(world_.Delete(kN3, visitor));
  SendDelayed(kN1, kN2);
  Expect(world_.InTime(call), "mismatch", "written");
}

// The cut has a write that comes after the check, but not the transaction.
TEST_P(RangeRulesTest, ACutBetweenTheCheckAndTheDecisionBeginsTheAttemptAgain) {
  PerhapsBreak(Rule::kDecideIgnoresMark);
  const RangeCheck before = Unchanged();
  Delay<Release>(kN1, kN2);
  const CallId call = TransactIf({before}, {Set(a_, "v")});
  PutNow(ra_, "later");
  EXPECT_EQ(world_.InTime(world_.Call(kN3, Cut{})), "cut");
  SendDelayed(kN1, kN2);
  Expect(world_.InTime(call), "mismatch", "written");
}

INSTANTIATE_TEST_SUITE_P(Rule, RangeRulesTest, ::testing::Bool(),
                         [](const auto& is_broken) { return is_broken.param ? "Broken" : "Kept"; });

}  // namespace
}  // namespace kvd::node
