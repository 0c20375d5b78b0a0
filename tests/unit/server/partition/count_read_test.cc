#include "server/partition/reads/count_read.h"

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "common/reserved_keys.h"
#include "server/storage/recent_changes.h"
#include "server/storage/write_back.h"
#include "tests/support/storage/memory_store.h"

namespace kvd::partition {
namespace {

enum class CountedThrough : uint8_t { kCache, kIndex };

// The keys k1000 to k2999 are dealt out to four partitions, and were written at index 5. The
// partitions have applied index 6, their time is 100, and their bounds are at index 5 and time 90.
class LongCountTest : public ::testing::TestWithParam<CountedThrough> {
 protected:
  static constexpr uint32_t kCountedPartitions = 4;
  static constexpr uint32_t kCountedKeys = 2000;

  LongCountTest() {
    for (uint32_t p = 0; p < kCountedPartitions; ++p) {
      storage::RecentChanges& changes = changes_.emplace_back();
      changes.Open(5, 90);
      changes.Note(6, 100, {});
      sources_.push_back({.partition = PartitionId{p},
                          .applied = 6,
                          .heeds_locks = true,
                          .bound = ReadBound(5, &changes)});
      applied_.push_back({.index = 6, .time = 100});
      // The cache cannot be known to have all keys of a partition that is not counted exactly.
      if (GetParam() == CountedThrough::kIndex) applied_.back().size_estimate.all.reset();
    }
    for (uint32_t i = 0; i < kCountedKeys; ++i) {
      Add(i % kCountedPartitions, "k" + std::to_string(1000 + i), {5, "v"});
    }
  }

  void Add(uint32_t partition, const std::string& key, const storage::StoredValue& value) {
    applied_[partition].size_estimate.Add(key, value.value.size());
    Write(storage::StoreBatch::Put{PartitionId{partition}, 1, key, value});
    // The index of a MemoryStore also has an entry behind each key, whose absence this caches.
    cached_.Get(PartitionId{partition}, 1, key + '\0').IgnoreError();
  }

  void Remove(uint32_t partition, const std::string& key) {
    applied_[partition].size_estimate.Remove(key, 1);
    changes_[partition].Note(6, 100, {{6, key}});
    Write(storage::StoreBatch::Delete{PartitionId{partition}, 1, key});
  }

  void Write(const auto& change) {
    storage::StoreBatch batch;
    batch.Add(change);
    batch.Add(storage::StoreBatch::SetApplied{change.partition, applied_[change.partition.value]});
    ASSERT_TRUE(cached_.Write(batch).ok());
  }

  ScanRead Count() { return ReadPage(cached_, query_, sources_, pace_).value(); }

  // Shows what was counted, what was listed, and whether the page is atomic.
  std::string Counted() {
    const ScanPage page = Count().page;
    const std::string listed = "+" + std::to_string(page.entries.size());
    return std::to_string(page.count) + (page.entries.empty() ? "" : listed) +
           (page.is_atomic ? " atomic" : "");
  }

