// Requests by hand: times in milliseconds, requests of 100 bytes unless said otherwise.

#include "server/node/core/request_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/mutations.h"
#include "tests/unit/server/node/names.h"

namespace kvd::node {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::NotNull;
using ::testing::SizeIs;

// A call that `number` names, due at `ms`.
Request CallDue(uint64_t number, int ms, uint64_t bytes = 100) {
  Request request;
  request.origin = CallId{number};
  request.operation = Command{.mutation = partition::Put{.key = "k", .value = "v"}};
  request.bytes = bytes;
  request.deadline = At(ms);
  return request;
}

Request CallFor(PartitionId partition) {
  Request request = CallDue(1, 1000);
  request.partition = partition;
  return request;
}

MATCHER_P(IsCall, number, "") {
  const auto* call = std::get_if<CallId>(&arg.origin);
  return call != nullptr && call->value == static_cast<uint64_t>(number);
}

class RequestsTest : public ::testing::Test {
 protected:
  Ticket AddIn(Stage stage, Request request, NodeId owner = {}) {
    const Ticket ticket = requests_.Add(std::move(request));
    requests_.Move(ticket, stage, At(0));
    requests_.Find(ticket)->owner = owner;
    return ticket;
  }

  RequestTable requests_;
};

TEST_F(RequestsTest, NothingIsEmpty) {
  EXPECT_TRUE(requests_.IsIdle());
  EXPECT_EQ(requests_.bytes(), 0U);
  EXPECT_EQ(requests_.NextDeadline(), Instant::max());
  EXPECT_THAT(requests_.Expire(At(1000)), IsEmpty());
  EXPECT_TRUE(requests_.Waiting().empty());
}

TEST_F(RequestsTest, BytesAreCountedUntilTaken) {
  const Ticket a = requests_.Add(CallDue(1, 10, 100));
  const Ticket b = requests_.Add(CallDue(2, 10, 30));
  EXPECT_NE(a, b);
  EXPECT_EQ(requests_.bytes(), 130U);
  EXPECT_TRUE(requests_.Take(a));
  EXPECT_EQ(requests_.bytes(), 30U);
  EXPECT_FALSE(requests_.Take(a)) << "it is taken once";
  EXPECT_TRUE(requests_.Take(b));
  EXPECT_EQ(requests_.bytes(), 0U);
  EXPECT_TRUE(requests_.IsIdle());
}

TEST_F(RequestsTest, EarliestDeadlineIsNext) {
  requests_.Add(CallDue(1, 30));
  const Ticket early = requests_.Add(CallDue(2, 10));
  EXPECT_EQ(requests_.NextDeadline(), At(10));
  (void)requests_.Take(early);
  EXPECT_EQ(requests_.NextDeadline(), At(30));
}

TEST_F(RequestsTest, ExpiryIsInOrderOfDeadlineAndAtIt) {
  requests_.Add(CallDue(1, 30));
  requests_.Add(CallDue(2, 10));
  requests_.Add(CallDue(3, 20));
  EXPECT_THAT(requests_.Expire(At(9)), IsEmpty());
  EXPECT_THAT(requests_.Expire(At(20)), ElementsAre(IsCall(2), IsCall(3)));
  EXPECT_THAT(requests_.Expire(At(20)), IsEmpty()) << "each expires once";
  EXPECT_EQ(requests_.NextDeadline(), At(30));
}

TEST_F(RequestsTest, ManyThatExpireAtOnceAreNotCopiedAllAtOnce) {
  for (uint64_t call = 0; call < 100; ++call) (void)AddIn(Stage::kLog, CallDue(call, 10));
  EXPECT_LT(requests_.Expire(At(10)).size(), 10U);
  EXPECT_EQ(requests_.NextDeadline(), At(10));
}

TEST_F(RequestsTest, WhatTheDiskIsAtIsCountedUntilItIsDone) {
  for (const Stage stage : {Stage::kLog, Stage::kConfirming, Stage::kReading}) {
    const Ticket ticket = AddIn(stage, CallDue(1, 10));
    const auto expired = requests_.Expire(At(10));
    ASSERT_THAT(expired, SizeIs(1));
    EXPECT_FALSE(expired[0].answered) << "it is to be answered now";
    EXPECT_EQ(requests_.bytes(), 100U);
    EXPECT_FALSE(requests_.IsIdle());
    EXPECT_THAT(requests_.Expire(At(20)), IsEmpty());
    const auto taken = requests_.Take(ticket);
    ASSERT_TRUE(taken);
    EXPECT_TRUE(taken->answered) << "and not again";
    EXPECT_EQ(requests_.bytes(), 0U);
  }
}

TEST_F(RequestsTest, WhatWaitsOrIsElsewhereIsGoneWhenItExpires) {
  for (const Stage stage : {Stage::kWaiting, Stage::kForwarded}) {
    const Ticket ticket = AddIn(stage, CallDue(1, 10), kN2);
    EXPECT_THAT(requests_.Expire(At(10)), ElementsAre(IsCall(1)));
    EXPECT_TRUE(requests_.IsIdle());
    EXPECT_EQ(requests_.bytes(), 0U);
    EXPECT_EQ(requests_.Find(ticket), nullptr);
    EXPECT_TRUE(requests_.Waiting().empty());
  }
}

TEST_F(RequestsTest, BrokenLinkFindsExactlyWhatWentOverIt) {
  requests_.Add(CallDue(1, 10));
  const Ticket a = AddIn(Stage::kForwarded, CallDue(2, 10), kN2);
  AddIn(Stage::kForwarded, CallDue(3, 10), kN3);
  const Ticket b = AddIn(Stage::kForwarded, CallDue(4, 10), kN2);
  AddIn(Stage::kWaiting, CallDue(5, 10), kN2);
  EXPECT_THAT(requests_.ForwardedTo(kN2), ElementsAre(a, b));
  requests_.Move(a, Stage::kWaiting, At(0));
  EXPECT_THAT(requests_.ForwardedTo(kN2), ElementsAre(b));
}

TEST_F(RequestsTest, WhatWaitsIsFoundInOrderOfArrivalAndByPartition) {
  const Ticket a = requests_.Add(CallFor(kP7));
  const Ticket b = requests_.Add(CallFor(kP4));
  const Ticket c = requests_.Add(CallFor(kP7));
  EXPECT_FALSE(requests_.Waiting().empty());
  EXPECT_THAT(requests_.Waiting(), ElementsAre(a, b, c));
  EXPECT_THAT(requests_.WaitingFor(kP7), ElementsAre(a, c));
  EXPECT_THAT(requests_.WaitingFor(kP4), ElementsAre(b));
  EXPECT_THAT(requests_.WaitingFor(PartitionId{5}), IsEmpty());
  requests_.Move(a, Stage::kLog, At(0));
  (void)requests_.Take(c);
  EXPECT_THAT(requests_.Waiting(), ElementsAre(b));
  requests_.Move(a, Stage::kWaiting, At(0));
  EXPECT_THAT(requests_.Waiting(), ElementsAre(a, b));
}

TEST_F(RequestsTest, EveryStageIsTimedHoweverOftenItComes) {
  const Ticket ticket = requests_.Add(CallDue(1, 100));
  requests_.Move(ticket, Stage::kForwarded, At(5));
  requests_.Move(ticket, Stage::kWaiting, At(20));
  requests_.Move(ticket, Stage::kLog, At(27));
  const Request& request = *requests_.Find(ticket);
  EXPECT_EQ(request.TimeAt(Stage::kWaiting, At(50)), At(12) - At(0));
  EXPECT_EQ(request.TimeAt(Stage::kForwarded, At(50)), At(15) - At(0));
  EXPECT_EQ(request.TimeAt(Stage::kLog, At(50)), At(23) - At(0)) << "it is there";
  EXPECT_EQ(request.TimeAt(Stage::kReading, At(50)), Duration::zero());
}

TEST_F(RequestsTest, TicketsStartAboveWhatIsToldAndNeverRepeat) {
  constexpr uint64_t kLast = uint64_t{3} << 40U;
  RequestTable requests({}, kLast);
  const Ticket first = requests.Add(CallDue(1, 10));
  EXPECT_EQ(first.value, kLast + 1);
  (void)requests.Take(first);
  EXPECT_GT(requests.Add(CallDue(2, 10)), first);
}

TEST_F(RequestsTest, TicketsOfAShardAreItsOwn) {
  for (uint32_t index = 0; index < 3; ++index) {
    RequestTable requests({.index = index, .count = 3}, 100);
    for (uint32_t i = 0; i < 4; ++i) {
      EXPECT_EQ(ShardOfNumber(requests.Add(CallDue(i, 10)).value, 3), index);
    }
  }
}

// Who waited longer may be sent later: had it the older sequence, what was sent meanwhile would
// have called it done.
TEST_F(RequestsTest, OwnIdsCountInTheOrderOfTheirUse) {
  const Ticket waits = requests_.Add(CallDue(1, 10));
  const Ticket goes = requests_.Add(CallDue(2, 10));
  const uint64_t first = requests_.UseOwnId(goes);
  const uint64_t done_below = requests_.DoneBelow();
  EXPECT_GT(requests_.UseOwnId(waits), first);
  EXPECT_LE(done_below, first);
}

// What is below the oldest sequence in use is answered, and nobody will send it again.
TEST_F(RequestsTest, DoneIsWhatIsBelowTheOldestOwnId) {
  const Ticket other = requests_.Add(CallDue(1, 10));
  const Ticket own = requests_.Add(CallDue(2, 10));
  const Ticket younger = requests_.Add(CallDue(3, 10));
  const uint64_t first = requests_.UseOwnId(own);
  const uint64_t second = requests_.UseOwnId(younger);
  EXPECT_EQ(requests_.DoneBelow(), first);
  (void)requests_.Take(own);
  EXPECT_EQ(requests_.DoneBelow(), second);
  EXPECT_THAT(requests_.Find(other), NotNull());
  (void)requests_.Take(younger);
  EXPECT_GT(requests_.DoneBelow(), second);
}

TEST(SizeOfTest, GrowsWithKeysAndValuesOfEveryKind) {
  const uint64_t get = SizeOf(Get{.key = "k"});
  EXPECT_GT(get, 1U);
  EXPECT_EQ(SizeOf(Get{.key = std::string(101, 'k')}), get + 100);
  EXPECT_EQ(SizeOf(Command{.mutation = partition::Put{.key = "k", .value = std::string(100, 'v')}}),
            get + 100);
  partition::Batch batch;
  batch.items.emplace_back(partition::Put{.key = "k", .value = std::string(1000, 'v')});
  batch.items.emplace_back(partition::Delete{.key = "l"});
  EXPECT_GT(SizeOf(Command{.mutation = batch}), get + 1000);
}

}  // namespace
}  // namespace kvd::node
