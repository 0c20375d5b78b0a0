// The applying thread on the twins. Its time is a clock that the test winds; results are awaited,
// or looked at when the thread has ended.

#include "server/runtime/appliers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <mutex>
#include <span>
#include <thread>
#include <utility>
#include <vector>

#include "server/driver/reads.h"
#include "server/partition/command.h"
#include "tests/support/mutations.h"
#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/runtime/ids.h"

namespace kvd::runtime {
namespace {

using namespace std::chrono_literals;
using partition::ApplyJob;
using partition::Outcome;
using storage::KnownValue;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Time stands still.
class StoppedClock : public Clock {
 public:
  [[nodiscard]] Instant Now() const override { return Instant{}; }
};

ApplyJob PutAt(Index index, const std::string& key, const std::string& value) {
  const partition::Command put{.mutation = partition::Put{.key = key, .value = value}};
  return {kP5, {{.index = index, .term = 1, .payload = partition::EncodeCommand(put)}}};
}

KnownValue Known(Version version, const std::string& value) {
  return {storage::StoredValue{.version = version, .value = value}};
}

using Jobs = node::DiskJobs;

// Jobs of one kind.
template <typename T>
Jobs Of(std::vector<T> Jobs::*kind, std::vector<T> jobs) {
  Jobs all;
  all.*kind = std::move(jobs);
  return all;
}

class ApplierThreadTest : public ::testing::Test {
 protected:
  void Start() { StartOn(machines_); }
  void StartOn(partition::StateMachines& machines) {
    thread_ = std::make_unique<Appliers>(
        std::span(&machines, 1), log_, clock_, FlushEvery{.interval = 1h},
        Appliers::Callbacks{
            .on_done =
                [this](driver::Reports done) {
                  const std::lock_guard lock(done_mu_);
                  int reads = 0;
                  for (auto& one : done) {
                    if (const auto* flushed = std::get_if<driver::Flushed>(&one)) {
                      flushed_.push_back(flushed->through);
                      continue;
                    }
                    if (std::holds_alternative<driver::ReadResult>(one) ||
                        std::holds_alternative<driver::FetchResult>(one) ||
                        std::holds_alternative<driver::ChunkResult>(one))
                      ++reads;
                    done_.push_back(std::move(one));
                  }
                  reads_ += reads;
                },
            .on_disk = [this](const DiskUsage& disk) { disks_.push_back(disk.used_bytes); },
            .measure_disk = [](const auto&) { return DiskUsage{.used_bytes = 4711}; },
            .on_fatal = [this](const Status& status) { fatal_.push_back(Message(status)); }});
  }

  // Ends the thread: everything below may be read.
  void End() { thread_.reset(); }

  void Apply(ApplyJob job) { thread_->Do(0, Of(&Jobs::applies, {std::move(job)})); }

  // Everything asked for before is done, too, when this returns.
  void AwaitRead(const node::ReadJob& job) {
    const int before = reads_;
    thread_->Do(0, Of(&Jobs::reads, {job}));
    while (reads_ == before) std::this_thread::yield();
  }

  // What was done, of one kind, in order.
  template <typename T>
  [[nodiscard]] std::vector<const T*> DoneOf() const {
    std::vector<const T*> all;
    for (const auto& one : done_) {
      if (const T* result = std::get_if<T>(&one)) all.push_back(result);
    }
    return all;
  }

