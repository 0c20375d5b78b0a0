// A large bulk load is ingested, and the store then holds what ordinary writes would have left.

#include "server/storage/rocks/bulk_loader.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "common/random.h"
#include "server/storage/index_reader.h"
#include "server/storage/rocks/rocks_store.h"
#include "tests/unit/server/storage/ids.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::storage {
namespace {

class BulkLoaderTest : public ::testing::Test {
 protected:
  // A file takes about 250 values. It begins after 9, and is ingested if it has 8.
  BulkLoaderTest() { Open(); }

  void Open(Duration purge_after = std::chrono::hours(1)) {
    store_.reset();
    const Sizing sizing{.write_buffer_bytes = 4U << 20U, .file_bytes = 256 * value_bytes_};
    store_ = OpenRocksStore(path_, {.sizing = sizing,
                                    .compression = Compression::kNone,
                                    .purge_after = purge_after,
                                    .on_fatal = {}})
                 .value();
  }
  void Crash() {
    CopyAsCrashed(path_, path_ + "c");
    path_ += "c";
    Open();
  }

  static std::string Name(size_t key) { return fmt::format("{:05}", key); }

  StoreBatch Puts(size_t from, size_t to, Generation table, PartitionId partition = kPartition) {
    StoreBatch batch;
    for (size_t key = from; key < to; ++key) {
      batch.Add(
          StoreBatch::Put{partition, table, Name(key), {version_, std::string(value_bytes_, 'v')}});
    }
    return batch;
  }
  void Load(size_t from, size_t to, Generation table = 2, PartitionId partition = kPartition) {
    StoreBatch batch = Puts(from, to, table, partition);
    batch.MarkBulk();
    ASSERT_EQ(store_->Write(std::move(batch)), OkStatus());
  }
  void Write(StoreBatch::Change change) {
    StoreBatch batch;
    batch.changes().push_back(std::move(change));
    ASSERT_EQ(store_->Write(std::move(batch)), OkStatus());
  }
  void BeginAgain() {
    ++version_;
    Write(StoreBatch::DropGeneration{kPartition, 2});
  }
  void Switch(size_t keys, PartitionId partition = kPartition) {
    AppliedRecord record{.index = version_, .generation = 2};
    for (size_t key = 0; key < keys; ++key) record.size_estimate.Add(Name(key), value_bytes_);
    Write(StoreBatch::SetApplied{partition, record});
  }
  void Flush() { ASSERT_EQ(store_->Flush(), OkStatus()); }

  void ExpectKeys(size_t count, Generation table = 2, PartitionId partition = kPartition) {
    const auto keys = store_->Scan(partition, table, "", SIZE_MAX).value();
    ASSERT_EQ(keys.size(), count);
    for (const StoredKey& key : keys) {
      ASSERT_EQ(key.value.version, version_) << key.key;
      ASSERT_EQ(store_->Get(partition, table, key.key).value(), key.value);
    }
  }
  size_t Indexed(const KeyRange& range = {}) {
    size_t entries = 0;
    const auto count = [&](const IndexEntry& /*entry*/) { return ++entries > 0; };
    EXPECT_TRUE(store_->OpenIndex({}).value()->Visit(range, Direction::kForward, count).ok());
    return entries;
  }
  size_t Files(std::string_view part) {
    const auto has_part = [&](const auto& name) { return name.find(part) != std::string::npos; };
    return static_cast<size_t>(std::ranges::count_if(NamesIn(path_), has_part));
  }
  uint64_t ValuesOnDisk() { return store_->disk_bytes() / value_bytes_; }

  static bool Becomes(const std::function<bool()>& holds) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    while (std::chrono::steady_clock::now() < until) {
      if (holds()) return true;
      std::this_thread::yield();
    }
    return false;
  }

  TempDir dir_;
  std::string path_ = dir_ / "data";
  size_t value_bytes_ = 2000;
  Version version_ = 1;
  std::unique_ptr<StoreOnDisk> store_;
};

TEST_F(BulkLoaderTest, ValuesAndPartsSkipTheFlushAndSurviveACrash) {
  Load(0, 600);
  Load(0, 400, PartTableOf(2));
  Switch(600);
  EXPECT_EQ(store_->figures().flushed_bytes, 0U);
  Flush();
  EXPECT_LT(store_->figures().flushed_bytes, 50 * value_bytes_);
  EXPECT_EQ(Files("incoming"), 0U);
  const uint64_t disk_bytes = store_->disk_bytes();
  Crash();
  EXPECT_EQ(store_->disk_bytes(), disk_bytes);
  ExpectKeys(600);
  ExpectKeys(400, PartTableOf(2));
  EXPECT_EQ(Indexed(), 600U);
}

TEST_F(BulkLoaderTest, SmallLoadsLeaveNoFilesAndFewAreOpenAtOnce) {
  for (uint32_t partition = 0; partition < 20; ++partition) Load(0, 12, 2, PartitionId{partition});
  EXPECT_EQ(Files("incoming"), BulkLoader::kMaxOpenFiles);
  for (uint32_t partition = 0; partition < 20; ++partition) {
    Switch(12, PartitionId{partition});
    ExpectKeys(12, 2, PartitionId{partition});
  }
  EXPECT_EQ(Files("incoming") + Files(".sst"), 0U);
}

