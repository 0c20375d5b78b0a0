// ThreadSanitizer's silence means something: what abseil's locks and gRPC's queue put in order is
// no race, and one that is there is reported. Each test runs in a process of its own, whose exit
// code is ThreadSanitizer's.
#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <thread>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"

namespace kvd {
namespace {

constexpr int kRace = 66;

// Two threads, each of which runs `step` a thousand times.
template <typename Step>
void Twice(Step step) {
  const auto run = [&] {
    for (int i = 0; i < 1000; ++i) step();
  };
  std::thread other(run);
  run();
  other.join();
}

void Locked() {
  absl::Mutex mu;
  int count = 0;
  Twice([&] {
    const absl::MutexLock lock(&mu);
    ++count;
  });
  std::exit(count == 2000 ? 0 : 1);
}

// The reader never writes, so only the lock that it tries orders it after the writer.
void TriedAsReader() {
  absl::Mutex mu;
  int value = 0;
  std::thread other([&] {
    const absl::MutexLock lock(&mu);
    value = 1;
  });
  for (int seen = 0; seen == 0; std::this_thread::yield()) {
    if (!mu.ReaderTryLock()) continue;
    seen = value;
    mu.ReaderUnlock();
  }
  other.join();
  std::exit(0);
}

void Unlocked() {
  int count = 0;
  Twice([&] { ++count; });
  std::exit(0);
}

void Awaited() {
  absl::Mutex mu;
  int count = 0;
  bool mine = false;
  std::thread other([&] {
    for (int i = 0; i < 1000; ++i) {
      const absl::MutexLock lock(&mu, absl::Condition(&mine));
      ++count;
      mine = false;
    }
  });
  for (int i = 0; i < 1000; ++i) {
    const absl::MutexLock lock(&mu);
    ++count;
    mine = true;
    const auto done = [&] { return !mine; };
    mu.Await(absl::Condition(&done));
  }
  other.join();
  std::exit(count == 2000 ? 0 : 1);
}

void Notified() {
  absl::Notification written;
  int value = 0;
  std::thread other([&] {
    value = 1;
    written.Notify();
  });
  written.WaitForNotification();
  const int seen = value;
  other.join();
  std::exit(seen == 1 ? 0 : 1);
}

void HandedOver() {
  grpc::CompletionQueue queue;
  grpc::Alarm alarm;
  int value = 0;
  std::thread other([&] {
    void* tag = nullptr;
    bool ok = false;
    queue.Next(&tag, &ok);
    ++*static_cast<int*>(tag);
  });
  value = 1;
  alarm.Set(&queue, gpr_now(GPR_CLOCK_MONOTONIC), &value);
  other.join();
  std::exit(value == 2 ? 0 : 1);
}

class WitnessTest : public ::testing::Test {
 protected:
  WitnessTest() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
};

TEST_F(WitnessTest, ARaceIsReported) {
  EXPECT_EXIT(Unlocked(), ::testing::ExitedWithCode(kRace), "data race");
}

TEST_F(WitnessTest, WhatALockGuardsIsNoRace) {
  EXPECT_EXIT(Locked(), ::testing::ExitedWithCode(0), "");
}

TEST_F(WitnessTest, WhatIsReadUnderATriedLockIsNoRace) {
  EXPECT_EXIT(TriedAsReader(), ::testing::ExitedWithCode(0), "");
}

TEST_F(WitnessTest, WhatWaitsForAConditionIsNoRace) {
  EXPECT_EXIT(Awaited(), ::testing::ExitedWithCode(0), "");
}

TEST_F(WitnessTest, WhatANotificationAnnouncesIsNoRace) {
  EXPECT_EXIT(Notified(), ::testing::ExitedWithCode(0), "");
}

TEST_F(WitnessTest, WhatComesOutOfTheQueueIsNoRace) {
  EXPECT_EXIT(HandedOver(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace kvd
