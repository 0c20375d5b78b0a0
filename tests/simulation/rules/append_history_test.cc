// The judge of transactions accepts what a serial store can show, and nothing else.

#include "tests/support/append_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;
using TransactionOutcome = AppendTransaction::Outcome;

AppendTransaction During(uint64_t number, int began, int ended,
                         std::map<std::string, NumberList> reads,
                         std::set<std::string> appends = {},
                         TransactionOutcome outcome = TransactionOutcome::kCommitted) {
  return {number, Duration(began), Duration(ended), outcome, std::move(reads), std::move(appends)};
}

TEST(AppendHistoryTest, ReadsDuringAWriteMayComeBeforeOrAfterIt) {
  EXPECT_EQ(JudgeAppends({During(1, 0, 9, {{"a", {}}, {"b", {}}}, {"a", "b"}),
                          During(2, 1, 2, {{"a", {}}, {"b", {}}}),
                          During(3, 3, 4, {{"a", {1}}, {"b", {1}}})}),
            "");
}

TEST(AppendHistoryTest, HalfATransactionIsACycle) {
  EXPECT_THAT(JudgeAppends({During(1, 0, 9, {{"a", {}}, {"b", {}}}, {"a", "b"}),
                            During(2, 1, 2, {{"a", {1}}, {"b", {}}})}),
              HasSubstr("cycle"));
}

TEST(AppendHistoryTest, WriteSkewIsACycle) {
  EXPECT_THAT(JudgeAppends({During(1, 0, 9, {{"a", {}}, {"b", {}}}, {"a"}),
                            During(2, 0, 9, {{"a", {}}, {"b", {}}}, {"b"})}),
              HasSubstr("cycle"));
}

TEST(AppendHistoryTest, AReadThatMissesAnEarlierWriteIsACycle) {
  EXPECT_THAT(JudgeAppends({During(1, 0, 1, {{"a", {}}}, {"a"}), During(2, 2, 3, {{"a", {}}})}),
              HasSubstr("cycle"));
}

TEST(AppendHistoryTest, LostRepeatedAndRefusedAppendsAreFound) {
  EXPECT_THAT(
      JudgeAppends({During(1, 0, 9, {{"a", {}}}, {"a"}), During(2, 0, 9, {{"a", {}}}, {"a"})}),
      HasSubstr("was both"));
  EXPECT_THAT(JudgeAppends({During(1, 0, 1, {{"a", {}}}, {"a"}), During(2, 2, 3, {{"a", {1, 1}}})}),
              HasSubstr("twice"));
  EXPECT_THAT(JudgeAppends({During(1, 0, 1, {{"a", {}}}, {"a"}, TransactionOutcome::kRefused),
                            During(2, 2, 3, {{"a", {1}}})}),
              HasSubstr("refused"));
}

TEST(AppendHistoryTest, AnUnknownOutcomeCountsOnceItIsSeen) {
  const auto unknown =
      During(1, 0, 1, {{"a", {}}, {"b", {}}}, {"a", "b"}, TransactionOutcome::kUnknown);
  EXPECT_EQ(JudgeAppends({unknown, During(2, 2, 3, {{"a", {}}}), During(3, 4, 5, {{"a", {1}}})}),
            "");
  EXPECT_THAT(JudgeAppends({unknown, During(2, 2, 3, {{"a", {1}}}), During(3, 4, 5, {{"b", {}}})}),
              HasSubstr("cycle"));
}

}  // namespace
}  // namespace kvd::testing
