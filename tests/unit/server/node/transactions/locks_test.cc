// What meets a key that a transaction has locked.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class LocksTest : public Transacting {
 protected:
  CallId ScanOfB(bool stale = false) {
    return world_.Call(kN2, std::get<Scan>(MakeScan({.stale = stale, .partition = participant_})));
  }
};

TEST_F(LocksTest, AGetAndAScanWaitForACommittedTransaction) {
  CommitUnfinished("new");
  const CallId get = world_.Get(kN3, b_);
  const CallId scan = ScanOfB();
  const CallId read = ReadBoth();
  world_.Pass(500ms);
  for (const CallId call : {get, scan, read}) EXPECT_EQ(world_.AnswerTo(call), nullptr);
  LoseNothing();
  EXPECT_THAT(world_.InTime(get), StartsWith("found \"new\""));
  EXPECT_EQ(world_.InTime(scan), "page " + b_);
  EXPECT_EQ(world_.InTime(read), "values new new");
}

TEST_F(LocksTest, StaleReadsAndOtherKeysDoNotWait) {
  CommitUnfinished("new");
  const CallId stale = world_.Call(kN2, Get{.key = b_, .stale = true});
  EXPECT_EQ(world_.OutcomeOf(stale), "absent");
  EXPECT_FALSE(world_.AnswerTo(stale)->stale_by);
  EXPECT_EQ(world_.OutcomeOf(ScanOfB(/*stale=*/true)), "page");
  const std::string neighbour = world_.KeyIn(participant_, 5);
  EXPECT_THAT(world_.OutcomeOf(world_.Put(kN3, neighbour, "v")), StartsWith("written"));
  EXPECT_THAT(world_.OutcomeOf(world_.Get(kN3, neighbour)), StartsWith("found"));
}

TEST_F(LocksTest, WritesFollowTheTransactionInTheirOrder) {
  CommitUnfinished("10");
  const CallId first = world_.Increment(kN3, b_);
  const CallId second = world_.Increment(kN3, b_);
  EXPECT_EQ(Locks().waiters, 2U);
  LoseNothing();
  EXPECT_EQ(world_.InTime(first), "incremented to 11");
  EXPECT_EQ(world_.InTime(second), "incremented to 12");
}

TEST_F(LocksTest, WhoWaitsUntilItsDeadlineLearnsThatNothingWasWrittenAndWhoHasToDecide) {
  CommitUnfinished("new");
  for (const CallId call : {world_.Put(kN3, b_, "late", 1s), world_.Call(kN3, Get{b_}, 1s)}) {
    (void)world_.Await(call);
    const Refusal& refusal = world_.RefusalOf(call);
    EXPECT_EQ(refusal.reason, Reason::kOverloaded) << refusal.message;
    EXPECT_THAT(refusal.message, HasSubstr("key \"" + b_ + "\""));
    EXPECT_EQ(refusal.metadata.at("home"), std::to_string(home_.value));
  }
  EXPECT_GT(Locks().oldest, 900ms);
  EXPECT_EQ(Locks().home, home_);
  LoseNothing();
  EXPECT_EQ(world_.InTime(ReadBoth()), "values new new");
}

TEST_F(LocksTest, TransactionsThatLockInOppositeOrdersAllFinish) {
  world_.SetDistance(2ms);
  std::vector<CallId> calls;
  for (int i = 0; i < 8; ++i) {
    calls.push_back(Transact({Set(a_, "ab"), Set(b_, "ab")}, std::nullopt, kN1));
    calls.push_back(Transact({Set(b_, "ba"), Set(a_, "ba")}, std::nullopt, kN2));
  }
  for (const CallId call : calls) ExpectWritten(call);
  EXPECT_THAT(world_.InTime(ReadBoth()), ::testing::AnyOf("values ab ab", "values ba ba"));
  EXPECT_GT(world_.at(kN1).CountsAt(world_.now()).transaction_yields +
                world_.at(kN2).CountsAt(world_.now()).transaction_yields,
            0U);
}

// The key is locked only for checks, but has expired, which only the applier sees.
TEST_F(LocksTest, ATransactionWhoseDecideMeetsALockWaitsForIt) {
  const std::string c = world_.KeyOf(kN3);
  const KeyWrite b_exists{.key = b_, .action = KeyWrite::Action::kCheck, .if_exists = true};
  ExpectWritten(Transact({{.key = b_, .lifetime = {partition::Lifetime::Kind::kTtl, 1000}}}));
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({Set(a_, "new"), b_exists}));
  world_.Pass(2s);
  const CallId call = Transact({b_exists, Set(c, "new")});
  world_.Pass(100ms);
  EXPECT_EQ(world_.AnswerTo(call), nullptr);
  LoseNothing();
  (void)world_.Await(call);
  EXPECT_EQ(std::get<Mismatch>(world_.ResultOf(call)), (Mismatch{b_, 0}));
  EXPECT_EQ(world_.InTime(world_.Get(kN3, c)), "absent");
}

TEST_F(LocksTest, ALockedKeyDoesNotExpire) {
  const partition::Lifetime second{partition::Lifetime::Kind::kTtl, 1000};
  ExpectWritten(Transact({{.key = b_, .value = "old", .lifetime = second}}));
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact(
      {Set(a_, "new"),
       {.key = b_, .action = KeyWrite::Action::kTouch, .lifetime = {second.kind, 60'000}}}));
  world_.Pass(20s);
  LoseNothing();
  EXPECT_EQ(world_.InTime(ReadBoth()), "values new old");
}

}  // namespace
}  // namespace kvd::node
