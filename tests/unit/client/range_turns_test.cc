#include "client/transactions/range_turns.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace kvd::client {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class RangeTurnsTest : public ::testing::Test {
 protected:
  const KeyRange a_{.prefix = "a"};
  const KeyRange b_{.prefix = "b"};
  RangeTurns turns_;
};

TEST_F(RangeTurnsTest, EachRunReservesEachStartOnce) {
  EXPECT_THAT(turns_.ToReserve({a_, {.start = "a", .end = "z"}, b_}), ElementsAre(a_, b_));
  turns_.OnReserved({a_});
  EXPECT_THAT(turns_.ToReserve({a_, b_}), ElementsAre(b_));
  turns_.BeginRun();
  EXPECT_THAT(turns_.ToReserve({a_}), ElementsAre(a_));
  turns_.OnRefused();
  EXPECT_THAT(turns_.ToReserve({a_}), IsEmpty());
}

TEST_F(RangeTurnsTest, ARunReservesAndAReadReleasesAtMostSixteenRanges) {
  KeyRanges many;
  for (int i = 0; i < 20; ++i) many.push_back({.prefix = std::to_string(i)});
  turns_.OnReserved(turns_.ToReserve(many));
  EXPECT_THAT(turns_.ToReserve({a_}), IsEmpty());
  turns_.BeginRun();
  turns_.OnReserved({a_});
  EXPECT_EQ(turns_.TakeHeld().size(), kMaxRanges);
  EXPECT_THAT(turns_.TakeHeld(), ElementsAre(a_));
  EXPECT_FALSE(turns_.holds_any());
}

TEST_F(RangeTurnsTest, WritersAreExcludedOnceARangeHasChangedDuringItsTurn) {
  turns_.OnReserved({a_});
  turns_.OnRangeFailed({a_, b_});
  EXPECT_FALSE(turns_.excludes_writers());
  turns_.OnRangeFailed({a_});
  EXPECT_TRUE(turns_.excludes_writers());
  EXPECT_FALSE(turns_.has_excluded_writers());
  turns_.BeginRun();
  turns_.OnReserved({a_});
  EXPECT_TRUE(turns_.has_excluded_writers());
}

TEST_F(RangeTurnsTest, ACommitEndsOnlyTheTurnsAtTheRangesThatItChecks) {
  turns_.OnReserved({a_, b_});
  turns_.OnChecked({a_});
  EXPECT_THAT(turns_.TakeHeld(), ElementsAre(b_));
}

}  // namespace
}  // namespace kvd::client
