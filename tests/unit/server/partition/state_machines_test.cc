// A node's state machines on the twins of log and store, which forget at Crash() what was not
// synced or flushed. Write() is what a node does with a write: log first, then apply.

#include "server/partition/state_machines.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>

#include "server/partition/command.h"
#include "server/partition/reads/watch_read.h"
#include "server/partition/recovery/load_replica.h"
#include "tests/support/mutations.h"
#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/partition/ids.h"

namespace kvd::partition {
namespace {

using storage::LogEntry;
using storage::StoredValue;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr PartitionId kP0{0};

using What = decltype(Outcome::what);

MATCHER_P2(Through, partition, index, "") {
  return arg.partition == partition && arg.through == static_cast<Index>(index);
}

class StateMachinesTest : public ::testing::Test {
 protected:
  // Makes one entry of `partition` durable.
  LogEntry Log(PartitionId partition, const Mutation& mutation) {
    LogEntry entry{++last_[partition], 1, EncodeCommand({.id = {}, .mutation = mutation})};
    const storage::GroupWrite write{
        .group = GroupOf(partition), .hard_state = {}, .entries = {entry}};
    EXPECT_TRUE(log_->Append(std::span(&write, 1)).ok());
    return entry;
  }

  void Write(PartitionId partition, const Mutation& mutation) {
    const ApplyJob job{partition, {Log(partition, mutation)}};
    ASSERT_TRUE(machines_->Apply(std::span(&job, 1)).ok());
  }

  // An empty log and an empty store.
  void StartOver() {
    log_ = std::make_unique<storage::MemoryLog>();
    store_ = std::make_unique<storage::MemoryStore>();
    machines_ = std::make_unique<StateMachines>(*store_);
    last_.clear();
  }

  // The process dies; the store keeps what was flushed and the first `batches` after it.
  void Crash(size_t batches = 0) {
    log_->Crash(/*tear_last_batch=*/true);
    store_->Crash(batches);
    machines_ = std::make_unique<StateMachines>(*store_);
  }

  // Opens what the disk holds, and applies all of the log, as when all of it is committed.
  struct Recovered {
    PartitionId partition;
    raft::Restored restored;
    uint64_t keys = 0;
  };
  [[nodiscard]] std::vector<Recovered> Recover() {
    const auto extents = log_->Groups().value();
    EXPECT_TRUE(machines_->Open(extents).ok());
    std::vector<Recovered> recovered;
    for (const storage::GroupExtent& extent : extents) {
      if (extent.group == kSystemGroup) continue;
      const PartitionId partition{extent.group.value - 1};
      auto loaded = LoadReplica(*log_, extent, machines_->applied(partition), {}).value();
      const ApplyJob job{partition, loaded.restored.tail};
      if (!job.entries.empty()) {
        EXPECT_TRUE(machines_->Apply(std::span(&job, 1)).ok());
      }
      const uint64_t keys = machines_->applied(partition).size_estimate.total().keys;
      recovered.push_back({partition, std::move(loaded.restored), keys});
    }
    return recovered;
  }

  [[nodiscard]] std::optional<StoredValue> Read(PartitionId partition, const std::string& key) {
    return machines_->Read(partition, key).value();
  }

