#include "client/engine/coalescing.h"

#include <gtest/gtest.h>

namespace kvd::client {
namespace {

TEST(CoalescingTest, NothingWaitsForANodeWithLittleToDo) {
  Coalescing coalescing;
  EXPECT_FALSE(coalescing.MayWait(1));
  coalescing.OnSent({.operations = Coalescing::kMinBacklog - 1, .highest_tag = 100});
  EXPECT_FALSE(coalescing.MayWait(1));
}

TEST(CoalescingTest, OperationsWaitUntilTheyAreAsManyAsTheBacklogOrFillAMessage) {
  Coalescing coalescing;
  coalescing.OnSent({.operations = 100, .highest_tag = 100});
  EXPECT_TRUE(coalescing.MayWait(99));
  EXPECT_FALSE(coalescing.MayWait(100));
  coalescing.OnSent({.operations = 200, .highest_tag = 300});
  EXPECT_TRUE(coalescing.MayWait(Coalescing::kMaxOperations - 1));
  EXPECT_FALSE(coalescing.MayWait(Coalescing::kMaxOperations));
}

TEST(CoalescingTest, OperationsThatWereOvertakenHoldNothingBack) {
  Coalescing coalescing;
  coalescing.OnSent({.operations = 100, .highest_tag = 100});
  coalescing.OnSent({.operations = 1, .highest_tag = 101});
  coalescing.OnAnswered(1);
  EXPECT_TRUE(coalescing.MayWait(1));
  coalescing.OnAnswered(101);
  EXPECT_FALSE(coalescing.MayWait(1));
}

TEST(CoalescingTest, ASlowOperationDoesNotMakeItsMessageABacklog) {
  Coalescing coalescing;
  coalescing.OnSent({.operations = 100, .highest_tag = 100});
  for (uint64_t tag = 1; tag < 100; ++tag) coalescing.OnAnswered(tag);
  EXPECT_FALSE(coalescing.MayWait(1));
}

TEST(CoalescingTest, NothingWaitsBehindAMessageThatItsBytesHaveFilled) {
  Coalescing coalescing;
  coalescing.OnSent({.operations = 100, .bytes = Coalescing::kMaxBytes, .highest_tag = 100});
  EXPECT_FALSE(coalescing.MayWait(1));
}

}  // namespace
}  // namespace kvd::client
