// A store on disk whose keys hold 100 KB each that cannot be compressed: what is deleted leaves the
// disk, and nothing is rewritten in vain.

#include "server/storage/rocks/reclaimer.h"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "common/random.h"
#include "server/storage/rocks/rocks_store.h"
#include "tests/support/storage/values_in.h"
#include "tests/unit/server/storage/ids.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::storage {
namespace {

class ReclaimTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kBytes = 100'000;

  void Put(PartitionId partition, int keys) {
    for (int i = 0; i < keys; ++i) {
      const std::string key = "key" + std::to_string(i);
      std::string value(kBytes, '\0');
      for (char& byte : value) byte = static_cast<char>(random_.Next());
      StoreBatch batch;
      records_[partition].size_estimate.Add(key, kBytes);
      batch.Add(StoreBatch::Put{partition, 1, key, {.version = 1, .value = std::move(value)}});
      batch.Add(StoreBatch::SetApplied{partition, records_[partition]});
      ASSERT_TRUE(store_->Write(std::move(batch)).ok());
    }
    ASSERT_TRUE(store_->Flush().ok());
  }

  void Delete(PartitionId partition, int from, int to) {
    StoreBatch batch;
    for (int i = from; i < to; ++i) {
      const std::string key = "key" + std::to_string(i);
      records_[partition].size_estimate.Remove(key, kBytes);
      batch.Add(StoreBatch::Delete{partition, 1, key});
    }
    batch.Add(StoreBatch::SetApplied{partition, records_[partition]});
    ASSERT_TRUE(store_->Write(std::move(batch)).ok());
    ASSERT_TRUE(store_->Flush().ok());
  }

  [[nodiscard]] uint64_t KeysOnDisk() const { return store_->disk_bytes() / kBytes; }

  // Returns when the disk holds no more than this, and a little beside.
  void AwaitKeysOnDisk(uint64_t keys) const {
    while (KeysOnDisk() > keys + 10) std::this_thread::yield();
  }

  TempDir dir_;
  Random random_{1};
  std::map<PartitionId, AppliedRecord> records_;
  std::unique_ptr<StoreOnDisk> store_ = OpenRocksStore(dir_ / "data", {.on_fatal = {}}).value();
};

TEST_F(ReclaimTest, WhatIsDeletedLeavesTheDiskByItself) {
  Put(kPartition, 200);
  EXPECT_GE(KeysOnDisk(), 200U);
  Delete(kPartition, 0, 150);
  AwaitKeysOnDisk(50);
  EXPECT_EQ(store_->Scan(kPartition, 1, "", 1000).value().size(), 50U);
}

// All deletions are in one small file, which overlaps far more data than there is room to merge.
TEST_F(ReclaimTest, ThePartsOfAKeyThatFilledTheDiskLeaveIt) {
  const Sizing sizing{.write_buffer_bytes = 2 * kBytes,
                      .merge_after = 2,
                      .stop_after = 24,
                      .level_bytes = 16 * kBytes,
                      .file_bytes = 4 * kBytes};
  store_ = OpenRocksStore(dir_ / "small", {.sizing = sizing, .on_fatal = {}}).value();
  std::string part(kBytes, '\0');
  for (char& byte : part) byte = static_cast<char>(random_.Next());
  StoreBatch puts;
  StoreBatch deletes;
  for (uint64_t i = 1; i <= 360; ++i) {
    const std::string key = std::to_string(1000 + i);
    puts.Add(StoreBatch::Put{kPartition, PartTableOf(1), key, {0, part}});
    if (i <= 280) deletes.Add(StoreBatch::Delete{kPartition, PartTableOf(1), key});
    if (i % 5 != 0) continue;
    puts.Add(StoreBatch::SetApplied{kPartition, {.parts = PartTotals{.trash = {i, i * kBytes}}}});
    ASSERT_TRUE(store_->Write(std::exchange(puts, {})).ok() && store_->Flush().ok());
  }
  while (store_->unmerged_bytes() > 30 * kBytes) std::this_thread::yield();
  EXPECT_GE(KeysOnDisk(), 360U);

  store_->SetFreeSpace(sizing.needed_bytes());
  deletes.Add(StoreBatch::SetApplied{kPartition, {.parts = PartTotals{.live = {80, 80 * kBytes}}}});
  ASSERT_TRUE(store_->Write(std::move(deletes)).ok() && store_->Flush().ok());
  AwaitKeysOnDisk(200);
}

