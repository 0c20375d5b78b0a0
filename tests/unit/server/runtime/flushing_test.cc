// What the appliers of several shards share: the flushes of the store and the measuring of the
// disk.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/partition/command.h"
#include "server/runtime/appliers.h"
#include "server/runtime/steady_clock.h"
#include "tests/support/mutations.h"
#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"

namespace kvd::runtime {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::Pair;

TEST(FlushScheduleTest, RequestsShareAFlushThatDoesNotPutOffTheTruncation) {
  const Instant start;
  FlushSchedule schedule({.interval = 60s}, start);
  EXPECT_EQ(schedule.FlushBy(start + 1s), 1U);
  EXPECT_EQ(schedule.FlushBy(start + 2s), 1U);
  EXPECT_EQ(schedule.Poll(0, start).poll_at, start + 1s);
  EXPECT_FALSE(schedule.Poll(0, start + 1s).flush.value().truncates);
  schedule.OnFlushed();
  EXPECT_EQ(schedule.Poll(0, start + 2s).poll_at, start + 60s);
  schedule.TruncateBy(start + 5s);
  EXPECT_TRUE(schedule.Poll(0, start + 5s).flush.value().truncates);
}

TEST(FlushScheduleTest, WhatComesDuringAFlushCountsForTheNext) {
  FlushSchedule schedule({.bytes = 100}, Instant());
  EXPECT_EQ(schedule.Poll(100, Instant()).flush.value().number, 1U);
  EXPECT_EQ(schedule.FlushBy(Instant() + 1s), 2U);
  EXPECT_FALSE(schedule.Poll(100, Instant()).flush.has_value());
  schedule.OnFlushed();
  EXPECT_EQ(schedule.Poll(0, Instant()).flush.value().number, 2U);
}

// Two shards, each with the partition of its own number. Time stands still. A flush covers what was
// written before it began, and ends when the test allows it.
class FlushingTest : public ::testing::Test, protected Clock, protected storage::MemoryStore {
 protected:
  static constexpr size_t kFlushBytes = 1000;

  void SetUp() override {
    storage::Store& store = *this;
    const Clock& clock = *this;
    while (shards_.size() < 2) shards_.emplace_back(store);
    const auto measure = [this](const partition::StateTotals& totals) {
      Change([&] { measured_.push_back(totals.partitions); });
      return DiskUsage();
    };
    appliers_.emplace(
        shards_, log_, clock, FlushEvery{.bytes = kFlushBytes},
        Appliers::Callbacks{
            .on_done = [this](const driver::Reports& done) { Change([&] { Note(done); }); },
            .on_disk = [](const DiskUsage&) {},
            .measure_disk = measure,
            .on_fatal = [this](const Status&) { Change([&] { ++failures_; }); }});
  }

  void TearDown() override { Stop(); }

  void Stop() {
    Change([&] { may_end_ = 1000; });
    appliers_.reset();
  }

  [[nodiscard]] Instant Now() const override { return now_; }

  [[nodiscard]] Status Flush() override {
    Status status = MemoryStore::Flush();
    Change([&] { ++begun_; });
    Await([&] { return may_end_ >= begun_; });
    Change([&] { status.Update(std::exchange(next_result_, OkStatus())); });
    return status;
  }

  void Change(const std::function<void()>& change) {
    const std::lock_guard lock(seen_mu_);
    change();
    changed_.notify_all();
  }

  void Await(const std::function<bool()>& holds) {
    std::unique_lock lock(seen_mu_);
    EXPECT_TRUE(changed_.wait_for(lock, 20s, holds));
  }

  void Note(const driver::Reports& reports) {
    for (const driver::Report& report : reports) {
      if (std::holds_alternative<driver::ReadResult>(report)) ++reads_;
      if (std::holds_alternative<driver::DropResult>(report)) dropped_after_.push_back(may_end_);
      if (const auto* one = std::get_if<driver::Flushed>(&report))
        truncated_[one->partition.value] = one->through;
    }
  }

