// Reads beside the applier: lookups for requests, and prefetches for entries.

#include "server/driver/reads.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <span>
#include <string>
#include <vector>

#include "server/driver/disk_worker.h"
#include "server/driver/prefetcher.h"
#include "server/partition/command.h"
#include "server/partition/edit.h"
#include "server/partition/parts/part_table.h"
#include "server/storage/write_back.h"
#include "tests/support/storage/memory_store.h"

namespace kvd::driver {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

class ReadsTest : public ::testing::Test {
 protected:
  static constexpr PartitionId kHome{5};

  ReadsTest() { ApplyFirst(); }

  static partition::ApplyJob PutAt(Index index) {
    const partition::Command put{.mutation = partition::KeyWrite{.key = "k", .value = "v"}};
    return {kHome, {{.index = index, .term = 1, .payload = partition::EncodeCommand(put)}}};
  }

  static partition::ApplyJob EditAt(Index index, const partition::Edit& edit) {
    const partition::KeyWrite write{.key = "k",
                                    .action = partition::KeyWrite::Action::kEdit,
                                    .value = partition::EncodeEdit(edit),
                                    .if_version = index - 1};
    return {kHome, {{index, 1, partition::EncodeCommand({.mutation = write})}}};
  }

  void ApplyFirst() {
    const partition::ApplyJob job = PutAt(1);
    ASSERT_TRUE(machines_.Apply(std::span(&job, 1)).ok());
  }