TEST_F(BulkLoaderTest, ManySmallLoadsDoNotRewriteWhatTheStoreHolds) {
  constexpr uint32_t kLoads = 30;
  ASSERT_EQ(store_->Write(Puts(0, 1500, 2, PartitionId{kLoads})), OkStatus());
  Switch(1500, PartitionId{kLoads});
  Flush();
  for (uint32_t partition = 0; partition < kLoads; ++partition) {
    Load(0, 5, 2, PartitionId{partition});
    Switch(5, PartitionId{partition});
    Flush();
  }
  ASSERT_TRUE(Becomes([this] { return store_->figures().compaction_written_bytes > 0; }));
  EXPECT_LT(store_->figures().compaction_written_bytes, 500 * value_bytes_);
  Crash();
  for (uint32_t partition = 0; partition < kLoads; ++partition) {
    ExpectKeys(5, 2, PartitionId{partition});
  }
}

TEST_F(BulkLoaderTest, TheLastOfManySmallAndLargeLoadsOfAPartitionWins) {
  for (size_t round = 0; round < 40; ++round) {
    const size_t keys = round % 7 == 3 ? 40 : 1 + round % 5;
    BeginAgain();
    Load(0, keys);
    Switch(keys);
    Flush();
    if (round % 9 == 0) Open();
    ExpectKeys(keys);
  }
}

TEST_F(BulkLoaderTest, NoFileIsBegunOnAFullDisk) {
  store_->SetFreeSpace(0);
  Load(0, 100);
  ExpectKeys(100);
}

TEST_F(BulkLoaderTest, ALoadGoesOnIfItsFileCannotBeCreated) {
  std::filesystem::create_directory(path_ + "/incoming-1");
  Load(0, 100);
  Switch(100);
  ExpectKeys(100);
}

TEST_F(BulkLoaderTest, TheLaterOfTwoPutsWins) {
  Load(0, 100);
  ++version_;
  Load(0, 200);
  Switch(200);
  ExpectKeys(200);
}

TEST_F(BulkLoaderTest, ThePurgeKeepsTheEntriesOfValuesThatAreNotIngestedYet) {
  Open(/*purge_after=*/std::chrono::milliseconds(100));
  Load(900, 901);
  BeginAgain();
  Load(0, 100);
  EXPECT_TRUE(Becomes([&] { return Indexed({Name(900)}) == 0; }));
  Switch(100);
  ExpectKeys(100);
  EXPECT_EQ(Indexed(), 100U);
}

TEST_F(BulkLoaderTest, NothingRemainsOfAbortedLoads) {
  Random random(1);
  for (int round = 0; round < 12; ++round) {
    Load(0, random.Next() % 700);
    if (round % 2 == 0) Flush();
    if (round % 3 == 0) Crash();
    BeginAgain();
    EXPECT_EQ(Files("incoming"), 0U);
    if (round % 4 < 2) Flush();
    const size_t keys = random.Next() % 700;
    Load(0, keys);
    Switch(keys);
    ExpectKeys(keys);
    EXPECT_EQ(store_->VerifyFiles(kPartition, 1, [] { return false; }), OkStatus());
    Write(StoreBatch::DropPartition{kPartition});
  }
}

TEST_F(BulkLoaderTest, TheScrubberFindsDamageInAnIngestedFile) {
  Load(0, 100);
  Switch(100);
  for (const std::string& name : NamesIn(path_)) {
    if (name.ends_with(".sst")) std::fstream(path_ + "/" + name).seekp(5000) << "damage";
  }
  EXPECT_EQ(store_->VerifyFiles(kPartition, 1, [] { return false; }).code(), StatusCode::kDataLoss);
}

TEST_F(BulkLoaderTest, ALoadGoesOnBesideADamagedBlock) {
  Load(0, 5, 1);
  Load(0, 5, 3);
  Flush();
  for (const std::string& name : NamesIn(path_)) {
    if (name.ends_with(".sst")) std::fstream(path_ + "/" + name) << std::string(18'000, 'x');
  }
  Load(0, 100);
  Switch(100);
  EXPECT_EQ(store_->damage().code(), StatusCode::kDataLoss);
  EXPECT_TRUE(store_->Get(kPartition, 2, Name(99)).value().has_value());
}

TEST_F(BulkLoaderTest, ABusyStoreFreesTheSpaceOfIngestedValues) {
  value_bytes_ = 100'000;
  Open();
  Load(0, 300);
  Switch(12);
  for (size_t key = 12; key < 300; ++key) Write(StoreBatch::Delete{kPartition, 2, Name(key)});
  EXPECT_GT(ValuesOnDisk(), 280U);
  EXPECT_TRUE(Becomes([&] {
    EXPECT_EQ(store_->Write(Puts(0, 12, 2)), OkStatus());
    Flush();
    return ValuesOnDisk() < 200;
  }));
  ExpectKeys(12);
}

}  // namespace
}  // namespace kvd::storage
