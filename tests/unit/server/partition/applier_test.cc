// Partition 3 on the store's twin: each test is a log, applied in the batches it says.

#include "server/partition/applier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <utility>

#include "server/partition/command.h"
#include "tests/support/mutations.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/partition/ids.h"

namespace kvd::partition {
namespace {

using storage::LogEntry;
using storage::StoredValue;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

Outcome Wrote(Index index, Term term = 1) {
  return {.index = index, .term = term, .what = Written{index}, .version = index};
}

// An outcome that says `what` and wrote nothing.
template <typename What>
Outcome Says(Index index, What what) {
  return {.index = index, .term = 1, .what = std::move(what)};
}

class ApplierTest : public ::testing::Test {
 protected:
  LogEntry Put(const std::string& key, const std::string& value) {
    return {++last_, 1, EncodeCommand({.mutation = partition::Put{key, value}})};
  }
  LogEntry Delete(const std::string& key) {
    return {++last_, 1, EncodeCommand({.mutation = partition::Delete{key}})};
  }
  LogEntry Empty() { return {++last_, 1, ""}; }
  LogEntry Do(Mutation mutation, std::optional<RequestId> id = std::nullopt) {
    return {++last_, 1, EncodeCommand({.id = id, .mutation = std::move(mutation)})};
  }
  LogEntry Increment(const std::string& key, int64_t by) {
    return Do(partition::Increment{key, by});
  }

  // Applies one batch, and expects that it can be.
  std::vector<Outcome> Apply(const std::vector<LogEntry>& entries) {
    storage::StoreBatch batch;
    auto outcomes = applier_.Apply(entries, store_, batch);
    EXPECT_TRUE(outcomes.ok()) << outcomes.status();
    EXPECT_TRUE(store_.Write(batch).ok());
    return outcomes.value_or(std::vector<Outcome>{});
  }

  [[nodiscard]] std::optional<StoredValue> Get(const std::string& key) const {
    return store_.Get(kP3, applier_.applied().generation, key).value();
  }

  [[nodiscard]] storage::AppliedRecord OnDisk() const {
    return store_.Applied(kP3, storage::Store::Tier::kLatest).value().value();
  }

  [[nodiscard]] storage::DataSize Held() const { return OnDisk().size_estimate.total(); }