  // Returns when the applier has finished that batch and gone on to another.
  void Work(uint32_t shard, node::DiskJobs jobs = {}) {
    for (int batch = 0; batch < 2; ++batch) {
      jobs.reads.push_back({.ticket = {}, .partition = PartitionId{shard}, .key = "absent"});
      appliers_->Do(shard, std::exchange(jobs, {}));
      ++asked_;
      Await([&] { return reads_ == asked_; });
    }
  }

  void Put(uint32_t shard, Index index, size_t bytes) {
    const partition::Command put{.mutation =
                                     partition::Put{.key = "k", .value = std::string(bytes, 'v')}};
    node::DiskJobs jobs;
    jobs.applies.push_back(
        {PartitionId{shard},
         {{.index = index, .term = 1, .payload = partition::EncodeCommand(put)}}});
    Work(shard, std::move(jobs));
  }

  void Drop(uint32_t shard) {
    node::DiskJobs jobs;
    jobs.drops.push_back(PartitionId{shard});
    Work(shard, std::move(jobs));
  }

  const Instant now_ = SteadyClock().Now() + 1h;  // So that no timer fires.
  storage::MemoryLog log_;
  std::vector<partition::StateMachines> shards_;
  std::optional<Appliers> appliers_;
  int asked_ = 0;

  std::mutex seen_mu_;  // Guards all below.
  std::condition_variable changed_;
  int begun_ = 0;  // Flushes.
  int may_end_ = 0;
  Status next_result_;
  int reads_ = 0;
  int failures_ = 0;
  std::vector<int> dropped_after_;  // How many flushes could have ended at each report of a drop.
  std::map<uint32_t, Index> truncated_;
  std::vector<uint64_t> measured_;  // The number of partitions at each measurement.
};

TEST_F(FlushingTest, TheBytesOfAllShardsStartAFlushAndOnlyWhatItCoversIsTruncated) {
  Put(0, 1, kFlushBytes / 2);
  Put(1, 1, kFlushBytes / 2);
  Await([&] { return begun_ == 1; });
  Put(0, 2, 1);
  Put(1, 2, 1);
  Change([&] { may_end_ = 1; });
  Await([&] { return truncated_.size() == 2; });
  EXPECT_THAT(truncated_, ElementsAre(Pair(0U, 1U), Pair(1U, 1U)));
  Stop();
  EXPECT_THAT(truncated_, ElementsAre(Pair(0U, 2U), Pair(1U, 2U)));
  EXPECT_EQ(begun_, 2) << "one last flush serves all shards";
}

// The partition's next replica may begin after the report. A crash must not bring the old data
// back.
TEST_F(FlushingTest, ADropIsReportedOnlyAfterAFlushThatBeganAfterIt) {
  Put(1, 1, 1);
  Put(0, 1, kFlushBytes);
  Await([&] { return begun_ == 1; });
  Drop(1);
  Put(0, 2, kFlushBytes);
  Change([&] { may_end_ = 1; });
  Await([&] { return begun_ == 2; });
  Work(1);
  Change([&] { may_end_ = 2; });
  Await([&] { return !dropped_after_.empty(); });
  EXPECT_THAT(dropped_after_, ElementsAre(2));
}

TEST_F(FlushingTest, AfterAFailedFlushNoShardReportsAnythingAsDurable) {
  Change([&] { next_result_ = MakeStatus(StatusCode::kInternal, "disk on fire"); });
  Drop(1);
  Put(0, 1, kFlushBytes);
  Put(0, 2, kFlushBytes);
  Stop();
  EXPECT_EQ(failures_, 1);
  EXPECT_TRUE(dropped_after_.empty());
  EXPECT_TRUE(truncated_.empty());
}

TEST_F(FlushingTest, TheDiskIsMeasuredAfterTheWritesOfAllShardsWithTheirTotals) {
  Put(0, 1, 1);
  Put(0, 2, 600'000);
  Put(1, 1, 600'000);
  Stop();
  EXPECT_THAT(measured_, ElementsAre(1U, 2U));
}

}  // namespace
}  // namespace kvd::runtime
