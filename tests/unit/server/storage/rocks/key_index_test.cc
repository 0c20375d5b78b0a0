// The key index on disk has every stored key, whatever happens, and in the end no other.

#include "server/storage/rocks/key_index.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "common/random.h"
#include "server/storage/index_reader.h"
#include "server/storage/keys.h"
#include "server/storage/record.h"
#include "server/storage/rocks/database.h"
#include "server/storage/rocks/insert_hint.h"
#include "server/storage/rocks/rocks_store.h"
#include "server/storage/write_back.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::storage {
namespace {

using ::testing::IsEmpty;
using ::testing::IsSupersetOf;

class KeyIndexTest : public ::testing::Test {
 protected:
  using Entries = std::set<std::tuple<std::string, uint32_t, Generation>>;
  static constexpr PartitionId kFirst{0};

  void Open(std::optional<uint64_t> free_bytes = {}) {
    Close();
    disk_ = OpenRocksStore(path_, {.free_bytes = free_bytes, .purge_after = {}, .on_fatal = {}})
                .value();
    store_.emplace(*disk_, MemoryLimits{.dirty_bytes = 2000, .cache_bytes = 2000}, /*shards=*/2);
  }
  void Close() {
    store_.reset();
    disk_.reset();
  }

  // Loses what the cache has not handed on. RocksDB may have flushed at any batch, as it does here.
  void Crash() { Open(); }

  void Write(StoreBatch::Change change, PartitionId partition = kFirst, Generation generation = 1) {
    StoreBatch batch;
    batch.changes().push_back(std::move(change));
    batch.Add(StoreBatch::SetApplied{partition, {.index = ++index_, .generation = generation}});
    ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  }
  void Put(const std::string& key, const std::string& value = "v") {
    Write(StoreBatch::Put{kFirst, 1, key, {index_ + 1, value}});
  }

  // Stores keys and deletes one, as a release without the index does.
  void WriteAsEarlierRelease(int keys, const std::string& deleted) {
    Close();
    const auto db = Database::Open(SafeOptions(/*must_exist=*/false), path_, {}, {}).value();
    rocksdb::WriteBatch batch;
    for (int i = 0; i < keys; ++i) {
      ASSERT_TRUE(
          batch.Put(DataKey(kFirst, 1, std::to_string(i)), EncodeStoredValue({1, "v"})).ok());
    }
    ASSERT_TRUE(batch.Delete(DataKey(kFirst, 1, deleted)).ok());
    ASSERT_TRUE(batch.Put(AppliedKey(kFirst), EncodeApplied({.index = ++index_})).ok());
    ASSERT_TRUE(db->Write({}, batch).ok());
  }

  Generation GenerationOf(PartitionId partition) {
    return store_->Applied(partition, Store::Tier::kLatest)->value_or(AppliedRecord()).generation;
  }

  Entries Stored() {
    Entries stored;
    for (const PartitionId partition : partitions_) {
      const Generation generation = GenerationOf(partition);
      const auto keys = store_->Scan(partition, generation, "", SIZE_MAX).value();
      for (const StoredKey& one : keys) stored.emplace(one.key, partition.value, generation);
    }
    return stored;
  }

  std::unique_ptr<IndexReader> Reader() { return store_->OpenIndex(partitions_).value(); }

  Entries Indexed(const KeyRange& range = {}) {
    Entries entries;
    const auto add = [&](const IndexEntry& entry) {
      EXPECT_TRUE(entries.empty() || std::get<0>(*entries.rbegin()) <= entry.key);
      entries.emplace(entry.key, entry.partition.value, entry.generation);
      return true;
    };
    EXPECT_TRUE(Reader()->Visit(range, Direction::kForward, add).value());
    return entries;
  }

  struct Seen {
    std::vector<std::tuple<std::string, Version, Index>> keys;  // With their partition's index.
    bool is_whole = false;
  };
  static Seen See(const IndexReader& reader, const IndexWindow& window) {
    Seen seen;
    const auto add = [&](const IndexEntry& entry) {
      if (const auto value = reader.Get(entry, IndexReader::Cache::kFill).value()) {
        seen.keys.emplace_back(entry.key, value->version, reader.Applied(entry.partition)->index);
      }
      return true;
    };
    seen.is_whole = reader.Visit(window.range, window.direction, add).value();
    return seen;
  }