  StoppedClock clock_;
  storage::MemoryLog log_;
  storage::MemoryStore store_;
  partition::StateMachines machines_{store_};
  driver::Reports done_;
  std::atomic<int> reads_ = 0;  // Among them.
  std::mutex done_mu_;
  std::vector<Index> flushed_;
  std::vector<uint64_t> disks_;
  std::vector<std::string> fatal_;
  std::unique_ptr<Appliers> thread_;
};

TEST_F(ApplierThreadTest, EntriesAreAppliedInOrder) {
  Start();
  for (Index i = 1; i <= 100; ++i) Apply(PutAt(i, "k", std::to_string(i)));
  End();
  std::vector<Outcome> outcomes;
  for (const auto* one : DoneOf<partition::Applied>()) {
    EXPECT_EQ(one->partition, kP5);
    EXPECT_EQ(one->keys, 1U);
    outcomes.insert(outcomes.end(), one->outcomes.begin(), one->outcomes.end());
  }
  ASSERT_THAT(outcomes, SizeIs(100));
  for (Index i = 1; i <= 100; ++i) EXPECT_EQ(outcomes[i - 1].index, i);
  EXPECT_EQ(store_.Get(kP5, 1, "k").value()->value, "100");
}

// Whoever looks at this clock finds it a millisecond further.
class TickingClock : public Clock {
 public:
  [[nodiscard]] Instant Now() const override { return Instant{} + ++looks_ * 1ms; }

 private:
  mutable int looks_ = 0;
};

TEST(ApplierThreadTimeTest, EveryBatchThatIsAppliedIsTimed) {
  const TickingClock clock;
  const storage::MemoryLog log;
  storage::MemoryStore store;
  partition::StateMachines machines(store);
  std::vector<Duration> took;
  auto thread = std::make_unique<Appliers>(
      std::span(&machines, 1), log, clock, FlushEvery{.interval = 1h},
      Appliers::Callbacks{.on_done = [](const auto&) {},
                          .on_disk = [](const DiskUsage&) {},
                          .measure_disk = [](const auto&) { return DiskUsage(); },
                          .on_fatal = [](const Status& status) { FAIL() << status; },
                          .on_applied = [&](Duration one) { took.push_back(one); }});
  thread->Do(0, Of(&Jobs::reads, {node::ReadJob{.ticket = {}, .partition = kP5, .key = "k"}}));
  thread->Do(0, Of(&Jobs::applies, {PutAt(1, "k", "v"), PutAt(2, "k", "w")}));
  thread.reset();
  EXPECT_THAT(took, ElementsAre(1ms)) << "both are one batch; a read is none";
}

TEST_F(ApplierThreadTest, ReadSeesWhatWasAppliedBeforeIt) {
  Start();
  Apply(PutAt(1, "k", "v"));
  thread_->Do(0,
              Of(&Jobs::reads, {{.ticket = node::Ticket{7}, .partition = kP5, .key = "k"},
                                {.ticket = node::Ticket{8}, .partition = kP5, .key = "absent"}}));
  End();
  const auto values = DoneOf<driver::ReadResult>();
  ASSERT_THAT(values, SizeIs(2));
  EXPECT_EQ(values[0]->ticket, node::Ticket{7});
  EXPECT_EQ(values[0]->value.value(), (storage::StoredValue{1, "v"}));
  EXPECT_EQ(values[1]->value.value(), std::nullopt);
}

TEST_F(ApplierThreadTest, ValueThatNobodyWantsIsLeftOut) {
  Start();
  Apply(PutAt(1, "k", "v"));
  thread_->Do(0, Of(&Jobs::reads, {{node::Ticket{7}, kP5, "k", /*omit_value=*/true}}));
  End();
  const auto values = DoneOf<driver::ReadResult>();
  ASSERT_THAT(values, SizeIs(1));
  EXPECT_EQ(values[0]->value.value(), (storage::StoredValue{1, ""}));
}

TEST_F(ApplierThreadTest, ADropComesBehindAllThatWasAskedOfTheReplica) {
  Start();
  Jobs jobs = Of(&Jobs::applies, {PutAt(1, "k", "v")});
  jobs.reads = {{.ticket = node::Ticket{7}, .partition = kP5, .key = "k"}};
  jobs.drops = {kP5};
  thread_->Do(0, std::move(jobs));
  End();
  EXPECT_EQ(DoneOf<driver::ReadResult>()[0]->value.value()->value, "v");
  ASSERT_TRUE(std::holds_alternative<driver::DropResult>(done_.back()));
  store_.Crash();
  EXPECT_THAT(store_.Partitions().value(), IsEmpty());
}

TEST_F(ApplierThreadTest, EndFlushesWhatWasApplied) {
  Start();
  Apply(PutAt(1, "a", "v"));
  Apply(PutAt(2, "b", "v"));
  End();
  EXPECT_THAT(flushed_, ElementsAre(2));
  store_.Crash();
  EXPECT_EQ(store_.Applied(kP5, storage::Store::Tier::kLatest).value()->index, 2U);
}

TEST_F(ApplierThreadTest, DiskIsMeasuredAtTheStart) {
  Start();
  Apply(PutAt(1, "a", "v"));
  End();
  EXPECT_THAT(disks_, Contains(4711U));
}

TEST_F(ApplierThreadTest, FailedWriteIsFatalOnceAndNothingFollows) {
  store_.FailNextWrite(MakeStatus(StatusCode::kInternal, "disk on fire"));
  Start();
  for (Index i = 1; i <= 10; ++i) Apply(PutAt(i, "k", "v"));
  End();
  EXPECT_THAT(fatal_, ElementsAre("disk on fire"));
  EXPECT_THAT(done_, IsEmpty());
  EXPECT_THAT(flushed_, IsEmpty());
}

TEST_F(ApplierThreadTest, FailedFlushIsFatal) {
  store_.FailNextWrite(MakeStatus(StatusCode::kInternal, "disk on fire"));
  Start();
  End();
  EXPECT_THAT(fatal_, ElementsAre("disk on fire"));
}

TEST_F(ApplierThreadTest, DamagedValueIsAnAnswerNotTheEnd) {
  Start();
  Apply(PutAt(1, "k", "v"));
  End();
  store_.DamageValue(kP5, 1, "k");
  Start();
  thread_->Do(0, Of(&Jobs::reads, {{.ticket = node::Ticket{7}, .partition = kP5, .key = "k"}}));
  End();
  const auto values = DoneOf<driver::ReadResult>();
  ASSERT_THAT(values, SizeIs(1));
  EXPECT_EQ(values[0]->value.status().code(), StatusCode::kDataLoss);
  EXPECT_THAT(fatal_, IsEmpty());
}

// For followers that lag: what is no longer in memory is read from the log.

class FetchTest : public ApplierThreadTest {
 protected:
  FetchTest() {
    storage::GroupWrite write{.group = GroupOf(kP5)};
    for (Index i = 1; i <= 9; ++i) write.entries.push_back({.index = i, .term = 1, .payload = "x"});
    EXPECT_TRUE(log_.Append(std::span(&write, 1)).ok());
  }

