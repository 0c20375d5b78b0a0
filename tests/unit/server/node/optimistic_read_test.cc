// Atomic reads that the asked node serves from its own replicas, without locks.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/node/optimistic/shard_lookups.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::Pair;
using ::testing::StartsWith;

// n3 is asked. It owns neither a nor b, and both begin with the value "old".
class OptimisticReadTest : public Transacting {
 protected:
  explicit OptimisticReadTest(World::Options options = {}) : Transacting(Optimistic(options)) {
    ExpectWritten(SetBoth("old"));
    world_.Pass(1s);
  }

  static World::Options Optimistic(World::Options options) {
    options.reads_optimistically = true;
    return options;
  }

  std::string Read(AtomicRead read) { return world_.InTime(world_.Call(kN3, std::move(read))); }

  // How many reads n3 has accepted, and how many it has left to the owners.
  std::pair<uint64_t, uint64_t> Tally() {
    const Counts counts = world_.at(kN3).CountsAt(world_.now());
    return {counts.optimistic_reads, counts.optimistic_read_fallbacks};
  }

  // From now on n3 gets no entries of the partition.
  void Starve(PartitionId partition) {
    world_.SetFilter([partition](World::Sent& sent) {
      std::erase_if(sent.frame.raft, [&](const GroupMessage& one) {
        return sent.to == kN3 && one.group == GroupOf(partition) &&
               std::holds_alternative<raft::AppendRequest>(one.message.body);
      });
      return true;
    });
  }

  // Commits the transaction after a read has its read indexes. When the read then looks its keys
  // up, n3 has applied the write of a, but not that of b.
  std::string ReadBesideHalfOf(std::vector<KeyWrite> transaction) {
    world_.HoldApplier(kN3);
    const CallId read = ReadBoth();
    Starve(participant_);
    ExpectWritten(Transact(std::move(transaction), std::nullopt, kN1));
    const auto commit_at = [this](NodeId node) {
      return world_.at(node).replicas()->Find(home_)->commit();
    };
    world_.PassUntil([&] { return commit_at(kN3) == commit_at(kN1); });
    EXPECT_EQ(world_.AnswerTo(read), nullptr);
    LoseNothing();
    world_.ReleaseApplier(kN3);
    return world_.InTime(read);
  }
};

TEST_F(OptimisticReadTest, NoOwnerIsAskedForKeysThatDoNotChange) {
  const uint64_t forwards = world_.at(kN3).CountsAt(world_.now()).forwards;
  const CallId read = world_.Call(kN3, AtomicRead{{b_, "absent", a_}});
  EXPECT_EQ(world_.OutcomeOf(read), "values old - old");
  const Values& values = std::get<Values>(world_.ResultOf(read));
  EXPECT_THAT(values.served.at(0), Pair(participant_, "n2"));
  EXPECT_THAT(values.served.at(2), Pair(home_, "n1"));
  EXPECT_EQ(world_.at(kN3).CountsAt(world_.now()).forwards, forwards);
  EXPECT_THAT(Tally(), Pair(1, 0));
}

TEST_F(OptimisticReadTest, TheSecondTrySeesWhatTheReplicaHadNotAppliedYet) {
  ExpectWritten(world_.Put(kN1, a_, "new"));
  ExpectWritten(world_.Delete(kN2, b_));
  EXPECT_EQ(world_.OutcomeOf(ReadBoth()), "values new -");
  EXPECT_THAT(Tally(), Pair(1, 0));
}

TEST_F(OptimisticReadTest, APutAfterTheBoundIsNoticed) {
  EXPECT_EQ(ReadBesideHalfOf({Set(a_, "new"), Set(b_, "new")}), "values new new");
}

TEST_F(OptimisticReadTest, ARemovalAfterTheBoundIsNoticed) {
  EXPECT_EQ(ReadBesideHalfOf({{.key = a_, .action = KeyWrite::Action::kDelete}, Set(b_, "new")}),
            "values - new");
}

