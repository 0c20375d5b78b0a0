// Who may post events, and work on a shard: whoever may not is stopped at once, also where it would
// have gone well this time.

#include <gtest/gtest.h>

#include <memory>
#include <thread>

#include "server/runtime/effect_lock.h"
#include "server/runtime/mailbox.h"
#include "server/runtime/runtime.h"
#include "server/runtime/steady_clock.h"
#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::runtime {
namespace {

class Silence final : public Logger {
 public:
  void Write(const LogLine& /*line*/) override {}
};

// A runtime that was not started: only its shard's thread may run a round, so events wait.
class PostingTest : public ::testing::Test {
 protected:
  storage::TempDir temp_;
  std::unique_ptr<storage::DataDir> data_dir_ = storage::DataDir::Open(temp_ / "n1").value();
  storage::MemoryLog log_;
  storage::MemoryStore store_;
  partition::StateMachines machines_{store_};
  SteadyClock clock_;
  Silence logger_;
  Runtime runtime_{Runtime::Options{}, log_, *data_dir_, {&machines_, 1}, clock_, logger_};
  absl::Mutex mu_;
};

TEST_F(PostingTest, NothingIsPostedUnderALockThatEffectsMayNeed) {
  const auto post = [this] { runtime_.PostToFirst([](node::Node&, Instant) {}); };
  { const EffectLock lock(&mu_); }
  post();
  const EffectLock lock(&mu_);
  std::thread([&] { post(); }).join();  // It is another thread's lock.
  EXPECT_DEATH(post(), "no event is posted under a lock");
}

TEST(WorkingTest, OnlyTheThreadThatRunsTheRoundWorksOnTheShard) {
  Mailbox<int> mailbox(1);
  EXPECT_DEATH((void)mailbox.Take(), "only the thread that runs the round");
  std::thread([&] { EXPECT_TRUE(mailbox.AwaitRound()); }).join();
  EXPECT_FALSE(mailbox.IsMine());
  EXPECT_DEATH(mailbox.Finish(Instant::max()), "only the thread that runs the round");
}

TEST(WorkingTest, ARoundDoesNotWaitForItsOwnEnd) {
  Mailbox<int> mailbox(1);
  ASSERT_TRUE(mailbox.AwaitRound());
  EXPECT_TRUE(mailbox.IsMine());
  EXPECT_DEATH(mailbox.Close(), "a round does not wait for its own end");
}

}  // namespace
}  // namespace kvd::runtime
