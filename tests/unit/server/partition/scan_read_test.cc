#include "server/partition/reads/scan_read.h"

#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

#include "common/random.h"
#include "server/storage/recent_changes.h"
#include "server/storage/write_back.h"
#include "tests/support/storage/memory_store.h"

namespace kvd::partition {
namespace {

using namespace std::string_literals;

// Keys are letters. Partition 0 has a, b, e, f, and partition 1 has c, d, g. Their time is 100.
class ScanReadTest : public ::testing::Test {
 protected:
  ScanReadTest() {
    Fill(0, "abef");
    Fill(1, "cdg");
  }

  void Fill(uint32_t number, const std::string& keys, UnixMillis end = 0) {
    storage::StoreBatch batch;
    for (const char key : keys) {
      batch.Add(storage::StoreBatch::Put{PartitionId{number}, 1, {key}, {5, "123456789", end}});
    }
    storage::AppliedRecord applied{.index = 5, .time = 100};
    applied.size_estimate = storage::SizeEstimate::Of({keys.size(), 10 * keys.size()});
    batch.Add(storage::StoreBatch::SetApplied{PartitionId{number}, applied});
    ASSERT_TRUE(store_.Write(batch).ok());
  }

  ScanRead Read() { return ReadPage(store_, query_, sources_, pace_).value(); }

  // "ab|c": a and b, and it goes on at c.
  std::string Page() {
    const ScanPage page = Read().page;
    std::string shown;
    for (const ScanEntry& entry : page.entries) shown += entry.key;
    return shown + "|" + page.next;
  }