TEST_F(OptimisticReadTest, AnIntentSendsTheReadToTheOwnersAfterTwoTries) {
  CommitUnfinished("new");
  const CallId read = ReadBoth();
  EXPECT_EQ(world_.AnswerTo(read), nullptr);
  EXPECT_THAT(Tally(), Pair(0, 1));
  LoseNothing();
  world_.Break(kN1, kN2);  // The Finish is sent again.
  world_.Link(kN1, kN2);
  EXPECT_EQ(world_.InTime(read), "values new new");
}

TEST_F(OptimisticReadTest, ChangesOfOtherKeysDoNotMatter) {
  const std::string near_a = world_.KeyIn(home_, 1);
  const std::string near_b = world_.KeyIn(participant_, 1);
  ExpectWritten(world_.Put(kN1, near_a, "v"));
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({{.key = near_a, .action = KeyWrite::Action::kDelete}, Set(near_b, "v")}));
  EXPECT_EQ(Read({{a_, b_, world_.KeyIn(home_, 2)}}), "values old old -");
  EXPECT_THAT(Tally(), Pair(1, 0));
}

TEST_F(OptimisticReadTest, AKeyTellsItsTimeLeftUntilItExpires) {
  const partition::Lifetime second{partition::Lifetime::Kind::kTtl, 1000};
  ExpectWritten(Transact({{.key = b_, .value = "goes", .lifetime = second}}));
  world_.Pass(400ms);
  const Found found = std::get<Values>(world_.ResultOf(ReadBoth())).values.at(1);
  EXPECT_NEAR(static_cast<double>(found.expires_in_ms), 600, 10);
  EXPECT_THAT(Tally(), Pair(1, 0));
  world_.Pass(601ms);
  EXPECT_EQ(world_.InTime(ReadBoth()), "values old -");
}

TEST_F(OptimisticReadTest, ValuesAreLeftOutOnRequestOrIfTheyAreCached) {
  const Version version = std::get<Values>(world_.ResultOf(ReadBoth())).values.at(0).version;
  EXPECT_EQ(Read({.keys = {a_, b_}, .cached = {version, 1}}), "values  old");
  EXPECT_EQ(Read({.keys = {a_, b_}, .omit_values = true}), "values  ");
  EXPECT_THAT(Tally(), Pair(3, 0));
}

TEST_F(OptimisticReadTest, AReadThatBeginsOrEndsAReservationLocks) {
  const CallId reserving = world_.Call(kN3, AtomicRead{.keys = {a_, b_}, .reserves = true});
  const Age reservation = std::get<Values>(world_.ResultOf(reserving)).reservation;
  const CallId put = world_.Put(kN1, a_, "new");
  EXPECT_EQ(world_.OutcomeOf(ReadBoth()), "values old old");
  EXPECT_EQ(world_.AnswerTo(put), nullptr);
  (void)Read({.keys = {a_, b_}, .reservation = reservation});
  EXPECT_EQ(world_.Await(put), 0ms);
  EXPECT_THAT(Tally(), Pair(1, 0));
}

TEST_F(OptimisticReadTest, TheMostKeysAreReadButNotTooManyBytes) {
  AtomicRead read;
  while (read.keys.size() < kMaxPortItems - 1)
    read.keys.push_back(std::to_string(read.keys.size()));
  read.keys.push_back(a_);
  EXPECT_THAT(Read(read), ::testing::EndsWith("- - old"));
  for (int i = 0; i < 5; ++i) {
    ExpectWritten(world_.Put(kN3, std::to_string(i), std::string(1U << 20U, 'v')));
  }
  read.keys.resize(5);
  EXPECT_THAT(Read(read), StartsWith("VALUE_TOO_LARGE"));
  EXPECT_THAT(Tally(), Pair(1, 1));
}

TEST_F(OptimisticReadTest, OnlyThePeersAndPartitionsOfTheKeysAreAwaited) {
  Starve(participant_);
  ExpectWritten(world_.Put(kN2, b_, "new"));
  world_.Freeze(kN2);
  EXPECT_EQ(world_.OutcomeOf(world_.Call(kN3, AtomicRead{{a_}})), "values old");
  EXPECT_THAT(Tally(), Pair(1, 0));
}

