// The small collaborators: ballot, configuration history, election timer, outbox, reads.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/raft/ballot.h"
#include "server/raft/configuration_history.h"
#include "server/raft/election_timer.h"
#include "server/raft/outbox.h"
#include "server/raft/reads.h"
#include "tests/unit/server/raft/world.h"

namespace kvd::raft {
namespace {

using test::Members;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

Configuration Voters(const std::vector<uint64_t>& ids) {
  return {.voters = Members(ids), .outgoing = {}, .learners = {}};
}

TEST(BallotTest, MajorityWinsAndWhatCannotWinIsLost) {
  Ballot ballot;
  ballot.Count(ReplicaId{1}, true);
  EXPECT_EQ(ballot.OutcomeIn(Voters({1, 2, 3})), VoteOutcome::kOpen);
  EXPECT_EQ(ballot.OutcomeIn(Voters({1})), VoteOutcome::kWon);
  ballot.Count(ReplicaId{2}, false);
  EXPECT_EQ(ballot.OutcomeIn(Voters({1, 2})), VoteOutcome::kLost);
  ballot.Count(ReplicaId{3}, true);
  EXPECT_EQ(ballot.OutcomeIn(Voters({1, 2, 3})), VoteOutcome::kWon);
}

TEST(BallotTest, FirstAnswerStands) {
  Ballot ballot;
  ballot.Count(ReplicaId{1}, false);
  ballot.Count(ReplicaId{1}, true);
  EXPECT_EQ(ballot.OutcomeIn(Voters({1})), VoteOutcome::kLost);
}

TEST(BallotTest, StrangersDoNotCount) {
  Ballot ballot;
  ballot.Count(ReplicaId{8}, true);
  ballot.Count(ReplicaId{9}, true);
  EXPECT_EQ(ballot.OutcomeIn(Voters({1, 2, 3})), VoteOutcome::kOpen);
}

TEST(ConfigurationHistoryTest, CutEntriesTakeTheirConfigurationsAlong) {
  ConfigurationHistory history(4, Voters({1}));
  history.Append(6, Voters({1, 2}));
  history.Append(9, Voters({1, 2, 3}));
  history.TruncateFrom(7);
  EXPECT_EQ(history.index(), 6U);
  EXPECT_EQ(history.current(), Voters({1, 2}));
  history.TruncateFrom(5);
  EXPECT_EQ(history.index(), 4U);
}

TEST(ConfigurationHistoryTest, CommittedOneIsKept) {
  ConfigurationHistory history(4, Voters({1}));
  history.Append(6, Voters({1, 2}));
  history.Append(9, Voters({1, 2, 3}));
  history.ForgetBelow(8);
  history.TruncateFrom(9);
  EXPECT_EQ(history.index(), 6U);
  history.ForgetBelow(2);
  EXPECT_EQ(history.index(), 6U);
}

// Of a change that is not committed it is not known whether it will be.
TEST(ConfigurationHistoryTest, AVoterStaysOneUntilTheChangeThatLeavesItOutIsCommitted) {
  ConfigurationHistory history(4, Voters({1, 2}));
  history.Append(6, Voters({2}));
  EXPECT_TRUE(history.MayBeVoter(ReplicaId{1}));
  EXPECT_FALSE(history.MayBeVoter(ReplicaId{3}));
  history.ForgetBelow(6);
  EXPECT_FALSE(history.MayBeVoter(ReplicaId{1}));
  EXPECT_TRUE(history.MayBeVoter(ReplicaId{2}));
}

Outgoing InTerm(Term term, uint64_t round) {
  return {NodeId{2},
          {.from = ReplicaId{1},
           .to = ReplicaId{2},
           .term = term,
           .body = BeatReply{.round = round, .last = 0}}};
}

class ElectionTimerTest : public ::testing::Test {
 protected:
  using Ms = std::chrono::milliseconds;

  // When the next campaign is due, from now on.
  [[nodiscard]] Duration Wait() const { return timer_.campaign_at() - timer_.now(); }

  static Replica::Options Options() {
    Replica::Options options = test::SomeOptions();
    options.election_timeout = Ms(1000);
    options.campaign_interval = Ms(100);
    return options;
  }