TEST_F(ReclaimTest, ADroppedPartitionLeavesTheDiskByItself) {
  constexpr PartitionId kDropped{kPartition.value + 1};
  Put(kPartition, 50);
  Put(kDropped, 150);
  StoreBatch batch;
  batch.Add(StoreBatch::DropPartition{kDropped});
  ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  ASSERT_TRUE(store_->Flush().ok());
  AwaitKeysOnDisk(50);
  EXPECT_EQ(store_->Scan(kPartition, 1, "", 1000).value().size(), 50U);
}

TEST_F(ReclaimTest, WhatIsNotWorthItIsNotWrittenAgain) {
  Put(kPartition, 400);
  Delete(kPartition, 0, 90);  // Less than a quarter.
  Delete(kPartition, 90, 110);
  AwaitKeysOnDisk(290);
  EXPECT_LT(store_->figures().compaction_written_bytes, 300 * kBytes) << "it was written once";
}

// Merging takes room before it makes some, and without it the database would fail for good.
TEST_F(ReclaimTest, WithoutRoomItWaitsForSome) {
  Put(kPartition, 200);
  store_->SetFreeSpace(150 * kBytes);
  Delete(kPartition, 0, 150);
  for (int i = 0; i < 20; ++i) Delete(kPartition, 1000, 1001);  // Enough to be merged anyway.
  EXPECT_GE(KeysOnDisk(), 200U);
  EXPECT_TRUE(store_->Get(kPartition, 1, "key199").value().has_value());
  store_->SetFreeSpace(uint64_t{1} << 30U);
  ASSERT_TRUE(store_->Flush().ok());
  AwaitKeysOnDisk(50);
}

TEST_F(ReclaimTest, WhatASnapshotHeldLeavesTheDiskAfterIt) {
  Put(kPartition, 200);
  auto snapshot = store_->OpenSnapshot(kPartition).value();
  Delete(kPartition, 0, 150);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(ValuesIn(*snapshot).size(), 200U);
  ASSERT_EQ(store_->figures().compaction_written_bytes, 0U) << "it was written in vain";
  snapshot.reset();
  Delete(kPartition, 150, 151);
  AwaitKeysOnDisk(49);
}

TEST_F(ReclaimTest, AMassExpiryIsMergedOnceAtItsEnd) {
  // Always the same entry: many tombstones would make RocksDB merge by itself.
  const auto expire = [this] {
    StoreBatch batch;
    for (uint64_t i = 0; i < Reclaimer::kMassExpiry; ++i) {
      batch.Add(StoreBatch::SetDue{kPartition, 1, {.due = 1, .key = "k"}, false});
    }
    ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  };
  expire();
  Put(kPartition, 250);
  for (const int from : {0, 100}) {
    expire();
    Delete(kPartition, from, from + 100);
  }
  ASSERT_TRUE(store_->Flush().ok());
  AwaitKeysOnDisk(50);
  EXPECT_LT(store_->figures().compaction_written_bytes, 60 * kBytes);
}

// What looks like garbage and is none costs one rewriting, not one after each flush.
TEST_F(ReclaimTest, WhatCannotBeReclaimedIsTriedOnce) {
  Put(kPartition, 200);
  records_[kPartition].size_estimate = {};
  Delete(kPartition, 1000, 1001);
  while (store_->figures().compaction_written_bytes < 200 * kBytes) std::this_thread::yield();
  for (int i = 0; i < 8; ++i) Delete(kPartition, 1000, 1001);  // Too few to be merged anyway.
  EXPECT_LT(store_->figures().compaction_written_bytes, 300 * kBytes);
}

// Each flush makes a file, and there are soon more than writes would wait for.
TEST_F(ReclaimTest, DeletesGoOnWhereThereIsNoRoomToMerge) {
  Put(kPartition, 1);
  store_->SetFreeSpace(0);
  for (int i = 0; i < 60; ++i) Delete(kPartition, 0, 1);
  EXPECT_TRUE(store_->Scan(kPartition, 1, "", 1000).value().empty());
}

// RocksDB merges no files by itself here, however many there are. It may rewrite a file of the
// lowest level when the snapshots that are older than that file have ended.
class ReclaimBesideSnapshotsTest : public ReclaimTest {
 protected:
  ReclaimBesideSnapshotsTest() {
    const Sizing sizing{.merge_after = 1000, .slow_after = 1000, .stop_after = 1000};
    store_ = OpenRocksStore(dir_ / "calm", {.sizing = sizing, .on_fatal = {}}).value();
  }

