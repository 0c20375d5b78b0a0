#include "server/storage/sizing.h"

#include <gtest/gtest.h>

namespace kvd::storage {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20U;
constexpr uint64_t kGiB = uint64_t{1} << 30U;

Sizing SizeOf(uint64_t disk_bytes, uint64_t write_buffer_bytes = 32 * kMiB) {
  return SizeFor(disk_bytes, write_buffer_bytes, kMiB);
}

TEST(SizingTest, ALargeDiskHasTheUsualFiles) {
  EXPECT_EQ(SizeOf(64 * kGiB).needed_bytes(), Sizing().needed_bytes());
  EXPECT_EQ(SizeOf(64 * kGiB).write_buffer_bytes, 32 * kMiB);
  EXPECT_EQ(SizeOf(64 * kGiB, kMiB).write_buffer_bytes, kMiB) << "as configured";
}

TEST(SizingTest, ASmallerDiskKeepsMostOfItsRoomForData) {
  for (const uint64_t gib : {1, 2, 5, 10, 20, 50, 64, 100, 1000}) {
    EXPECT_LE(SizeOf(gib * kGiB).needed_bytes(), gib * kGiB / 10) << gib;
    EXPECT_LE(SizeOf(gib * kGiB, kGiB).needed_bytes(), gib * kGiB / 7) << gib;
  }
  EXPECT_LE(SizeOf(300 * kMiB).needed_bytes(), 110 * kMiB);
}

// Else each value would be a file.
TEST(SizingTest, ABufferHoldsTwoValues) {
  EXPECT_EQ(SizeFor(kGiB, 32 * kMiB, 4 * kMiB).write_buffer_bytes, 8 * kMiB);
}

// Whose disk is nearly full takes of others only what makes that better.
TEST(SizingTest, APartitionIsTakenIfItReplacesAsMuchAndThereIsRoomToMergeIt) {
  const Sizing sizing = SizeOf(kGiB);
  const uint64_t needed = sizing.needed_bytes();
  const uint64_t middle = (needed + sizing.flush_bytes()) / 2;
  EXPECT_EQ(sizing.TakesUpTo(kMiB, needed, 0), kMiB);
  EXPECT_EQ(sizing.TakesUpTo(kMiB, middle, 0), kMiB / 2);
  EXPECT_EQ(sizing.TakesUpTo(kMiB, sizing.flush_bytes(), 0), 0U);
  EXPECT_EQ(sizing.TakesUpTo(kMiB, 0, 0), 0U);
  EXPECT_LT(sizing.TakesUpTo(kGiB, needed, 0), needed / 2) << "both are there for a while";
}

TEST(SizingTest, HoweverManySnapshotsArriveTheNextMergeStillFits) {
  for (const uint64_t disk : {128 * kMiB, kGiB, 100 * kGiB}) {
    const Sizing sizing = SizeOf(disk);
    uint64_t free = sizing.needed_bytes();
    uint64_t unmerged = sizing.level_bytes;
    while (const uint64_t taken = sizing.TakesUpTo(disk / 128, free, unmerged)) {
      free -= taken;
      unmerged += taken;
    }
    EXPECT_GT(unmerged, sizing.level_bytes) << disk;
    EXPECT_GE(free, sizing.flush_bytes() + unmerged) << disk;
  }
}

}  // namespace
}  // namespace kvd::storage