  ElectionTimer timer_{Options(), /*seed=*/1, Instant{}};
};

TEST_F(ElectionTimerTest, SilenceLastsForOneTimeoutToTwo) {
  for (int i = 0; i < 100; ++i) {
    timer_.Restart();
    EXPECT_GE(Wait(), Ms(1000));
    EXPECT_LT(Wait(), Ms(2000));
  }
  timer_.SetRoundTrip(Ms(500));
  timer_.Restart();
  EXPECT_GE(Wait(), Ms(1500)) << "answers take longer";
}

TEST_F(ElectionTimerTest, ASuspicionBringsTheCampaignForwardAndNeverBack) {
  timer_.OnLeaderHeard();
  EXPECT_TRUE(timer_.HearsLeader());
  timer_.Suspect(Ms(50));
  EXPECT_FALSE(timer_.HearsLeader());
  EXPECT_EQ(Wait(), Ms(50));
  timer_.Suspect(Ms(70));
  EXPECT_EQ(Wait(), Ms(50));
}

TEST_F(ElectionTimerTest, PausesGrowWithEveryElectionThatDecidesNothing) {
  timer_.Suspect(Ms(0));
  for (const int ms : {200, 400, 800, 1000, 1000}) {
    timer_.OnVote();
    EXPECT_GE(Wait(), Ms(ms));
    EXPECT_LT(Wait(), 2 * Ms(ms));
  }
  timer_.OnLeaderHeard();
  timer_.Suspect(Ms(0));
  timer_.OnVote();
  EXPECT_LT(Wait(), Ms(400)) << "a leader was heard meanwhile";
}

TEST(OutboxTest, HeldMessagesLeaveInOrderWhenTheirWriteIsDone) {
  Outbox outbox;
  outbox.Hold(2, InTerm(1, 1));
  outbox.Hold(1, InTerm(1, 2));
  outbox.Hold(3, InTerm(1, 3));
  EXPECT_FALSE(outbox.HasReady());
  outbox.Release(2, 1);
  const std::vector<Outgoing> ready = outbox.TakeReady();
  ASSERT_THAT(ready, SizeIs(2));
  EXPECT_EQ(ready[0].message, InTerm(1, 2).message);
  EXPECT_EQ(ready[1].message, InTerm(1, 1).message);
}

TEST(OutboxTest, WordsOfAnEarlierTermAreDropped) {
  Outbox outbox;
  outbox.Hold(1, InTerm(1, 1));
  outbox.Hold(1, InTerm(2, 2));
  outbox.Release(1, 2);
  EXPECT_THAT(outbox.TakeReady(), SizeIs(1));
}

TEST(ReadsTest, RoundConfirmsWhoJoinedItOrAnEarlierOne) {
  Reads reads;
  reads.Add(ReadId{1}, 4, 10);
  reads.Add(ReadId{2}, 5, 11);
  EXPECT_EQ(reads.newest_round(), 5U);
  EXPECT_THAT(reads.TakeConfirmed(3), IsEmpty());
  EXPECT_THAT(reads.TakeConfirmed(4), ElementsAre(ConfirmedRead{ReadId{1}, 10}));
  EXPECT_THAT(reads.TakeConfirmed(9), ElementsAre(ConfirmedRead{ReadId{2}, 11}));
  EXPECT_EQ(reads.newest_round(), std::nullopt);
}

TEST(ReadsTest, ReadFromBeforeTheFirstCommitWaitsForIt) {
  Reads reads;
  reads.Add(ReadId{1}, 1, std::nullopt);
  EXPECT_THAT(reads.TakeConfirmed(7), IsEmpty());
  reads.OnReadable(12);
  EXPECT_THAT(reads.TakeConfirmed(7), ElementsAre(ConfirmedRead{ReadId{1}, 12}));
}

TEST(ReadsTest, AllAreLostTogether) {
  Reads reads;
  reads.Add(ReadId{1}, 1, std::nullopt);
  reads.Add(ReadId{2}, 2, 3);
  EXPECT_THAT(reads.TakeAll(), ElementsAre(ReadId{1}, ReadId{2}));
  EXPECT_THAT(reads.TakeAll(), IsEmpty());
}

}  // namespace
}  // namespace kvd::raft