  StatusOr<std::vector<storage::LogEntry>> Fetch(Index from, Index to) {
    Start();
    thread_->Do(0,
                Of(&Jobs::fetches,
                   {{kP5, {.follower = ReplicaId{3}, .from = from, .to = to, .max_bytes = 1000}}}));
    while (reads_ == 0) std::this_thread::yield();
    End();
    EXPECT_THAT(fatal_, IsEmpty());
    const driver::FetchResult& result = *DoneOf<driver::FetchResult>().at(0);
    EXPECT_EQ(result.partition, kP5);
    EXPECT_EQ(result.follower, ReplicaId{3});
    return result.entries;
  }
};

TEST_F(FetchTest, EntriesAreReadFromTheLog) {
  const auto entries = Fetch(3, 5).value();
  ASSERT_EQ(entries.size(), 3U);
  EXPECT_EQ(entries.front().index, 3U);
  EXPECT_EQ(entries.back().index, 5U);
}

TEST_F(FetchTest, EntriesThatAreGoneAreNoneNotTheEnd) {
  ASSERT_TRUE(log_.TruncatePrefix(GroupOf(kP5), 4).ok());
  EXPECT_EQ(Fetch(3, 5).status().code(), StatusCode::kOutOfRange);
}

TEST_F(FetchTest, ADamagedEntryIsReportedToTheNode) {
  log_.DamageEntry(GroupOf(kP5), 4);
  EXPECT_EQ(Fetch(3, 5).status().code(), StatusCode::kDataLoss);
}

// Snapshots, from one store to another.

class SnapshotThreadTest : public ApplierThreadTest {
 protected:
  static constexpr partition::StreamId kStream{9};

