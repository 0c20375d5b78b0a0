#include "server/runtime/reader_pool.h"

#include <gtest/gtest.h>

#include <atomic>
#include <latch>
#include <set>
#include <string>
#include <thread>

#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "tests/support/latch.h"

namespace kvd::runtime {
namespace {

class ReaderPoolTest : public ::testing::Test, protected Clock {
 protected:
  [[nodiscard]] Instant Now() const override { return {}; }

  static ReaderPool::Options OnDisk(bool is_slow) {
    return {.name = "reader",
            .is_slow = [is_slow] { return is_slow; },
            .on_done = [](const driver::Reports&) {}};
  }
};

TEST_F(ReaderPoolTest, ASlowDiskHasAllReadersAtWorkAgainAndAgain) {
  std::latch first(ReaderPool::kMaxThreads);
  std::latch second(ReaderPool::kMaxThreads);
  ReaderPool pool(OnDisk(/*is_slow=*/true), *this);
  for (std::latch* together : {&first, &second}) {
    for (size_t i = 0; i < ReaderPool::kMaxThreads; ++i) {
      pool.Do([together](driver::Reports&) { together->arrive_and_wait(); });
    }
    together->wait();
  }
}

TEST_F(ReaderPoolTest, AQuickDiskHasOneReader) {
  std::set<std::thread::id> readers;
  std::latch done(100);
  ReaderPool pool(OnDisk(/*is_slow=*/false), *this);
  for (int i = 0; i < 100; ++i) {
    pool.Do([&](driver::Reports&) {
      readers.insert(std::this_thread::get_id());
      done.count_down();
    });
  }
  kvd::testing::AwaitLatch(done);
  EXPECT_EQ(readers.size(), 1U);
}

TEST_F(ReaderPoolTest, TheBacklogOfAQuickDiskHasAReaderForEachShard) {
  absl::Mutex mu;
  std::set<std::thread::id> readers;
  const auto has_three = [&] { return readers.size() >= 3; };
  const absl::Time deadline = absl::Now() + absl::Seconds(20);
  std::latch done(100);
  ReaderPool::Options options = OnDisk(/*is_slow=*/false);
  options.quick_threads = 3;
  ReaderPool pool(options, *this);
  for (int i = 0; i < 100; ++i) {
    pool.Do([&](driver::Reports&) {
      const absl::MutexLock lock(&mu);
      readers.insert(std::this_thread::get_id());
      mu.AwaitWithDeadline(absl::Condition(&has_three), deadline);
      done.count_down();
    });
  }
  kvd::testing::AwaitLatch(done);
  EXPECT_EQ(readers.size(), 3U);
}

TEST_F(ReaderPoolTest, ItReadsNoFurtherAheadThanEnoughValues) {
  std::atomic<int> waits = 0;
  std::latch done(9);
  ReaderPool::Options options = OnDisk(/*is_slow=*/true);
  options.max_threads = 1;
  options.await_handled = [&] { ++waits; };
  ReaderPool pool(options, *this);
  for (int i = 0; i < 9; ++i) {
    pool.Do([&](driver::Reports& reports) {
      const storage::StoredValue value{1, std::string(kEnoughValueBytes / 4, 'v')};
      reports.emplace_back(driver::ReadResult{{}, value});
      done.count_down();
    });
  }
  kvd::testing::AwaitLatch(done);
  EXPECT_EQ(waits, 2);
}

}  // namespace
}  // namespace kvd::runtime