  storage::MemoryStore store_;
  partition::StateMachines machines_{store_};
  Prefetcher prefetcher_{machines_};
  node::ReadJob job_{.ticket = {}, .partition = kHome, .key = "k"};
};

TEST_F(ReadsTest, WhatIsInMemoryIsPeekedAtUntilItsPartitionIsDropped) {
  EXPECT_EQ(Peek(machines_, job_).value().value, (storage::StoredValue{1, "v"}));
  job_.omit_value = true;
  EXPECT_EQ(Peek(machines_, job_).value().value, (storage::StoredValue{1, ""}));
  ASSERT_TRUE(machines_.Drop(kHome).ok());
  EXPECT_EQ(Peek(machines_, job_), std::nullopt);
}

TEST_F(ReadsTest, ALookupDoesNotOutliveItsReplicaEvenIfTheNextHasItsGeneration) {
  const Pass pass = machines_.gate().Enter(kHome).value();
  EXPECT_EQ(LookUp(machines_, job_, pass, {}).value.value(), (storage::StoredValue{1, "v"}));
  ASSERT_TRUE(machines_.Drop(kHome).ok());
  EXPECT_EQ(LookUp(machines_, job_, pass, {}).value.status().code(), StatusCode::kAborted);
  ApplyFirst();
  EXPECT_EQ(LookUp(machines_, job_, pass, {}).value.status().code(), StatusCode::kAborted);
}

TEST(ReadGateTest, EachOfManyPartitionsOpensAndShutsAlone) {
  storage::ReadGate gate;
  for (uint32_t p = 0; p < 5000; ++p) gate.Open(PartitionId{p}, p + 1);
  for (uint32_t p = 0; p < 5000; p += 3) gate.Shut(PartitionId{p});
  for (uint32_t p = 0; p < 5000; ++p) {
    ASSERT_EQ(gate.Enter(PartitionId{p}).value_or(Pass()).generation, p % 3 == 0 ? 0 : p + 1);
  }
  EXPECT_FALSE(gate.Enter(PartitionId{5000}).has_value());
}

TEST_F(ReadsTest, ALookupThatIsTooLateIsAnsweredWithoutTheDisk) {
  store_.DamageValue(kHome, 1, "k");
  const Pass pass = machines_.gate().Enter(kHome).value();
  EXPECT_EQ(LookUp(machines_, job_, pass, job_.deadline).value.status().code(),
            StatusCode::kAborted);
}

TEST_F(ReadsTest, ChosenPartsComeInTheirOrderAsFarAsTheyFit) {
  const std::string large(node::kMaxReadBytes, 'x');
  const auto edit =
      EditAt(2, {.parts = {{.number = 1, .bytes = "a"}, {.number = 2, .bytes = large}}});
  ASSERT_TRUE(machines_.Apply({&edit, 1}).ok());
  const Pass pass = machines_.gate().Enter(kHome).value();
  const node::PartsJob job{{}, kHome, "k", {3, 1, 2}};
  const node::FoundParts found{2, {{3}, {1, "a"}}};
  EXPECT_EQ(Peek(machines_, job), found);
  EXPECT_EQ(LookUp(machines_, job, pass, {}).found.value(), found);
  EXPECT_THAT(Peek(machines_, node::PartsJob{{}, kHome, "k", {2, 1}})->parts, SizeIs(1));

  store_.DamageValue(kHome, storage::PartTableOf(1), partition::PartAddress{1, 1}.Key());
  EXPECT_EQ(Peek(machines_, job), std::nullopt);
  EXPECT_EQ(LookUp(machines_, job, pass, {}).found.status().code(), StatusCode::kDataLoss);
  ASSERT_TRUE(machines_.Drop(kHome).ok());
  EXPECT_EQ(LookUp(machines_, job, pass, {}).found.status().code(), StatusCode::kAborted);
}

TEST_F(ReadsTest, OnASlowDiskSeveralReadersFetchThePartsOfAnEdit) {
  const std::vector<partition::PartChange> parts = {{1}, {2}, {3}, {4}, {5}};
  const auto edit = EditAt(2, {.parts = parts});
  ASSERT_TRUE(machines_.Apply({&edit, 1}).ok());
  store_.SetSlow(true);
  node::DiskJobs jobs;
  jobs.applies = {EditAt(3, {.base = partition::Edit::Base::kKey, .parts = parts})};
  const auto prefetches = prefetcher_.Exchange(jobs);
  EXPECT_THAT(prefetches, SizeIs(2));
  for (const auto& prefetch : prefetches) prefetch.read();
}

TEST_F(ReadsTest, OnASlowDiskAPutDoesNotFetchTheValueThatItReplaces) {
  storage::MemoryStore disk;
  storage::WriteBackStore store(disk, {.cache_bytes = 500, .hash_seed = 1});
  partition::StateMachines machines(store);
  const auto job_of = [](Index index, const partition::KeyWrite& write) {
    return partition::ApplyJob{kHome, {{index, 1, partition::EncodeCommand({.mutation = write})}}};
  };
  const auto large = job_of(1, {.key = "k", .value = std::string(1000, 'v')});
  ASSERT_TRUE(machines.Apply({&large, 1}).ok());
  disk.SetSlow(true);
  const auto fetches = [&](const partition::ApplyJob& job) {
    node::DiskJobs jobs;
    jobs.applies = {job};
    return Prefetcher(machines).Exchange(jobs).size();
  };
  EXPECT_EQ(fetches(PutAt(2)), 0U);
  EXPECT_EQ(fetches(job_of(2, {.key = "k", .value = "new", .if_value = "old"})), 1U);
}

TEST_F(ReadsTest, OnASlowDiskAPartitionWaitsForItsKeysInOrderAndOthersGoOn) {
  store_.SetSlow(true);
  node::DiskJobs jobs;
  jobs.applies = {PutAt(2), PutAt(3), {PartitionId{6}, {{.index = 1, .term = 1, .payload = ""}}}};
  jobs.drops = {kHome};
  const auto prefetches = prefetcher_.Exchange(jobs);
  ASSERT_THAT(prefetches, SizeIs(2));
  EXPECT_THAT(jobs.applies, SizeIs(1));
  EXPECT_THAT(jobs.drops, IsEmpty());

  jobs = {};
  prefetcher_.OnRead(prefetches[1].place);
  EXPECT_THAT(prefetcher_.Exchange(jobs), IsEmpty());
  EXPECT_THAT(jobs.applies, IsEmpty());
  prefetcher_.OnRead(prefetches[0].place);
  EXPECT_THAT(prefetcher_.Exchange(jobs), IsEmpty());
  ASSERT_THAT(jobs.applies, SizeIs(2));
  EXPECT_EQ(jobs.applies[0].entries[0].index, 2U);
  EXPECT_THAT(jobs.drops, SizeIs(1));
}

}  // namespace
}  // namespace kvd::driver