  void TakeSnapshot() { snapshot_ = store_->OpenSnapshot(kPartition).value(); }

  // Replaces `snapshot_` again and again, so that there is always one from before the latest flush.
  // The pauses grow, which keeps the number of files small on a slow machine.
  void OverlapSnapshotsUntil(const std::function<bool()>& is_done) {
    for (int round = 1; !is_done(); ++round) {
      ASSERT_LT(round, 150) << "the snapshots hold the compaction up";
      TakeSnapshot();
      Delete(kPartition, 0, 0);
      std::this_thread::sleep_for(std::chrono::milliseconds(5 * round));
    }
  }

  // Lets the reclaimer search a few times. A test must also pass if it has had no time for that.
  void OfferSearches() {
    for (int i = 0; i < 10; ++i) {
      ASSERT_TRUE(store_->Flush().ok());
      std::this_thread::sleep_for(std::chrono::milliseconds(30));
    }
  }

  // Overwrites the values with empty ones, which makes garbage without any tombstone.
  void Empty(int from, int to) {
    StoreBatch batch;
    for (int i = from; i < to; ++i) {
      const std::string key = "key" + std::to_string(i);
      records_[kPartition].size_estimate.Remove(key, kBytes);
      records_[kPartition].size_estimate.Add(key, 0);
      batch.Add(StoreBatch::Put{kPartition, 1, key, {.version = 2, .value = ""}});
    }
    batch.Add(StoreBatch::SetApplied{kPartition, records_[kPartition]});
    ASSERT_TRUE(store_->Write(std::move(batch)).ok() && store_->Flush().ok());
  }

  [[nodiscard]] uint64_t KeysRewritten() const {
    return store_->figures().compaction_written_bytes / kBytes;
  }

  std::unique_ptr<PartitionSnapshot> snapshot_;
};

TEST_F(ReclaimBesideSnapshotsTest, ACompactionWaitsOnlyForTheSnapshotsFromBeforeTheDeletion) {
  Put(kPartition, 200);
  TakeSnapshot();
  Delete(kPartition, 0, 150);
  OfferSearches();
  EXPECT_EQ(KeysRewritten(), 0U);
  OverlapSnapshotsUntil([this] { return KeysOnDisk() <= 60; });
  EXPECT_EQ(ValuesIn(*snapshot_).size(), 50U);
}

TEST_F(ReclaimBesideSnapshotsTest, GarbageThatALaterSnapshotKeptInACompactionLeavesAfterIt) {
  Put(kPartition, 300);
  TakeSnapshot();
  Empty(0, 130);
  OfferSearches();
  auto later = store_->OpenSnapshot(kPartition).value();
  Empty(130, 260);
  snapshot_.reset();
  OfferSearches();
  EXPECT_GE(KeysOnDisk(), 170U);
  later.reset();
  for (int round = 0; round < 200 && KeysOnDisk() > 50; ++round) OfferSearches();
  EXPECT_LE(KeysOnDisk(), 50U);
}

TEST_F(ReclaimBesideSnapshotsTest, WhatCannotBeReclaimedIsStillTriedOnlyOnce) {
  Put(kPartition, 200);
  records_[kPartition].size_estimate = {};
  OverlapSnapshotsUntil([this] { return KeysRewritten() >= 200; });
  OverlapSnapshotsUntil([rounds = 0]() mutable { return ++rounds > 25; });
  EXPECT_LT(KeysRewritten(), 700U) << "RocksDB may rewrite it once before and once after";
}

// The keys are too small for their partition to be worth a compaction.
TEST_F(ReclaimBesideSnapshotsTest, TheKeyIndexIsCompactedToo) {
  StoreBatch puts;
  StoreBatch deletes;
  for (int i = 0; i < 100'000; ++i) {
    puts.Add(StoreBatch::Put{kPartition, 1, std::to_string(i), {.version = 1, .value = ""}});
    deletes.Add(StoreBatch::Delete{kPartition, 1, std::to_string(i)});
  }
  ASSERT_TRUE(store_->Write(std::move(puts)).ok() && store_->Flush().ok());
  const uint64_t bytes = store_->disk_bytes();
  TakeSnapshot();
  ASSERT_TRUE(store_->Write(std::move(deletes)).ok());
  OverlapSnapshotsUntil([&] { return store_->disk_bytes() < bytes / 2; });
}

}  // namespace
}  // namespace kvd::storage
