#include "common/key_placement.h"

#include <gtest/gtest.h>

#include <string_view>

#include "common/hash.h"

namespace kvd {
namespace {

constexpr KeyPlacement kWithTags{.partitions = 256, .tags = true};
constexpr KeyPlacement kWithoutTags{.partitions = 256, .tags = false};

TEST(KeyPlacementTest, TagIsBetweenTheFirstOpeningBraceAndTheNextClosingOne) {
  EXPECT_EQ(KeyTagOf("cart:{u42}:x"), "u42");
  EXPECT_EQ(KeyTagOf("{a}{b}"), "a");
  EXPECT_EQ(KeyTagOf("}{{a}}"), "{a");
  EXPECT_EQ(KeyTagOf(std::string_view("{\0}", 3)), std::string_view("\0", 1));
  for (const char* key : {"", "a", "{", "{a", "a}", "}a{", "{}", "{}{b}"}) {
    EXPECT_EQ(KeyTagOf(key), std::nullopt) << key;
  }
}

TEST(KeyPlacementTest, OnlyAClusterWithTagsHashesTheTagAlone) {
  EXPECT_EQ(kWithTags.PartitionOf("x{abc}y"), PartitionId{0x78});
  EXPECT_EQ(kWithTags.PartitionOf("abc"), PartitionId{0x78});
  EXPECT_EQ(kWithoutTags.PartitionOf("x{abc}y"), PartitionOf("x{abc}y", 256));
}

TEST(KeyPlacementTest, PrefixHasAPartitionIfItHoldsAWholeTag) {
  EXPECT_EQ(kWithTags.PartitionOfPrefix("x{abc}"), PartitionId{0x78});
  EXPECT_EQ(kWithTags.PartitionOfPrefix("x{abc"), std::nullopt);
  EXPECT_EQ(kWithoutTags.PartitionOfPrefix("x{abc}"), std::nullopt);
}

TEST(KeyPlacementTest, BaseOfATaggedKeyCountsOnlyWithItsHighestBit) {
  constexpr Index kMarked = 0x8000'0000'0000'0007;
  EXPECT_EQ(kWithTags.BaseFromIndex("{a}", 7), kMarked);
  EXPECT_EQ(kWithTags.IndexFromBase("{a}", kMarked), 7U);
  EXPECT_EQ(kWithTags.IndexFromBase("{a}", 7), 0U);
  EXPECT_EQ(kWithTags.IndexFromBase("a", kMarked), 7U);
}

TEST(KeyPlacementTest, BaseOfAKeyThatIsHashedWholeIsItsIndex) {
  EXPECT_EQ(kWithTags.BaseFromIndex("a", 7), 7U);
  EXPECT_EQ(kWithTags.IndexFromBase("a", 7), 7U);
  EXPECT_EQ(kWithoutTags.BaseFromIndex("{a}", 7), 7U);
  EXPECT_EQ(kWithoutTags.IndexFromBase("{a}", 7), 7U);
}

}  // namespace
}  // namespace kvd