  static bool Becomes(const std::function<bool()>& holds) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!holds() && std::chrono::steady_clock::now() < until) std::this_thread::yield();
    return holds();
  }

  // Keys of up to three bytes, among them those that the index has to escape.
  static std::string DrawKey(Random& random) {
    std::string key(random.Between(1, 3), '\0');
    for (char& byte : key) byte = "\0\1\xff"[random.Below(3)];
    return key;
  }

  void ChangeAtRandom(Random& random) {
    const PartitionId partition = partitions_[random.Below(partitions_.size())];
    const Generation used = GenerationOf(partition);
    const StoredValue value{index_ + 1, std::string(random.Below(3), 'v')};
    const uint64_t dice = random.Below(100);
    if (dice < 60) {
      Write(StoreBatch::Put{partition, used, DrawKey(random), value}, partition, used);
    } else if (dice < 80) {
      Write(StoreBatch::Delete{partition, used, DrawKey(random)}, partition, used);
    } else if (dice < 88) {
      EXPECT_TRUE(store_->Get(partition, used, DrawKey(random)).ok());
    } else if (dice < 96) {
      Write(StoreBatch::Put{partition, used + 1, DrawKey(random), value}, partition, used);
    } else if (dice < 98) {
      Write(StoreBatch::DropGeneration{partition, used}, partition, used + 1);
    } else {
      StoreBatch batch;
      batch.Add(StoreBatch::DropPartition{partition});
      ASSERT_TRUE(store_->Write(std::move(batch)).ok());
    }
  }

  const TempDir dir_;
  const std::string path_ = dir_ / "data";
  const std::vector<PartitionId> partitions_ = {kFirst, PartitionId{1}, PartitionId{2}};
  std::unique_ptr<StoreOnDisk> disk_;
  std::optional<WriteBackStore> store_;
  Index index_ = 0;
};

TEST_F(KeyIndexTest, ItHasEveryKeyAfterAnyChangesAndCrashes) {
  Random random(45);
  Open();
  for (int round = 0; round < 60; ++round) {
    for (uint64_t left = random.Below(100); left > 0; --left) ChangeAtRandom(random);
    if (round % 3 == 0) Crash();
    ASSERT_THAT(Indexed(), IsSupersetOf(Stored())) << round;
    ASSERT_EQ(disk_->figures().unindexed_partitions, 0U);
  }
  for (const PartitionId partition : partitions_) {
    const Generation used = GenerationOf(partition);
    Write(StoreBatch::DropGeneration{partition, used + 1}, partition, used);
  }
  EXPECT_TRUE(Becomes([&] { return Indexed() == Stored(); }));
}

TEST_F(KeyIndexTest, AWindowShowsBufferedWritesAsOfItsOpening) {
  Random random(64);
  Open();
  int overlays = 0;
  int ended_early = 0;
  for (int round = 0; round < 500; ++round) {
    for (uint64_t left = random.Below(20); left > 0; --left) ChangeAtRandom(random);
    const auto direction = round % 2 == 0 ? Direction::kForward : Direction::kReverse;
    const IndexWindow window{{DrawKey(random)}, direction, random.Below(6)};
    const auto reader = store_->OpenIndexFor(partitions_, window).value();
    Seen expected = See(*Reader(), window);
    for (int later = 0; later < 5; ++later) ChangeAtRandom(random);
    const Seen seen = See(*reader, window);
    if (!seen.is_whole) expected.keys.resize(seen.keys.size());
    ASSERT_EQ(seen.keys, expected.keys) << round;
    overlays += reader->IsBoundToWindow() ? 1 : 0;
    ended_early += seen.is_whole ? 0 : 1;
  }
  EXPECT_GT(ended_early, 20);
  EXPECT_GT(overlays, ended_early + 100);
}

TEST_F(KeyIndexTest, ARowOfReadersWritesTheBufferBackInSteps) {
  Open();
  for (const PartitionId one : partitions_) Write(StoreBatch::Put{one, 1, "k", {1, "v"}}, one);
  for (const size_t written : {1U, 2U, 3U}) {
    const auto reader = store_->OpenIndexFor(partitions_, {.count = 3}).value();
    EXPECT_EQ(disk_->Partitions()->size(), written);
    EXPECT_EQ(See(*reader, {}).keys.size(), 3U);
  }
}

TEST_F(KeyIndexTest, LargeValuesAreWrittenBackOnceAndNotCopiedForEachReader) {
  Open();
  store_.emplace(*disk_, MemoryLimits{.dirty_bytes = 32U << 20U});
  std::vector<PartitionId> many;
  for (uint32_t number = 0; number < 8; ++number) {
    many.push_back(PartitionId{number});
    Write(StoreBatch::Put{many.back(), 1, "k", {1, std::string(1U << 20U, 'v')}}, many.back());
  }
  const auto reader = store_->OpenIndexFor(many, {.count = 100}).value();
  EXPECT_EQ(store_->cache_figures().dirty_bytes, 0U);
  EXPECT_EQ(See(*reader, {}).keys.size(), many.size());
}

