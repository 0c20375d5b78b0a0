// The test's own thread plays the thread of the mirror.

#include "client/mirror/mirror_syncs.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <thread>

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

class MirrorSyncsTest : public ::testing::Test {
 protected:
  // Starts a call, and returns once it has interrupted the wait for an update.
  std::future<Result<std::monostate>> StartSync() {
    const std::stop_token interrupt = syncs_.NextTurn().value().interrupt;
    auto call = std::async(std::launch::async, [this] { return syncs_.Await(Duration::zero()); });
    while (!interrupt.stop_requested()) std::this_thread::yield();
    return call;
  }

  bool NeedsNewWatch() { return syncs_.NextTurn().value().needs_new_watch; }

  MirrorSyncs syncs_;
};

TEST_F(MirrorSyncsTest, OnlyAWatchThatBeginsAfterTheCallServesIt) {
  auto call = StartSync();
  syncs_.OnCaughtUp();
  EXPECT_FALSE(syncs_.IsAwaited());
  EXPECT_TRUE(NeedsNewWatch());
  EXPECT_TRUE(syncs_.IsAwaited());
  syncs_.OnCaughtUp();
  EXPECT_TRUE(call.get().ok());
  EXPECT_FALSE(NeedsNewWatch());
}

TEST_F(MirrorSyncsTest, LaterCallsLetTheWatchCatchUpAndShareTheNextOne) {
  auto call = StartSync();
  const MirrorSyncs::Turn turn = syncs_.NextTurn().value();
  for (int i = 0; i < 2; ++i) EXPECT_EQ(syncs_.Await(1ms).error().kind, ErrorKind::kTimedOut);
  EXPECT_FALSE(turn.interrupt.stop_requested());
  EXPECT_FALSE(NeedsNewWatch());
  syncs_.OnCaughtUp();
  EXPECT_TRUE(call.get().ok());
  EXPECT_TRUE(NeedsNewWatch());
  EXPECT_FALSE(syncs_.IsAwaited()) << "both calls have given up";
  syncs_.OnCaughtUp();
  EXPECT_FALSE(NeedsNewWatch());
}

TEST_F(MirrorSyncsTest, ACallDoesNotEndAWatchThatCatchesUpAfterAnOutage) {
  const MirrorSyncs::Turn turn = syncs_.NextTurn(/*is_catching_up=*/true).value();
  EXPECT_EQ(syncs_.Await(1ms).error().kind, ErrorKind::kTimedOut);
  EXPECT_FALSE(turn.interrupt.stop_requested());
  EXPECT_FALSE(syncs_.NextTurn(/*is_catching_up=*/true).value().needs_new_watch);
  syncs_.OnCaughtUp();
  EXPECT_TRUE(NeedsNewWatch());
}

TEST_F(MirrorSyncsTest, ACallWaitsThroughAnOutageAndEndsAtARefusal) {
  auto call = StartSync();
  EXPECT_TRUE(NeedsNewWatch());
  syncs_.OnError({.kind = ErrorKind::kUnreachable, .message = "nobody answers"});
  EXPECT_THAT(syncs_.Await(1ms).error().message, ::testing::HasSubstr("nobody answers"));
  syncs_.OnError({.kind = ErrorKind::kRefused, .reason = Reason::kPermissionDenied});
  EXPECT_EQ(call.get().error().reason, Reason::kPermissionDenied);
}

TEST_F(MirrorSyncsTest, ClosingEndsEveryWaitOfTheThread) {
  const std::stop_token interrupt = syncs_.NextTurn().value().interrupt;
  syncs_.Close();
  EXPECT_TRUE(interrupt.stop_requested());
  syncs_.Pause(1h);
  EXPECT_FALSE(syncs_.NextTurn());
}

}  // namespace
}  // namespace kvd::client