  storage::MemoryStore store_;
  storage::WriteBackStore cached_{
      store_, {.dirty_bytes = 1U << 24U, .cache_bytes = 1U << 24U}, /*shards=*/3};
  std::deque<storage::RecentChanges> changes_;
  std::vector<storage::AppliedRecord> applied_;
  std::vector<ScanSource> sources_;
  ScanQuery query_{.limit = 10'000, .max_bytes = 1U << 20U, .want = ScanWant::kCount};
  ScanPace pace_;
};

TEST_P(LongCountTest, ALongRangeIsCountedAndAShortOneIsListed) {
  EXPECT_EQ(Counted(), "2000 atomic");
  EXPECT_EQ(Count().page.partitions.size(), kCountedPartitions);
  query_.range = {"k1500", "k2500"};
  EXPECT_EQ(Counted(), "1000 atomic");
  query_.range = {"k1500", "k1510"};
  EXPECT_EQ(Counted(), "0+10 atomic");
}

TEST_P(LongCountTest, APageMayCountMoreKeysThanItCouldList) {
  query_.limit = 500;
  EXPECT_EQ(Counted(), "2000 atomic");
  EXPECT_EQ(Count().page.next, "");
}

TEST_P(LongCountTest, AKeyThatWasWrittenAfterItsBoundSpoilsOnlyTheCountOfItsRange) {
  Add(1, "a", {6, "v"});
  EXPECT_EQ(Counted(), "2001");
  query_.range.start = "k";
  EXPECT_EQ(Counted(), "2000 atomic");
}

TEST_P(LongCountTest, AKeyThatWasRemovedAfterItsBoundSpoilsOnlyTheCountOfItsRange) {
  Remove(0, "k1000");
  EXPECT_EQ(Counted(), "1999");
  query_.range.start = "k1001";
  EXPECT_EQ(Counted(), "1999 atomic");
}

TEST_P(LongCountTest, AnExpiredKeyIsNotCountedAndMustHaveExpiredAtItsBound) {
  Add(2, "expired long ago", {5, "v", 90});
  Add(2, "expires later", {5, "v", 300});
  Add(2, "expires soon", {5, "v", 101});
  EXPECT_EQ(Counted(), "2002 atomic");
  EXPECT_EQ(Count().earliest_expiries, (std::map<PartitionId, UnixMillis>{{PartitionId{2}, 101}}));
  Add(2, "expired just now", {5, "v", 91});
  EXPECT_EQ(Counted(), "2002");
}

TEST_P(LongCountTest, ACountIsAtomicOnlyWithBoundsThatItsStatesHaveReached) {
  sources_[3].bound = ReadBound(7, &changes_[3]);
  EXPECT_EQ(Counted(), "2000");
  for (ScanSource& source : sources_) source.bound.reset();
  EXPECT_EQ(Counted(), "2000");
}

TEST_P(LongCountTest, AReplicaThatIsBehindIsLeftOutOfThePage) {
  sources_[3].applied = 7;
  EXPECT_EQ(Count().page.partitions.size(), kCountedPartitions - 1);
}

TEST_P(LongCountTest, MessagesAreNotCounted) {
  Add(0, std::string(kMessagePrefix) + "m", {6, "v"});
  EXPECT_EQ(Counted(), "2000 atomic");
}

TEST_P(LongCountTest, KeysAreListedIfTheyMayBelongToSeveralDatabases) {
  for (int i = 0; i < 500; ++i) Add(0, KeyInDatabase(1, std::to_string(i)), {5, "v"});
  EXPECT_EQ(Counted(), "0+2500 atomic");
  query_.range = KeyRange::OfPrefix(DatabasePrefix(1));
  EXPECT_EQ(Counted(), "500 atomic");
}

TEST_P(LongCountTest, AKeyThatIsNotCachedIsCountedToo) {
  ASSERT_TRUE(cached_.Flush().ok());
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::Put{PartitionId{0}, 1, "uncached", {5, "v"}});
  ASSERT_TRUE(store_.Write(batch).ok());
  applied_[0].size_estimate.Add("uncached", 1);
  Add(0, "cached", {5, "v"});
  EXPECT_EQ(Counted(), "2002 atomic");
}

TEST_P(LongCountTest, KeysAreListedIfFewAreCachedOrAPartitionIsNotIndexed) {
  ASSERT_TRUE(cached_.Flush().ok());
  EXPECT_EQ(ReadPage(store_, query_, sources_, pace_)->page.entries.size(), kCountedKeys);
  store_.SetUnindexed({PartitionId{1}});
  EXPECT_EQ(Counted(), "0+2000 atomic");
}

TEST_P(LongCountTest, PagesThatEndEarlyCountEachKeyOnceInEitherDirection) {
  ASSERT_TRUE(cached_.Flush().ok());
  pace_.is_late = [] { return true; };
  for (const Direction direction : {Direction::kForward, Direction::kReverse}) {
    query_.direction = direction;
    uint64_t keys = 0;
    do {
      const ScanPage page = Count().page;
      keys += page.count + page.entries.size();
      query_.range.origin(direction) = page.next;
    } while (!query_.range.origin(direction).empty());
    EXPECT_EQ(keys, kCountedKeys);
  }
}

INSTANTIATE_TEST_SUITE_P(Ways, LongCountTest,
                         ::testing::Values(CountedThrough::kCache, CountedThrough::kIndex));

}  // namespace
}  // namespace kvd::partition