TEST_F(KeyIndexTest, ARangeHasItsStartAndNotItsEnd) {
  Open();
  const std::string zero(1, '\0');
  for (const std::string& key : {"a" + zero, std::string("a"), "b" + zero, std::string("b")}) {
    Put(key);
  }
  EXPECT_EQ(Indexed({"a" + zero, "b" + zero}), (Entries{{"a" + zero, 0, 1}, {"b", 0, 1}}));
}

TEST_F(KeyIndexTest, TheDataOfAnEarlierReleaseIsIndexedOnceAndServedMeanwhile) {
  WriteAsEarlierRelease(1000, "none");
  Open(/*free_bytes=*/0);
  Put("new");
  EXPECT_FALSE(Reader()->Covers(kFirst)) << "not on a full disk";
  Open(/*free_bytes=*/0);
  EXPECT_EQ(disk_->figures().unindexed_partitions, 1U);
  disk_->SetFreeSpace(uint64_t{1} << 40U);
  ASSERT_TRUE(Becomes([&] { return Reader()->Covers(kFirst); }));
  EXPECT_EQ(Indexed(), Stored());
  EXPECT_EQ(Stored().size(), 1001U);
  Open(/*free_bytes=*/0);
  EXPECT_TRUE(Reader()->Covers(kFirst));
}

TEST_F(KeyIndexTest, WhatAnEarlierReleaseChangesAfterARollbackIsIndexedAnew) {
  Open();
  Put("deleted");
  ASSERT_TRUE(store_->Flush().ok());
  WriteAsEarlierRelease(10, "deleted");
  Open();
  EXPECT_TRUE(Becomes([&] { return Reader()->Covers(kFirst) && Indexed() == Stored(); }));
}

TEST_F(KeyIndexTest, APurgeThatIsDueOutlivesARestart) {
  Open(/*free_bytes=*/0);
  Put("a");
  Write(StoreBatch::DropGeneration{kFirst, 1}, kFirst, 2);
  EXPECT_EQ(Indexed().size(), 1U);
  Open();
  EXPECT_TRUE(Becomes([&] { return Indexed().empty(); }));
}

TEST_F(KeyIndexTest, APurgeDoesNotOvertakeTheSlowWriteOfItsDrop) {
  const auto db = Database::Open(SafeOptions(/*must_exist=*/false), path_, {}, {}).value();
  const auto stall = [](uint64_t) { std::this_thread::sleep_for(std::chrono::milliseconds(50)); };
  KeyIndex index(*db, {.on_deleted = stall});
  index.Start({});
  const auto has = [&](const std::string& key) { return db->Get({}, key).value().has_value(); };
  const auto write = [&](const StoreBatch::Change& change, rocksdb::WriteBatch& batch) {
    return index.Write(std::vector{&change}, batch);
  };
  rocksdb::WriteBatch put;
  ASSERT_TRUE(put.Put(DataKey(kFirst, 1, "a"), "").ok());
  ASSERT_TRUE(write(StoreBatch::Put{kFirst, 1, "a", {1, "v"}}, put).ok());
  ASSERT_TRUE(has(KeyIndexKey({"a", kFirst, 1})));

  rocksdb::WriteBatch drop;
  ASSERT_TRUE(drop.Delete(DataKey(kFirst, 1, "a")).ok());
  ASSERT_TRUE(write(StoreBatch::DropGeneration{kFirst, 1}, drop).ok());

  ASSERT_TRUE(Becomes([&] { return !has(PurgeKey(kFirst)); }));
  EXPECT_FALSE(has(KeyIndexKey({"a", kFirst, 1})));
}

TEST_F(KeyIndexTest, AReaderSeesOneMomentAndLeavesNoOldValueInTheCache) {
  Open();
  Put("a", "old");
  Put("b", "old");
  const auto reader = Reader();
  Put("a", "new");
  Write(StoreBatch::Delete{kFirst, 1, "b"});
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(reader->Applied(kFirst)->index, 2U);
    for (const char* key : {"a", "b"}) {
      EXPECT_EQ(reader->Get({key, kFirst, 1}, IndexReader::Cache::kFill)->value().value, "old");
    }
    EXPECT_EQ(store_->Get(kFirst, 1, "a")->value().value, "new");
    EXPECT_EQ(*store_->Get(kFirst, 1, "b"), std::nullopt);
    for (int n = 0; n < 200; ++n) Put(std::to_string(n));  // Displaces a and b.
  }
}

