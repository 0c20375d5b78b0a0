// Ends, conditions and sweeps in one partition. Each entry carries the time `now_`.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <random>
#include <string>
#include <utility>

#include "server/partition/command.h"
#include "server/partition/state_machines.h"
#include "tests/support/mutations.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/partition/ids.h"

namespace kvd::partition {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class PartitionExpiryTest : public ::testing::Test {
 protected:
  using Action = KeyWrite::Action;
  using IfExpiry = KeyWrite::IfExpiry;
  using What = decltype(Outcome::what);

  static constexpr UnixMillis kStart = 1'800'000'000'123;
  static constexpr Lifetime kKeep{Lifetime::Kind::kKeep};
  static Lifetime Ttl(uint64_t ms) { return {Lifetime::Kind::kTtl, ms}; }
  static Lifetime Until(UnixMillis end) { return {Lifetime::Kind::kUntil, end}; }

  What Do(Mutation mutation, std::optional<RequestId> id = std::nullopt) {
    const Command command{.id = id, .mutation = std::move(mutation), .now = now_};
    const ApplyJob job{kP3, {{++last_, 1, EncodeCommand(command)}}};
    return machines_->Apply({&job, 1}, pause_).value().front().outcomes.front().what;
  }
  bool Writes(Mutation mutation) {
    return std::holds_alternative<Written>(Do(std::move(mutation)));
  }
  void Set(const std::string& key, Lifetime lifetime, const std::string& value = "1") {
    EXPECT_TRUE(Writes(KeyWrite{.key = key, .value = value, .lifetime = lifetime}));
  }
  static KeyWrite Touch(const std::string& key, Lifetime lifetime,
                        IfExpiry if_expiry = IfExpiry::kAny) {
    return {.key = key, .action = Action::kTouch, .lifetime = lifetime, .if_expiry = if_expiry};
  }
  bool Exists(const std::string& key) {
    return Writes(Batch{{KeyWrite{.key = key, .action = Action::kCheck, .if_exists = true}}});
  }

