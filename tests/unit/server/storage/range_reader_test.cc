#include "server/storage/range_reader.h"

#include <gtest/gtest.h>

#include <algorithm>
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

RangeContents ShownIn(Direction direction, const RangeReader& reader) {
  RangeContents shown;
  const Status visited = reader.Visit(1, direction, [&](const RangeRecord& record) {
    if (record.head) shown.emplace_back(record.key, record.value);
    return true;
  });
  EXPECT_TRUE(visited.ok()) << visited;
  return shown;
}

// Also checks that both directions show the same.
RangeContents ShownBy(const RangeReader& reader) {
  RangeContents shown = ShownIn(Direction::kReverse, reader);
  std::ranges::reverse(shown);
  EXPECT_EQ(shown, ShownIn(Direction::kForward, reader));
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
  const auto draw_key = [&] {
    std::string key = std::to_string(random.Below(15));
    return key.append(random.Below(2), '\0');
  };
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
  ApplyToRange(world.store(), 2, NumberedWrites(3000, ""));
  ApplyToRange(world.store(), 3, {{"11500", "v"}});
  for (const Direction direction : {Direction::kForward, Direction::kReverse}) {
    KeyRange rest;
    std::string found;
    const auto take_first = [&](const RangeRecord& record) {
      rest.origin(direction) = BoundBefore(std::string(record.key), direction);
      if (record.head) found = record.key;
      return false;
    };
    int reads = 0;
    for (; found.empty() && reads < 100; ++reads) {
      const auto reader = world.store().OpenRange(kPartition, rest).value();
      ASSERT_TRUE(reader->Visit(1, direction, take_first).ok());
    }
    EXPECT_EQ(found, "11500");
    EXPECT_GT(reads, 5);
  }
}

TEST(RocksRangeTest, ShowsTheKeyBehindARunOfDeletedKeysOfAnyLength) {
  RocksStoreWorld world;
  RangeContents writes;
  RangeContents kept;
  for (int run = 250; run < 265; ++run) {
    for (int i = 0; i <= run; ++i) writes.emplace_back(std::to_string(1000 * run + i), "");
    writes.back().second = "v";
    kept.push_back(writes.back());
  }
  ApplyToRange(world.store(), 1, writes);
  EXPECT_EQ(ShownBy(*world.store().OpenRange(kPartition, {}).value()), kept);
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