TEST_F(OptimisticReadTest, ALaggingReplicaDelaysOneReadAndThenIsLeftOutForAWhile) {
  Starve(participant_);
  ExpectWritten(world_.Put(kN2, b_, "new"));
  const CallId first = ReadBoth();
  EXPECT_LT(world_.Await(first), 2 * ShardConfirmer::kMaxLag);
  EXPECT_EQ(world_.OutcomeOf(first), "values old new");
  EXPECT_EQ(world_.OutcomeOf(ReadBoth()), "values old new");
  LoseNothing();
  world_.Pass(2 * ShardLookups::kPause);
  EXPECT_EQ(world_.OutcomeOf(ReadBoth()), "values old new");
  EXPECT_THAT(Tally(), Pair(1, 2));
}

TEST_F(OptimisticReadTest, TheOwnersAnswerInTimeIfTheDiskOfTheAskedNodeHangs) {
  world_.HoldApplier(kN3);
  EXPECT_EQ(world_.InTime(world_.Call(kN3, AtomicRead{{a_, b_}}, 100ms)), "values old old");
  const CallId patient = ReadBoth();
  EXPECT_LT(world_.Await(patient), 2 * ShardLookups::kTimeout);
  EXPECT_EQ(world_.OutcomeOf(patient), "values old old");
  EXPECT_EQ(world_.OutcomeOf(ReadBoth()), "values old old");
  world_.ReleaseApplier(kN3);
  world_.Settle();
  EXPECT_TRUE(world_.at(kN3).IsIdle());
}

TEST_F(OptimisticReadTest, ADamagedReplicaIsReportedAndTheOwnersAnswer) {
  world_.store(kN3).DamageValue(home_, 1, a_);
  EXPECT_EQ(world_.OutcomeOf(ReadBoth()), "values old old");
  EXPECT_TRUE(world_.at(kN3).IsDamaged());
  EXPECT_THAT(Tally(), Pair(0, 1));
}

TEST_F(OptimisticReadTest, ANodeThatIsCutOffGivesNoValues) {
  const std::string own = world_.KeyOf(kN3);
  world_.Isolate(kN3);
  EXPECT_THAT(Read({{own}}), StartsWith("NO_MAJORITY"));
  EXPECT_THAT(Read({{a_, b_}}), StartsWith("NO_MAJORITY"));
  EXPECT_THAT(Tally(), Pair(0, 2));
}

TEST_F(OptimisticReadTest, ReadsOutliveAnOwnerAndThenNeedNoLocksAgain) {
  world_.Kill(kN1);
  EXPECT_EQ(world_.InTime(ReadBoth()), "values old old");
  world_.Pass(2s);
  const uint64_t accepted = Tally().first;
  EXPECT_EQ(world_.OutcomeOf(ReadBoth()), "values old old");
  EXPECT_EQ(Tally().first, accepted + 1);
}

class OptimisticReadOfFiveNodesTest : public OptimisticReadTest {
 protected:
  OptimisticReadOfFiveNodesTest() : OptimisticReadTest({.nodes = 5, .old_nodes = 2}) {}
};

// The last two nodes keep the cluster at the previous feature level.
TEST_F(OptimisticReadOfFiveNodesTest, AReadLocksOnlyIfAKeyHasNoReplicaHere) {
  AtomicRead here;
  AtomicRead all;
  for (uint32_t p = 0; p < world_.topology().partitions(); ++p) {
    all.keys.push_back(world_.KeyIn(PartitionId{p}));
    if (world_.at(kN3).replicas()->Get(PartitionId{p}) != nullptr) {
      here.keys.push_back(all.keys.back());
    }
  }
  EXPECT_THAT(world_.OutcomeOf(world_.Call(kN3, here)), StartsWith("values"));
  EXPECT_THAT(Tally(), Pair(1, 0));
  EXPECT_THAT(world_.OutcomeOf(world_.Call(kN3, all)), StartsWith("values"));
  EXPECT_THAT(Tally(), Pair(1, 1));
}

}  // namespace
}  // namespace kvd::node
