// The batches in which a flush deletes, and their order. commands_test.cc has what it deletes.

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/event_log.h"
#include "common/key_placement.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;
using ::testing::StartsWith;

class FlushBatchesTest : public Talking {
 protected:
  FlushBatchesTest() { backend_.has_key_tags = true; }

  void PutLog(const std::string& log, uint64_t events) {
    backend_.Put(log, std::to_string(events));
    for (uint64_t at = 1; at <= events; ++at) backend_.Put(EventKey(log, at), "event");
  }

  // Another node writes these keys just before the first deletion.
  void WriteAfterTheScan(const std::vector<std::string>& keys) {
    backend_.before = [this, keys, is_first = true](const node::Operation& operation) mutable {
      if (WritesOf(operation).empty() || !std::exchange(is_first, false)) return std::nullopt;
      for (const std::string& key : keys) backend_.Put(key, "4");
      return std::nullopt;
    };
  }
};

TEST_F(FlushBatchesTest, APageTakesOneBatchForEachPartition) {
  for (int i = 0; i < 3000; ++i) backend_.Put("k" + std::to_string(i), "v");
  uint32_t batches = 0;
  backend_.before = [&batches](const node::Operation& operation) {
    const KeyPlacement placement{FakeBackend::kPartitions, /*tags=*/true};
    for (const node::KeyWrite& write : WritesOf(operation)) {
      EXPECT_EQ(placement.PartitionOf(write.key), placement.PartitionOf(KeyOf(operation)));
    }
    if (!WritesOf(operation).empty()) ++batches;
    return std::nullopt;
  };
  EXPECT_EQ(Say("FLUSHALL"), "+OK");
  EXPECT_THAT(backend_.keys, IsEmpty());
  EXPECT_EQ(batches, 2 * FakeBackend::kPartitions);
}

TEST_F(FlushBatchesTest, ALogLosesItsOldestEventsFirstAndItsCounterLast) {
  constexpr uint64_t kEvents = 4500;  // More than a page, and the second has several batches.
  PutLog("{log}", kEvents);
  PutLog("{log}-nested", 3);
  backend_.Put("{log}:other", "v");
  backend_.Shuffle(/*seed=*/1);
  uint64_t next_event = 1;
  backend_.before = [&](const node::Operation& operation) {
    EXPECT_LE(WritesOf(operation).size(), node::kMaxItems);
    for (const node::KeyWrite& write : WritesOf(operation)) {
      if (const auto position = EventPositionOf(write.key, "{log}")) {
        EXPECT_EQ(*position, next_event++);
      } else if (write.key == "{log}") {
        EXPECT_EQ(next_event, kEvents + 1);
      }
    }
    return std::nullopt;
  };
  EXPECT_EQ(Say("FLUSHALL"), "+OK");
  EXPECT_THAT(backend_.keys, IsEmpty());
}

TEST_F(FlushBatchesTest, ACounterStaysIfOneOfItsEventsCannotBeDeleted) {
  PutLog("{log}", 3);
  const std::string stuck = EventKey("{log}", 3);
  backend_.before = [&](const node::Operation& operation) -> std::optional<Refusal> {
    if (WritesOf(operation).empty()) return std::nullopt;
    // The batch fails by a trim, and its keys are then deleted one by one.
    backend_.keys.erase(EventKey("{log}", 1));
    if (KeyOf(operation) != stuck) return std::nullopt;
    return Refusal{Reason::kNoMajority, "no majority"};
  };
  EXPECT_THAT(Say("FLUSHALL"), StartsWith("-ERR only a part of the keys was deleted"));
  EXPECT_THAT(backend_.keys, ElementsAre(Key("{log}"), Key(stuck)));
}

TEST_F(FlushBatchesTest, AnAppendDuringTheFlushKeepsTheCounter) {
  PutLog("{log}", 3);
  WriteAfterTheScan({"{log}", EventKey("{log}", 4)});
  EXPECT_EQ(Say("FLUSHALL"), "+OK");
  EXPECT_THAT(backend_.keys, ElementsAre(Key("{log}"), Key(EventKey("{log}", 4))));
}

TEST_F(FlushBatchesTest, AChangedKeyWithATagButNoEventsIsDeleted) {
  backend_.Put("{queue}:id", "3");
  backend_.Put("{queue}:jobs", "v");
  WriteAfterTheScan({"{queue}:id"});
  EXPECT_EQ(Say("FLUSHALL"), "+OK");
  EXPECT_THAT(backend_.keys, IsEmpty());
}

TEST_F(FlushBatchesTest, ChangedKeysAreDeletedInSlices) {
  std::vector<std::string> keys;
  for (int i = 0; i < 900; ++i) backend_.Put(keys.emplace_back("{t}" + std::to_string(i)), "v");
  WriteAfterTheScan(keys);
  Send(session_, "FLUSHALL");
  // A step serves all operations that are in flight.
  for (backend_.served.clear(); backend_.Step(); backend_.served.clear()) {
    EXPECT_LE(backend_.served.size(), 256U);
    session_.Advance();
  }
  EXPECT_EQ(Heard(session_), "+OK");
  EXPECT_THAT(backend_.keys, IsEmpty());
}

}  // namespace
}  // namespace kvd::resp
