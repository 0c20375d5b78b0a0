#include "server/runtime/scan_thread.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <string>

#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"

namespace kvd::runtime {
namespace {

// Every look at it takes `step`.
class SteppingClock final : public Clock {
 public:
  explicit SteppingClock(Duration step) : step_(step) {}
  [[nodiscard]] Instant Now() const override { return now_ += step_; }

 private:
  const Duration step_;
  mutable Instant now_;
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

TEST(ScanThreadTest, NothingIsReadAfterTheDeadline) {
  EXPECT_EQ(ScanHundredKeys(Duration::zero(), Instant()), partition::ScanPage());
}

}  // namespace
}  // namespace kvd::runtime
