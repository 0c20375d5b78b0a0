// Transactions over ranges whose keys are renewed, or which several callers want.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/unit/server/node/transactions/ranging.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class BusyRangeTest : public Ranging {
 protected:
  explicit BusyRangeTest(const World::Options& options = {}) : Ranging(options) {}

  static constexpr partition::Lifetime kMinute{partition::Lifetime::Kind::kTtl, 60'000};

  void PutMember(const std::string& key, const std::string& value) {
    ExpectWritten(Transact({{.key = key, .value = value, .lifetime = kMinute}}));
  }
  void RenewMember(const std::string& key) {
    ExpectWritten(
        Transact({{.key = key, .action = KeyWrite::Action::kTouch, .lifetime = kMinute}}));
  }

  CallId AskForTurn(const std::string& prefix, bool excludes_writers = false, Age earlier = {}) {
    return world_.Call(kN3,
                       AtomicRead{.keys = {},
                                  .reserves = true,
                                  .reservation = earlier,
                                  .ranges = {Empty(prefix)},
                                  .excludes_writers = excludes_writers},
                       10s);
  }
  Age TurnOf(CallId call) {
    EXPECT_THAT(world_.InTime(call), StartsWith("values"));
    return std::get<Values>(world_.ResultOf(call)).reservation;
  }
  CallId CommitInTurn(Age turn, RangeCheck check, const std::string& key) {
    return world_.Call(kN3, Command{.mutation = Mutation(std::vector{Set(key, "v")}),
                                    .is_transaction = true,
                                    .reservation = turn,
                                    .ranges = {std::move(check)}});
  }
  bool IsWaiting(CallId call) {
    world_.Pass(20ms);
    return world_.AnswerTo(call) == nullptr;
  }
};

TEST_F(BusyRangeTest, ARenewalFailsNoCheckButANewValueDoes) {
  for (const ScanWant want : {ScanWant::kKeys, ScanWant::kHeads, ScanWant::kValues}) {
    PutMember(ra_, "a");
    PutMember(rb_, "b");
    const RangeCheck before = Unchanged({.prefix = "r/", .want = want});
    RenewMember(ra_);
    PutMember(rb_, "b");
    ExpectWritten(TransactIf({before}, {Set(a_, "plan")}));
    PutMember(rb_, "other");
    EXPECT_THAT(Check({before}), HasSubstr("has changed"));
  }
}

TEST_F(BusyRangeTest, MembersThatExchangeTheirValuesOrAreReplacedFailACheck) {
  PutMember("{t}1", "a");
  PutMember("{t}2", "b");
  const RangeCheck before = Unchanged({.prefix = "{t}"});
  PutMember("{t}1", "b");
  PutMember("{t}2", "a");
  EXPECT_THAT(Check({before}), HasSubstr("has changed"));
  PutMember("{t}1", "a");
  ExpectWritten(world_.Delete(kN3, "{t}2"));
  PutMember("{t}3", "b");
  EXPECT_THAT(Check({before}), HasSubstr("has changed"));
}

TEST_F(BusyRangeTest, ALargeValueIsStillComparedByItsVersion) {
  PutMember(ra_, std::string(4097, 'v'));
  const RangeCheck before = Unchanged();
  RenewMember(ra_);
  EXPECT_THAT(Check({before}), HasSubstr("has changed"));
}

TEST_F(BusyRangeTest, CallersCommitInTheirOrderWithoutAConflictOrALapse) {
  for (const std::string prefix : {"r/", "{t}"}) {
    const Instant began = world_.now();
    std::vector<CallId> turns(16);
    for (CallId& turn : turns) turn = AskForTurn(prefix);
    for (size_t i = 0; i < turns.size(); ++i) {
      const Age turn = TurnOf(turns[i]);
      EXPECT_TRUE(i + 1 == turns.size() || world_.AnswerTo(turns[i + 1]) == nullptr) << i;
      // A commit ends its turn whether or not it writes in the range.
      const std::string key = i % 2 == 0 ? prefix + std::to_string(i) : b_;
      ExpectWritten(CommitInTurn(turn, Unchanged({.prefix = prefix}), key));
    }
    EXPECT_LT(world_.now() - began, 300ms);
  }
}