  storage::MemoryStore store_;
  ScanQuery query_{.limit = 7, .max_bytes = 70};
  std::vector<ScanSource> sources_{{PartitionId{0}, 5}, {PartitionId{1}, 5}};
  ScanPace pace_;
};

TEST_F(ScanReadTest, APageHasTheSmallestKeysThatFitAndOneAtLeast) {
  EXPECT_EQ(Page(), "abcdefg|");
  query_.limit = 3;
  EXPECT_EQ(Page(), "abc|d");
  query_.max_bytes = 29;
  EXPECT_EQ(Page(), "ab|c");
  query_.max_bytes = 1;
  EXPECT_EQ(Page(), "a|b");
}

TEST_F(ScanReadTest, APageIsAtomicIfNothingBeforeItsCursorHasChangedSinceTheBounds) {
  storage::RecentChanges changes;
  changes.Open(4, 90);
  changes.Note(5, 100, {});
  EXPECT_FALSE(Read().page.is_atomic) << "there are no bounds";
  const auto is_atomic = [&](Index bound_of_second, uint32_t limit) {
    sources_[0].bound = ReadBound(5, &changes);
    sources_[1].bound = ReadBound(bound_of_second, &changes);
    query_.limit = limit;
    return Read().page.is_atomic;
  };
  for (const bool is_indexed : {true, false}) {
    if (!is_indexed) store_.SetUnindexed({PartitionId{0}, PartitionId{1}});
    EXPECT_TRUE(is_atomic(5, 7));
    EXPECT_TRUE(is_atomic(4, 2)) << "the newer key c is beyond the page";
    EXPECT_FALSE(is_atomic(4, 3));
    EXPECT_FALSE(is_atomic(6, 7)) << "the state is older than the bound";
  }
}

TEST_F(ScanReadTest, AReversePageHasTheLargestKeysAndEndsJustAboveTheNext) {
  query_.direction = Direction::kReverse;
  EXPECT_EQ(Page(), "gfedcba|");
  query_.limit = 3;
  EXPECT_EQ(Page(), "gfe|d\0"s);
  EXPECT_EQ(Read().records, 4U);
  store_.SetUnindexed({PartitionId{0}});
  EXPECT_EQ(Page(), "gfe|d\0"s);
  query_.range = {"b", "e"};
  EXPECT_EQ(Page(), "dcb|");
  query_.max_bytes = 1;
  EXPECT_EQ(Page(), "d|c\0"s);
}

TEST_F(ScanReadTest, ALateReverseReadLeavesTheKeyAtWhichItStopsToTheNextPage) {
  pace_ = {.is_late = [] { return true; }, .min_steps = 1};
  query_.direction = Direction::kReverse;
  EXPECT_EQ(Page(), "g|f\0"s);
  store_.SetUnindexed({PartitionId{0}, PartitionId{1}});
  EXPECT_EQ(Page(), "gf|e\0"s);
}

TEST_F(ScanReadTest, NothingBehindTheEndOfThePageIsLookedAt) {
  query_.limit = 1;
  EXPECT_EQ(Read().records, 2U);
}

TEST_F(ScanReadTest, ALateReadEndsWhereAllPartitionsHaveBeenRead) {
  pace_ = {.is_late = [] { return true; }, .min_steps = 1};
  query_.range.start = "b";
  query_.limit = 6;
  EXPECT_EQ(Page(), "b|c");
  store_.SetUnindexed({PartitionId{0}, PartitionId{1}});
  EXPECT_EQ(Page(), "bc|d");
}

TEST_F(ScanReadTest, AShortPageReadsOnlyItsOwnValuesAndOneMore) {
  query_.range.start = "c";
  query_.limit = 1;
  EXPECT_EQ(Read().records, 2U);
  query_.limit = 1000;
  query_.max_bytes = 1;
  EXPECT_EQ(Read().records, 2U);
  store_.SetUnindexed({PartitionId{0}, PartitionId{1}});
  EXPECT_EQ(Read().records, 3U);
}

TEST_F(ScanReadTest, ARangeWithFewKeysIsReadThroughTheIndexWhateverTheLimit) {
  pace_ = {.is_late = [] { return true; }, .min_steps = 1};
  query_.range = {.start = "b", .end = "d"};
  query_.limit = 1000;
  EXPECT_EQ(Page(), "b|c");
}

TEST_F(ScanReadTest, PartitionsWithAndWithoutAnIndexMakeOnePage) {
  store_.SetUnindexed({PartitionId{0}});
  query_.limit = 3;
  EXPECT_EQ(Page(), "abc|d");
  EXPECT_EQ(Read().page.partitions, (std::vector{PartitionId{0}, PartitionId{1}}));
}

TEST_F(ScanReadTest, ManyKeysOfOtherPartitionsHideNothing) {
  storage::StoreBatch batch;
  for (int i = 0; i < 200; ++i) {
    batch.Add(storage::StoreBatch::Put{PartitionId{2}, 1, "c" + std::to_string(i), {5, ""}});
  }
  ASSERT_TRUE(store_.Write(batch).ok());
  query_.limit = 6;
  EXPECT_EQ(Page(), "abcdef|g");
}

TEST_F(ScanReadTest, EntriesHoldWhatIsWanted) {
  EXPECT_EQ(Read().page.entries.at(0), (ScanEntry{"a", "123456789", 5, 9}));
  query_.want = ScanWant::kHeads;
  EXPECT_EQ(Read().page.entries.at(0), (ScanEntry{"a", "", 5, 9}));
  query_.want = ScanWant::kKeys;
  EXPECT_EQ(Read().page.entries.at(0), ScanEntry{"a"});
  query_ = {.limit = 1, .max_bytes = 1, .want = ScanWant::kCount};
  sources_.pop_back();
  EXPECT_EQ(Read().page, (ScanPage{.count = 4, .partitions = {PartitionId{0}}}));
}

TEST_F(ScanReadTest, TheTimeOfThePartitionHidesExpiredKeys) {
  Fill(0, "a", 100);
  Fill(0, "b", 200);
  Fill(0, "e", 101);
  EXPECT_EQ(Page(), "bcdefg|");
  EXPECT_EQ(Read().earliest_expiries, (std::map<PartitionId, UnixMillis>{{PartitionId{0}, 101}}));
}

TEST_F(ScanReadTest, ADeletedReplicaIsNotTakenForAnEmptyOne) {
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::DropPartition{PartitionId{0}});
  ASSERT_TRUE(store_.Write(batch).ok());
  EXPECT_EQ(Read().page.partitions, std::vector{PartitionId{1}});
}

class LongPageTest : public ::testing::TestWithParam<int> {
 protected:
  static constexpr uint32_t kSources = 32;

