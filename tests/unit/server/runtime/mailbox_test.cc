// Who works when. Threads that wait are woken by what they wait for; the one test of time waits for
// an instant that is close, and asserts nothing about how long it took.

#include "server/runtime/mailbox.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <thread>
#include <vector>

namespace kvd::runtime {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Put = Mailbox<int>::Put;

constexpr Instant kNever = Instant::max();

Instant Now() {
  return Instant(std::chrono::steady_clock::now().time_since_epoch());
}

class MailboxTest : public ::testing::Test {
 protected:
  // The shard's thread has run its first round.
  MailboxTest() {
    EXPECT_TRUE(mailbox_.AwaitRound());
    mailbox_.Finish(kNever);
  }

  Mailbox<int> mailbox_{2};
};

TEST(MailboxAtStartTest, FirstRoundIsTheShardThreads) {
  Mailbox<int> mailbox(2);
  EXPECT_EQ(mailbox.Add(1, /*always=*/false), Put::kQueued);
  EXPECT_TRUE(mailbox.AwaitRound());
  EXPECT_THAT(mailbox.Take(), ElementsAre(1));
}

TEST_F(MailboxTest, WhoeverBringsALoneEventHandlesIt) {
  EXPECT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  EXPECT_THAT(mailbox_.Take(), ElementsAre(1));
  mailbox_.Finish(kNever);
  EXPECT_EQ(mailbox_.Add(2, /*always=*/false), Put::kRunRound);
  EXPECT_THAT(mailbox_.Take(), ElementsAre(2));
}

TEST_F(MailboxTest, EventsForTheLoopWakeItOnceAndShareItsRound) {
  EXPECT_TRUE(mailbox_.AddForLoop(1));
  EXPECT_FALSE(mailbox_.AddForLoop(2));
  ASSERT_TRUE(mailbox_.Gather());
  ASSERT_TRUE(mailbox_.HasGathered());
  EXPECT_THAT(mailbox_.Take(), ElementsAre(1, 2));
  EXPECT_TRUE(mailbox_.AddForLoop(3));
  mailbox_.Finish(kNever);
  EXPECT_TRUE(mailbox_.Gather()) << "the shard's thread was not called";
}

TEST_F(MailboxTest, NoEventOvertakesOneForTheLoop) {
  EXPECT_TRUE(mailbox_.AddForLoop(1));
  ASSERT_EQ(mailbox_.Add(2, /*always=*/false), Put::kRunRound);
  EXPECT_THAT(mailbox_.Take(), ElementsAre(1, 2));
}

TEST_F(MailboxTest, ALoopThatMeetsAnotherRoundLeavesItsEventsToTheShardThread) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  EXPECT_THAT(mailbox_.Take(), ElementsAre(1));
  EXPECT_TRUE(mailbox_.AddForLoop(2));
  EXPECT_FALSE(mailbox_.Gather());
  mailbox_.Finish(kNever);
  ASSERT_EQ(mailbox_.Add(3, /*always=*/false), Put::kQueued);
  EXPECT_TRUE(mailbox_.AwaitRound());
  EXPECT_THAT(mailbox_.Take(), ElementsAre(2, 3));
}

TEST_F(MailboxTest, WhatComesDuringARoundIsTheShardThreadsNext) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  EXPECT_THAT(mailbox_.Take(), ElementsAre(1));
  EXPECT_EQ(mailbox_.Add(2, /*always=*/false), Put::kQueued);
  EXPECT_EQ(mailbox_.Add(3, /*always=*/false), Put::kQueued);
  mailbox_.Finish(kNever);
  EXPECT_EQ(mailbox_.Add(4, /*always=*/true), Put::kQueued) << "the shard's thread is on its way";
  EXPECT_TRUE(mailbox_.AwaitRound());
  EXPECT_THAT(mailbox_.Take(), ElementsAre(2, 3, 4));
}

TEST_F(MailboxTest, WhatNobodyHasTakenIsPending) {
  EXPECT_EQ(mailbox_.pending(), 0U);
  ASSERT_EQ(mailbox_.Add(1, /*always=*/true), Put::kRunRound);
  EXPECT_EQ(mailbox_.Add(2, /*always=*/true), Put::kQueued);
  EXPECT_EQ(mailbox_.pending(), 2U);
  EXPECT_THAT(mailbox_.Take(), ElementsAre(1, 2));
  EXPECT_EQ(mailbox_.pending(), 0U);
}

TEST_F(MailboxTest, CapacityBoundsWhatNeedNotBeTaken) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  EXPECT_EQ(mailbox_.Add(2, /*always=*/false), Put::kQueued);
  EXPECT_EQ(mailbox_.Add(3, /*always=*/false), Put::kRefused);
  EXPECT_EQ(mailbox_.Add(4, /*always=*/true), Put::kQueued);
  EXPECT_THAT(mailbox_.Take(), ElementsAre(1, 2, 4));
}

