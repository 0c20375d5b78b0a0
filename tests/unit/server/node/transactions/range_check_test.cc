// Transactions with conditions on ranges.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/unit/server/node/transactions/ranging.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class RangeCheckTest : public Ranging {
 protected:
  RangeCheckTest() { ExpectWritten(Transact({Set(ra_, "a"), Set(rb_, "b")})); }

  void ExpectChanged(CallId call, const std::string& start = "r/") {
    (void)world_.Await(call);
    EXPECT_EQ(world_.ResultOf(call), Result(Mismatch{start, partition::kRangeChanged}))
        << world_.OutcomeOf(call);
  }
  static KeyWrite Remove(const std::string& key) {
    return {.key = key, .action = KeyWrite::Action::kDelete};
  }
};

TEST_F(RangeCheckTest, ANewKeyAPutAndADeletionEachFailIt) {
  for (const KeyWrite& change : {Set("r/new", "v"), Set(rb_, "b"), Remove(ra_)}) {
    const RangeCheck before = Unchanged();
    ExpectWritten(Transact({change}));
    ExpectChanged(TransactIf({Empty("s/"), before}, {Set(a_, "v"), Set(b_, "v")}));
    EXPECT_EQ(Check({Empty("s/"), before}), "range r/ has changed");
  }
  EXPECT_EQ(world_.InTime(ReadBoth()), "values - -");
}

TEST_F(RangeCheckTest, ItsOwnWritesAndAKeyThatCameAndWentDoNotFailIt) {
  const RangeCheck before = Unchanged();
  PutNow("r/gone");
  ExpectWritten(world_.Delete(kN3, "r/gone"));
  PutNow("r0");
  EXPECT_EQ(Check({before}), "ranges");
  ExpectWritten(TransactIf({before}, {Remove(ra_), Remove(rb_), Set("r/new", "new")}));
  EXPECT_EQ(ValuesOf({.prefix = "r/"}), " new");
}

TEST_F(RangeCheckTest, ADeletionOfARangeThatHasGrownDeletesNothing) {
  const RangeCheck before = Unchanged({.prefix = "r/", .want = ScanWant::kKeys});
  PutNow("r/c", "c");
  ExpectChanged(TransactIf({before}, {Remove(ra_), Remove(rb_)}));
  EXPECT_EQ(ValuesOf({.prefix = "r/"}), " a b c");
}

TEST_F(RangeCheckTest, AStampCoversOnlyItsPage) {
  PutNow("r/c");
  const RangeCheck first = Unchanged({.prefix = "r/", .limit = 1});
  const RangeCheck last = Unchanged({.prefix = "r/", .limit = 1, .direction = Direction::kReverse});
  PutNow(rb_, "new");
  EXPECT_EQ(Check({first, last}), "ranges");
  PutNow("r/");
  PutNow("r/z");
  EXPECT_THAT(Check({first}), HasSubstr("has changed"));
  EXPECT_THAT(Check({last}), HasSubstr("has changed"));
}

TEST_F(RangeCheckTest, ItCountsWithinOnePartitionToo) {
  ExpectWritten(TransactIf({Empty("{t}")}, {Set("{t}1", "v")}));
  ExpectChanged(TransactIf({Empty("{t}")}, {Set("{t}2", "v")}), "{t}");
  ExpectChanged(TransactIf({Empty("")}, {Set("{t}2", "v")}), "");
  ExpectWritten(TransactIf({{{"k", "k"}}}, {Set("{t}2", "v")}));
}

TEST_F(RangeCheckTest, OfSixteenThatFindARangeEmptyOneWrites) {
  world_.HoldNetwork();
  std::vector<CallId> calls;
  for (uint32_t i = 0; i < 16; ++i) {
    calls.push_back(TransactIf({Empty("s/")}, {Set("s/" + std::to_string(i), "v")}, std::nullopt,
                               NodeId{i % 3 + 1}));
  }
  world_.ReleaseNetwork();
  const auto count = [&](const char* outcome) {
    return std::ranges::count_if(
        calls, [&](CallId one) { return world_.InTime(one).starts_with(outcome); });
  };
  EXPECT_EQ(count("written"), 1);
  EXPECT_EQ(count("mismatch"), 15);
  EXPECT_LT(AwaitUnlocked(), 1s);
}

TEST_F(RangeCheckTest, AKeyThatHasExpiredIsAChangeBeforeItIsClearedUp) {
  PutWithTtl("s/session", 50);
  const RangeCheck before = Unchanged({.prefix = "s/"});
  world_.Pass(100ms);
  ExpectChanged(TransactIf({before}, {Set(a_, "v")}), "s/");
  EXPECT_EQ(Check({Empty("s/")}), "ranges");
}

TEST_F(RangeCheckTest, AKeyThatExpiresWhileOtherPartitionsAreAwaitedFailsItUnlessItIsLocked) {
  for (const bool is_locked : {false, true}) {
    PutWithTtl(ra_, 100);
    const RangeCheck before = Unchanged();
    Delay<RangeHold>(kN1, kN2);
    const CallId call = TransactIf({before}, {Set(is_locked ? ra_ : a_, "v")});
    world_.Pass(200ms);
    SendDelayed(kN1, kN2);
    is_locked ? ExpectWritten(call) : ExpectChanged(call);
  }
}

