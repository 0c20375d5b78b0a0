#include "server/storage/range_reader.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "tests/unit/server/storage/ids.h"
#include "tests/unit/server/storage/worlds.h"

namespace kvd::storage {
namespace {

using RangeContents = std::vector<std::pair<std::string, std::string>>;

// As the applier writes. An empty value deletes.
void ApplyToRange(Store& store, Index index, const RangeContents& writes) {
  StoreBatch batch;
  for (const auto& [key, value] : writes) {
    if (value.empty()) {
      batch.Add(StoreBatch::Delete{kPartition, 1, key});
    } else {
      batch.Add(StoreBatch::Put{kPartition, 1, key, {index, value}});
    }
  }
  batch.Add(StoreBatch::SetApplied{kPartition, {.index = index}});
  ASSERT_TRUE(store.Write(std::move(batch)).ok());
}

RangeContents NumberedWrites(int count, const std::string& value) {
  RangeContents writes;
  for (int i = 0; i < count; ++i) writes.emplace_back(std::to_string(10'000 + i), value);
  return writes;
}

RangeContents ShownBy(const RangeReader& reader) {
  RangeContents shown;
  const Status visited = reader.Visit(1, [&](const RangeRecord& record) {
    if (record.head) shown.emplace_back(record.key, record.value);
    return true;
  });
  EXPECT_TRUE(visited.ok()) << visited;
  return shown;
}

template <typename World>
class RangeReaderTest : public ::testing::Test {
 protected:
  World world_;
};
using RangeWorlds = ::testing::Types<MemoryStoreWorld, RocksStoreWorld, WriteBackWorld<1U << 20U>>;
TYPED_TEST_SUITE(RangeReaderTest, RangeWorlds);

TYPED_TEST(RangeReaderTest, ShowsWhatAMapWould) {
  Store& store = this->world_.store();
  Random random(1);
  const auto draw_key = [&] { return std::to_string(random.Below(30)); };
  std::map<std::string, std::string> model;
  for (Index index = 1; index <= 300; ++index) {
    const std::string written = draw_key();
    model[written] = random.Below(3) == 0 ? "" : std::to_string(index);
    ApplyToRange(store, index, {{written, model[written]}});
    if (index % 100 == 50) {
      ASSERT_TRUE(store.Flush().ok());
    }
    KeyRange range{draw_key(), draw_key()};
    if (range.empty()) range.end.clear();
    RangeContents expected;
    for (const auto& [key, value] : model) {
      if (!value.empty() && range.Contains(key)) expected.emplace_back(key, value);
    }
    ASSERT_EQ(ShownBy(*store.OpenRange(kPartition, range).value()), expected) << index;
  }
}

TYPED_TEST(RangeReaderTest, StaysAtTheMomentItWasOpened) {
  Store& store = this->world_.store();
  ApplyToRange(store, 1, {{"0", "old"}, {"10256", "old"}, {"z", "old"}});
  const auto reader = store.OpenRange(kPartition, {}).value();
  ApplyToRange(store, 2, NumberedWrites(1000, "new"));
  ApplyToRange(store, 3, RangeContents(1000, {"z", ""}));
  EXPECT_EQ(reader->Applied()->index, 1U);
  EXPECT_EQ(ShownBy(*reader), (RangeContents{{"0", "old"}, {"10256", "old"}, {"z", "old"}}));
}

TYPED_TEST(RangeReaderTest, DoesNotShowASnapshotThatIsBeingReceived) {
  Store& store = this->world_.store();
  ApplyToRange(store, 1, {{"a", "1"}});
  StoreBatch chunk;
  chunk.Add(StoreBatch::Put{kPartition, 2, "b", {9, "2"}});
  ASSERT_TRUE(store.Write(chunk).ok());
  EXPECT_EQ(ShownBy(*store.OpenRange(kPartition, {}).value()), (RangeContents{{"a", "1"}}));
}

TEST(RocksRangeTest, CanBeStoppedAndResumedAmongDeletedKeys) {
  RocksStoreWorld world;
  ApplyToRange(world.store(), 1, NumberedWrites(3000, "v"));
  ASSERT_TRUE(world.store().Flush().ok());
  ApplyToRange(world.store(), 2, NumberedWrites(2999, ""));
  std::string at;
  int reads = 0;
  for (bool is_found = false; !is_found; ++reads) {
    const std::string before = at;
    const auto take_first = [&](const RangeRecord& record) {
      at = record.key;
      is_found = record.head.has_value();
      return false;
    };
    ASSERT_TRUE(world.store().OpenRange(kPartition, {at}).value()->Visit(1, take_first).ok());
    ASSERT_TRUE(is_found || at > before);
  }
  EXPECT_EQ(at, "12999");
  EXPECT_GT(reads, 10);
}

TEST(RocksRangeTest, LeavesTheCacheAlone) {
  RocksStoreWorld world;
  ApplyToRange(world.store(), 1, NumberedWrites(1000, std::string(100, 'v')));
  world.StopCleanly();
  EXPECT_EQ(ShownBy(*world.store().OpenRange(kPartition, {}).value()).size(), 1000U);
  EXPECT_FALSE(world.store().Peek(kPartition, 1, "10500").has_value());
}

}  // namespace
}  // namespace kvd::storage