TEST_F(MailboxTest, ShardThreadGetsTheRoundWhenTimeIsDue) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  (void)mailbox_.Take();
  mailbox_.Finish(Now() + std::chrono::milliseconds(1));
  EXPECT_TRUE(mailbox_.AwaitRound());
  EXPECT_THAT(mailbox_.Take(), IsEmpty());
}

TEST_F(MailboxTest, SleepingShardThreadHearsOfAnEarlierTime) {
  std::thread shard_thread([&] { EXPECT_TRUE(mailbox_.AwaitRound()); });
  if (mailbox_.Add(1, /*always=*/false) == Put::kRunRound) {
    (void)mailbox_.Take();
    mailbox_.Finish(Now());
  }
  shard_thread.join();
}

TEST_F(MailboxTest, TheWatchIsUpWhenTimeIsDue) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  (void)mailbox_.Take();
  const Instant due = Now() + std::chrono::hours(1);
  mailbox_.Finish(due);
  EXPECT_EQ(mailbox_.Watch(), due);
  EXPECT_FALSE(mailbox_.TakeIfDue()) << "it is an hour early";
  ASSERT_EQ(mailbox_.Add(2, /*always=*/false), Put::kRunRound);
  EXPECT_FALSE(mailbox_.TakeIfDue()) << "somebody is at work";
  EXPECT_THAT(mailbox_.Take(), ElementsAre(2));
  mailbox_.Finish(Now());
  EXPECT_TRUE(mailbox_.TakeIfDue());
  EXPECT_THAT(mailbox_.Take(), IsEmpty());
}

TEST_F(MailboxTest, TheShardThreadLeavesTimeToTheWatch) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  (void)mailbox_.Take();
  mailbox_.Finish(Now());
  EXPECT_LE(mailbox_.Watch(), Now()) << "it is due, and the watch knows";
  std::thread shard_thread([&] { EXPECT_FALSE(mailbox_.AwaitRound()) << "until it is closed"; });
  EXPECT_TRUE(mailbox_.TakeIfDue());
  mailbox_.Finish(kNever);
  mailbox_.Close();
  shard_thread.join();
}

TEST_F(MailboxTest, TheShardThreadSeesToWhatIsDueBeforeTheWatchIsUp) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  (void)mailbox_.Take();
  mailbox_.Finish(Now() + std::chrono::hours(1));
  EXPECT_GT(mailbox_.Watch(), Now()) << "it sleeps for an hour";
  std::thread shard_thread([&] { EXPECT_TRUE(mailbox_.AwaitRound()); });
  ASSERT_EQ(mailbox_.Add(2, /*always=*/false), Put::kRunRound);
  (void)mailbox_.Take();
  mailbox_.Finish(Now());
  shard_thread.join();
}

TEST_F(MailboxTest, AWatchThatFallsAsleepDuringARoundLeavesTimeToTheShardThread) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  EXPECT_EQ(mailbox_.Watch(), Instant::max());
  (void)mailbox_.Take();
  mailbox_.Finish(Now());
  EXPECT_TRUE(mailbox_.AwaitRound());
}

TEST_F(MailboxTest, EnqueuedEventsAreOneRoundOfTheShardThread) {
  EXPECT_TRUE(mailbox_.Enqueue(1, /*always=*/false));
  EXPECT_EQ(mailbox_.Add(2, /*always=*/false), Put::kQueued);
  EXPECT_FALSE(mailbox_.Enqueue(3, /*always=*/false)) << "it is full";
  EXPECT_TRUE(mailbox_.AwaitRound());
  EXPECT_THAT(mailbox_.Take(), ElementsAre(1, 2));
}

TEST_F(MailboxTest, TheShardThreadIsWokenForAnEnqueuedEvent) {
  std::thread shard_thread([&] { EXPECT_TRUE(mailbox_.AwaitRound()); });
  EXPECT_TRUE(mailbox_.Enqueue(1, /*always=*/false));
  mailbox_.Wake();
  shard_thread.join();
}

TEST_F(MailboxTest, WithoutTheWatchTimeIsTheShardThreadsAgain) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  (void)mailbox_.Take();
  mailbox_.Finish(Now());
  EXPECT_LE(mailbox_.Watch(), Now());
  std::thread shard_thread([&] { EXPECT_TRUE(mailbox_.AwaitRound()); });
  mailbox_.Unwatch();
  shard_thread.join();
}

TEST_F(MailboxTest, WhatIsGatheredIsOneRoundsWork) {
  ASSERT_TRUE(mailbox_.Gather());
  EXPECT_EQ(mailbox_.Add(1, /*always=*/true), Put::kQueued);
  EXPECT_EQ(mailbox_.Add(2, /*always=*/true), Put::kQueued);
  EXPECT_TRUE(mailbox_.HasGathered());
  EXPECT_EQ(mailbox_.Add(3, /*always=*/true), Put::kQueued) << "the round goes on";
  EXPECT_THAT(mailbox_.Take(), ElementsAre(1, 2, 3));
  mailbox_.Finish(kNever);
  EXPECT_EQ(mailbox_.Add(4, /*always=*/true), Put::kRunRound);
}

