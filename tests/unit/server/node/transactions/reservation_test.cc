// How transactions take turns at hot keys.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "server/partition/edit.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

class ReservationTest : public Transacting {
 protected:
  explicit ReservationTest(const World::Options& options = {}) : Transacting(options) {}

  CallId Reserve(const std::vector<std::string>& keys, Age earlier = {}) {
    return world_.Call(kN3, AtomicRead{.keys = keys, .reserves = true, .reservation = earlier},
                       10s);
  }
  CallId ReserveFirmly(Age earlier = {}) {
    return world_.Call(
        kN3, AtomicRead{.keys = both_, .reserves = true, .reservation = earlier, .is_firm = true},
        10s);
  }
  Values Reserved(CallId call) {
    (void)world_.Await(call);
    return std::get<Values>(world_.ResultOf(call));
  }
  CallId Commit(const std::vector<std::string>& keys, const Values& read) {
    Command command{.mutation = {}, .is_transaction = true, .reservation = read.reservation};
    for (size_t i = 0; i < keys.size(); ++i) {
      command.mutation.writes.push_back({.key = keys[i],
                                         .value = read.values[i].value + "+",
                                         .if_version = read.values[i].version});
    }
    return world_.Call(kN3, command);
  }
  bool Waits(CallId call) {
    world_.Pass(20ms);
    return world_.AnswerTo(call) == nullptr;
  }

  const std::vector<std::string> both_ = {a_, b_};
  const std::vector<std::string> only_b_ = {b_};
};

TEST_F(ReservationTest, ACrowdCommitsInItsOrderWithoutAConflictOrALapse) {
  for (const auto& keys : {both_, only_b_}) {
    const Instant began = world_.now();
    std::vector<CallId> reads(20);
    for (CallId& read : reads) read = Reserve(keys);
    for (const CallId read : reads) {
      EXPECT_EQ(Reserved(read).is_contended, read != reads.front());
      ExpectWritten(Commit(keys, Reserved(read)));
    }
    EXPECT_LT(world_.now() - began, 300ms);
  }
}

TEST_F(ReservationTest, WritesWaitForItAndReadsDoNot) {
  const Values read = Reserved(Reserve(both_));
  const CallId put = world_.Put(kN1, b_, "put");
  EXPECT_TRUE(Waits(put));
  EXPECT_FALSE(Waits(ReadBoth()));
  EXPECT_FALSE(Waits(world_.Get(kN1, b_)));
  ExpectWritten(Commit(both_, read));
  EXPECT_FALSE(Waits(put));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values + put");
}

TEST_F(ReservationTest, AReadWithItsTokenEndsIt) {
  for (const auto& keys : {both_, only_b_}) {
    const Age age = Reserved(Reserve(keys)).reservation;
    const CallId put = world_.Put(kN1, b_, "put");
    EXPECT_TRUE(Waits(put));
    (void)world_.Call(kN1, AtomicRead{.keys = keys, .reservation = age});
    EXPECT_FALSE(Waits(put));
  }
}

TEST_F(ReservationTest, AReadIsOfOneMomentBesideALateCommitWithItsToken) {
  const std::string c = world_.KeyOf(kN3);
  const Values read = Reserved(Reserve({a_, c}));
  world_.HoldApplier(kN2);
  const CallId again = Reserve(both_, read.reservation);
  ExpectWritten(Commit({a_, c}, read));
  world_.ReleaseApplier(kN2);
  EXPECT_EQ(world_.InTime(again), "values + -");
}

TEST_F(ReservationTest, ItLapsesAndDecidesNothing) {
  const Values read = Reserved(Reserve(both_));
  EXPECT_LT(world_.Await(world_.Put(kN1, b_, "put")), 400ms);
  EXPECT_THAT(world_.InTime(Commit(both_, read)), HasSubstr("mismatch"));
}

TEST_F(ReservationTest, RenewalsKeepOthersWaitingOnlyForAWhile) {
  const Age age = Reserved(Reserve(only_b_)).reservation;
  const Instant began = world_.now();
  const CallId next = Reserve(only_b_);
  while (Waits(next)) (void)Reserve(only_b_, age);
  EXPECT_EQ(world_.OutcomeOf(next), "values -");
  EXPECT_GT(world_.now() - began, 1s);
}