TEST_F(BusyRangeTest, CommitsWithoutATurnTakeOneAndSoRarelyMakeEachOtherYield) {
  for (const std::string prefix : {"r/", "{t}"}) {
    const RangeCheck before = Unchanged({.prefix = prefix});
    const Instant began = world_.now();
    world_.HoldNetwork();
    std::vector<CallId> calls;
    for (uint32_t i = 0; i < 16; ++i) {
      // Some fail before their check, and must end their turn too.
      const KeyWrite write{.key = prefix + std::to_string(i), .if_exists = i % 4 == 0};
      calls.push_back(TransactIf({before}, {write}, std::nullopt, NodeId{i % 3 + 1}));
    }
    world_.ReleaseNetwork();
    int written = 0;
    for (const CallId call : calls) written += world_.InTime(call).starts_with("written") ? 1 : 0;
    EXPECT_EQ(written, 1);
    EXPECT_LT(world_.now() - began, 300ms);
  }
  // Only an older commit that arrives later passes a turn.
  uint64_t yields = 0;
  for (const NodeId node : world_.nodes()) {
    yields += world_.at(node).CountsAt(world_.now()).transaction_yields;
  }
  EXPECT_LE(yields, 4U);
}

TEST_F(BusyRangeTest, ACallerWhoseCheckFailsKeepsItsTurn) {
  const Age turn = TurnOf(AskForTurn("r/"));
  const CallId next = AskForTurn("r/");
  const RangeCheck before = Unchanged();
  PutNow(ra_);
  EXPECT_THAT(world_.InTime(CommitInTurn(turn, before, rb_)), StartsWith("mismatch"));
  EXPECT_TRUE(IsWaiting(next));
  ExpectWritten(CommitInTurn(turn, Unchanged(), rb_));
  EXPECT_FALSE(IsWaiting(next));
}

TEST_F(BusyRangeTest, ACallerWhoseBaseIsAheadOfTheClocksKeepsItsTurn) {
  const Age turn = TurnOf(AskForTurn("r/", /*excludes_writers=*/true));
  const CallId put = world_.Put(kN1, rb_, "put");
  const RangeCheck check = Unchanged();
  const uint64_t ahead = world_.at(kN3).ViewCluster(world_.now()).base + 1000;
  const CallId refused = world_.Call(kN3, Command{.id = RequestId{7, 1, 1, ahead},
                                                  .mutation = Mutation(std::vector{Set(ra_, "v")}),
                                                  .is_transaction = true,
                                                  .reservation = turn,
                                                  .ranges = {check}});
  EXPECT_THAT(world_.InTime(refused), StartsWith("BASE_TOO_OLD"));
  EXPECT_TRUE(IsWaiting(put));
  ExpectWritten(CommitInTurn(turn, check, ra_));
}

TEST_F(BusyRangeTest, ExcludedWritersWaitForTheCommitAndReadersDoNot) {
  const Age turn = TurnOf(AskForTurn("r/", /*excludes_writers=*/true));
  const CallId put = world_.Put(kN1, rb_, "put");
  EXPECT_TRUE(IsWaiting(put));
  EXPECT_FALSE(IsWaiting(world_.Put(kN1, b_, "elsewhere")));
  ExpectWritten(CommitInTurn(turn, Unchanged(), ra_));
  EXPECT_FALSE(IsWaiting(put));
}

TEST_F(BusyRangeTest, ExcludedWritersGoOnAfterAReleaseOrALapse) {
  const Age turn = TurnOf(AskForTurn("r/", /*excludes_writers=*/true));
  const CallId put = world_.Put(kN1, rb_, "put");
  const CallId next = AskForTurn("r/", /*excludes_writers=*/true);
  EXPECT_TRUE(IsWaiting(put));
  (void)world_.Call(
      kN2, AtomicRead{
               .keys = {}, .reservation = turn, .ranges = {Empty("r/")}, .excludes_writers = true});
  EXPECT_FALSE(IsWaiting(put));
  EXPECT_FALSE(IsWaiting(next));
  const Duration waited = world_.Await(world_.Put(kN1, ra_, "put"));
  EXPECT_GT(waited, 200ms);
  EXPECT_LT(waited, 500ms);
}

TEST_F(BusyRangeTest, ANodeThatStartedWithAClockFarAheadDoesNotStayTheYoungest) {
  world_.Kill(kN3);
  world_.SetWallClock(kN3, 4h);
  world_.HoldNetwork();
  world_.Restart(kN3);
  (void)AskForTurn("early/");
  world_.ReleaseNetwork();
  world_.Pass(5s);
  const Age earlier = TurnOf(AskForTurn("r/"));
  world_.Pass(1s);
  EXPECT_LT(earlier, TurnOf(world_.Call(kN1, AtomicRead{.keys = {b_}, .reserves = true})));
}

class OldBusyRangeTest : public BusyRangeTest {
 protected:
  OldBusyRangeTest() : BusyRangeTest({.old_nodes = 1}) {}
};

TEST_F(OldBusyRangeTest, OldNodesGetNoStampOfValuesAndNoReservationOfRanges) {
  EXPECT_FALSE(Unchanged().compares_values);
  (void)TurnOf(AskForTurn("r/", /*excludes_writers=*/true));
  EXPECT_FALSE(IsWaiting(world_.Put(kN1, rb_, "put")));
}

}  // namespace
}  // namespace kvd::node