TEST_F(MailboxTest, NothingGatheredIsNoRound) {
  ASSERT_TRUE(mailbox_.Gather());
  EXPECT_FALSE(mailbox_.HasGathered());
  EXPECT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound) << "the round is over";
}

TEST_F(MailboxTest, WhatIsDueIsDoneWithNothingGathered) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  (void)mailbox_.Take();
  mailbox_.Finish(Now());
  EXPECT_LE(mailbox_.Watch(), Now());
  ASSERT_TRUE(mailbox_.Gather());
  EXPECT_TRUE(mailbox_.HasGathered());
  EXPECT_THAT(mailbox_.Take(), IsEmpty());
}

TEST_F(MailboxTest, NobodyGathersWhileSomebodyIsAtWorkOrIsAboutToBe) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  EXPECT_FALSE(mailbox_.Gather());
  EXPECT_THAT(mailbox_.Take(), ElementsAre(1));
  EXPECT_EQ(mailbox_.Add(2, /*always=*/false), Put::kQueued);
  mailbox_.Finish(kNever);
  EXPECT_FALSE(mailbox_.Gather()) << "the shard's thread is on its way";
  EXPECT_TRUE(mailbox_.AwaitRound());
}

TEST_F(MailboxTest, AShardThreadThatFellAsleepWhileNothingWasGatheredKnowsTheTime) {
  for (int i = 0; i < 100; ++i) {  // In some of them it is asleep in time.
    ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
    (void)mailbox_.Take();
    mailbox_.Finish(Now() + std::chrono::milliseconds(2));
    ASSERT_TRUE(mailbox_.Gather());
    std::thread shard_thread([&] {
      EXPECT_TRUE(mailbox_.AwaitRound());
      mailbox_.Finish(kNever);
    });
    std::this_thread::yield();
    if (mailbox_.HasGathered()) mailbox_.Finish(Now());
    shard_thread.join();
  }
}

TEST_F(MailboxTest, ClosingWaitsForWhoGathers) {
  ASSERT_TRUE(mailbox_.Gather());
  std::thread closer([&] { mailbox_.Close(); });
  while (mailbox_.Add(1, /*always=*/true) != Put::kRefused) std::this_thread::yield();
  (void)mailbox_.Take();
  EXPECT_FALSE(mailbox_.HasGathered());
  closer.join();
  EXPECT_FALSE(mailbox_.Gather());
}

TEST_F(MailboxTest, ClosingWakesTheShardThreadAndRefusesWhatComes) {
  std::thread shard_thread([&] { EXPECT_FALSE(mailbox_.AwaitRound()); });
  mailbox_.Close();
  shard_thread.join();
  EXPECT_EQ(mailbox_.Add(1, /*always=*/true), Put::kRefused);
}

TEST_F(MailboxTest, ClosingWaitsForTheRoundUnderway) {
  ASSERT_EQ(mailbox_.Add(1, /*always=*/false), Put::kRunRound);
  std::atomic<bool> finished = false;
  std::thread closer([&] {
    mailbox_.Close();
    EXPECT_TRUE(finished);
  });
  while (mailbox_.Add(2, /*always=*/true) != Put::kRefused) std::this_thread::yield();
  finished = true;
  mailbox_.Finish(kNever);
  closer.join();
}

TEST(MailboxRaceTest, NothingIsLostAndNobodyWorksBesideAnother) {
  constexpr int kThreads = 4;
  constexpr int kEach = 2000;
  Mailbox<int> mailbox(1);
  std::vector<int> seen(kThreads, 0);  // Unguarded: one thread at a time runs a round.
  int total = 0;
  std::atomic<bool> all = false;
  const auto round = [&] {
    for (const int who : mailbox.Take()) {
      ++seen[who];
      ++total;
    }
    all = total == kThreads * kEach;
    mailbox.Finish(kNever);
  };
  std::thread shard_thread([&] {
    while (mailbox.AwaitRound()) round();
  });
  std::vector<std::thread> threads;
  for (int who = 0; who < kThreads; ++who) {
    threads.emplace_back([&, who] {
      for (int i = 0; i < kEach; ++i) {
        const bool gathers = who == 0 && mailbox.Gather();
        if (mailbox.Add(int{who}, /*always=*/true) == Mailbox<int>::Put::kRunRound) round();
        if (gathers && mailbox.HasGathered()) round();
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  while (!all) std::this_thread::yield();
  mailbox.Close();
  shard_thread.join();
  EXPECT_THAT(seen, ::testing::Each(kEach));
}

}  // namespace
}  // namespace kvd::runtime