  std::unique_ptr<storage::MemoryLog> log_ = std::make_unique<storage::MemoryLog>();
  std::unique_ptr<storage::MemoryStore> store_ = std::make_unique<storage::MemoryStore>();
  std::unique_ptr<StateMachines> machines_ = std::make_unique<StateMachines>(*store_);
  std::map<PartitionId, Index> last_;
};

TEST_F(StateMachinesTest, WhatIsAppliedIsRead) {
  Write(kP0, Put{"a", "1"});
  EXPECT_EQ(Read(kP0, "a"), (StoredValue{1, "1"}));
  EXPECT_EQ(Read(kP0, "b"), std::nullopt);
  EXPECT_EQ(Read(kP5, "a"), std::nullopt);
}

// Each expiry time leaves an entry in the index, so one sweep may find a key twice.
TEST_F(StateMachinesTest, AWatcherLearnsOnceOfAKeyThatOneEntryExpiresTwice) {
  const KeyWrite expire{.key = "a", .action = KeyWrite::Action::kExpire};
  Write(kP0, Mutation(std::vector{expire, expire}));
  const auto page = ReadEvents(*store_, *log_, {"a"}, {{kP0}}, /*max_bytes=*/1000, {});
  EXPECT_THAT(page.value().events, SizeIs(1));
}

TEST_F(StateMachinesTest, JobsOfOnePartitionAreOneBatch) {
  const std::vector<ApplyJob> jobs = {{kP5, {Log(kP5, Put{"x", "1"})}},
                                      {kP0, {Log(kP0, Put{"a", "2"})}},
                                      {kP5, {Log(kP5, Put{"x", "3"})}}};
  const auto applied = machines_->Apply(jobs).value();
  ASSERT_THAT(applied, SizeIs(2));
  EXPECT_EQ(applied[0].partition, kP0);
  EXPECT_EQ(applied[1].partition, kP5);
  EXPECT_THAT(applied[1].outcomes, ElementsAre(::testing::Field(&Outcome::what, What{Written{1}}),
                                               ::testing::Field(&Outcome::what, What{Written{2}})));
  EXPECT_EQ(applied[1].keys, 1U);
  store_->Crash(/*surviving_batches=*/2);
  EXPECT_EQ(store_->Get(kP0, 1, "a").value(), (StoredValue{1, "2"}));
  EXPECT_EQ(store_->Get(kP5, 1, "x").value(), (StoredValue{2, "3"}));
}

TEST_F(StateMachinesTest, FailedWriteIsAnError) {
  store_->FailNextWrite(MakeStatus(StatusCode::kInternal, "disk on fire"));
  const ApplyJob job{kP0, {Log(kP0, Put{"a", "1"})}};
  EXPECT_EQ(Message(machines_->Apply(std::span(&job, 1)).status()), "disk on fire");
}

// However much of the store the crash left, the log brings it to the same end.
TEST_F(StateMachinesTest, RecoveryReplaysExactlyWhatTheCrashTookAway) {
  const std::vector<Mutation> history = {Put{"a", "1"}, Put{"b", "2"}, Delete{"a"}, Put{"b", "3"},
                                         Delete{"absent"}};
  for (size_t surviving = 0; surviving <= history.size(); ++surviving) {
    SCOPED_TRACE(surviving);
    StartOver();
    for (const Mutation& mutation : history) Write(kP5, mutation);
    Crash(surviving);
    const auto recovered = Recover();
    ASSERT_THAT(recovered, SizeIs(1));
    EXPECT_EQ(recovered[0].partition, kP5);
    EXPECT_EQ(recovered[0].restored.last, 5U);
    EXPECT_EQ(recovered[0].restored.terms.back().term, 1U);
    EXPECT_EQ(recovered[0].keys, 1U);
    EXPECT_EQ(Read(kP5, "a"), std::nullopt);
    EXPECT_EQ(Read(kP5, "b"), (StoredValue{4, "3"}));
    const auto record = store_->Applied(kP5, storage::Store::Tier::kLatest).value().value();
    EXPECT_EQ(record.index, 5U);
    EXPECT_EQ(record.size_estimate.total(), (storage::DataSize{.keys = 1, .bytes = 2}));
  }
}

TEST_F(StateMachinesTest, RecoveryOfNothingIsNothing) {
  EXPECT_THAT(Recover(), IsEmpty());
}

TEST_F(StateMachinesTest, SystemGroupIsNoPartition) {
  const storage::GroupWrite write{
      .group = kSystemGroup, .hard_state = {}, .entries = {{1, 1, "a topology"}}};
  ASSERT_TRUE(log_->Append(std::span(&write, 1)).ok());
  EXPECT_THAT(Recover(), IsEmpty());
}

TEST_F(StateMachinesTest, NothingMayBeTruncatedBeforeAFlush) {
  Write(kP0, Put{"a", "1"});
  Crash();
  (void)Recover();
  EXPECT_EQ(store_->Applied(kP0, storage::Store::Tier::kFlushed).value(), std::nullopt);
}

TEST_F(StateMachinesTest, FlushSaysUpToWhereTheLogMayBeTruncated) {
  Write(kP0, Put{"a", "1"});
  Write(kP5, Put{"x", "1"});
  Write(kP5, Put{"y", "2"});
  ASSERT_TRUE(machines_->FlushData().ok());
  EXPECT_THAT(machines_->Flushed().value(), ElementsAre(Through(kP0, 1), Through(kP5, 2)));
}

TEST_F(StateMachinesTest, TruncatedLogAndFlushedStoreRecoverTogether) {
  Write(kP5, Put{"x", "1"});
  Write(kP5, Put{"y", "2"});
  ASSERT_TRUE(machines_->FlushData().ok());
  const auto truncations = machines_->Flushed().value();
  for (const auto& truncation : truncations) {
    ASSERT_TRUE(log_->TruncatePrefix(GroupOf(truncation.partition), truncation.through).ok());
  }
  Write(kP5, Put{"z", "3"});
  Crash();
  const auto recovered = Recover();
  ASSERT_THAT(recovered, SizeIs(1));
  EXPECT_EQ(recovered[0].restored.last, 3U);
  EXPECT_EQ(recovered[0].keys, 3U);
  EXPECT_EQ(Read(kP5, "z"), (StoredValue{3, "3"}));
}

TEST_F(StateMachinesTest, LogTruncatedToItsEndRecovers) {
  Write(kP5, Put{"x", "1"});
  ASSERT_TRUE(machines_->FlushData().ok());
  ASSERT_TRUE(log_->TruncatePrefix(GroupOf(kP5), 1).ok());
  Crash();
  const auto recovered = Recover();
  ASSERT_THAT(recovered, SizeIs(1));
  EXPECT_EQ(recovered[0].restored.last, 1U);
  EXPECT_EQ(recovered[0].restored.terms.back().term, 1U);
}

TEST_F(StateMachinesTest, OpeningLeavesTheRestOfTheLogToRaft) {
  for (int i = 0; i < 3; ++i) Write(kP5, Put{"x", std::to_string(i)});
  Crash(/*batches=*/2);
  ASSERT_TRUE(machines_->Open(log_->Groups().value()).ok());
  EXPECT_EQ(machines_->totals().partitions, 1U);
  EXPECT_EQ(machines_->applied(kP5).index, 2U);
  EXPECT_EQ(machines_->applied(kP0).index, 0U);
  EXPECT_EQ(Read(kP5, "x"), (StoredValue{2, "1"}));
}

TEST_F(StateMachinesTest, OpeningBringsTheSessionsBack) {
  const auto request = [&](Index index) {
    const Command command{.id = RequestId{.client = 9, .sequence = 1},
                          .mutation = Increment{"n", 1}};
    const ApplyJob job{kP5, {LogEntry{index, 1, EncodeCommand(command)}}};
    return machines_->Apply(std::span(&job, 1)).value().front().outcomes.front();
  };
  EXPECT_FALSE(request(1).duplicate);
  ASSERT_TRUE(machines_->FlushData().ok());
  Crash();
  const std::vector<storage::GroupExtent> extents = {{.group = GroupOf(kP5)}};
  ASSERT_TRUE(machines_->Open(extents).ok());
  EXPECT_TRUE(request(2).duplicate);
  EXPECT_EQ(Read(kP5, "n")->value, "1");
}

TEST_F(StateMachinesTest, ADroppedPartitionWasNeverApplied) {
  Write(kP0, Put{"a", "kept", {}});
  Write(kP5, Put{"a", "dropped", {}});
  ASSERT_TRUE(machines_->FlushData().ok());
  ASSERT_TRUE(machines_->Drop(kP5).ok());
  EXPECT_EQ(machines_->applied(kP5), storage::AppliedRecord());
  EXPECT_EQ(machines_->Read(kP5, "a").value(), std::nullopt);
  EXPECT_EQ(machines_->Read(kP0, "a").value()->value, "kept");
  ASSERT_TRUE(machines_->FlushData().ok());
  store_->Crash();
  EXPECT_THAT(store_->Partitions().value(), ElementsAre(kP0));
}

// The process died between the tombstone, in the log, and the drop of the data.
TEST_F(StateMachinesTest, OpeningDropsTheDataOfARemovedReplica) {
  Write(kP0, Put{"a", "kept", {}});
  Write(kP5, Put{"a", "left", {}});
  ASSERT_TRUE(machines_->FlushData().ok());
  const storage::GroupWrite removal{.group = GroupOf(kP5), .remove = ReplicaId{3}};
  ASSERT_TRUE(log_->Append({&removal, 1}).ok());
  Crash();
  ASSERT_TRUE(machines_->Open(log_->Groups().value()).ok());
  EXPECT_EQ(machines_->totals().partitions, 1U);
  store_->Crash();
  EXPECT_THAT(store_->Partitions().value(), ElementsAre(kP0));
}

TEST_F(StateMachinesTest, APartitionWithoutItsLogIsRefused) {
  Write(kP0, Put{"x", "1"});
  Write(kP5, Put{"x", "1"});
  StateMachines restarted(*store_);
  const std::vector<storage::GroupExtent> extents = {{.group = GroupOf(kP0)}};
  const Status status = restarted.Open(extents);
  EXPECT_EQ(status.code(), StatusCode::kDataLoss);
  EXPECT_THAT(Message(status), HasSubstr("partition 5 has data and no log"));
}

}  // namespace
}  // namespace kvd::partition