  // As many neighbouring keys as the parameter says share a partition, like those with one tag.
  LongPageTest() {
    Random random(1);
    storage::StoreBatch batch;
    PartitionId partition;
    for (int i = 0; i < 6000; ++i) {
      if (i % GetParam() == 0) partition.value = static_cast<uint32_t>(random.Below(kSources));
      keys_.push_back(std::to_string(10'000 + i));
      batch.Add(storage::StoreBatch::Put{partition, 1, keys_.back(), {5, "v"}});
    }
    for (uint32_t p = 0; p < kSources; ++p) {
      batch.Add(storage::StoreBatch::SetApplied{PartitionId{p}, {.index = 5}});
      sources_.push_back({PartitionId{p}, 5});
    }
    EXPECT_TRUE(cached_.Write(batch).ok());
    EXPECT_TRUE(cached_.Flush().ok());
    // The index of a MemoryStore also has an entry behind each key, which leads nowhere.
    for (const storage::StoreBatch::Change& change : batch.changes()) {
      const auto* put = std::get_if<storage::StoreBatch::Put>(&change);
      if (put != nullptr) cached_.Get(put->partition, 1, put->key + '\0').IgnoreError();
    }
  }

  std::vector<std::string> ListAll(ScanQuery query, const ScanPace& pace = {}) {
    std::vector<std::string> listed;
    do {
      const ScanRead read = ReadPage(store_, query, sources_, pace).value();
      ++pages_;
      records_ += read.records;
      for (const ScanEntry& entry : read.page.entries) listed.push_back(entry.key);
      query.range.origin(query.direction) = read.page.next;
    } while (!query.range.origin(query.direction).empty());
    return listed;
  }

  storage::MemoryStore store_;
  storage::WriteBackStore cached_{store_, {.dirty_bytes = 1U << 24U, .cache_bytes = 1U << 24U}};
  std::vector<ScanSource> sources_;
  std::vector<std::string> keys_;
  int pages_ = 0;
  uint64_t records_ = 0;
};

TEST_P(LongPageTest, PagesAreFullAndReadFewRecordsInVain) {
  EXPECT_EQ(ListAll({.limit = 600, .max_bytes = 100'000}), keys_);
  EXPECT_EQ(pages_, 10);
  EXPECT_LT(records_, keys_.size() * (GetParam() == 1 ? 3 : 4) / 2);
}

TEST_P(LongPageTest, LateReversePagesOfFewBytesMissNoKey) {
  std::ranges::reverse(keys_);
  EXPECT_EQ(ListAll({.limit = 2000, .max_bytes = 5000, .direction = Direction::kReverse},
                    {.is_late = [] { return true; }, .min_steps = 100}),
            keys_);
}

TEST_P(LongPageTest, TheIndexServesALongPageOnlyIfItIsCachedOrItsRangeHasFewKeys) {
  ScanQuery query{.limit = 2000, .max_bytes = 100'000, .only_if_quick = true};
  const ScanRead read = ReadPage(cached_, query, sources_, {}).value();
  EXPECT_EQ(read.page.entries.size(), 2000U);
  EXPECT_EQ(read.records, 2001U);
  EXPECT_EQ(ReadPage(store_, query, sources_, {})->page, ScanPage());
  query.range.end = keys_.at(40);
  EXPECT_EQ(ReadPage(store_, query, sources_, {})->records, 40U);
}

TEST_P(LongPageTest, AnUncachedPageIsLookedUpUntilMergingIsCheaperUnlessTheDiskIsSlow) {
  const ScanQuery query{.limit = 5 * kSources, .max_bytes = 100'000, .only_if_quick = true};
  EXPECT_EQ(ReadPage(store_, query, sources_, {})->records, query.limit + 1);
  store_.SetSlow(true);
  EXPECT_EQ(ReadPage(store_, query, sources_, {})->page, ScanPage());
}

TEST_P(LongPageTest, ADefaultPageOfFewPartitionsIsQuickUnlessTheDiskIsSlow) {
  const ScanQuery query{.limit = 1000, .max_bytes = 100'000, .only_if_quick = true};
  EXPECT_EQ(ReadPage(store_, query, sources_, {})->page.entries.size(), 1000U);
  store_.SetSlow(true);
  EXPECT_EQ(ReadPage(store_, query, sources_, {})->page, ScanPage());
  EXPECT_EQ(ReadPage(cached_, query, sources_, {})->records, 1001U);
}

TEST_P(LongPageTest, APageThatCannotBeAtomicEndsAtTheUsualLength) {
  const ScanQuery query{.limit = 5000, .max_bytes = 100'000};
  for (ScanSource& source : sources_) source.bound = ReadBound(4, nullptr);
  const ScanPage page = ReadPage(cached_, query, sources_, {})->page;
  EXPECT_FALSE(page.is_atomic);
  EXPECT_EQ(page.entries.size(), 1000U);
  EXPECT_EQ(page.next, keys_.at(1000));
}

INSTANTIATE_TEST_SUITE_P(KeysInARow, LongPageTest, ::testing::Values(1, 50, 6000));

}  // namespace
}  // namespace kvd::partition