  // What a store with k = v sends: it is small, one chunk is all of it.
  partition::Transfers::Chunk Send() {
    Start();
    Apply(PutAt(1, "k", "v"));
    thread_->Do(0, Of(&Jobs::chunk_reads, {{.stream = kStream, .partition = kP5}}));
    while (reads_ == 0) std::this_thread::yield();
    End();
    const auto chunks = DoneOf<driver::ChunkResult>();
    EXPECT_THAT(chunks, SizeIs(1));
    auto chunk = chunks.at(0)->chunk.value();
    done_.clear();
    return chunk;
  }

  // An empty store takes `bytes` in, and installs `point` once that is reported.
  void Receive(const std::string& bytes, const raft::SnapshotPoint& point) {
    std::promise<void> written;
    Appliers receiver(
        std::span(&other_, 1), log_, clock_, FlushEvery{.interval = 1h},
        {.on_done =
             [&](driver::Reports done) {
               const bool is_write = std::holds_alternative<driver::WriteResult>(done[0]);
               for (auto& one : done) done_.push_back(std::move(one));
               if (is_write) written.set_value();
             },
         .on_disk = [](const DiskUsage&) {},
         .measure_disk = [](const auto&) { return DiskUsage{}; },
         .on_fatal = [this](const Status& status) { fatal_.push_back(Message(status)); }});
    receiver.Do(0, Of(&Jobs::chunk_writes, {{kStream, kP5, NodeId{2}, bytes}}));
    written.get_future().wait();
    receiver.Do(0, Of(&Jobs::installs, {{kP5, point}}));
  }

  storage::MemoryStore other_store_;
  partition::StateMachines other_{other_store_};
};

TEST_F(SnapshotThreadTest, WhatIsSentIsWrittenAndInstalled) {
  const auto chunk = Send();
  ASSERT_TRUE(chunk.complete);
  Receive(chunk.bytes, *chunk.complete);
  EXPECT_TRUE(DoneOf<driver::WriteResult>().at(0)->ok);
  EXPECT_EQ(DoneOf<driver::InstallResult>().at(0)->keys.value(), 1U);
  EXPECT_EQ(other_.Read(kP5, "k").value()->value, "v");
}

TEST_F(SnapshotThreadTest, WhatIsInstalledIsReadBesideTheThreadInItsPlace) {
  const node::ReadJob job{.ticket = node::Ticket{7}, .partition = kP5, .key = "k"};
  const auto chunk = Send();
  StartOn(other_);
  EXPECT_EQ(driver::Peek(other_, job), std::nullopt);
  thread_->Do(0, Of(&Jobs::chunk_writes, {{kStream, kP5, NodeId{2}, chunk.bytes}}));
  AwaitRead(job);
  thread_->Do(0, Of(&Jobs::installs, {{kP5, *chunk.complete}}));
  AwaitRead(job);
  EXPECT_EQ(driver::Peek(other_, job), Known(1, "v"));
  End();
}

TEST_F(SnapshotThreadTest, ChunkThatIsNoneIsRefusedNotTheEnd) {
  const auto chunk = Send();
  Receive("nonsense", *chunk.complete);
  EXPECT_FALSE(DoneOf<driver::WriteResult>().at(0)->ok);
  EXPECT_FALSE(DoneOf<driver::InstallResult>().at(0)->keys.ok());
  EXPECT_THAT(fatal_, IsEmpty());
}

TEST_F(SnapshotThreadTest, AnotherSnapshotThanWasReceivedIsNotInstalled) {
  const auto chunk = Send();
  raft::SnapshotPoint other = *chunk.complete;
  other.index += 1;
  Receive(chunk.bytes, other);
  EXPECT_FALSE(DoneOf<driver::InstallResult>().at(0)->keys.ok());
  EXPECT_EQ(other_.Read(kP5, "k").value(), std::nullopt);
  EXPECT_THAT(fatal_, IsEmpty());
}

}  // namespace
}  // namespace kvd::runtime
