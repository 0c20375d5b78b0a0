// What the store behind is told, and when. What readers see is the contract's: see
// store_contract_test.cc.

#include "server/storage/write_back.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/random.h"
#include "server/storage/index_reader.h"
#include "tests/support/storage/memory_store.h"
#include "tests/support/storage/values_in.h"

namespace kvd::storage {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

StoreBatch PutOf(PartitionId partition, const std::string& key, Index index, size_t bytes = 10) {
  StoreBatch batch;
  batch.Add(StoreBatch::Put{.partition = partition,
                            .generation = 1,
                            .key = key,
                            .value = {.version = index, .value = std::string(bytes, 'v')}});
  batch.Add(StoreBatch::PutSession{
      .partition = partition, .generation = 1, .session = {.client = 7, .state = "s"}});
  batch.Add(StoreBatch::SetApplied{.partition = partition, .record = {.index = index, .term = 1}});
  return batch;
}

class WatchedStore : public MemoryStore {
 public:
  [[nodiscard]] Status Write(StoreBatch batch) override {
    if (before_write) std::exchange(before_write, nullptr)();
    EXPECT_EQ(++writers, 1);
    Status status = MemoryStore::Write(std::move(batch));
    --writers;
    return status;
  }

  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const override {
    auto value = MemoryStore::Get(partition, generation, key);
    ++gets;
    if (after_get) std::exchange(after_get, nullptr)();
    return value;
  }

  std::function<void()> before_write;
  mutable std::function<void()> after_get;
  mutable std::atomic<int> gets = 0;
  std::atomic<int> writers = 0;
};

// The parameter is the number of shards.
class WriteBackTest : public ::testing::TestWithParam<uint32_t> {
 protected:
  // How far the store behind has a partition; 0: not at all.
  Index Behind(uint32_t partition) {
    const auto record = behind_.Applied(PartitionId{partition}, Store::Tier::kLatest);
    return record.ok() && *record ? (*record)->index : 0;
  }
  size_t KeysBehind(uint32_t partition) {
    return behind_.Scan(PartitionId{partition}, 1, "", 100)->size();
  }
  void Put(uint32_t partition, const std::string& key, Index index, size_t bytes = 10) {
    ASSERT_TRUE(store_.Write(PutOf(PartitionId{partition}, key, index, bytes)).ok());
  }

  // 0: absent.
  Version VersionOf(uint32_t partition, const std::string& key) {
    return store_.Get(PartitionId{partition}, 1, key)->value_or(StoredValue{}).version;
  }
  void FloodCache() {
    for (Index index = 1; index <= 300; ++index) Put(9, std::to_string(index), index, 100);
  }

