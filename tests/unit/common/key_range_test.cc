#include "common/key_range.h"

#include <gtest/gtest.h>

namespace kvd {
namespace {

TEST(KeyRangeTest, APrefixHoldsExactlyTheKeysThatBeginWithIt) {
  const std::string keys[] = {"",          "a", "a\x7f", "a\x80",   "a\xff",
                              "a\xff\xff", "b", "\xff",  "\xff\xff"};
  for (const std::string& prefix : keys) {
    for (const std::string& key : keys) {
      EXPECT_EQ(KeyRange::OfPrefix(prefix).Contains(key), key.starts_with(prefix));
    }
  }
}

TEST(KeyRangeTest, NoEndIsLaterThanEveryEnd) {
  const KeyRange open{"b", ""};
  const KeyRange closed{"a", "c"};
  EXPECT_EQ(open.Intersect(closed), (KeyRange{"b", "c"}));
  EXPECT_EQ(closed.Intersect(open), (KeyRange{"b", "c"}));
  EXPECT_TRUE(open.Covers({"b", "z"}));
  EXPECT_FALSE(closed.Covers(open));
  EXPECT_FALSE(closed.Overlaps({"c", ""}));
}

}  // namespace
}  // namespace kvd
