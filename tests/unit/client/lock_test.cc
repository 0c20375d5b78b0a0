// Locks against a fake node, whose keys expire only when a test says so.

#include "client/lock.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>

#include "client/core/lock_queues.h"
#include "client/watch.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/fake_kvd.h"
#include "tests/unit/client/raw_server.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;
using kvd::testing::Eventually;
using kvd::testing::kTimeout;
using ::testing::HasSubstr;

class ClientLockTest : public ::testing::Test {
 protected:
  Lock Hold(std::chrono::milliseconds ttl) {
    const auto on_lost = [this](const std::string& why) { lost_.set_value(why); };
    return (*Lock::Acquire(client_, "lock", {.ttl = ttl, .holder = "me", .on_lost = on_lost}))
        .value();
  }

  FakeKvd node_;
  // Without limits: only the lock's own time ends a call that hangs.
  const Client client_ =
      *Client::Open({.endpoints = {node_.address()}, .timeout = 0s, .try_timeout = 0s});
  std::promise<std::string> lost_;
  std::future<std::string> why_ = lost_.get_future();
};

TEST_F(ClientLockTest, HasOneHolderAndGrowingTokens) {
  Lock lock = Hold(1h);
  const auto key = client_.Get("lock");
  EXPECT_EQ(key->entry.value().version, lock.token());
  EXPECT_TRUE(key->entry.value().value.starts_with("me "));
  EXPECT_EQ(key->expires.value().in, 1h);
  EXPECT_FALSE(*Lock::Acquire(client_, "lock"));
  EXPECT_FALSE(*Lock::Acquire(client_, "lock", {.wait = 30ms}));
  EXPECT_TRUE(lock.held());
  EXPECT_TRUE(*lock.Release());
  EXPECT_FALSE(lock.held());
  EXPECT_FALSE(*lock.Release());
  EXPECT_GT(Hold(1h).token(), lock.token());
  EXPECT_FALSE(client_.Get("lock")->entry) << "the destructor releases";
  EXPECT_EQ(why_.wait_for(0s), std::future_status::timeout) << "a release is no loss";
}

TEST_F(ClientLockTest, WaiterGetsAnExpiredLockWhichItsFormerHolderCannotRelease) {
  Lock first = Hold(1h);
  LockOptions waiting{.ttl = 1h, .wait = Duration::max(), .holder = "me"};
  waiting.keep_waiting = [] { return false; };
  EXPECT_FALSE(*Lock::Acquire(client_, "lock", waiting));
  waiting.keep_waiting = [this] {
    node_.AdvanceClock(30min);
    return true;
  };
  auto second = Lock::Acquire(client_, "lock", waiting);
  EXPECT_FALSE(*first.Release());
  EXPECT_TRUE(second->value().Release().value());
}

TEST_F(ClientLockTest, WaiterGoesOnWaitingWhileTheClusterIsAway) {
  std::optional<FakeKvd> gone(std::in_place);
  const auto client = Client::Open({.endpoints = {gone->address()}, .timeout = 2s});
  ASSERT_TRUE(client->Put("lock", "held").ok());
  int looks = 0;
  LockOptions waiting{.ttl = 1h, .wait = Duration::max()};
  waiting.keep_waiting = [&] {
    gone.reset();
    return ++looks < 2;
  };
  (void)Lock::Acquire(*client, "lock", waiting);
  EXPECT_EQ(looks, 2);
}

TEST_F(ClientLockTest, AWaitOutlastsAnOutageAtItsStart) {
  const Client client = *Client::Open({.endpoints = {node_.address()}, .timeout = 100ms});
  node_.Hang();
  LockOptions waiting{.ttl = 1h, .wait = 900ms};
  EXPECT_FALSE(Lock::Acquire(client, "other", waiting).ok()) << "nobody was seen to hold it";

  waiting.wait = kTimeout;
  waiting.on_wait = [&](const std::optional<Error>& outage) {
    if (outage) node_.Resume();
  };
  EXPECT_TRUE(Lock::Acquire(client, "lock", waiting)->has_value());
}