  WatchedStore behind_;
  WriteBackStore store_{
      behind_, {.dirty_bytes = 4000, .cache_bytes = 4000, .hash_seed = 1}, GetParam()};
};
INSTANTIATE_TEST_SUITE_P(Shards, WriteBackTest, ::testing::Values(1U, 8U));

TEST_P(WriteBackTest, WhatIsWrittenWaitsInMemory) {
  Put(1, "a", 1);
  EXPECT_EQ(Behind(1), 0U);
  EXPECT_THAT(*behind_.Partitions(), IsEmpty());
  EXPECT_EQ((*store_.Get(PartitionId{1}, 1, "a"))->version, 1U);
}

TEST_P(WriteBackTest, WhatWaitsHidesWhatIsBehind) {
  ASSERT_TRUE(behind_.Write(PutOf(PartitionId{1}, "a", 1)).ok());
  EXPECT_EQ(store_.Peek(PartitionId{1}, 1, "a")->value->version, 1U);
  Put(1, "a", 2);
  EXPECT_EQ(store_.Peek(PartitionId{1}, 1, "a")->value->version, 2U);
  EXPECT_EQ((*store_.Head(PartitionId{1}, 1, "a"))->version, 2U);
  StoreBatch gone;
  gone.Add(StoreBatch::Delete{.partition = PartitionId{1}, .generation = 1, .key = "a"});
  ASSERT_TRUE(store_.Write(std::move(gone)).ok());
  EXPECT_EQ(store_.Peek(PartitionId{1}, 1, "a"), KnownValue{});
  EXPECT_EQ(*store_.Head(PartitionId{1}, 1, "a"), std::nullopt);
}

TEST_P(WriteBackTest, FlushHandsEverythingOnAndMakesItDurable) {
  Put(1, "a", 1);
  Put(2, "b", 5);
  ASSERT_TRUE(store_.Flush().ok());
  for (const auto& [partition, index] : {std::pair(1U, 1U), std::pair(2U, 5U)}) {
    const auto record = behind_.Applied(PartitionId{partition}, Store::Tier::kFlushed);
    ASSERT_TRUE(record.ok() && *record);
    EXPECT_EQ((*record)->index, index);
  }
  EXPECT_THAT(*behind_.ScanSessions(PartitionId{1}, 1, 0, 10), SizeIs(1));
}

TEST_P(WriteBackTest, RecordNeverGoesWithoutTheDataOfItsPartition) {
  for (Index index = 1; index <= 200; ++index) {
    for (const uint32_t partition : {1U, 2U, 3U}) {
      Put(partition, "key" + std::to_string(index), index);
      ASSERT_EQ(KeysBehind(partition), std::min<size_t>(100, Behind(partition)));
    }
  }
  EXPECT_GT(Behind(1), 100U) << "room was made";
}

TEST_P(WriteBackTest, RoomIsMadeByOnePartitionAfterTheOther) {
  for (const uint32_t partition : {1U, 2U, 3U, 4U}) Put(partition, "a", 1, 750);
  EXPECT_EQ(Behind(1), 0U);
  Put(5, "a", 1, 750);
  EXPECT_EQ(Behind(1), 1U);
  EXPECT_EQ(Behind(2), 0U);
  Put(1, "b", 2, 750);
  EXPECT_EQ(Behind(2), 1U);
  EXPECT_EQ(Behind(1), 1U) << "its turn comes last";
}

TEST_P(WriteBackTest, OnePartitionHoldsAQuarterAtMost) {
  Put(1, "a", 1, 1000);
  EXPECT_EQ(Behind(1), 1U);
}

TEST_P(WriteBackTest, APartitionIsReadAndWrittenWhileItIsHandedOn) {
  ASSERT_TRUE(behind_.Write(PutOf(PartitionId{2}, "large", 1, 5000)).ok());
  Put(1, "a", 1);
  behind_.before_write = [this] {
    EXPECT_EQ(VersionOf(2, "large"), 1U) << "must not push the other one out";
    EXPECT_EQ(VersionOf(1, "a"), 1U);
    EXPECT_EQ(store_.Applied(PartitionId{1}, Store::Tier::kLatest).value()->index, 1U);
    Put(1, "a", 2);
  };
  ASSERT_TRUE(store_.Flush().ok());
  EXPECT_EQ(Behind(1), 1U);
  ASSERT_TRUE(store_.Flush().ok());
  EXPECT_EQ(behind_.Get(PartitionId{1}, 1, "a").value()->version, 2U);
}

TEST_P(WriteBackTest, AValueIsReadFromBehindOnce) {
  ASSERT_TRUE(behind_.Write(PutOf(PartitionId{1}, "a", 7)).ok());
  for (int i = 0; i < 3; ++i) EXPECT_EQ(VersionOf(1, "a"), 7U);
  EXPECT_EQ(store_.cache_figures().misses, 1U);
  EXPECT_EQ(store_.cache_figures().hits, 2U);
}

TEST_P(WriteBackTest, AFullCacheTakesAValueOnlyIfItIsReadAgainAndAgain) {
  ASSERT_TRUE(behind_.Write(PutOf(PartitionId{1}, "k", 1)).ok());
  WriteBackStore store(behind_, {.dirty_bytes = 4000, .cache_bytes = 16'000}, GetParam());
  for (Index index = 1; index <= 300; ++index) {
    ASSERT_TRUE(store.Write(PutOf(PartitionId{9}, std::to_string(index), index)).ok());
  }
  for (int read = 0; read < 20; ++read) EXPECT_TRUE(store.Get(PartitionId{1}, 1, "k")->has_value());
  EXPECT_EQ(store.cache_figures().misses, 8U);
}

TEST_P(WriteBackTest, ASlowReadDoesNotCacheWhatWasOverwrittenMeanwhile) {
  behind_.SetSlow(true);  // So that a full cache admits the value.
  behind_.after_get = [this] {
    Put(1, "a", 1);
    ASSERT_TRUE(store_.Flush().ok());
    FloodCache();
  };
  EXPECT_EQ(VersionOf(1, "a"), 0U);
  EXPECT_EQ(VersionOf(1, "a"), 1U);
}

TEST_P(WriteBackTest, AValueThatIsReadOutlastsThoseThatAreOnlyWritten) {
  Put(1, "hot", 1);
  for (Index index = 2; index <= 500; ++index) {
    Put(1, std::to_string(index), index);
    ASSERT_EQ(VersionOf(1, "hot"), 1U);
  }
  EXPECT_EQ(store_.cache_figures().misses, 0U);
}

TEST_P(WriteBackTest, AnswersAsAMapWouldAndKeepsItsLimit) {
  Random random(1);
  std::map<uint32_t, std::map<std::string, std::optional<StoredValue>>> model;
  for (Index index = 1; index <= 20'000; ++index) {
    const PartitionId partition{static_cast<uint32_t>(random.Below(6))};
    const std::string key = std::to_string(random.Below(20));
    auto& value = model[partition.value][key];
    StoreBatch batch;
    if (const uint64_t draw = random.Below(200); draw == 0) {
      batch.Add(StoreBatch::DropGeneration{partition, 1});
      model.erase(partition.value);
    } else if (draw < 20) {
      batch.Add(StoreBatch::Delete{partition, 1, key});
      value.reset();
    } else if (draw < 100) {
      const size_t bytes = random.Below(3) * 20 + random.Below(2) * HeadTable::kMinValueBytes;
      value = {index, std::string(bytes, static_cast<char>(index)), draw % 2, draw / 90};
      batch.Add(StoreBatch::Put{partition, 1, key, *value});
      batch.Add(StoreBatch::SetApplied{partition, {.index = index, .term = 1}});
    } else {
      ASSERT_EQ(*store_.Head(partition, 1, key), HeadOf(value)) << index;
      ASSERT_EQ(*store_.Get(partition, 1, key), value) << index;
    }
    ASSERT_TRUE(store_.Write(std::move(batch)).ok());
    ASSERT_LE(store_.cache_figures().bytes, 4000U);
    ASSERT_LE(store_.cache_figures().dirty_bytes, 4000U);
  }
  EXPECT_GT(store_.cache_figures().misses, 1000U) << "values were evicted";
}

TEST_P(WriteBackTest, LargePartsThatNobodyHasReadLeaveTheCacheOnceTheyAreHandedOn) {
  WriteBackStore store(behind_, {.dirty_bytes = 1U << 20U, .cache_bytes = 1U << 20U}, GetParam());
  const PartitionId partition{1};
  StoreBatch batch = PutOf(partition, "key", 1);
  for (const auto& [key, bytes] : {std::pair("large", 20'000U), std::pair("small", 2000U)}) {
    batch.Add(StoreBatch::Put{partition, PartTableOf(1), key, {.value = std::string(bytes, 'v')}});
  }
  ASSERT_TRUE(store.Write(std::move(batch)).ok());
  ASSERT_TRUE(store.Flush().ok());
  EXPECT_EQ((*store.Get(partition, PartTableOf(1), "small"))->value.size(), 2000U);
  EXPECT_EQ(behind_.gets, 0);
  EXPECT_EQ((*store.Get(partition, PartTableOf(1), "large"))->value.size(), 20'000U);
  EXPECT_EQ(behind_.gets, 1);
}

TEST_P(WriteBackTest, TheHeadOfALargeValueOutlastsItInTheCache) {
  Put(1, "small", 1);
  Put(1, "large", 2, 1000);
  FloodCache();
  EXPECT_EQ(*store_.Head(PartitionId{1}, 1, "large"), (StoredHead{.version = 2, .bytes = 1000}));
  EXPECT_EQ(behind_.gets, 0);
  EXPECT_EQ(store_.PeekHead(PartitionId{1}, 1, "small"), std::nullopt);
  EXPECT_EQ(VersionOf(1, "large"), 2U);
  EXPECT_EQ(behind_.gets, 1);
}

TEST_P(WriteBackTest, AHeadThatDoesNotFitAnEntryIsReadFromBehind) {
  Put(1, "a", 1, 1000);
  FloodCache();
  const Index huge = Index{1} << 50U;
  Put(1, "a", huge, 1000);
  FloodCache();
  EXPECT_EQ(store_.Head(PartitionId{1}, 1, "a").value()->version, huge);
  EXPECT_EQ(behind_.gets, 1);
}

TEST_P(WriteBackTest, HeadsLeaveRoomForValues) {
  for (uint32_t index = 1; index <= 500; ++index)
    Put(index % 4, std::to_string(index), index, 1000);
  ASSERT_TRUE(store_.Flush().ok());
  EXPECT_LE(store_.cache_figures().bytes, 4000U);
  for (int read = 0; read < 20; ++read) EXPECT_EQ(VersionOf(1, "1"), 1U);
  EXPECT_GT(store_.cache_figures().hits, 0U);
}

TEST_P(WriteBackTest, APartitionThatIsNotCountedExactlyKeepsNoHeads) {
  Put(1, "a", 1, 1000);
  FloodCache();
  StoreBatch grown = PutOf(PartitionId{1}, "b", 2, 1000);
  std::get<StoreBatch::SetApplied>(grown.changes().back()).record.size_estimate.all.reset();
  ASSERT_TRUE(store_.Write(std::move(grown)).ok());
  FloodCache();
  EXPECT_EQ(store_.PeekHead(PartitionId{1}, 1, "a"), std::nullopt);
  EXPECT_EQ(store_.PeekHead(PartitionId{1}, 1, "b"), std::nullopt);
}

TEST_P(WriteBackTest, ASlowReadDoesNotCacheWhatWasDroppedMeanwhile) {
  ASSERT_TRUE(behind_.Write(PutOf(PartitionId{1}, "a", 1)).ok());
  behind_.after_get = [this] {
    StoreBatch drop;
    drop.Add(StoreBatch::DropPartition{PartitionId{1}});
    ASSERT_TRUE(store_.Write(std::move(drop)).ok());
  };
  EXPECT_EQ(VersionOf(1, "a"), 1U);
  EXPECT_EQ(VersionOf(1, "a"), 0U);
}

TEST_P(WriteBackTest, ThreadsThatWriteAndFlushSeeTheirOwnLatestValues) {
  static constexpr Index kKeys = 20;
  const auto work = [this](uint32_t partition) {
    for (Index index = 1; index <= 1000; ++index) {
      const std::string key = std::to_string(index % kKeys);
      const auto known = store_.Peek(PartitionId{partition}, 1, key);
      const Version found =
          known ? known->value.value_or(StoredValue{}).version : VersionOf(partition, key);
      ASSERT_EQ(found, index - std::min(index, kKeys));
      Put(partition, key, index, 100);
      if (index % 7 != 0) continue;
      ASSERT_TRUE(store_.Flush().ok());
      ASSERT_EQ(Behind(partition), index);
    }
  };
  const std::jthread other(work, 1);
  const std::jthread of_the_same_shard(work, 9);
  work(2);
}

TEST_P(WriteBackTest, PagesShowEachPartitionAtOneMomentWhileThreadsWrite) {
  static constexpr Index kWrites = 300;
  static constexpr Index kKeys = 3;
  std::vector<PartitionId> all;
  for (uint32_t number = 0; number < 8; ++number) all.push_back(PartitionId{number});
  std::vector<std::atomic<Index>> written(all.size());
  const auto write = [&](uint32_t partition) {
    for (Index index = 1; index <= kWrites; ++index) {
      const std::string key = std::to_string(index % kKeys);
      Put(partition, key, index, 200);
      written[partition] = index;
      ASSERT_EQ(VersionOf(partition, key), index);
    }
  };
  const auto read = [&] {
    for (int page = 0; page < 200; ++page) {
      const std::vector<Index> before(written.begin(), written.end());
      const auto reader = store_.OpenIndexFor(all, {.count = 100}).value();
      for (const PartitionId partition : all) {
        const Index index = reader->Applied(partition)->index;
        ASSERT_GE(index, before[partition.value]);
        const std::string key = std::to_string(index % kKeys);
        const auto value = reader->Get({key, partition, 1}, IndexReader::Cache::kFill).value();
        ASSERT_EQ(value ? value->version : 0, index);
      }
    }
  };
  std::vector<std::jthread> threads;
  for (int reader = 0; reader < 3; ++reader) threads.emplace_back(read);
  for (const PartitionId partition : all) threads.emplace_back(write, partition.value);
  threads.clear();
  EXPECT_LE(store_.cache_figures().dirty_bytes, 4000U);
  Put(0, "last", kWrites + 1);
  ASSERT_TRUE(store_.Flush().ok());
  EXPECT_EQ(store_.cache_figures().dirty_bytes, 0U);
  EXPECT_LE(store_.cache_figures().bytes, 4000U);
}

TEST_P(WriteBackTest, APageDoesNotShowALaterWriteToAQuietShard) {
  for (Index index = 1; index <= 50; ++index) Put(0, "a", index);
  Put(1, "a", 1);
  const auto reader = store_.OpenIndex(std::vector{PartitionId{1}, PartitionId{0}}).value();
  Put(1, "a", 2);
  EXPECT_EQ(reader->Applied(PartitionId{1})->index, 1U);
  EXPECT_EQ(reader->Applied(PartitionId{0})->index, 50U);
  const IndexEntry entry{"a", PartitionId{1}, 1};
  EXPECT_EQ(reader->Get(entry, IndexReader::Cache::kFill).value()->version, 1U);
  FloodCache();
  ASSERT_TRUE(store_.Flush().ok());
  FloodCache();
  behind_.SetSlow(true);  // So that a full cache admits the value.
  EXPECT_EQ(reader->Get(entry, IndexReader::Cache::kFill).value()->version, 1U);
  EXPECT_EQ(VersionOf(1, "a"), 2U);
}

TEST_P(WriteBackTest, OneShardMayFillTheWholeWriteBuffer) {
  for (const uint32_t partition : {1U, 9U, 17U, 25U}) Put(partition, "a", 1, 750);
  EXPECT_THAT(*behind_.Partitions(), IsEmpty());
  Put(2, "a", 1, 750);
  EXPECT_EQ(Behind(1), 1U) << "another shard gets room from it";
  EXPECT_EQ(Behind(2), 0U);
}

TEST_P(WriteBackTest, ABusyShardTakesTheCacheOfIdleOnes) {
  for (uint32_t index = 1; index <= 160; ++index) Put(index % 8, std::to_string(index), index, 100);
  ASSERT_TRUE(store_.Flush().ok());
  const auto read_twenty_keys = [this] {  // They need four fifths of the cache.
    for (Index index = 1; index <= 160; index += 8)
      ASSERT_EQ(VersionOf(1, std::to_string(index)), index);
  };
  for (int round = 0; round < 200; ++round) read_twenty_keys();
  const uint64_t misses = store_.cache_figures().misses;
  read_twenty_keys();
  EXPECT_EQ(store_.cache_figures().misses, misses);
  EXPECT_LE(store_.cache_figures().bytes, 4000U);
}

TEST_P(WriteBackTest, ABatchMaySpanShards) {
  for (const bool is_bulk : {false, true}) {
    const std::string key = is_bulk ? "bulk" : "buffered";
    StoreBatch batch;
    if (is_bulk) batch.MarkBulk();
    for (uint32_t version = 1; version <= 4; ++version) {
      batch.Add(StoreBatch::Put{PartitionId{version % 2}, 1, key, {version, "v"}});
    }
    ASSERT_TRUE(store_.Write(std::move(batch)).ok());
    EXPECT_EQ(VersionOf(0, key), 4U);
    EXPECT_EQ(VersionOf(1, key), 3U);
    EXPECT_EQ(KeysBehind(0) + KeysBehind(1), is_bulk ? 4U : 0U);
  }
}

TEST_P(WriteBackTest, DeletionsOfExpiredKeysDoNotPileUp) {
  WriteBackStore roomy(behind_, {.dirty_bytes = 1U << 20U}, GetParam());
  for (Index index = 1; index <= 100; ++index) {
    StoreBatch batch = PutOf(PartitionId{1}, "a", index);
    batch.Add(StoreBatch::SetDue{PartitionId{1}, 1, {.due = index, .key = "b"}, false});
    ASSERT_TRUE(roomy.Write(std::move(batch)).ok());
  }
  EXPECT_EQ(Behind(1), 64U);
}

TEST_P(WriteBackTest, WhatIsWrittenAgainTakesNoMoreRoom) {
  for (Index index = 1; index <= 1000; ++index) Put(1, "a", index);
  EXPECT_EQ(Behind(1), 0U);
}

TEST_P(WriteBackTest, ViewHoldsWhatWasWrittenBefore) {
  Put(1, "a", 1);
  const auto view = store_.OpenSnapshot(PartitionId{1});
  Put(1, "b", 2);
  ASSERT_TRUE(view.ok());
  EXPECT_EQ((*view)->applied().index, 1U);
  EXPECT_THAT(ValuesIn(**view), SizeIs(1));
}

TEST_P(WriteBackTest, PutsAreCountedWhereverTheyGo) {
  Put(1, "abc", 1, 10);
  EXPECT_EQ(store_.put_bytes(), 13U);
  Put(1, "abc", 2, 20);
  EXPECT_EQ(store_.put_bytes(), 36U) << "written again, though the disk may see it once";
  StoreBatch gone;
  gone.Add(StoreBatch::Delete{.partition = PartitionId{1}, .generation = 1, .key = "abc"});
  gone.Add(StoreBatch::DropPartition{.partition = PartitionId{2}});
  gone.Add(StoreBatch::Put{
      .partition = PartitionId{1}, .generation = 1, .key = "d", .value = {.value = "e"}});
  ASSERT_TRUE(store_.Write(std::move(gone)).ok());
  EXPECT_EQ(store_.put_bytes(), 38U);
}

}  // namespace
}  // namespace kvd::storage
