// A node in virtual time. Each shard works on one request at a time, and answers it after a further
// delay that load does not change, like that of a disk.

#include "server/gateway/fair_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <thread>
#include <vector>

#include "common/random.h"

namespace kvd::gateway {
namespace {

using namespace std::chrono_literals;

class FairQueueTest : public ::testing::Test {
 protected:
  enum Who : uint8_t { kHeavy, kLight, kOther };
  struct Seen {
    int answered = 0;
    int waited = 0;
    Duration slowest{};
    Duration quickest = Duration::max();
  };

  explicit FairQueueTest(uint32_t shards = 1)
      : queue_(uint64_t{256} << 20U, shards), free_at_(shards) {}

  // Each caller sends its next request `pause` after an answer.
  void AddCallers(Who who, int callers, Duration pause = {}) {
    for (int i = 0; i < callers; ++i) events_.emplace(now_, [=, this] { Send(who, pause); });
  }

  // Afterwards `seen_` is of this time alone.
  void RunFor(Duration time) {
    seen_ = {};
    for (const Instant end = now_ + time; !events_.empty() && events_.begin()->first <= end;) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
    }
  }

  void Flood(int callers) {
    AddCallers(kLight, 1, 10ms);
    RunFor(1s);
    AddCallers(kHeavy, callers);
    RunFor(2s);
  }

  void Send(Who who, Duration pause) {
    if (has_left_[who]) return;
    const auto start = [=, this, sent = now_](FairQueue::Turn turn) {
      if (now_ > sent) ++seen_[who].waited;
      Instant& free_at = free_at_[random_.Below(free_at_.size())];
      free_at = std::max(free_at, now_) + work_;
      events_.emplace(free_at + delay_, [=, this] {
        ++seen_[who].answered;
        seen_[who].slowest = std::max(seen_[who].slowest, now_ - sent);
        seen_[who].quickest = std::min(seen_[who].quickest, now_ - sent);
        queue_.Leave({&turn, 1}, now_);
        events_.emplace(now_ + pause, [=, this] { Send(who, pause); });
      });
    };
    const uint64_t cost = who == kHeavy ? heavy_cost_ : kCostPerOperation;
    const auto turn = queue_.TryEnter(who, cost, now_);
    turn ? start(*turn) : queue_.Wait(who, cost, now_, start);
  }

