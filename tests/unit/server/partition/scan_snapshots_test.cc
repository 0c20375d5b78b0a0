#include "server/partition/reads/scan_snapshots.h"

#include <gtest/gtest.h>

#include <optional>
#include <span>
#include <string>

#include "common/hash.h"
#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"

namespace kvd::partition {
namespace {

// The keys a, b and c have the versions 1, 2 and 3. The time is 100. Pages have one key.
class ScanSnapshotsTest : public ::testing::Test {
 protected:
  ScanSnapshotsTest() {
    for (const char* key : {"a", "b", "c"}) Set(key, "old");
  }

  void Set(const std::string& key, const std::string& value, UnixMillis end = 0) {
    const Index index = ++source_.applied;
    storage::StoreBatch batch;
    batch.Add(storage::StoreBatch::Put{source_.partition, 1, key, {index, value, end}});
    batch.Add(storage::StoreBatch::SetApplied{
        source_.partition, {.index = index, .size_estimate = counted_, .time = 100}});
    ASSERT_TRUE(store_.Write(batch).ok());
  }

  ScanRead Read(std::optional<Index> index = {}, const std::string& from = "") {
    query_.range.start = from;
    query_.view = HeldSnapshot{index};
    return snapshots_.Read(query_, std::span(&source_, 1), {}, now_).value();
  }

  storage::SizeEstimate counted_;
  storage::MemoryStore store_;
  storage::MemoryLog log_;
  ScanSnapshots snapshots_{store_, log_};
  ScanSource source_{PartitionId{0}};
  ScanQuery query_{.limit = 1, .max_bytes = 100, .subject = BackupQuery()};
  Instant now_;
};

TEST_F(ScanSnapshotsTest, TheLastPageCanBeRepeatedEvenIfTheReplicaIsDeleted) {
  EXPECT_EQ(Read().page.index, 3U);
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::DropPartition{source_.partition});
  ASSERT_TRUE(store_.Write(batch).ok());
  for (int i = 0; i < 2; ++i) EXPECT_EQ(Read(3, "c").page.entries.at(0).value, "old");
  EXPECT_TRUE(Read().page.partitions.empty()) << "a deleted replica is no empty partition";
}

TEST_F(ScanSnapshotsTest, KnownValuesComeAsHashesAndExpiredKeysNotAtAll) {
  Set("b", "over", 100);
  Set("c", "new", 101);
  query_.limit = 9;
  query_.subject = BackupQuery{.known = 1};
  const ScanPage page = Read().page;
  ASSERT_EQ(page.entries.size(), 2U);
  EXPECT_EQ(page.entries[0],
            (ScanEntry{.key = "a", .version = 1, .value_bytes = 3, .value_hash = Hash64("old")}));
  EXPECT_EQ(page.entries[1], (ScanEntry{"c", "new", 5, 3, 101}));
  EXPECT_EQ(snapshots_.size(), 0U) << "a single page holds nothing";
}

TEST_F(ScanSnapshotsTest, APageStandsForABoundedSizeOfKnownValues) {
  Set("a", std::string(2000, 'v'));
  query_.limit = 9;
  query_.subject = BackupQuery{.known = source_.applied};
  EXPECT_EQ(Read().page.next, "b");
}

TEST_F(ScanSnapshotsTest, AnIdleSnapshotIsReleasedAndLostWithTheNextWrite) {
  (void)Read();
  EXPECT_EQ(snapshots_.NextWakeAt(), now_ + ScanSnapshots::kMaxIdle);
  snapshots_.Advance(now_ += ScanSnapshots::kMaxIdle);
  EXPECT_EQ(snapshots_.size(), 0U);
  EXPECT_EQ(Read(3, "b").page.next, "c");
  Set("c", "new");
  now_ += ScanSnapshots::kMaxIdle;
  EXPECT_EQ(Read(3, "c").obstacle, ScanRead::Obstacle::kSnapshotLost);
}

TEST_F(ScanSnapshotsTest, ReadingKeepsASnapshotButNotForEver) {
  (void)Read();
  Set("c", "new");
  for (; now_ < Instant() + ScanSnapshots::kMaxAge; now_ += ScanSnapshots::kMaxIdle / 2) {
    ASSERT_EQ(Read(3, "b").page.index, 3U);
  }
  EXPECT_EQ(Read(3, "b").obstacle, ScanRead::Obstacle::kSnapshotLost);
}

TEST_F(ScanSnapshotsTest, AFullDiskEndsOldSnapshotsEvenIfTheyAreRead) {
  (void)Read();
  Set("c", "new");
  snapshots_.Advance(now_ += ScanSnapshots::kMaxAgeOnFullDisk / 2, /*disk_full=*/true);
  EXPECT_EQ(Read(3, "b").page.index, 3U);
  snapshots_.Advance(now_ += ScanSnapshots::kMaxAgeOnFullDisk / 2, /*disk_full=*/true);
  EXPECT_EQ(Read(3, "c").obstacle, ScanRead::Obstacle::kSnapshotLost);
}

TEST_F(ScanSnapshotsTest, OnlyFinishedSnapshotsMakeRoomForOthers) {
  for (size_t i = 0; i < ScanSnapshots::kMaxHeld; ++i) {
    (void)Read();
    Set("c", "new");
  }
  EXPECT_EQ(Read().obstacle, ScanRead::Obstacle::kTooManySnapshots);
  for (const char* from : {"b", "c"}) (void)Read(9, from);
  EXPECT_EQ(Read().page.index, source_.applied);
  EXPECT_EQ(Read(3, "c").page.entries.at(0).value, "old");
  EXPECT_EQ(snapshots_.size(), ScanSnapshots::kMaxHeld);
}

TEST_F(ScanSnapshotsTest, AReaderThatFinishesDoesNotEndAnothersSnapshot) {
  for (int reader = 0; reader < 2; ++reader) (void)Read();
  Set("c", "new");
  (void)Read(3, "b");
  ASSERT_EQ(Read(3, "c").page.next, "");
  snapshots_.Advance(now_ += ScanSnapshots::kMaxIdleFinished);
  EXPECT_EQ(Read(3, "b").page.next, "c");
}

TEST_F(ScanSnapshotsTest, TheLastPageFailsIfThePartitionHasCountedMoreKeys) {
  for (const uint64_t keys : {4, 5}) {
    counted_.all = {.keys = keys};
    Set("d", "over", 100);
    const Index index = Read().page.index;
    (void)Read(index, "b");
    query_.limit = 9;
    query_.range.start = "c";
    EXPECT_EQ(snapshots_.Read(query_, std::span(&source_, 1), {}, now_).status().code(),
              keys == 4 ? StatusCode::kOk : StatusCode::kDataLoss);
    query_.limit = 1;
  }
}

}  // namespace
}  // namespace kvd::partition
