// The filters of small partitions spare lookups of absent keys, and never hide a stored one.

#include "server/storage/rocks/key_filters.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "server/storage/rocks/rocks_store.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::storage {
namespace {

class KeyFiltersTest : public ::testing::Test {
 protected:
  static constexpr PartitionId kFirst{0};
  static constexpr int kTries = 1000;

  // The store has memory for one filter.
  KeyFiltersTest()
      : store_(OpenRocksStore(dir_ / "data",
                              {.block_cache_bytes = 16 * KeyFilter::kBytes, .on_fatal = {}})
                   .value()) {}

  void Write(StoreBatch::Change change) {
    StoreBatch batch;
    batch.changes().push_back(std::move(change));
    ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  }
  void Put(const std::string& key, PartitionId partition = kFirst, Generation generation = 1) {
    Write(StoreBatch::Put{partition, generation, key, {1, "v"}});
  }
  bool Has(const std::string& key, PartitionId partition = kFirst, Generation generation = 1) {
    return store_->Head(partition, generation, key).value().has_value();
  }

  uint64_t BlocksUsed() {
    const RocksFigures figures = store_->figures();
    return figures.block_cache_hits + figures.block_cache_misses;
  }

  // Looks up absent keys within the range of a file, and tells whether most were spared its blocks.
  bool IsFiltered(PartitionId partition = kFirst) {
    for (const char* key : {"a", "z"}) Put(key, partition);
    EXPECT_TRUE(store_->Flush().ok());
    const uint64_t before = BlocksUsed();
    for (int i = 0; i < kTries; ++i) EXPECT_FALSE(Has("absent" + std::to_string(i), partition));
    return BlocksUsed() - before < kTries / 2;
  }

  const TempDir dir_;
  const std::unique_ptr<StoreOnDisk> store_;
};

TEST_F(KeyFiltersTest, AFilterHasTheKeysFromBeforeAndAfterIt) {
  Put("before");
  ASSERT_TRUE(IsFiltered());
  Put("after");
  Put("received", kFirst, 2);
  EXPECT_TRUE(Has("before"));
  EXPECT_TRUE(Has("after"));
  EXPECT_TRUE(Has("received", kFirst, 2));
}

TEST_F(KeyFiltersTest, ADroppedPartitionLeavesItsMemoryToAnother) {
  ASSERT_TRUE(IsFiltered());
  EXPECT_FALSE(IsFiltered(PartitionId{1}));
  Write(StoreBatch::DropPartition{kFirst});
  EXPECT_TRUE(IsFiltered(PartitionId{1}));
}

TEST_F(KeyFiltersTest, APartitionThatOutgrowsItsFilterKeepsAllKeys) {
  ASSERT_TRUE(IsFiltered());
  constexpr size_t kKeys = KeyFilter::kMaxKeys * 5 / 4;
  for (size_t i = 0; i < kKeys; ++i) Put(std::to_string(i));
  EXPECT_FALSE(IsFiltered());
  for (size_t i = 0; i < kKeys; ++i) ASSERT_TRUE(Has(std::to_string(i))) << i;
}

TEST_F(KeyFiltersTest, AReadThatEndsAmongDeletedKeysGivesNoFilter) {
  for (int i = 0; i < 1000; ++i) Write(StoreBatch::Delete{kFirst, 1, std::to_string(i)});
  EXPECT_FALSE(IsFiltered());
  EXPECT_TRUE(Has("z"));
}

TEST_F(KeyFiltersTest, AReadThatFindsFewerKeysThanWereCountedGivesNoFilter) {
  AppliedRecord applied{.index = 1};
  applied.size_estimate.all = {.keys = 3};
  Write(StoreBatch::SetApplied{kFirst, applied});
  EXPECT_FALSE(IsFiltered());
  Put("third");
  EXPECT_TRUE(IsFiltered());
}

TEST_F(KeyFiltersTest, APartitionOfLargeValuesIsNotRead) {
  AppliedRecord applied{.index = 1};
  applied.size_estimate.all = {.keys = 2, .bytes = 8U << 20U};
  Write(StoreBatch::SetApplied{kFirst, applied});
  EXPECT_FALSE(IsFiltered());
}

TEST_F(KeyFiltersTest, AKeyThatIsWrittenWhileTheFilterIsBuiltIsInIt) {
  std::atomic<bool> is_done = false;
  std::thread misses([&] {
    while (!is_done) EXPECT_FALSE(Has("absent"));
  });
  for (int i = 0; i < 2000; ++i) {
    if (i % 20 == 0) Write(StoreBatch::DropGeneration{kFirst, 2});  // Drops the filter too.
    Put(std::to_string(i));
    EXPECT_TRUE(Has(std::to_string(i))) << i;
  }
  is_done = true;
  misses.join();
}

TEST(KeyFilterTest, AFullOneStillRulesOutMostAbsentKeys) {
  KeyFilter filter;
  for (int i = 0; !filter.is_full(); ++i) filter.Add(std::to_string(i));
  int mistaken = 0;
  for (int i = 1; i <= 10'000; ++i) mistaken += filter.MayHold(std::to_string(-i)) ? 1 : 0;
  EXPECT_LT(mistaken, 250);
}

}  // namespace
}  // namespace kvd::storage
