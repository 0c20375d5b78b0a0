// Transactions are all or nothing, and happen once, whatever fails.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include <algorithm>
#include <utility>
#include "common/features.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

using CommitTest = Transacting;

TEST_F(CommitTest, EveryNodeTakesATransactionAndLeavesNothingLocked) {
  for (const NodeId node : world_.nodes()) {
    const std::string value = std::to_string(node.value);
    ExpectWritten(Transact({Set(a_, value), Set(b_, value)}, std::nullopt, node));
    EXPECT_EQ(world_.InTime(ReadBoth()), "values " + value + " " + value);
    EXPECT_EQ(Locks().intents, 0U);
  }
  EXPECT_EQ(world_.at(kN1).CountsAt(world_.now()).transactions, 3U);
}

class SmallNodesTest : public Transacting {
 protected:
  SmallNodesTest() : Transacting({.limits = {.max_inflight_bytes = 2U << 20U}}) {}
};

TEST_F(SmallNodesTest, ATransactionDoesNotKeepItsOwnErrandsOut) {
  const std::string large(1U << 20U, 'v');
  ExpectWritten(Transact({Set(a_, large), Set(world_.KeyOf(kN3), large), Set(b_, large)}));
}

TEST_F(CommitTest, AFailedConditionIsNamedAndNothingIsWritten) {
  const Version version = world_.VersionOf(world_.Put(kN3, b_, "old"));
  const CallId call = Transact({Set(a_, "new"), {.key = b_, .value = "new", .if_value = "other"}});
  (void)world_.Await(call);
  EXPECT_EQ(std::get<Mismatch>(world_.ResultOf(call)), (Mismatch{b_, version}));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values - old");
}

TEST_F(CommitTest, AFailedConditionAtTheHomeFreesTheOtherKeys) {
  const CallId call = Transact({{.key = a_, .value = "new", .if_exists = true}, Set(b_, "new")});
  (void)world_.Await(call);
  EXPECT_EQ(std::get<Mismatch>(world_.ResultOf(call)), (Mismatch{a_, 0}));
  EXPECT_LT(AwaitUnlocked(), 50ms);
  EXPECT_EQ(world_.InTime(ReadBoth()), "values - -");
}

TEST_F(CommitTest, AHomeWhoseKeysAreFreeLogsOneEntry) {
  const Version before = world_.VersionOf(world_.Put(kN3, a_, "old"));
  ExpectWritten(SetBoth("new"));
  EXPECT_EQ(world_.InTime(world_.Get(kN3, a_)), FoundAt("new", before + 1));
}

TEST_F(CommitTest, ARepetitionGetsTheFirstAnswerAndAnotherTransactionMayNotUseItsId) {
  const RequestId id{.client = 7, .sequence = 1};
  const std::vector<KeyWrite> create = {Set(a_, "1"), {.key = b_, .value = "1", .if_version = 0}};
  const CallId first = Transact(create, id);
  const CallId meanwhile = Transact(create, id, kN2);
  ExpectWritten(first);
  ExpectWritten(meanwhile);
  ExpectWritten(SetBoth("2"));
  ExpectWritten(Transact(create, id));
  EXPECT_THAT(world_.InTime(Transact({Set(a_, "3"), Set(b_, "3")}, id)),
              StartsWith("REQUEST_ID_REUSED"));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values 2 2");
}

TEST_F(CommitTest, TheNextOwnerOfTheHomeFinishesWhatWasCommitted) {
  CommitUnfinished("new");
  world_.Kill(kN1);
  LoseNothing();
  EXPECT_LT(AwaitUnlocked(), 2s);
  EXPECT_EQ(world_.InTime(ReadBoth()), "values new new");
}

TEST_F(CommitTest, TheNextOwnerOfAParticipantFinishesItsIntent) {
  CommitUnfinished("new");
  world_.Kill(kN2);
  LoseNothing();
  EXPECT_EQ(world_.InTime(ReadBoth()), "values new new");
}

TEST_F(CommitTest, AnUndecidedAttemptEndsWithItsCoordinator) {
  const std::string c = world_.KeyOf(kN3);
  world_.SetFilter([](World::Sent& sent) {
    if (sent.from == kN3) sent.frame.replies.clear();
    return true;
  });
  (void)Transact({Set(a_, "new"), Set(b_, "new"), Set(c, "new")}, std::nullopt, kN1);
  ASSERT_EQ(Locks().intents, 2U);
  world_.Kill(kN1);
  LoseNothing();
  EXPECT_EQ(world_.InTime(world_.Call(kN3, AtomicRead{{a_, b_, c}})), "values - - -");
  EXPECT_LT(AwaitUnlocked(), 1s);
}

TEST_F(CommitTest, AFullDiskRefusesPutsAndLetsDeletionsPass) {
  ExpectWritten(SetBoth("old"));
  for (const NodeId node : world_.nodes()) world_.SetDiskFull(node, true);
  world_.Pass(1s);
  const KeyWrite delete_a{.key = a_, .action = KeyWrite::Action::kDelete};
  EXPECT_THAT(world_.InTime(Transact({delete_a, Set(b_, "new")})), StartsWith("DISK_FULL"));
  ExpectWritten(Transact({delete_a, {.key = b_, .action = KeyWrite::Action::kDelete}}));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values - -");
}