TEST_F(ReservationTest, AFirmOneHasOthersRefusedForAsLongAsItIsRenewed) {
  const Values read = Reserved(ReserveFirmly());
  const std::vector<CallId> others = {world_.Put(kN1, b_, "put", 2s), Reserve(only_b_),
                                      SetBoth("both")};
  for (int i = 0; i < 8; ++i) {
    world_.Pass(500ms);
    (void)Reserved(ReserveFirmly(read.reservation));
  }
  for (const CallId other : others) {
    EXPECT_THAT(world_.OutcomeOf(other), HasSubstr("a large write"));
    EXPECT_TRUE(world_.RefusalOf(other).metadata.contains(kLargeWrite));
  }
  EXPECT_FALSE(Waits(ReadBoth()));
  ExpectWritten(Commit(both_, read));
}

TEST_F(ReservationTest, AFirmOneOfADeadNodeLapses) {
  (void)Reserved(ReserveFirmly());
  world_.Pass(1s);
  const CallId put = world_.Put(kN1, b_, "put", 10s);
  EXPECT_TRUE(Waits(put));
  ExpectWritten(put);
}

TEST_F(ReservationTest, ADraftPassesItAndItsWaiters) {
  const Values read = Reserved(ReserveFirmly());
  const CallId put = world_.Put(kN1, b_, "put");
  EXPECT_TRUE(Waits(put));
  const KeyWrite draft{b_, KeyWrite::Action::kDraft, partition::EncodeEdit({})};
  ExpectWritten(world_.Call(kN3, Command{.mutation = draft}));
  EXPECT_TRUE(Waits(put));
  ExpectWritten(Commit(both_, read));
}

TEST_F(ReservationTest, WritersOutliveAQueueOfDeadClients) {
  for (int round = 0; round < 6; ++round) {
    for (int i = 0; i < 50; ++i) (void)Reserve(only_b_);
    world_.Pass(5ms);
    ExpectWritten(round % 2 == 0 ? world_.Put(kN3, b_, "put", 1s) : SetBoth("both"));
  }
}

class ReservationAtSmallNodesTest : public ReservationTest {
 protected:
  ReservationAtSmallNodesTest() : ReservationTest({.limits = {.max_inflight_bytes = 16'000}}) {}
};

TEST_F(ReservationAtSmallNodesTest, ItsWaitersDoNotCrowdOutItsCommit) {
  const Values read = Reserved(Reserve(both_));
  for (int i = 0; i < 50; ++i) (void)Reserve(only_b_);
  ASSERT_THAT(world_.InTime(SetBoth("other")), HasSubstr("is overloaded"));
  ExpectWritten(Commit(both_, read));
}

// Otherwise each retry would break the reservation behind it, for as long as the queue lasts.
TEST_F(ReservationTest, AnOlderOnePassesAndTheLoserKeepsItsPlace) {
  const Age oldest = Reserved(Reserve({a_})).reservation;
  const Values loser = Reserved(Reserve(only_b_));
  const CallId youngest = Reserve(only_b_);
  ExpectWritten(Commit(both_, Reserved(Reserve(both_, oldest))));
  EXPECT_THAT(world_.InTime(Commit(only_b_, loser)), HasSubstr("mismatch"));
  EXPECT_TRUE(Waits(youngest));
  ExpectWritten(Commit(only_b_, Reserved(Reserve(only_b_, loser.reservation))));
  EXPECT_EQ(world_.InTime(youngest), "values ++");
}

TEST_F(ReservationTest, AQueueRefusesEarlyWhatItCannotServeInTime) {
  world_.SetDistance(10ms);
  std::vector<CallId> calls(200);
  for (CallId& call : calls) call = SetBoth("v");
  EXPECT_LT(world_.Await(calls.back()), 1s);
  EXPECT_THAT(world_.OutcomeOf(calls.back()), HasSubstr("can serve in time; not written"));
  for (int i = 0; i < 10; ++i) ExpectWritten(calls[i]);
}

}  // namespace
}  // namespace kvd::node
