#include "server/storage/rocks/merge_trigger.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "server/storage/rocks/rocks_store.h"
#include "tests/support/eventually.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::storage {
namespace {

class MergeTriggerTest : public ::testing::Test {
 protected:
  static constexpr int kFiles = 2 * MergeTrigger::kFewFiles;
  static constexpr size_t kWriteBufferBytes = 1U << 20U;

  MergeTriggerTest() {
    RocksStoreOptions options{.on_fatal = {}};
    options.sizing.write_buffer_bytes = kWriteBufferBytes;
    options.compression = Compression::kNone;
    store_ = OpenRocksStore(path_, options).value();
  }

  void AddFiles(size_t bytes_each = 1) {
    for (int i = 0; i < kFiles; ++i) {
      StoreBatch batch;
      batch.Add(StoreBatch::Put{
          PartitionId{0}, 1, std::to_string(i), {++index_, std::string(bytes_each, 'v')}});
      batch.Add(StoreBatch::SetApplied{PartitionId{0}, {.index = index_, .generation = 1}});
      ASSERT_TRUE(store_->Write(std::move(batch)).ok());
      ASSERT_TRUE(store_->Flush().ok());
    }
  }

  [[nodiscard]] int64_t files() const {
    return std::ranges::count_if(std::filesystem::directory_iterator(path_), [](const auto& file) {
      return file.path().extension() == ".sst";
    });
  }

  [[nodiscard]] bool AwaitMerged() const {
    return kvd::testing::Eventually([this] { return files() == 1; });
  }

  const TempDir dir_;
  const std::string path_ = dir_ / "data";
  uint64_t index_ = 0;
  std::unique_ptr<StoreOnDisk> store_;
};

TEST_F(MergeTriggerTest, SmallFilesAreMergedEarlyOnlyWhileManyPagesAreRead) {
  AddFiles();
  EXPECT_EQ(files(), kFiles);
  const auto stop = [](const IndexEntry& /*entry*/) { return false; };
  for (uint64_t i = 0; i < MergeTrigger::kManySeeks; ++i) {
    ASSERT_TRUE(store_->OpenIndex({}).value()->Visit({}, Direction::kForward, stop).ok());
  }
  ASSERT_TRUE(AwaitMerged());
  AddFiles();
  EXPECT_EQ(files(), 1 + kFiles);
}

TEST_F(MergeTriggerTest, SmallFilesAreMergedEarlyWhileManyGetsMissTheCache) {
  AddFiles();
  for (uint64_t i = 0; i < MergeTrigger::kGetsPerSeek * MergeTrigger::kManySeeks; ++i) {
    ASSERT_TRUE(store_->Get(PartitionId{0}, 1, "0").ok());
  }
  EXPECT_TRUE(AwaitMerged());
}

TEST_F(MergeTriggerTest, TheFilesOfABurstAreMergedWhenItIsOver) {
  AddFiles(kWriteBufferBytes / 2);
  EXPECT_EQ(files(), kFiles);
  ASSERT_TRUE(store_->Flush().ok());
  EXPECT_TRUE(AwaitMerged());
}

}  // namespace
}  // namespace kvd::storage
