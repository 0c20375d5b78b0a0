#include "common/unicode/width.h"

#include <gtest/gtest.h>

namespace kvd {
namespace {

TEST(WidthTest, WideCharactersTakeTwoColumnsAndCombiningMarksNone) {
  EXPECT_EQ(DisplayWidth("Käse"), 4U);
  EXPECT_EQ(DisplayWidth("東京\U0001F600"), 6U);
  EXPECT_EQ(DisplayWidth("e\u0301"), 1U);
  EXPECT_EQ(DisplayWidth("\u0939\u093f"), 2U) << "a spacing mark has its own column";
}

TEST(WidthTest, AByteThatIsNotUtf8TakesOneColumn) {
  EXPECT_EQ(DisplayWidth("K\xE4se\xF0\x9F"), 6U);
}

TEST(WidthTest, ClippingNeverSplitsACharacter) {
  EXPECT_EQ(Clip("a東京", 4), "a東");
  EXPECT_EQ(Clip("a東京", 5), "a東京");
  EXPECT_EQ(Clip("e\u0301x", 1), "e\u0301");
  EXPECT_EQ(Clip("東", 1), "");
}

TEST(WidthTest, LinesAreFoldedByColumns) {
  EXPECT_EQ(Fold("東京 大阪", 9), "東京 大阪");
  EXPECT_EQ(Fold("東京 大阪", 8), "東京\n  大阪");
}

}  // namespace
}  // namespace kvd