TEST_F(RangeCheckTest, ARetryUnderItsIdGetsTheFirstAnswer) {
  const RangeCheck before = Unchanged();
  const RequestId written{.client = 7, .sequence = 1};
  const std::string first = world_.InTime(TransactIf({before}, {Set(ra_, "new")}, written));
  EXPECT_THAT(first, StartsWith("written"));
  EXPECT_EQ(world_.InTime(TransactIf({before}, {Set(ra_, "new")}, written, kN2)), first);
  EXPECT_THAT(world_.InTime(TransactIf({Unchanged()}, {Set(ra_, "new")}, written)),
              StartsWith("REQUEST_ID_REUSED"));

  const RequestId failed{.client = 7, .sequence = 2};
  ExpectChanged(TransactIf({Empty("r/b")}, {Set(a_, "v")}, failed), "r/b");
  ExpectWritten(world_.Delete(kN3, rb_));
  world_.Kill(kN1);
  ExpectChanged(TransactIf({Empty("r/b")}, {Set(a_, "v")}, failed), "r/b");
}

TEST_F(RangeCheckTest, AHomeThatDiesDuringTheCheckLeavesItToTheNext) {
  const RangeCheck before = Unchanged();
  Lose<Release>();
  const CallId call = TransactIf({before}, {Set(ra_, "new"), Set(rb_, "new")});
  EXPECT_EQ(world_.AnswerTo(call), nullptr);
  world_.Kill(kN1);
  LoseNothing();
  ExpectWritten(call);
  EXPECT_EQ(ValuesOf({.prefix = "r/"}), " new new");
}

// Both have one age, so neither would ask the other to yield.
TEST_F(RangeCheckTest, ItDoesNotWaitForALatePrepareOfAnEarlierAttempt) {
  const RangeCheck before = Unchanged();
  Delay<partition::Prepare>(kN1, kN2);
  const CallId call = TransactIf({before}, {Set(a_, "new"), Set(rb_, "new")});
  Frame prepares;
  prepares.forwards = std::exchange(delayed_, {});
  Delay<RangeHold>(kN1, kN2);
  world_.Deliver(kN1, kN2, prepares);
  --std::get<partition::Prepare>(std::get<Errand>(prepares.forwards.at(0).operation).step)
        .attempt.number;
  world_.Deliver(kN1, kN2, prepares);
  ASSERT_EQ(Locks().waiters, 1U);
  SendDelayed(kN1, kN2);
  EXPECT_LT(world_.Await(call), 100ms);
  ExpectWritten(call);
}

TEST_F(RangeCheckTest, ACheckThatGetsNoAnswerWritesNothingAndFreesItsKeys) {
  Lose<RangeHold>();
  const CallId call = TransactIf({Unchanged()}, {Set(a_, "new"), Set(b_, "new")});
  EXPECT_THAT(world_.InTime(call), HasSubstr("not written"));
  EXPECT_LT(AwaitUnlocked(), 1s);
  EXPECT_EQ(world_.InTime(ReadBoth()), "values - -");
}

TEST_F(RangeCheckTest, TooManyRangesOrKeysAndAStampOfAnotherClusterAreRefused) {
  const auto expect_refused = [&](const std::vector<RangeCheck>& checks, const char* why) {
    const auto is_refused = AllOf(StartsWith("BAD_REQUEST"), HasSubstr(why));
    EXPECT_THAT(Check(checks), is_refused);
    const CallId call = TransactIf(checks, {Remove(ra_)});
    ASSERT_THAT(world_.InTime(call), is_refused);
    EXPECT_EQ(world_.RefusalOf(call).metadata.at("field"), "items");
  };
  RangeCheck check = Unchanged();
  EXPECT_EQ(Check(std::vector(16, check)), "ranges");
  expect_refused(std::vector(17, check), "more than 16 ranges");
  check.expected = {{home_, {5000, 1}}};
  EXPECT_THAT(Check({check, check}), HasSubstr("has changed"));
  expect_refused({check, check, Unchanged()}, "10002 keys, the limit is 10000");
  check.cluster += 2;
  expect_refused({check}, "of another cluster");
  EXPECT_EQ(ValuesOf({.prefix = "r/"}), " a b");
}

TEST_F(RangeCheckTest, ADamagedStampIsNotDecoded) {
  const std::string stamp = EncodeStamp(Unchanged());
  for (size_t i = 0; i < stamp.size(); ++i) {
    std::string damaged = stamp;
    damaged[i] ^= 1;
    EXPECT_FALSE(DecodeStamp(damaged)) << i;
    EXPECT_FALSE(DecodeStamp(stamp.substr(0, i))) << i;
  }
  EXPECT_FALSE(DecodeStamp(TakeSnapshot()));
}

TEST_F(RangeCheckTest, ACountAndAPartitionHaveNoStamp) {
  EXPECT_THAT(ValuesOf({.want = ScanWant::kCount, .wants_stamp = true}), StartsWith("BAD_REQUEST"));
  EXPECT_THAT(ValuesOf({.partition = home_, .wants_stamp = true}), StartsWith("BAD_REQUEST"));
}

}  // namespace
}  // namespace kvd::node