  storage::MemoryStore store_;
  Applier applier_{kP3, {}};
  Index last_ = 0;
};

// The key index gets no entry for an overwrite.
TEST_F(ApplierTest, OnlyAKeyThatTheStoreHasIsCalledOverwritten) {
  Apply({Put("old", "1")});
  const std::vector<LogEntry> entries = {Put("new", "1"), Put("new", "2"), Put("old", "2")};
  storage::StoreBatch batch;
  ASSERT_TRUE(applier_.Apply(entries, store_, batch).ok());
  std::vector<std::string> overwritten;
  for (const storage::StoreBatch::Change& change : batch.changes()) {
    const auto* put = std::get_if<storage::StoreBatch::Put>(&change);
    if (put != nullptr && put->is_overwrite) overwritten.push_back(put->key);
  }
  EXPECT_THAT(overwritten, ElementsAre("old"));
}

TEST_F(ApplierTest, PutWritesTheValueWithItsIndexAsVersion) {
  EXPECT_THAT(Apply({Put("a", "1")}), ElementsAre(Wrote(1)));
  EXPECT_EQ(Get("a"), (StoredValue{.version = 1, .value = "1"}));
}

TEST_F(ApplierTest, OverwritingFindsTheKeyAndRaisesTheVersion) {
  (void)Apply({Put("a", "1")});
  EXPECT_THAT(Apply({Put("a", "2")}), ElementsAre(Wrote(2)));
  EXPECT_EQ(Get("a"), (StoredValue{.version = 2, .value = "2"}));
}

TEST_F(ApplierTest, DeleteRemovesTheKey) {
  (void)Apply({Put("a", "1")});
  EXPECT_THAT(Apply({Delete("a")}), ElementsAre(Wrote(2)));
  EXPECT_EQ(Get("a"), std::nullopt);
}

TEST_F(ApplierTest, DeletingAnAbsentKeyWritesNothing) {
  EXPECT_THAT(Apply({Delete("a")}), ElementsAre(Says(1, Absent{})));
  EXPECT_EQ(OnDisk().index, 1U);
}

TEST_F(ApplierTest, EntryWithoutPayloadOnlyMovesTheRecord) {
  EXPECT_THAT(Apply({Empty(), Put("a", "1")}), ElementsAre(Says(1, Nothing{}), Wrote(2)));
  EXPECT_EQ(OnDisk().index, 2U);
  EXPECT_EQ(Held().keys, 1U);
}

TEST_F(ApplierTest, LaterEntriesOfABatchSeeTheEarlierOnes) {
  EXPECT_THAT(Apply({Put("a", "1"), Put("a", "22"), Delete("a"), Delete("a"), Put("a", "333")}),
              ElementsAre(Wrote(1), Wrote(2), Wrote(3), Says(4, Absent{}), Wrote(5)));
  EXPECT_EQ(Get("a"), (StoredValue{.version = 5, .value = "333"}));
  EXPECT_EQ(Held().keys, 1U);
  EXPECT_EQ(Held().bytes, 4U);
}

TEST_F(ApplierTest, KeysAndBytesAreCounted) {
  (void)Apply({Put("a", "1"), Put("bb", "22")});
  EXPECT_EQ(Held().keys, 2U);
  EXPECT_EQ(Held().bytes, 6U);
  (void)Apply({Put("bb", "")});
  EXPECT_EQ(Held().keys, 2U);
  EXPECT_EQ(Held().bytes, 4U);
  (void)Apply({Delete("a"), Delete("absent")});
  EXPECT_EQ(Held().keys, 1U);
  EXPECT_EQ(Held().bytes, 2U);
  (void)Apply({Delete("bb")});
  EXPECT_EQ(Held().keys, 0U);
  EXPECT_EQ(Held().bytes, 0U);
}

TEST_F(ApplierTest, APutIfAbsentWritesOnlyWhatIsNotThere) {
  EXPECT_THAT(Apply({Do(partition::Put{"a", "1", 0}), Do(partition::Put{"a", "2", 0})}),
              ElementsAre(Wrote(1), Says(2, Mismatch{.key = "a", .actual = 1})));
  EXPECT_EQ(Get("a"), (StoredValue{.version = 1, .value = "1"}));
}

TEST_F(ApplierTest, APutIfVersionWritesOnlyOverThatVersion) {
  EXPECT_THAT(Apply({Put("a", "1"), Do(partition::Put{"a", "2", 1}),
                     Do(partition::Put{"a", "3", 1}), Do(partition::Put{"b", "4", 1})}),
              ElementsAre(Wrote(1), Wrote(2), Says(3, Mismatch{.key = "a", .actual = 2}),
                          Says(4, Mismatch{.key = "b", .actual = 0})));
  EXPECT_EQ(Get("a"), (StoredValue{.version = 2, .value = "2"}));
  EXPECT_EQ(Get("b"), std::nullopt);
}

TEST_F(ApplierTest, ADeleteMayHaveACondition) {
  EXPECT_THAT(Apply({Put("a", "1"), Do(partition::Delete{"a", 7}), Do(partition::Delete{"a", 0}),
                     Do(partition::Delete{"a", 1}), Do(partition::Delete{"a", 1}),
                     Do(partition::Delete{"a", 0})}),
              ElementsAre(Wrote(1), Says(2, Mismatch{.key = "a", .actual = 1}),
                          Says(3, Mismatch{.key = "a", .actual = 1}), Wrote(4),
                          Says(5, Mismatch{.key = "a", .actual = 0}), Says(6, Absent{})));
}

TEST_F(ApplierTest, AnIncrementCountsFromZero) {
  const auto counted = [](Index index, int64_t value) {
    return Outcome{.index = index,
                   .term = 1,
                   .what = Written{.version = index, .number = value},
                   .version = index};
  };
  EXPECT_THAT(Apply({Increment("n", 5), Increment("n", -7), Increment("n", 0)}),
              ElementsAre(counted(1, 5), counted(2, -2), counted(3, -2)));
  EXPECT_EQ(Get("n"), (StoredValue{.version = 3, .value = "-2"}));
  EXPECT_EQ(Held().keys, 1U);
  EXPECT_EQ(Held().bytes, 3U);
}

TEST_F(ApplierTest, AnIncrementOfAnythingElseWritesNothing) {
  for (const char* text : {"", "x", "1x", " 1", "1.0", "+1", "9223372036854775808", "0x10"}) {
    (void)Apply({Put("n", text)});
    const Version version = last_;
    EXPECT_THAT(Apply({Increment("n", 1)}),
                ElementsAre(Says(version + 1,
                                 Impossible{"value", "the value is not a decimal 64-bit number"})))
        << text;
    EXPECT_EQ(Get("n"), (StoredValue{.version = version, .value = text}));
  }
}

TEST_F(ApplierTest, AnIncrementBeyondTheRangeWritesNothing) {
  constexpr int64_t kMax = std::numeric_limits<int64_t>::max();
  constexpr int64_t kMin = std::numeric_limits<int64_t>::min();
  static const Impossible kDoesNotFit{"by", "the sum does not fit a 64-bit number"};
  (void)Apply({Increment("high", kMax), Increment("low", kMin)});
  EXPECT_THAT(Apply({Increment("high", 1), Increment("low", -1)}),
              ElementsAre(Says(3, kDoesNotFit), Says(4, kDoesNotFit)));
  EXPECT_EQ(Get("high")->version, 1U);
}

TEST_F(ApplierTest, AmongManyKeysABlindWriteReadsNothing) {
  struct Unreadable : storage::MemoryStore {
    [[nodiscard]] StatusOr<std::optional<storage::StoredHead>> Head(
        PartitionId, storage::Generation, std::string_view) const override {
      return MakeStatus(StatusCode::kInternal, "was read");
    }
  };
  const storage::SizeEstimate many{.all = std::nullopt, .sample = {}};
  std::string key = "a";
  while (many.Counts(key)) key += "a";

  const Unreadable store;
  storage::StoreBatch batch;
  Applier applier(kP3, {.size_estimate = many});
  const std::vector<LogEntry> blind = {Put(key, "1"),
                                       Do(partition::Batch{{partition::Put{key, "2"}}})};
  ASSERT_TRUE(applier.Apply(blind, store, batch).ok());
  const std::vector<LogEntry> conditional = {Do(partition::Put{key + "b", "3", 7})};
  EXPECT_FALSE(applier.Apply(conditional, store, batch).ok());
}

TEST_F(ApplierTest, ABatchIsAllUnderOneVersion) {
  (void)Apply({Put("gone", "x")});
  EXPECT_THAT(
      Apply({Do(partition::Batch{{partition::Put{"a", "1"}, partition::Delete{"gone"},
                                  partition::Put{"b", "2", 0}, partition::Delete{"never"}}})}),
      ElementsAre(Wrote(2)));
  EXPECT_EQ(Get("a"), (StoredValue{.version = 2, .value = "1"}));
  EXPECT_EQ(Get("b"), (StoredValue{.version = 2, .value = "2"}));
  EXPECT_EQ(Get("gone"), std::nullopt);
  EXPECT_EQ(Held().keys, 2U);
}

TEST_F(ApplierTest, ABatchIsNothingIfOneConditionFails) {
  (void)Apply({Put("b", "old")});
  EXPECT_THAT(Apply({Do(partition::Batch{{partition::Put{"a", "1"}, partition::Put{"b", "2", 0},
                                          partition::Delete{"c", 9}}})}),
              ElementsAre(Says(2, Mismatch{.key = "b", .actual = 1})));
  EXPECT_EQ(Get("a"), std::nullopt);
  EXPECT_EQ(Get("b")->value, "old");
}

TEST_F(ApplierTest, AConfigurationIsKeptInTheRecordAndIsNoCommand) {
  const LogEntry configuration{++last_, 1, "who counts", storage::EntryKind::kConfiguration};
  EXPECT_THAT(Apply({configuration, Put("a", "1")}), ElementsAre(Says(1, Nothing{}), Wrote(2)));
  EXPECT_EQ(OnDisk().configuration, "who counts");
}

TEST_F(ApplierTest, ARetryIsAnsweredAndNotAppliedAgain) {
  const RequestId id{.client = 9, .sequence = 1};
  EXPECT_THAT(Apply({Do(partition::Increment{"n", 5}, id), Put("n", "0")}), ::testing::SizeIs(2));
  EXPECT_THAT(Apply({Do(partition::Increment{"n", 5}, id)}),
              ElementsAre(Outcome{.index = 3,
                                  .term = 1,
                                  .duplicate = true,
                                  .what = Written{.version = 1, .number = 5},
                                  .version = 1}));
  EXPECT_EQ(Get("n")->value, "0");
}

TEST_F(ApplierTest, ARetryWithinOneBatchIsOneToo) {
  const RequestId id{.client = 9, .sequence = 1};
  (void)Apply({Do(partition::Increment{"n", 5}, id), Do(partition::Increment{"n", 5}, id)});
  EXPECT_EQ(Get("n")->value, "5");
}

// The client was told that somebody else holds the lock; meanwhile it was given back.
TEST_F(ApplierTest, ALateCopyOfAFailedConditionDoesNotSucceedLater) {
  const RequestId id{.client = 9, .sequence = 1};
  (void)Apply({Put("lock", "other"), Do(partition::Put{"lock", "me", 0}, id), Delete("lock")});
  EXPECT_THAT(
      Apply({Do(partition::Put{"lock", "me", 0}, id)}),
      ElementsAre(Outcome{
          .index = 4, .term = 1, .duplicate = true, .what = Mismatch{.key = "lock", .actual = 1}}));
  EXPECT_EQ(Get("lock"), std::nullopt);
}

// The client was told that there was nothing to delete.
TEST_F(ApplierTest, ALateCopyOfADeleteThatFoundNothingDeletesNothing) {
  const RequestId id{.client = 9, .sequence = 1};
  (void)Apply({Do(partition::Delete{"a"}, id), Put("a", "acknowledged")});
  EXPECT_THAT(Apply({Do(partition::Delete{"a"}, id)}),
              ElementsAre(Outcome{.index = 3, .term = 1, .duplicate = true, .what = Absent{}}));
  EXPECT_EQ(Get("a")->value, "acknowledged");
}

TEST_F(ApplierTest, WhatIsDoneIsNeverExecuted) {
  (void)Apply(
      {Do(partition::Put{"a", "1"}, RequestId{.client = 9, .sequence = 1}),
       Do(partition::Put{"a", "2"}, RequestId{.client = 9, .sequence = 2, .done_below = 2})});
  EXPECT_THAT(Apply({Do(partition::Put{"a", "1"}, RequestId{.client = 9, .sequence = 1})}),
              ElementsAre(Says(3, Stale{.done_below = 2})));
  EXPECT_EQ(Get("a")->value, "2");
}

TEST_F(ApplierTest, TwoRequestsUnderOneIdAreAnsweredWithTheFirstAndHarmNothing) {
  const RequestId id{.client = 9, .sequence = 1};
  (void)Apply({Put("b", "x"),
               Do(partition::Batch{{partition::Put{"a", "1"}, partition::Put{"b", "2", 0}}}, id)});
  EXPECT_THAT(
      Apply({Do(partition::Batch{}, id)}),
      ElementsAre(Outcome{
          .index = 3, .term = 1, .duplicate = true, .what = Mismatch{.key = "", .actual = 1}}));
}

TEST_F(ApplierTest, SessionsAreWrittenWithTheEffectsAndLoadedBehindTheRecord) {
  const RequestId id{.client = 9, .sequence = 1};
  (void)Apply({Do(partition::Put{"a", "1"}, id), Put("b", "2")});
  Applier restarted(kP3, OnDisk(), LoadSessions(store_, kP3, OnDisk()).value());
  storage::StoreBatch batch;
  const LogEntry retry = Do(partition::Put{"a", "1"}, id);
  const auto outcomes = restarted.Apply(std::span(&retry, 1), store_, batch).value();
  EXPECT_TRUE(outcomes.front().duplicate);
  EXPECT_EQ(outcomes.front().version, 1U);
}

TEST_F(ApplierTest, TheRecordKeepsTheFloor) {
  (void)Apply({Do(partition::Put{"a", "1"}, RequestId{.client = 9, .sequence = 1})});
  std::vector<LogEntry> many;
  while (last_ < Sessions::kForgetAfter) many.push_back(Empty());
  (void)Apply(many);
  EXPECT_EQ(OnDisk().floor, 0U);
  (void)Apply({Empty()});
  EXPECT_EQ(OnDisk().floor, 1U);
  EXPECT_THAT(Apply({Do(partition::Put{"a", "1"}, RequestId{.client = 9, .sequence = 1})}),
              ElementsAre(Says(Sessions::kForgetAfter + 2, BaseTooOld{.floor = 1})));
  EXPECT_EQ(Get("a")->version, 1U);
}

TEST_F(ApplierTest, RecordSaysHowFarAndInWhichTerm) {
  (void)Apply(
      {Put("a", "1"), LogEntry{++last_, 6, EncodeCommand({.mutation = partition::Delete{"a"}})}});
  EXPECT_EQ(OnDisk().index, 2U);
  EXPECT_EQ(OnDisk().term, 6U);
  EXPECT_EQ(applier_.applied(), OnDisk());
}

// However the log is cut into batches: replicas cut it differently.
TEST_F(ApplierTest, BatchesMakeNoDifference) {
  const std::vector<LogEntry> log = {Put("a", "1"), Put("b", "2"), Delete("a"), Empty(),
                                     Put("a", "3"), Put("b", "4"), Delete("c")};
  const auto together = Apply(log);
  const auto record = OnDisk();

  storage::MemoryStore other;
  Applier one_by_one(kP3, {});
  std::vector<Outcome> outcomes;
  for (const LogEntry& entry : log) {
    storage::StoreBatch batch;
    outcomes.push_back(one_by_one.Apply(std::span(&entry, 1), other, batch).value().front());
    ASSERT_TRUE(other.Write(batch).ok());
  }
  EXPECT_EQ(outcomes, together);
  EXPECT_EQ(one_by_one.applied(), record);
  for (const char* key : {"a", "b", "c"}) {
    EXPECT_EQ(other.Get(kP3, 1, key).value(), Get(key)) << key;
  }
}

TEST_F(ApplierTest, ContinuesFromTheRecordItIsGiven) {
  (void)Apply({Put("a", "1")});
  Applier restarted(kP3, OnDisk());
  storage::StoreBatch batch;
  const LogEntry entry = Delete("a");
  EXPECT_THAT(restarted.Apply(std::span(&entry, 1), store_, batch).value(), ElementsAre(Wrote(2)));
  EXPECT_EQ(restarted.applied().size_estimate.total().keys, 0U);
}

TEST_F(ApplierTest, EntryThatCannotBeReadAddsNothing) {
  (void)Apply({Put("a", "1")});
  const auto before = applier_.applied();
  storage::StoreBatch batch;
  const std::vector<LogEntry> entries = {
      Put("b", "2"), LogEntry{++last_, 1, std::string("\x01\0\x01garbage", 10)}};
  const auto outcomes = applier_.Apply(entries, store_, batch);
  EXPECT_EQ(outcomes.status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(Message(outcomes.status()),
            "apply partition 3 index 3: log entry: fields are missing or too many");
  EXPECT_TRUE(batch.empty());
  EXPECT_EQ(applier_.applied(), before);
}

TEST_F(ApplierTest, NewerEntryStopsTheReplica) {
  storage::StoreBatch batch;
  const LogEntry entry{1, 1, "\x09\x01"};
  EXPECT_EQ(applier_.Apply(std::span(&entry, 1), store_, batch).status().code(),
            StatusCode::kFailedPrecondition);
  EXPECT_TRUE(batch.empty());
}

TEST_F(ApplierTest, DamagedValueStopsTheReplicaRatherThanCountAsAbsent) {
  (void)Apply({Put("a", "1")});
  store_.DamageValue(kP3, 1, "a");
  storage::StoreBatch batch;
  const LogEntry entry = Delete("a");
  const auto outcomes = applier_.Apply(std::span(&entry, 1), store_, batch);
  EXPECT_EQ(outcomes.status().code(), StatusCode::kDataLoss);
  EXPECT_THAT(Message(outcomes.status()), HasSubstr("apply partition 3 index 2"));
  EXPECT_TRUE(batch.empty());
}

TEST(ApplierDeathTest, GapInTheLogIsABugOfOurs) {
  storage::MemoryStore store;
  Applier applier(kP3, {});
  storage::StoreBatch batch;
  const LogEntry entry{2, 1, ""};
  EXPECT_DEATH((void)applier.Apply(std::span(&entry, 1), store, batch), "entry.index ==");
}

}  // namespace
}  // namespace kvd::partition
