#include "server/partition/patch.h"

#include <gtest/gtest.h>

#include <string>

#include "common/bytes.h"
#include "common/random.h"
#include "tests/unit/server/storage/record_bytes.h"

namespace kvd::partition {
namespace {

std::string SomePatch() {
  return ByteWriter().U32(6).U32(1).U32(2).String("X").U32(2).U32(0).String("YZ").Take();
}

TEST(PatchTest, RangesAreReplacedAndTheRestIsKept) {
  EXPECT_EQ(ApplyPatch(SomePatch(), "abcdef"), "aXdeYZf");
  EXPECT_EQ(SizesOfPatch(SomePatch()), (PatchSizes{6, 7}));
}

// Logs hold these bytes.
TEST(PatchTest, TheFormatStaysAsItIs) {
  EXPECT_EQ(storage::Hex(MakePatch("abcdef", "aXdef")), "0600000001000000020000000100000058");
}

TEST(PatchTest, AValueOfAnotherSizeDoesNotFit) {
  EXPECT_FALSE(ApplyPatch(SomePatch(), "abcde"));
  EXPECT_FALSE(ApplyPatch(SomePatch(), "abcdefg"));
}

TEST(PatchTest, ARangeThatIsCutShortOrBeyondTheValueIsMalformed) {
  std::string patch = SomePatch();
  EXPECT_FALSE(SizesOfPatch(""));
  EXPECT_FALSE(SizesOfPatch(patch.substr(0, patch.size() - 1)));
  EXPECT_FALSE(SizesOfPatch(patch + "x"));
  EXPECT_FALSE(SizesOfPatch(patch.replace(4, 8, 8, '\xff')));
}

TEST(PatchTest, AFewChangesOfALargeValueMakeASmallPatch) {
  Random random(1);
  std::string before;
  while (before.size() < 100'000) before += std::to_string(random.Next());
  for (int round = 0; round < 100; ++round) {
    std::string after = before;
    for (int change = 0; change < round % 4; ++change) {
      after.replace(random.Below(after.size()), random.Below(20), random.Below(20), 'x');
    }
    const std::string patch = MakePatch(before, after);
    EXPECT_TRUE(ApplyPatch(patch, before) == after) << round;
    EXPECT_LT(patch.size(), 300U) << round;
  }
}

}  // namespace
}  // namespace kvd::partition
