// Atomic reads.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include <map>
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

using AtomicReadTest = Transacting;

TEST_F(AtomicReadTest, ValuesComeInTheOrderOfTheKeysAndNothingIsLogged) {
  ExpectWritten(Transact({Set(a_, "1"), Set(b_, "2")}));
  world_.Pass(2s);
  const uint64_t batches = world_.BatchesOf(kN1);
  EXPECT_EQ(world_.OutcomeOf(world_.Call(kN3, AtomicRead{{b_, "absent", a_}})), "values 2 - 1");
  EXPECT_EQ(world_.OutcomeOf(world_.Call(kN3, AtomicRead{{a_}})), "values 1");
  EXPECT_EQ(world_.BatchesOf(kN1), batches);
}

TEST_F(AtomicReadTest, AReaderThatDiesKeepsWritersWaitingOnlyBriefly) {
  Lose<Release>();
  (void)ReadBoth();
  world_.Kill(kN3);
  const CallId put = world_.Put(kN1, a_, "new");
  EXPECT_EQ(world_.AnswerTo(put), nullptr);
  EXPECT_LT(world_.Await(put), 500ms);
  ExpectWritten(put);
}

TEST_F(AtomicReadTest, AReadWhoseHoldsHaveLapsedBeginsAgain) {
  ExpectWritten(SetBoth("old"));
  Lose<Release>();
  const CallId read = ReadBoth();
  ExpectWritten(SetBoth("new"));
  LoseNothing();
  for (const NodeId owner : {kN1, kN2}) {  // The releases are sent again.
    world_.Break(kN3, owner);
    world_.Link(kN3, owner);
  }
  EXPECT_EQ(world_.InTime(read), "values new new");
}

TEST_F(AtomicReadTest, AHoldThatHasLapsedCountsIfNobodyWroteItsKeys) {
  ExpectWritten(SetBoth("old"));
  world_.Pass(1s);
  world_.HoldApplier(kN2);
  const CallId read = ReadBoth();
  world_.Pass(1s);
  ExpectWritten(world_.Put(kN1, world_.KeyIn(home_, 1), "another key"));
  Lose<Hold>();
  world_.ReleaseApplier(kN2);
  EXPECT_EQ(world_.InTime(read), "values old old");
}

TEST_F(AtomicReadTest, ALateCopyOfAHoldDoesNotStandInForTheOneThatHasLapsed) {
  ExpectWritten(SetBoth("old"));
  std::map<NodeId, World::Sent> holds;
  world_.SetFilter([&](World::Sent& sent) {
    if (sent.from != kN3 || sent.frame.forwards.empty()) return true;
    holds.try_emplace(sent.to, sent);
    return sent.to == kN1;
  });
  const CallId read = ReadBoth();
  LoseNothing();
  ExpectWritten(SetBoth("new"));
  for (const NodeId owner : {kN1, kN2}) {
    Frame late;
    late.forwards = holds.at(owner).frame.forwards;
    world_.Deliver(kN3, owner, late);
  }
  EXPECT_EQ(world_.InTime(read), "values new new");
}

TEST_F(AtomicReadTest, AnOwnerThatIsCutOffGivesNoValues) {
  world_.Isolate(kN1);
  EXPECT_THAT(world_.InTime(world_.Call(kN1, AtomicRead{{a_}})), StartsWith("NO_MAJORITY"));
}

TEST_F(AtomicReadTest, AnExpiredKeyIsAbsent) {
  const partition::Lifetime second{partition::Lifetime::Kind::kTtl, 1000};
  ExpectWritten(Transact({Set(a_, "stays"), {.key = b_, .value = "goes", .lifetime = second}}));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values stays goes");
  world_.Pass(1001ms);
  EXPECT_EQ(world_.InTime(ReadBoth()), "values stays -");
}

TEST_F(AtomicReadTest, AnOwnerThatIsDeposedWhileItReadsDoesNotQueueForALock) {
  ExpectWritten(Transact({{.key = b_, .lifetime = {partition::Lifetime::Kind::kTtl, 60'000}}}));
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact(
      {Set(a_, "new"), {.key = b_, .action = KeyWrite::Action::kCheck, .if_exists = true}}));
  Node& owner = world_.at(kN2);
  const CallId read{1000};
  owner.OnCall(read, AtomicRead{{b_}}, 10s, world_.now());
  const Ticket job = owner.TakeEffects().reads.at(0).ticket;

  // In one round it hears of a later term, and finds that the locked key is overdue.
  const raft::Replica& replica = *owner.replicas()->Find(participant_);
  Frame later;
  later.envelope = world_.EnvelopeOf(kN1, kN2);
  later.raft.push_back({GroupOf(participant_),
                        {.from = world_.at(kN1).replicas()->Find(participant_)->self().id,
                         .to = replica.self().id,
                         .term = replica.term() + 1,
                         .body = raft::BeatReply{}}});
  owner.OnFrame(kN1, later, world_.now());
  ASSERT_EQ(replica.role(), raft::Role::kFollower);
  owner.OnRead(job, storage::StoredValue{.version = 1, .value = "stale", .expires_at = 1},
               world_.now());

  LoseNothing();
  EXPECT_EQ(world_.InTime(read), "values ");
}

TEST_F(AtomicReadTest, ValuesUpToTheLimitAreReturnedHoweverTheyAreSpread) {
  AtomicRead read;
  for (int i = 0; i < 100; ++i) read.keys.push_back(std::to_string(i));
  const auto add_large = [&] {
    read.keys.push_back("{t}" + std::to_string(read.keys.size()));
    ExpectWritten(world_.Put(kN3, read.keys.back(), std::string(1U << 20U, 'v')));
  };
  for (int i = 0; i < 4; ++i) add_large();
  EXPECT_GT(world_.InTime(world_.Call(kN3, read)).size(), kMaxReadBytes);
  add_large();
  EXPECT_THAT(world_.InTime(world_.Call(kN3, read)), StartsWith("VALUE_TOO_LARGE"));
  EXPECT_THAT(world_.OutcomeOf(world_.Put(kN3, "0", "free")), StartsWith("written"));
}

TEST_F(AtomicReadTest, NoKeyTooManyAndAKeyTwiceAreRefused) {
  const auto outcome = [&](std::vector<std::string> keys) {
    return world_.InTime(world_.Call(kN3, AtomicRead{std::move(keys)}));
  };
  EXPECT_THAT(outcome({}), HasSubstr("1 to 16384 keys, this one has 0"));
  std::vector<std::string> many;
  while (many.size() <= kMaxPortItems) many.push_back(std::to_string(many.size()));
  EXPECT_THAT(outcome(many), HasSubstr("this one has 16385"));
  EXPECT_THAT(outcome({"k", "l", "k"}), HasSubstr("key \"k\" is twice"));
}

}  // namespace
}  // namespace kvd::node