TEST_F(ClientLockTest, OutlivesItsTtlDespiteRefusalsAndLostAnswers) {
  Lock lock = Hold(4s);
  node_.RefuseNext(1, {.reason = Reason::kInternal, .message = "no"});
  node_.LoseAnswers(1);
  EXPECT_FALSE(lock.AwaitLoss(4s));
  EXPECT_GT(client_.Exists("lock")->version, lock.token());
  EXPECT_TRUE(*lock.Release());
}

TEST_F(ClientLockTest, IsLostWhenSomebodyElseWritesItsKey) {
  Lock lock = Hold(4s);
  ASSERT_TRUE(client_.Put("lock", "theirs").ok());
  EXPECT_THAT(why_.get(), HasSubstr("changed by somebody else"));
  EXPECT_FALSE(lock.held());
  EXPECT_FALSE(*lock.Release());
  EXPECT_EQ(client_.Get("lock")->entry.value().value, "theirs");
}

TEST_F(ClientLockTest, IsLostWhileARenewalHangs) {
  Lock lock = Hold(2s);
  node_.Hang();
  EXPECT_TRUE(lock.AwaitLoss(kTimeout));
  EXPECT_THAT(why_.get(), HasSubstr("not renewed in time"));
  EXPECT_FALSE(*lock.Release());
}

TEST_F(ClientLockTest, PutThatIsAnsweredAfterTheTtlIsNoLock) {
  node_.Hang();
  auto lock = std::async(std::launch::async, [this] { return Hold(2s); });
  EXPECT_TRUE(Eventually([&] { return node_.calls() == 1; }));
  EXPECT_EQ(lock.wait_for(2s), std::future_status::timeout);
  node_.Resume();
  EXPECT_GT(lock.get().token(), 1U) << "the token of a later put";
}

TEST_F(ClientLockTest, MistakesAreRefusedBeforeAnythingIsSent) {
  EXPECT_FALSE(Lock::Acquire(client_, "").ok());
  EXPECT_FALSE(Lock::Acquire(client_, "lock", {.ttl = 0s}).ok());
  EXPECT_FALSE(Lock::Acquire(client_, "lock", {.holder = std::string(1025, 'x')}).ok());
  EXPECT_EQ(node_.calls(), 0);
}

TEST_F(ClientLockTest, WaitersOfOneClientAreServedInOrderWithTwoWritesEach) {
  Lock first = Hold(1h);
  std::atomic<int> queued = 0;
  std::atomic<int> served = 0;
  const auto wait = [&](int number) {
    LockOptions options{.ttl = 1h, .wait = kTimeout};
    options.on_wait = [&, is_counted = false](const auto& /*outage*/) mutable {
      if (!std::exchange(is_counted, true)) ++queued;
    };
    const auto lock = Lock::Acquire(client_, "lock", options);
    EXPECT_EQ(++served, number);
  };
  std::vector<std::future<void>> waiters;
  for (int number = 1; number <= 5; ++number) {
    waiters.push_back(std::async(std::launch::async, wait, number));
    ASSERT_TRUE(Eventually([&] { return queued == number; }));
  }
  EXPECT_TRUE(*first.Release());
  waiters.clear();
  EXPECT_EQ(node_.ids().size(), 12U);
}

TEST(LockQueuesTest, ABusyQueueGivesWayOnceASecond) {
  LockQueues queues;
  LockQueues::Place place(queues, "lock");
  EXPECT_FALSE(place.EndsStreak(5s));
  EXPECT_TRUE(place.EndsStreak(6s));
  EXPECT_FALSE(place.EndsStreak(6500ms));
}

TEST(WrongEndpointTest, AWaitingLockAndAWatchWithoutTimeoutEachSaySoOnce) {
  const RawServer refuses(RawServer::Behaviour::kRefuses);
  const Client client = *Client::Open({.endpoints = {refuses.address()}, .timeout = 0s});
  int looks = 0;
  ::testing::internal::CaptureStderr();
  (void)Lock::Acquire(client, "lock",
                      {.wait = kTimeout, .keep_waiting = [&] { return ++looks < 3; }});
  (void)Watcher(client, {}).NextWithin(100ms);
  const std::string said = ::testing::internal::GetCapturedStderr();
  for (const char* warning : {"a lock has not reached", "a watch has not reached"}) {
    EXPECT_THAT(said, HasSubstr(warning));
    EXPECT_EQ(said.find(warning), said.rfind(warning));
  }
}

}  // namespace
}  // namespace kvd::client
