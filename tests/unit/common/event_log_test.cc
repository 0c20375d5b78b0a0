#include "common/event_log.h"

#include <gtest/gtest.h>

#include <optional>

namespace kvd {
namespace {

TEST(EventKeyTest, KeysSortByPositionAndLieInTheRangeOfTheirLog) {
  EXPECT_EQ(EventKey("{a}", 42), "{a}/00000000000000000042");
  EXPECT_LT(EventKey("{a}", 9), EventKey("{a}", 10));
  EXPECT_TRUE(EventRange("{a}").Contains(EventKey("{a}", kMaxEventPosition)));
  EXPECT_TRUE(EventRange("{a}", 2, 2).Contains(EventKey("{a}", 2)));
  EXPECT_FALSE(EventRange("{a}", 2, 2).Contains(EventKey("{a}", 3)));
  EXPECT_FALSE(EventRange("{a}").Contains("{a}"));
}

TEST(EventKeyTest, OnlyTwentyDigitsOfAPositionMakeAnEvent) {
  EXPECT_EQ(EventPositionOf("{a}/00000000000000000042", "{a}"), 42U);
  for (const char* key :
       {"{a}/0000000000000000042", "{a}/000000000000000000042", "{a}/00000000000000000000",
        "{a}/-0000000000000000042", "{a}/0000000000000000004x", "{a}:00000000000000000042",
        "{b}/00000000000000000042", "{a}/09223372036854775808"}) {
    EXPECT_EQ(EventPositionOf(key, "{a}"), std::nullopt) << key;
  }
}

}  // namespace
}  // namespace kvd
