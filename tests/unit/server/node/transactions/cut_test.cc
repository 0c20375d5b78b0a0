// Cuts: all partitions at one moment.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class CutTest : public Transacting {
 protected:
  CutTokens TakeCut() {
    const CallId call = world_.Call(kN3, Cut{});
    EXPECT_EQ(world_.InTime(call), "cut");
    return std::get<CutTokens>(world_.ResultOf(call));
  }

  static ScanRequest PageOf(PartitionId partition, const std::string& token) {
    return {.partition = partition, .backup = BackupQuery{}, .cut = token};
  }

  // The value of the partition's first key in the cut, or the refusal.
  std::string ValueIn(const CutTokens& cut, PartitionId partition) {
    const ScanRequest request = PageOf(partition, cut.tokens.at(partition.value));
    const CallId call = world_.Call(kN3, std::get<Scan>(MakeScan(request)));
    std::string outcome = world_.InTime(call);
    const auto* page = std::get_if<ScanPage>(&world_.ResultOf(call));
    return page != nullptr && !page->entries.empty() ? page->entries.front().value : outcome;
  }
};

TEST_F(CutTest, ACutHasAllOfACommittedTransactionAndNothingLater) {
  ExpectWritten(SetBoth("old"));
  CommitUnfinished("new");
  const CutTokens cut = TakeCut();
  LoseNothing();
  ExpectWritten(SetBoth("later"));
  EXPECT_EQ(ValueIn(cut, home_), "new");
  EXPECT_EQ(ValueIn(cut, participant_), "new");
}

TEST_F(CutTest, ACutHasTheValueThatACommittedPatchWillMake) {
  const Version version = world_.VersionOf(world_.Put(kN2, b_, "dog"));
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({Set(a_, "new"), PatchOf(b_, version, 3, 1, "fr")}));
  EXPECT_EQ(ValueIn(TakeCut(), participant_), "frog");
}

TEST_F(CutTest, ACutHasNothingOfAnUndecidedTransactionAndDoesNotWaitForIt) {
  ExpectWritten(SetBoth("old"));
  Lose<partition::Prepare>();
  (void)Transact({Set(world_.KeyOf(kN1, 9), "new"), Set(a_, "new"), Set(b_, "new")});
  ASSERT_EQ(Locks().intents, 1U);
  const CutTokens cut = TakeCut();
  EXPECT_EQ(ValueIn(cut, home_), "old");
  EXPECT_EQ(ValueIn(cut, participant_), "old");
}

TEST_F(CutTest, ACutOutlivesAnOwnerForAsLongAsAnyPartOfItIsRead) {
  ExpectWritten(SetBoth("old"));
  const CutTokens cut = TakeCut();
  world_.Kill(kN1);
  for (int i = 0; i < 5; ++i) {
    world_.Pass(30s);
    EXPECT_EQ(ValueIn(cut, participant_), "old");
  }
  EXPECT_EQ(ValueIn(cut, home_), "old");
  world_.Pass(2min);
  EXPECT_THAT(ValueIn(cut, home_), StartsWith("NOT_FOUND"));
}

TEST_F(CutTest, ANodeThatDiesDuringACutPausesWritesOnlyBriefly) {
  Lose<Resume>();
  (void)world_.Call(kN3, Cut{});
  world_.Kill(kN3);
  const CallId put = world_.Put(kN1, a_, "new");
  EXPECT_EQ(world_.AnswerTo(put), nullptr);
  EXPECT_LT(world_.Await(put), 500ms);
  ExpectWritten(put);
}

TEST_F(CutTest, ACutSucceedsWhenEachSyncTakesLongerThanAPauseUsuallyLasts) {
  const auto await_slowly = [this](const Operation& operation) {
    for (const NodeId node : world_.nodes()) world_.HoldLog(node);
    const CallId call = world_.Call(kN3, operation, 10s);
    while (world_.AnswerTo(call) == nullptr) {
      world_.Pass(450ms);
      for (const NodeId node : world_.nodes()) {
        world_.ReleaseLog(node);
        world_.HoldLog(node);
      }
    }
    return world_.OutcomeOf(call);
  };
  EXPECT_THAT(await_slowly(Command{.mutation = Set(a_, "v")}), StartsWith("written"));
  EXPECT_EQ(await_slowly(Cut{}), "cut");
}

TEST_F(CutTest, AStampLastsUntilItsPartitionIsWrittenOrHasAnotherOwner) {
  ExpectWritten(world_.Put(kN2, a_, "old"));
  const CutTokens first = TakeCut();
  ExpectWritten(world_.Put(kN2, b_, "new"));
  world_.Pass(5s);
  const CutTokens second = TakeCut();
  EXPECT_NE(first.states.at(home_.value).stamp, 0U);
  EXPECT_EQ(second.states.at(home_.value).stamp, first.states.at(home_.value).stamp);
  EXPECT_GT(second.states.at(home_.value).index, first.states.at(home_.value).index);
  EXPECT_NE(second.states.at(participant_.value).stamp, first.states.at(participant_.value).stamp);
  world_.Kill(kN1);
  world_.Pass(10s);
  EXPECT_NE(TakeCut().states.at(home_.value).stamp, first.states.at(home_.value).stamp);
}

TEST_F(CutTest, APartitionWithAnUnfinishedTransactionHasNoStamp) {
  CommitUnfinished("new");
  EXPECT_EQ(TakeCut().states.at(participant_.value).stamp, 0U);
}

TEST_F(CutTest, CutsComeAtMostEveryFiveSeconds) {
  (void)TakeCut();
  EXPECT_THAT(world_.InTime(world_.Call(kN2, Cut{})), HasSubstr("allowed once in 5 s"));
  world_.Pass(5s);
  (void)TakeCut();
}

TEST_F(CutTest, AfterAFailoverRefusedCutsNeitherDelayTheNextNorEndOneThatIsRead) {
  ExpectWritten(SetBoth("old"));
  const CutTokens first = TakeCut();
  EXPECT_EQ(ValueIn(first, home_), "old");
  world_.Kill(kN1);
  for (const Duration pause : {1s, 2s}) {
    world_.Pass(pause);
    ASSERT_THAT(world_.InTime(world_.Call(kN3, Cut{})), StartsWith("OVERLOADED"));
  }
  world_.Pass(2s);
  (void)TakeCut();
  EXPECT_EQ(ValueIn(first, home_), "old");
}

TEST_F(CutTest, ATokenThatIsDamagedOrOfAnotherPartitionIsRefused) {
  const std::string token = TakeCut().tokens.at(home_.value);
  EXPECT_TRUE(std::holds_alternative<Refusal>(MakeScan(PageOf(participant_, token))));
  for (size_t i = 0; i < token.size(); ++i) {
    std::string damaged = token;
    damaged[i] ^= 1;
    EXPECT_TRUE(std::holds_alternative<Refusal>(MakeScan(PageOf(home_, damaged)))) << i;
  }
}

}  // namespace
}  // namespace kvd::node