  FairQueue queue_;
  Random random_{1};
  Instant now_ = Instant() + 1h;
  std::vector<Instant> free_at_;  // By shard.
  Duration work_ = 200us;
  Duration delay_ = 1ms;
  uint64_t heavy_cost_ = kCostPerOperation;
  std::multimap<Instant, std::function<void()>> events_;
  std::array<Seen, 3> seen_;
  std::array<bool, 3> has_left_{};
};

TEST_F(FairQueueTest, ALightClientDoesNotQueueBehindAFlood) {
  Flood(500);  // 100 ms of work.
  RunFor(2s);
  EXPECT_LT(seen_[kLight].slowest, 10ms);
  EXPECT_EQ(seen_[kLight].waited, 0);
  EXPECT_GT(seen_[kHeavy].answered, 9000);
}

TEST_F(FairQueueTest, ALoneClientIsLimitedOnlyWhileALightOneIsThere) {
  AddCallers(kHeavy, 500);
  RunFor(1s);
  EXPECT_EQ(seen_[kHeavy].waited, 0);
  AddCallers(kLight, 1, 10ms);
  RunFor(700ms);
  RunFor(1s);
  EXPECT_LT(seen_[kLight].slowest, 20ms);
  has_left_[kLight] = true;
  RunFor(1s);
  RunFor(1s);
  EXPECT_EQ(seen_[kHeavy].waited, 0);
}

TEST_F(FairQueueTest, NeitherAnEqualNorARareCallerCausesALimit) {
  AddCallers(kHeavy, 500);
  AddCallers(kOther, 300);
  AddCallers(kLight, 1, 1s);
  RunFor(3s);
  EXPECT_EQ(seen_[kHeavy].waited, 0);
}

TEST_F(FairQueueTest, TheStartOfAHeavyClientLeavesNoLimitBehind) {
  AddCallers(kHeavy, 500);
  RunFor(1s);
  AddCallers(kOther, 500);
  RunFor(3 * FairLimit::kInterval);
  RunFor(1s);
  EXPECT_EQ(seen_[kHeavy].waited, 0);
}

TEST_F(FairQueueTest, TheStartOfAHeavyClientLeavesALightOneProtected) {
  Flood(500);
  AddCallers(kOther, 500);
  RunFor(1s);
  EXPECT_LT(seen_[kLight].slowest, 20ms);
}

TEST_F(FairQueueTest, TheStartOfAHeavyClientLeavesATrickleProtected) {
  AddCallers(kHeavy, 500);
  for (int i = 0; i < 30; ++i) {
    if (i == 20) AddCallers(kOther, 500);
    queue_.CountForwarded(1);
    RunFor(100ms);
    EXPECT_TRUE(i < 20 || seen_[kHeavy].waited > 0) << i;
  }
}

TEST_F(FairQueueTest, OneLargeRequestLeavesALightClientProtected) {
  Flood(500);
  queue_.Wait(kLight, 200 * kCostPerOperation, now_, [&](FairQueue::Turn turn) {
    events_.emplace(now_, [=, this] { queue_.Leave({&turn, 1}, now_); });
  });
  EXPECT_FALSE(queue_.TryEnter(kLight, kCostPerOperation, now_));
  RunFor(1s);
  EXPECT_LT(seen_[kLight].slowest, 20ms);
}

TEST_F(FairQueueTest, AQuietClientWithATolerableDelayCausesNoLimit) {
  AddCallers(kHeavy, 250);  // 50 ms of work.
  AddCallers(kLight, 1, 150ms);
  RunFor(5s);
  EXPECT_EQ(seen_[kHeavy].waited, 0);
}

TEST_F(FairQueueTest, AQuietClientHasABoundedDelayAndLeavesAFloodALongQueue) {
  AddCallers(kHeavy, 3000);  // 600 ms of work.
  AddCallers(kLight, 1, 150ms);
  RunFor(8s);
  RunFor(3s);
  EXPECT_LT(seen_[kLight].slowest, 150ms);
  EXPECT_GT(seen_[kLight].quickest, 50ms);
}

TEST_F(FairQueueTest, ALimitForAQuietClientDoesNotBeginAtTheFloor) {
  AddCallers(kHeavy, 1000);
  AddCallers(kLight, 1, 150ms);
  RunFor(3s);
  EXPECT_GT(seen_[kHeavy].waited, 0);
  EXPECT_GT(seen_[kLight].quickest, 50ms);
}

TEST_F(FairQueueTest, AQuietClientThatGetsBusyIsProtectedFully) {
  AddCallers(kHeavy, 1000);
  AddCallers(kLight, 1, 150ms);
  RunFor(3s);
  AddCallers(kLight, 1);
  RunFor(2s);
  RunFor(1s);
  EXPECT_LT(seen_[kLight].slowest, 20ms);
}

TEST_F(FairQueueTest, OnlyATrickleFromOtherNodesIsALightClient) {
  AddCallers(kHeavy, 500);
  for (const uint64_t forwarded : {300U, 3U}) {
    for (int i = 0; i < 10; ++i) {
      queue_.CountForwarded(forwarded);
      RunFor(100ms);
    }
    EXPECT_EQ(seen_[kHeavy].waited > 0, forwarded == 3);
  }
}

TEST_F(FairQueueTest, LimitedClientsGetEqualShares) {
  Flood(1000);
  AddCallers(kOther, 100);
  RunFor(2s);
  EXPECT_NEAR(seen_[kHeavy].answered, seen_[kOther].answered, 200);
}

TEST_F(FairQueueTest, ASlowDiskIsNoOverload) {
  delay_ = 250ms;
  Flood(500);
  EXPECT_EQ(seen_[kHeavy].waited, 0);
}

TEST_F(FairQueueTest, ALimitThatDoesNotLowerLatencyEnds) {
  Flood(100);
  delay_ = 40ms;
  RunFor(5s);
  RunFor(1s);
  EXPECT_EQ(seen_[kHeavy].waited, 0);
}

TEST_F(FairQueueTest, RequestsAboveTheLimitPassInTurn) {
  heavy_cost_ = 16 * FairLimit::kFloorPerShard;
  Flood(100);
  RunFor(1s);
  EXPECT_GT(seen_[kHeavy].waited, 500);
}

TEST_F(FairQueueTest, AQueueIsFullWhenItIsTooOldOrTooLarge) {
  Flood(1000);
  EXPECT_FALSE(queue_.IsFull(kHeavy, now_));
  EXPECT_TRUE(queue_.IsFull(kHeavy, now_ + FairQueue::kLongestWait));
  queue_.SetMaxInflightBytes(uint64_t{8} << 20U);
  EXPECT_TRUE(queue_.IsFull(kHeavy, now_));
  EXPECT_FALSE(queue_.IsFull(kLight, now_));
}

TEST_F(FairQueueTest, NothingWaitsAtANodeThatStops) {
  Flood(500);
  queue_.Drain(now_);
  RunFor(1s);
  EXPECT_EQ(seen_[kHeavy].waited, 0);
}

TEST_F(FairQueueTest, ThreadsThatEnterAndLeaveAtOnceLeaveNoCostBehind) {
  std::vector<std::thread> threads;
  for (int t = 0; t < 5; ++t) {
    threads.emplace_back([this] {
      for (int i = 0; i < 5000; ++i) {
        const Instant now = now_ + i / 50 * 1s;  // The pauses close idle accounts.
        const auto turn = queue_.TryEnter(static_cast<uint64_t>(i % 3), kCostPerOperation, now);
        ASSERT_TRUE(turn);
        queue_.Leave({&*turn, 1}, now);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  for (const Who who : {kHeavy, kLight, kOther}) {
    EXPECT_EQ(queue_.TryEnter(who, 1, now_)->account->running.load(), 1U);
  }
}

TEST_F(FairQueueTest, ClientsWithSimilarIdsHaveSeparateAccounts) {
  const auto first = queue_.TryEnter(1, 1, now_);
  EXPECT_NE(queue_.TryEnter(1 + (uint64_t{1} << 32U), 1, now_)->account, first->account);
  EXPECT_EQ(queue_.TryEnter(1, 1, now_)->account, first->account);
}

class FairQueueOfEightShardsTest : public FairQueueTest {
 protected:
  FairQueueOfEightShardsTest() : FairQueueTest(8) {}
};

TEST_F(FairQueueOfEightShardsTest, ALimitedClientKeepsAllShardsBusy) {
  delay_ = {};
  Flood(4000);  // 100 ms of work.
  RunFor(1s);
  EXPECT_LT(seen_[kLight].slowest, 50ms);
  EXPECT_GT(seen_[kHeavy].answered, 37'000);  // Of 40,000.
}

}  // namespace
}  // namespace kvd::gateway
