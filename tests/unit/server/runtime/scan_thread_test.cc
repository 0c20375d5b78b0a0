#include "server/runtime/scan_thread.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <latch>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/latch.h"
#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"

namespace kvd::runtime {
namespace {

// Every look at it takes `step`.
class SteppingClock final : public Clock {
 public:
  explicit SteppingClock(Duration step) : step_(step) {}
  [[nodiscard]] Instant Now() const override { return Instant() + ++looks_ * step_; }
  void Pass(Duration time) { looks_ += time / step_; }

 private:
  const Duration step_;
  mutable std::atomic<int64_t> looks_ = 0;
};

partition::ScanPage ScanHundredKeys(Duration step, Instant deadline) {
  storage::MemoryStore store;
  storage::StoreBatch batch;
  for (int i = 0; i < 100; ++i) {
    batch.Add(storage::StoreBatch::Put{PartitionId{0}, 1, std::to_string(i), {1, "v"}});
  }
  EXPECT_TRUE(store.Write(batch).ok());
  const SteppingClock clock(step);
  std::promise<partition::ScanPage> page;
  auto result = page.get_future();
  const std::atomic<bool> disk_full = false;
  const storage::MemoryLog log;
  ScanThread thread(store, log, clock, disk_full, [&](const driver::Reports& done) {
    page.set_value(std::get<driver::ScanResult>(done.at(0)).read.value().page);
  });
  thread.Do(node::ScanJob{
      node::Ticket{1}, {.limit = 1000, .max_bytes = 1000}, {{PartitionId{0}, 0}}, deadline});
  return result.get();
}

TEST(ScanThreadTest, ASlowReadEndsWithAShortPage) {
  EXPECT_EQ(ScanHundredKeys(Duration::zero(), Instant::max()).entries.size(), 100U);
  const auto page = ScanHundredKeys(ScanThread::kTimePerPage, Instant::max());
  EXPECT_EQ(page.entries.size(), partition::ScanPace().min_steps);
  EXPECT_NE(page.next, "");
}

TEST(ScanThreadTest, AHelperTakesOnlyTheShortPagesOfABacklog) {
  constexpr uint64_t kPages = 10;
  constexpr uint64_t kLongPage = 7;
  const storage::MemoryStore store;
  const storage::MemoryLog log;
  const SteppingClock clock(ScanThread::kBacklog);
  const std::atomic<bool> disk_full = false;
  std::vector<std::thread::id> readers(kPages);
  std::latch busy(1);
  std::latch queued(1);
  std::latch read(kPages);
  const auto note = [&](const driver::Reports& done) {
    const uint64_t page = std::get<driver::ScanResult>(done.at(0)).ticket.value;
    if (page == 0) busy.count_down();
    queued.wait();
    readers.at(page) = std::this_thread::get_id();
    read.count_down();
  };
  ScanThread thread(store, log, clock, disk_full, note, /*helpers=*/1);
  for (uint64_t page = 0; page < kPages; ++page) {
    const uint64_t round = page == kLongPage ? 0 : 1;
    thread.Do(node::ScanJob{node::Ticket{page}, {.limit = 100}, {}, Instant::max(), round});
    busy.wait();
  }
  queued.count_down();
  kvd::testing::AwaitLatch(read);
  EXPECT_EQ(readers[kLongPage], readers.front());
  EXPECT_NE(readers.back(), readers.front());
}

TEST(ScanThreadTest, TheShortPagesOfEachShardHaveAThreadAndLongPagesShareTheFirst) {
  const std::vector<uint64_t> rounds = {2, 0, 3, 0};
  const std::vector<uint32_t> limits = {100, 100, 100, 10};
  const storage::MemoryStore store;
  const storage::MemoryLog log;
  const SteppingClock clock(Duration::zero());
  const std::atomic<bool> disk_full = false;
  std::vector<std::thread::id> readers(rounds.size());
  std::latch read(std::ssize(rounds));
  const auto note = [&](const driver::Reports& done) {
    for (const driver::Report& each : done) {
      readers.at(std::get<driver::ScanResult>(each).ticket.value) = std::this_thread::get_id();
    }
    read.count_down(std::ssize(done));
  };
  ScanThreads threads(store, log, clock, disk_full, note, /*shards=*/2);
  for (uint64_t page = 0; page < rounds.size(); ++page) {
    threads.Do(node::ScanJob{
        node::Ticket{page}, {.limit = limits[page]}, {}, Instant::max(), rounds[page]});
  }
  kvd::testing::AwaitLatch(read);
  EXPECT_EQ(readers[0], readers[1]);
  EXPECT_NE(readers[0], readers[2]);
  EXPECT_EQ(readers[3], readers[2]) << "a short page outside of a round";
}

TEST(ScanThreadTest, ALongYieldIsFollowedByManySmallJobsWithoutOne) {
  constexpr uint64_t kPages = 20;
  const storage::MemoryStore store;
  const storage::MemoryLog log;
  SteppingClock clock(Yielder::kMinSlice);
  const std::atomic<bool> disk_full = false;
  std::latch read(kPages);
  std::atomic<int> yields = 0;
  const auto note = [&](const driver::Reports& done) { read.count_down(std::ssize(done)); };
  ScanThread thread(store, log, clock, disk_full, note, /*helpers=*/0, [&] {
    ++yields;
    clock.Pass(std::chrono::seconds(1));
  });
  for (uint64_t page = 0; page < kPages; ++page) {
    thread.Do(
        node::ScanJob{node::Ticket{page}, {.limit = 1}, {{PartitionId{0}, 0}}, Instant::max()});
  }
  kvd::testing::AwaitLatch(read);
  EXPECT_EQ(yields, 1);
}

TEST(ScanThreadTest, NothingIsReadAfterTheDeadline) {
  EXPECT_EQ(ScanHundredKeys(Duration::zero(), Instant()), partition::ScanPage());
}

}  // namespace
}  // namespace kvd::runtime