  std::optional<storage::StoredValue> Stored(const std::string& key) {
    return machines_->Read(kP3, key).value();
  }
  UnixMillis EndOf(const std::string& key) { return Stored(key).value().expires_at; }
  std::vector<storage::DueKey> Filed() {
    return store_.ScanDue(kP3, 1, {}, kNothingDue, 100'000).value();
  }

  Swept Sweep(bool is_owner = true) {
    return machines_->Sweep({kP3, now_, is_owner}, pause_).value();
  }
  void Clear(const std::vector<std::string>& keys) {
    Batch batch;
    for (const std::string& key : keys) {
      batch.items.emplace_back(KeyWrite{.key = key, .action = Action::kExpire});
    }
    Do(batch);
  }

  void Reopen() {
    machines_ = std::make_unique<StateMachines>(store_);
    storage::GroupExtent extent{};
    extent.group = GroupOf(kP3);
    ASSERT_TRUE(machines_->Open({&extent, 1}).ok());
  }

  storage::MemoryStore store_;
  std::unique_ptr<StateMachines> machines_ = std::make_unique<StateMachines>(store_);
  UnixMillis now_ = kStart;
  Index last_ = 0;
  int pauses_ = 0;
  const AfterExpiredKey pause_ = [this] { ++pauses_; };
};

TEST_F(PartitionExpiryTest, AKeyIsAbsentFromItsEndOnAndAnEarlierTimeDoesNotBringItBack) {
  Set("k", Ttl(100));
  now_ += 99;
  EXPECT_TRUE(Exists("k"));
  now_ += 1;
  EXPECT_FALSE(Exists("k"));
  now_ = kStart;
  EXPECT_FALSE(Exists("k"));
}

TEST_F(PartitionExpiryTest, ATtlCountsFromThePartitionsTimeAndNotFromASlowOwners) {
  Do(Batch{});
  now_ -= 5000;
  Set("k", Ttl(100));
  EXPECT_EQ(EndOf("k"), kStart + 100);
}

TEST_F(PartitionExpiryTest, ReleasedWritesTakeAnExpiredKeyForAbsent) {
  for (const char* key : {"put", "del", "incr"}) Set(key, Ttl(1), "41");
  now_ += 1;
  EXPECT_EQ(Do(Put{"put", "v", 1}), What(Mismatch{"put", 0}));
  EXPECT_TRUE(Writes(Put{"put", "v", 0}));
  EXPECT_EQ(Do(Delete{"del"}), What(Absent{}));
  EXPECT_EQ(std::get<Written>(Do(Increment{"incr"})).number, 1);
  EXPECT_EQ(EndOf("incr"), 0U);
  EXPECT_EQ(machines_->applied(kP3).size_estimate.total().keys, 3U) << "what is stored counts";
}

TEST_F(PartitionExpiryTest, APutRemovesTheEndUnlessItKeepsItAndAnIncrementKeepsIt) {
  Set("k", Ttl(100));
  now_ += 10;
  Set("k", kKeep);
  Do(Increment{"k"});
  EXPECT_EQ(EndOf("k"), kStart + 100);
  Do(Put{"k", "v"});
  EXPECT_EQ(EndOf("k"), 0U);
}

TEST_F(PartitionExpiryTest, ACounterGetsItsEndWhenItIsMadeAndARetryCountsOnce) {
  const KeyWrite count{.key = "n",
                       .action = Action::kIncrement,
                       .by = 1,
                       .lifetime = {Lifetime::Kind::kTtlIfNew, 100}};
  const RequestId id{.client = 1, .sequence = 1};
  Do(count, id);
  now_ += 99;
  EXPECT_EQ(Do(count), What(Written{2, 2}));
  now_ += 1;
  EXPECT_EQ(Do(count, id), What(Written{1, 1}));
  EXPECT_EQ(Do(count), What(Written{4, 1}));
  EXPECT_EQ(EndOf("n"), kStart + 200);
}

TEST_F(PartitionExpiryTest, AnEndInThePastDeletes) {
  Set("k", {});
  Set("k", Until(now_));
  EXPECT_EQ(Stored("k"), std::nullopt);
}

TEST_F(PartitionExpiryTest, ATouchChangesEndAndVersionAndRevivesNothing) {
  Set("k", Ttl(10), "v");
  EXPECT_TRUE(Writes(Touch("k", Ttl(50))));
  EXPECT_EQ(Stored("k"), (storage::StoredValue{2, "v", kStart + 50}));
  now_ += 50;
  EXPECT_EQ(Do(Touch("k", {})), What(Absent{}));
  EXPECT_EQ(Do(Batch{{Put{"a", ""}, Touch("k", {})}}), What(Mismatch{"k", 0}));
}

TEST_F(PartitionExpiryTest, NoEndIsLaterThanEveryEnd) {
  Set("k", {});
  EXPECT_FALSE(Writes(Touch("k", Ttl(50), IfExpiry::kSet)));
  EXPECT_FALSE(Writes(Touch("k", Ttl(50), IfExpiry::kBefore)));
  EXPECT_TRUE(Writes(Touch("k", Ttl(50), IfExpiry::kAfter)));
  EXPECT_FALSE(Writes(Touch("k", Ttl(60), IfExpiry::kNone)));
  EXPECT_FALSE(Writes(Touch("k", Ttl(60), IfExpiry::kAfter)));
  EXPECT_TRUE(Writes(Touch("k", {}, IfExpiry::kBefore)));
  EXPECT_TRUE(Writes(Touch("k", Ttl(60), IfExpiry::kNone)));
}

TEST_F(PartitionExpiryTest, CompareAndDeleteNeedsTheVeryBytes) {
  const auto del = [](const char* value) {
    return KeyWrite{.key = "k", .action = Action::kDelete, .if_value = value};
  };
  EXPECT_EQ(Do(del("")), What(Mismatch{"k", 0})) << "absent is not empty";
  Set("k", {}, "mine");
  EXPECT_EQ(Do(del("yours")), What(Mismatch{"k", 2}));
  EXPECT_TRUE(Writes(del("mine")));
  EXPECT_EQ(Stored("k"), std::nullopt);
}

TEST_F(PartitionExpiryTest, ACheckDecidesItsBatchAndWritesNothing) {
  Set("guard", {}, "open");
  const auto batch = [](const char* value) {
    return Batch{
        {Put{"k", "v"}, KeyWrite{.key = "guard", .action = Action::kCheck, .if_value = value}}};
  };
  EXPECT_EQ(Do(batch("shut")), What(Mismatch{"guard", 1}));
  EXPECT_EQ(Stored("k"), std::nullopt);
  EXPECT_TRUE(Writes(batch("open")));
  EXPECT_EQ(Stored("guard").value().version, 1U);
}

TEST_F(PartitionExpiryTest, ABatchTouchesNoMoreThanItCouldPut) {
  Set("a", {}, std::string(Mutation::kMaxBytes, 'v'));
  Set("b", {});
  const What what = Do(Batch{{Touch("a", Ttl(1)), Touch("b", Ttl(1))}}, RequestId{1, 1});
  EXPECT_TRUE(std::holds_alternative<Impossible>(what));
  Reopen();
  EXPECT_EQ(EndOf("a"), 0U);
}

TEST_F(PartitionExpiryTest, TouchesOfLargeValuesAreWrittenInSeveralBatches) {
  const std::string large(Applier::kEnoughTouchedBytes, 'v');
  for (const char* key : {"a", "b"}) Set(key, {}, large);
  ASSERT_TRUE(store_.Flush().ok());
  ApplyJob job{kP3, {}};
  for (const char* key : {"a", "b"}) {
    job.entries.push_back({++last_, 1, EncodeCommand({.mutation = Touch(key, Ttl(5))})});
  }
  const Applied applied = machines_->Apply({&job, 1}, pause_).value().front();
  EXPECT_THAT(applied.outcomes, SizeIs(2));
  EXPECT_EQ(applied.touched_bytes, 2 * large.size());
  store_.Crash(/*surviving_batches=*/1);
  Reopen();
  EXPECT_EQ(machines_->applied(kP3).index, 3U);
  EXPECT_EQ(EndOf("a"), now_ + 5);
  EXPECT_EQ(EndOf("b"), 0U);
}

TEST_F(PartitionExpiryTest, AKeyWithALongTtlThatComesAndGoesLeavesNoEntries) {
  for (int i = 0; i < 20; ++i) {
    Set("k", Ttl(Lifetime::kMaxMs));
    now_ += 1000;
    Do(Touch("k", Ttl(Lifetime::kMaxMs)));
    Do(Delete{"k"});
  }
  EXPECT_THAT(Filed(), IsEmpty());
}

TEST_F(PartitionExpiryTest, ClearingSparesAKeyThatWasWrittenAgainSinceTheSweep) {
  Set("a", Ttl(10));
  Set("b", Ttl(10));
  now_ += 10;
  const Swept swept = Sweep();
  EXPECT_THAT(swept.expired, ElementsAre("a", "b"));
  Set("a", Ttl(10));
  Clear(swept.expired);
  EXPECT_TRUE(Exists("a"));
  EXPECT_EQ(Stored("b"), std::nullopt);
}

TEST_F(PartitionExpiryTest, OnlyClearingUpLetsOtherThreadsRun) {
  for (const char* key : {"a", "b"}) Set(key, Ttl(10));
  EXPECT_EQ(pauses_, 0);
  now_ += 10;
  Clear(Sweep().expired);
  EXPECT_EQ(pauses_, 4);
}

TEST_F(PartitionExpiryTest, ASweepIsBoundedInKeysAndInBytes) {
  for (int i = 0; i < 100; ++i) Set(std::to_string(i), Ttl(10));
  for (const char* key : {"a", "b", "c"}) Set(key, Ttl(20), std::string(2U << 20U, 'v'));
  now_ += 20;
  for (const size_t keys : {64U, 36U + 2U, 1U}) {
    const Swept swept = Sweep();
    EXPECT_THAT(swept.expired, SizeIs(keys));
    EXPECT_EQ(swept.has_more, keys != 1);
    Clear(swept.expired);
  }
  EXPECT_EQ(Sweep().next_due, kNothingDue);
}

TEST_F(PartitionExpiryTest, AKeyThatIsRenewedAllTheTimeHasFewEntries) {
  for (int i = 0; i < 600; ++i, now_ += 333) {
    Set("session", Ttl(60'000));
    ASSERT_THAT(Sweep().expired, IsEmpty());
    ASSERT_LE(Filed().size(), 40U);
  }
}

TEST_F(PartitionExpiryTest, ASnapshotBringsEndsAndTimeAndTheReceiverFindsWhatExpires) {
  Set("a", {});
  Set("k", Ttl(10));
  storage::MemoryStore other_store;
  StateMachines other(other_store);
  SnapshotReader reader = machines_->ReadSnapshot(kP3).value();
  SnapshotWriter writer = other.WriteSnapshot(kP3).value();
  while (!reader.done()) ASSERT_TRUE(writer.Add(reader.Next(1).value()).ok());
  ASSERT_TRUE(other.SwitchTo(kP3, writer.received()).ok());
  EXPECT_EQ(other.applied(kP3).time, now_);
  EXPECT_EQ(other.Digest(kP3).value(), machines_->Digest(kP3).value());
  EXPECT_THAT(other.Sweep({kP3, now_ + 10, true}).value().expired, ElementsAre("k"));
}

TEST_F(PartitionExpiryTest, SweepsFindExactlyWhatHasExpiredWhateverHappenedToTheKeys) {
  std::mt19937_64 random(1);
  std::map<std::string, UnixMillis> ends;
  for (int i = 0; i < 2000; ++i, now_ += random() % 64) {
    const std::string key = std::to_string(random() % 20);
    const uint64_t ttl = random() % 8 == 0 ? 0 : 1 + random() % 2000;
    Set(key, ttl == 0 ? Lifetime{} : Ttl(ttl));
    ends[key] = ttl == 0 ? kNothingDue : now_ + ttl;
    if (random() % 50 == 0) Reopen();
    if (random() % 3 == 0) (void)Sweep(/*is_owner=*/random() % 2 == 0);  // Nothing comes of it.
    if (random() % 5 != 0) continue;
    Clear(Sweep().expired);
    for (const auto& [each, end] : ends) ASSERT_EQ(Stored(each).has_value(), end > now_) << i;
  }
  now_ += 2000;
  Clear(Sweep().expired);
  EXPECT_THAT(Filed(), IsEmpty());
}

}  // namespace
}  // namespace kvd::partition