TEST_F(CommitTest, ATransactionMayUseTheReserveOfFullDisksWhileTheyCanCompact) {
  const Command paid{.mutation = partition::Mutation({Set(a_, "new"), Set(b_, "new")}),
                     .is_transaction = true,
                     .uses_reserve = true};
  for (const NodeId node : world_.nodes()) world_.SetDiskFull(node, true);
  world_.Pass(1s);
  ExpectWritten(world_.Call(kN3, paid));
  for (const NodeId node : world_.nodes())
    world_.SetHeadroom(node, {.full = true, .takes_up_to = 0});
  world_.Pass(1s);
  EXPECT_THAT(world_.InTime(world_.Call(kN3, paid)), StartsWith("DISK_FULL"));
  world_.SetDiskFull(kN1, false);
  world_.Pass(1s);
  EXPECT_THAT(world_.InTime(world_.Call(kN3, paid)), StartsWith("DISK_FULL"));
}

TEST_F(CommitTest, TooManyKeysOrBytesAndAKeyTwiceAreRefused) {
  EXPECT_THAT(world_.InTime(Transact({Set(a_, ""), Set(b_, ""), Set(a_, "")})),
              HasSubstr("key \"" + a_ + "\" is twice in the transaction"));
  std::vector<KeyWrite> many;
  std::vector<KeyWrite> large;
  for (size_t i = 0; i <= kMaxPortItems; ++i) many.push_back(Set(std::to_string(i), ""));
  for (int i = 0; i < 5; ++i) large.push_back(Set(std::to_string(i), std::string(1'000'000, 'v')));
  EXPECT_THAT(world_.InTime(Transact(many)), HasSubstr("1 to 16384 items, this one has 16385"));
  EXPECT_THAT(world_.InTime(Transact(large)), HasSubstr("the limit is 4 MiB"));
  EXPECT_THAT(world_.InTime(Transact({Set(a_, ""), Set(b_, std::string(2U << 20U, 'v'))})),
              StartsWith("VALUE_TOO_LARGE: key \"" + b_ + "\""));
  EXPECT_FALSE(Locks().is_used);
  many.pop_back();
  ExpectWritten(Transact(many));
}

// Of five nodes, n4 and n5 die. `lost_`, which one of them owns, is then a key without a majority.
// `kept_` and `far_` are in two partitions that keep majority and owner.
class NoMajorityCommitTest : public Transacting {
 protected:
  NoMajorityCommitTest() : Transacting({.nodes = 5, .partitions = 32}) {
    const auto dies = [](const auto& replica) {
      return replica.node == kN4 || replica.node == kN5;
    };
    for (uint32_t p = 0; p < 32; ++p) {
      const auto& replicas = world_.topology().ring[p];
      const bool is_lost = std::ranges::count_if(replicas, dies) == 2;
      const std::string key = world_.KeyIn(PartitionId{p});
      if (is_lost && dies(replicas.front())) lost_ = key;
      if (!is_lost && !dies(replicas.front())) far_ = std::exchange(kept_, key);
    }
  }

  void KillTwo() {
    world_.Kill(kN4);
    world_.Kill(kN5);
  }

  std::string lost_;
  std::string kept_;
  std::string far_;
};

TEST_F(NoMajorityCommitTest, AScanThatWaitsForALostHomeKeepsNoTransactionWaiting) {
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({Set(lost_, "new"), Set(kept_, "new")}));
  KillTwo();
  LoseNothing();
  world_.Pass(3s);
  const PartitionId partition = world_.PartitionOfKey(kept_);
  const CallId scan = world_.Call(kN1, std::get<Scan>(MakeScan({.partition = partition})), 10s);
  world_.Pass(100ms);
  ExpectWritten(Transact({Set(far_, "new"), Set(world_.KeyIn(partition, 5), "new")}));
  EXPECT_EQ(world_.AnswerTo(scan), nullptr);
}

TEST_F(NoMajorityCommitTest, TheParticipantIsNamedAndTheOtherKeysStayFree) {
  KillTwo();
  const CallId call = Transact({Set(kept_, "new"), Set(lost_, "new")});
  EXPECT_LT(world_.Await(call), 3s);
  EXPECT_EQ(world_.RefusalOf(call).reason, Reason::kNoMajority) << world_.OutcomeOf(call);
  EXPECT_EQ(world_.RefusalOf(call).metadata.at(kParticipant),
            std::to_string(world_.PartitionOfKey(lost_).value));
  EXPECT_LT(AwaitUnlocked(), 100ms);
  EXPECT_EQ(world_.InTime(world_.Get(kN3, kept_)), "absent");

  const CallId again = Transact({Set(kept_, "new"), Set(lost_, "new")});
  EXPECT_EQ(Locks().intents, 0U);
  EXPECT_THAT(world_.InTime(again), StartsWith("NO_MAJORITY"));
  EXPECT_THAT(world_.InTime(world_.Call(kN3, AtomicRead{{kept_, lost_}})),
              StartsWith("NO_MAJORITY"));
}

TEST_F(NoMajorityCommitTest, WhoNeedsAKeyThatSuchAHomeHasLockedKeepsNoOtherLocked) {
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({Set(lost_, "new"), Set(kept_, "new")}));
  KillTwo();
  world_.Pass(1s);
  LoseNothing();
  for (const CallId call :
       {Transact({Set(far_, ""), Set(kept_, "")}), world_.Call(kN3, AtomicRead{{far_, kept_}})}) {
    EXPECT_LT(world_.Await(call), 300ms);
    EXPECT_EQ(world_.RefusalOf(call).metadata.at("home"),
              std::to_string(world_.PartitionOfKey(lost_).value));
  }
  EXPECT_EQ(world_.InTime(world_.Get(kN3, far_)), "absent");
}

}  // namespace
}  // namespace kvd::node