TEST_F(KeyIndexTest, AReaderGivesUpAmongManyDeletedKeys) {
  Open();
  for (int i = 0; i < 3000; ++i) Write(StoreBatch::Delete{kFirst, 1, fmt::format("a{}", i)});
  for (const Direction direction : {Direction::kForward, Direction::kReverse}) {
    EXPECT_FALSE(Reader()->Visit({}, direction, [](const IndexEntry&) { return true; }).value());
  }
  EXPECT_THAT(Indexed({.start = "b"}), IsEmpty());
}

TEST_F(KeyIndexTest, AReaderVisitsOneRangeAfterAnother) {
  Open();
  for (const char* key : {"a", "b", "d"}) Put(key);
  for (int i = 0; i < 3000; ++i) Write(StoreBatch::Delete{kFirst, 1, fmt::format("c{}", i)});
  const auto reader = Reader();
  const auto keys_of = [&](const KeyRange& range) {
    std::string keys;
    const auto add = [&](const IndexEntry& entry) {
      keys += entry.key;
      return true;
    };
    return reader->Visit(range, Direction::kForward, add).value() ? keys : "gave up";
  };
  EXPECT_EQ(keys_of({.start = "d"}), "d");
  EXPECT_EQ(keys_of({"a", "b"}), "a");
  EXPECT_EQ(keys_of({"a", "c"}), "ab") << "the deleted keys are behind the range";
  EXPECT_EQ(keys_of({}), "gave up");
  EXPECT_EQ(keys_of({.start = "d"}), "d");
}

TEST_F(KeyIndexTest, TheBoundsOfOneRangeDoNotLimitTheNextInAnyFile) {
  Open();
  Random random(45);
  const auto draw = [&] { return std::to_string(random.Below(20'000)); };
  std::set<std::string> keys;
  for (int file = 0; file < 15; ++file) {  // Twelve are merged meanwhile.
    for (int i = 0; i < 400; ++i) Put(*keys.insert(draw()).first);
    ASSERT_TRUE(store_->Flush().ok());
  }
  ASSERT_TRUE(Becomes([&] { return disk_->figures().compaction_read_bytes > 0; }));
  const auto reader = Reader();
  for (int i = 0; i < 1000; ++i) {
    const std::string start = i % 4 == 0 ? draw() : "5";
    const std::string end = start + draw();
    std::vector<std::string> found;
    const auto add = [&](const IndexEntry& entry) {
      found.emplace_back(entry.key);
      return true;
    };
    const Direction direction = i % 3 == 0 ? Direction::kReverse : Direction::kForward;
    ASSERT_TRUE(reader->Visit({start, end}, direction, add).value());
    if (direction == Direction::kReverse) std::ranges::reverse(found);
    ASSERT_EQ(found, std::vector(keys.lower_bound(start), keys.lower_bound(end))) << start;
  }
}

TEST_F(KeyIndexTest, NoRangeDeletionGetsAnInsertHint) {
  const InsertHint hint;
  constexpr PartitionId kLast{UINT32_MAX};
  EXPECT_TRUE(hint.InDomain(KeyIndexKey({"\xff", kLast, 1})));
  EXPECT_FALSE(hint.InDomain(AppliedKey(kLast)));
  EXPECT_FALSE(hint.InDomain(BeginOfGeneration(kLast, UINT64_MAX - 1)));
}

TEST_F(KeyIndexTest, OnlyTheDropOfAGenerationWithRecordsCostsAPurge) {
  const auto orders_purge = [&](Generation dropped) {
    Open(/*free_bytes=*/0);
    Write(StoreBatch::Put{kFirst, 2, "a", {1, "v"}}, kFirst, 2);
    Write(StoreBatch::DropGeneration{kFirst, dropped}, kFirst, 2);
    Close();
    const auto db = Database::Open(SafeOptions(/*must_exist=*/true), path_, {}, {}).value();
    return db->Get({}, PurgeKey(kFirst)).value().has_value();
  };
  EXPECT_FALSE(orders_purge(1));
  EXPECT_FALSE(orders_purge(3));
  EXPECT_TRUE(orders_purge(2));
}

TEST_F(KeyIndexTest, ADropTakesAKeyOfItsOwnBatchAndAKeyBehindManyDeletedOnes) {
  Open();
  StoreBatch batch;
  batch.Add(StoreBatch::Put{kFirst, 1, "z", {1, "v"}});
  batch.Add(StoreBatch::DropGeneration{kFirst, 1});
  ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  EXPECT_THAT(Stored(), IsEmpty());

  for (int i = 0; i < 100; ++i) Write(StoreBatch::Delete{kFirst, 1, std::to_string(i)});
  Put("z");
  Write(StoreBatch::DropGeneration{kFirst, 1});
  EXPECT_THAT(Stored(), IsEmpty());
}

}  // namespace
}  // namespace kvd::storage
