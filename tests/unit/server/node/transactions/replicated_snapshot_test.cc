// Replicated snapshots: every replica keeps its state at a log entry.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/unit/server/node/transactions/ranging.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class ReplicatedSnapshotTest : public Ranging {
 protected:
  explicit ReplicatedSnapshotTest(const World::Options& options = {}) : Ranging(options) {
    WriteBoth("old");
  }

  void WriteBoth(const std::string& value) {
    ExpectWritten(Transact({Set(ra_, value), Set(rb_, value)}));
  }

  CallId AskForReplicated(const std::string& prefix = "r/") {
    return world_.Call(kN3,
                       RangeRead{.ranges = {{KeyRange::OfPrefix(prefix)}}, .is_replicated = true});
  }
  std::string TakeReplicated() { return TokenOf(AskForReplicated()); }

  void ReleaseReplicated(const std::string& bytes) {
    const SnapshotToken token = DecodeSnapshotToken(bytes).value();
    const RangeRead read{.ranges = {{token.ranges.front()}}, .release = token.id};
    EXPECT_EQ(world_.InTime(world_.Call(kN3, read)), "ranges");
  }

  void ExpectAtAllNodes(const std::string& token, const std::string& values) {
    for (const NodeId node : world_.nodes()) {
      if (!world_.IsRunning(node)) continue;
      EXPECT_EQ(ValuesOf({.prefix = "r/", .snapshot_token = token}, node), values) << node.value;
    }
  }

  uint64_t KeptAt(NodeId node) { return world_.at(node).CountsAt(world_.now()).range_snapshots; }

  CutTokens TakeCut() {
    const CallId call = world_.Call(kN3, Cut{});
    EXPECT_EQ(world_.InTime(call), "cut");
    return std::get<CutTokens>(world_.ResultOf(call));
  }

  const PartitionId of_ra_ = world_.PartitionOfKey(ra_);
};

TEST_F(ReplicatedSnapshotTest, ItSurvivesAHandoverAndTheDeathOfTheNewOwner) {
  const std::string token = TakeReplicated();
  HandAllOverTo(kN1);
  WriteBoth("new");
  ExpectAtAllNodes(token, " old old");
  world_.Kill(kN1);
  ExpectAtAllNodes(token, " old old");
}

TEST_F(ReplicatedSnapshotTest, ANodeThatHasRestartedReadsFromTheOthers) {
  const std::string token = TakeReplicated();
  WriteBoth("new");
  world_.Flush(kN1);
  world_.Restart(kN1);
  ExpectAtAllNodes(token, " old old");
  (void)world_.PassUntil([this] { return world_.IsServedAsDesired(); }, 50s);
  ExpectAtAllNodes(token, " old old");
  EXPECT_EQ(KeptAt(kN1), 0U);
}

TEST_F(ReplicatedSnapshotTest, ItIsLostWhenAllNodesHaveRestarted) {
  const std::string token = TakeReplicated();
  WriteBoth("new");
  for (const NodeId node : world_.nodes()) {
    world_.Pass(2s);
    world_.Flush(node);
    world_.Restart(node);
  }
  world_.Pass(2s);
  EXPECT_THAT(ValuesIn(token), AllOf(StartsWith("NOT_FOUND"), HasSubstr("snapshot is lost")));
}

TEST_F(ReplicatedSnapshotTest, ANodeThatIsCutOffFromAllKeepersDoesNotCallItLost) {
  const std::string token = TakeReplicated();
  world_.Pass(1s);
  world_.Flush(kN3);
  world_.Restart(kN3);
  (void)world_.PassUntil([this] { return world_.IsServedAsDesired(); }, 50s);
  world_.Isolate(kN3);
  EXPECT_THAT(ValuesIn(token), StartsWith("NO_MAJORITY"));
  world_.Heal();
  world_.Pass(2s);
  EXPECT_EQ(ValuesIn(token), " old old");
}

TEST_F(ReplicatedSnapshotTest, APageWaitsForReplicasThatHaveYetToApplyTheMark) {
  const std::string tag = "{" + a_ + "}";
  PutNow(tag + "1", "old");
  world_.HoldApplier(kN2);
  world_.HoldApplier(kN3);
  const std::string token = TokenOf(AskForReplicated(tag));
  world_.Kill(kN1);
  const CallId page =
      world_.Call(kN3, std::get<Scan>(MakeScan({.prefix = tag, .snapshot_token = token})));
  world_.Pass(300ms);
  EXPECT_EQ(world_.AnswerTo(page), nullptr);
  world_.ReleaseApplier(kN2);
  EXPECT_EQ(world_.InTime(page), "page " + tag + "1");
}

TEST_F(ReplicatedSnapshotTest, TheLockEndsBeforeTheMarksCommitButTheTokenComesAfterThat) {
  for (const NodeId node : world_.nodes()) world_.HoldLog(node);
  const CallId snapshot = AskForReplicated();
  const CallId put = world_.Put(kN1, ra_, "new");
  world_.Pass(50ms);
  EXPECT_EQ(Locks().waiters, 0U);
  EXPECT_EQ(world_.AnswerTo(snapshot), nullptr);
  for (const NodeId node : world_.nodes()) world_.ReleaseLog(node);
  ExpectWritten(put);
  ExpectAtAllNodes(TokenOf(snapshot), " old old");
}

TEST_F(ReplicatedSnapshotTest, ARoundWhoseMarkIsLostWithItsOwnerIsRepeated) {
  world_.SetFilter([](World::Sent& sent) {
    if (sent.from == kN1) sent.frame.raft.clear();
    return true;
  });
  const CallId snapshot = AskForReplicated();
  EXPECT_EQ(world_.AnswerTo(snapshot), nullptr);
  world_.Kill(kN1);
  ExpectAtAllNodes(TokenOf(snapshot), " old old");
}

TEST_F(ReplicatedSnapshotTest, TheMarkOfALateCopyOfAHoldIsNeverRead) {
  Delay<RangeHold>(kN3, kN1);
  const CallId snapshot = AskForReplicated();
  Frame copies;
  copies.forwards = delayed_;
  SendDelayed(kN3, kN1);
  const std::string token = TokenOf(snapshot);
  WriteBoth("new");
  world_.Deliver(kN3, kN1, copies);
  world_.Pass(1s);
  ExpectAtAllNodes(token, " old old");
}

TEST_F(ReplicatedSnapshotTest, ARoundThatAWriterHasBrokenIsRepeatedAndLeavesNoState) {
  Delay<RangeHold>(kN3, kN2);
  const CallId snapshot = AskForReplicated();
  PutNow(ra_, "first");
  PutNow(rb_, "second");
  SendDelayed(kN3, kN2);
  ExpectAtAllNodes(TokenOf(snapshot), " first second");
  world_.Pass(1s);
  for (const NodeId node : world_.nodes()) EXPECT_EQ(KeptAt(node), 1U);
}

TEST_F(ReplicatedSnapshotTest, AllReplicasAgreeOnWhichKeysHadExpired) {
  PutWithTtl(ra_, 50);
  ExpectWritten(
      Transact({{.key = rb_, .value = "b", .lifetime = {partition::Lifetime::Kind::kTtl, 2000}}}));
  world_.Pass(100ms);
  const std::string token = TakeReplicated();
  world_.Pass(5s);
  ExpectAtAllNodes(token, " b");
}

TEST_F(ReplicatedSnapshotTest, AReplicaThatAppliesItsMarksAfterTheReleaseKeepsNothing) {
  HandAllOverTo(kN1);
  world_.HoldApplier(kN2);
  ReleaseReplicated(TakeReplicated());
  world_.ReleaseApplier(kN2);
  world_.Pass(1s);
  for (const NodeId node : world_.nodes()) EXPECT_EQ(KeptAt(node), 0U);
}

TEST_F(ReplicatedSnapshotTest, NeitherAReplayNorACatchUpKeepsStatesThatNobodyAsksFor) {
  ReleaseReplicated(TakeReplicated());
  world_.Pass(1s);
  world_.Kill(kN1);
  ReleaseReplicated(TakeReplicated());
  world_.Restart(kN1);
  world_.Pass(2s);
  WriteBoth("new");
  world_.Pass(1s);
  ASSERT_EQ(world_.DigestOf(kN1, of_ra_), world_.DigestOf(kN2, of_ra_));
  EXPECT_EQ(KeptAt(kN1), 0U);
}

TEST_F(ReplicatedSnapshotTest, RenewalsKeepItAtEveryReplicaAndAnIdleMinuteEndsIt) {
  const std::string token = TakeReplicated();
  for (int i = 0; i < 3; ++i) {
    world_.Pass(50s);
    EXPECT_EQ(Renew(token), "ranges");
  }
  for (const NodeId node : world_.nodes()) EXPECT_EQ(KeptAt(node), 1U);
  world_.Pass(61s);
  for (const NodeId node : world_.nodes()) EXPECT_EQ(KeptAt(node), 0U);
  EXPECT_THAT(ValuesIn(token), StartsWith("NOT_FOUND"));
}

TEST_F(ReplicatedSnapshotTest, OnFullDisksItCanBeTakenAndEndsAfterAMinute) {
  for (const NodeId node : world_.nodes()) world_.SetDiskFull(node, true);
  world_.Pass(2s);
  const std::string token = TakeReplicated();
  world_.Pass(50s);
  ExpectAtAllNodes(token, " old old");
  world_.Pass(11s);
  EXPECT_THAT(ValuesIn(token), StartsWith("NOT_FOUND"));
}

TEST_F(ReplicatedSnapshotTest, BackupsPartsAndCountsOfAPartitionOutliveItsOwner) {
  const std::string token = TakeReplicated();
  const ScanRequest backup{
      .prefix = "r/a", .partition = of_ra_, .backup = BackupQuery{}, .cut = token};
  const Index index = std::get<ScanPage>(ScanNow(backup, kN1)).index;
  WriteBoth("new");
  PutNow(ra_ + "x");
  world_.Kill(kN1);
  const auto page = std::get<ScanPage>(ScanNow(backup));
  EXPECT_EQ(page.index, index);
  EXPECT_EQ(page.entries.at(0).value, "old");
  const CallId parts = world_.Call(kN2, std::get<Scan>(MakePartsScan({.key = ra_, .cut = token})));
  (void)world_.Await(parts);
  EXPECT_EQ(std::get<ScanPage>(world_.ResultOf(parts)).entries.at(0).value, "old");
  const Result count = ScanNow(
      {.prefix = "r/a", .want = ScanWant::kCount, .partition = of_ra_, .snapshot_token = token});
  EXPECT_EQ(std::get<ScanPage>(count).count, 1U);
}

TEST_F(ReplicatedSnapshotTest, ItDisplacesNoCutAndChangesNoStamp) {
  world_.Pass(1s);
  const CutTokens first = TakeCut();
  for (int i = 0; i < 5; ++i) (void)TakeReplicated();
  world_.Pass(5s);
  EXPECT_NE(first.states.at(of_ra_.value).stamp, 0U);
  EXPECT_EQ(TakeCut().states.at(of_ra_.value).stamp, first.states.at(of_ra_.value).stamp);
  PutNow(ra_, "new");
  EXPECT_EQ(ValuesOf({.prefix = "r/a",
                      .partition = of_ra_,
                      .backup = BackupQuery{},
                      .cut = first.tokens.at(of_ra_.value)}),
            " old");
}

TEST_F(ReplicatedSnapshotTest, ItWaitsForThePauseOfACutAndDoesNotBreakIt) {
  Delay<Resume>(kN3, kN1);
  const CallId cut = world_.Call(kN3, Cut{});
  const CallId snapshot = AskForReplicated();
  EXPECT_EQ(world_.AnswerTo(snapshot), nullptr);
  SendDelayed(kN3, kN1);
  EXPECT_EQ(world_.OutcomeOf(cut), "cut");
  ExpectAtAllNodes(TokenOf(snapshot), " old old");
}

TEST_F(ReplicatedSnapshotTest, ATokenWithTheMarksOfOtherPartitionsOrEntriesReadsNothing) {
  SnapshotToken token = DecodeSnapshotToken(TakeReplicated()).value();
  token.marks.at(of_ra_.value) += 1;
  EXPECT_THAT(ValuesIn(EncodeSnapshotToken(token)), StartsWith("NOT_FOUND"));
  token.marks.pop_back();
  EXPECT_THAT(ValuesIn(EncodeSnapshotToken(token)), StartsWith("BAD_REQUEST"));
}

// No node has a replica of every partition.
class ReplicatedOnFiveNodesTest : public ReplicatedSnapshotTest {
 protected:
  ReplicatedOnFiveNodesTest() : ReplicatedSnapshotTest({.nodes = 5}) {}
};

TEST_F(ReplicatedOnFiveNodesTest, EveryNodeFindsTheStatesWhileAnyOneIsDownOrHasRestarted) {
  for (const NodeId victim : {kN1, kN2}) {
    WriteBoth("old");
    const std::string token = TakeReplicated();
    WriteBoth("new");
    world_.Flush(victim);
    world_.Kill(victim);
    ExpectAtAllNodes(token, " old old");
    world_.Restart(victim);
    world_.Pass(20s);
    ExpectAtAllNodes(token, " old old");
    ReleaseReplicated(token);
    EXPECT_THAT(ValuesIn(token), StartsWith("NOT_FOUND"));
  }
}

class ReplicatedDuringUpgradeTest : public ReplicatedSnapshotTest {
 protected:
  ReplicatedDuringUpgradeTest() : ReplicatedSnapshotTest({.old_nodes = 1}) {}
};

TEST_F(ReplicatedDuringUpgradeTest, BelowTheFeatureLevelOnlyTheOwnersKeepItAndNothingIsLogged) {
  world_.Pass(12s);
  const uint64_t batches = world_.BatchesOf(kN1);
  const std::string token = TakeReplicated();
  EXPECT_TRUE(DecodeSnapshotToken(token).value().marks.empty());
  EXPECT_EQ(world_.BatchesOf(kN1), batches);
  ExpectAtAllNodes(token, " old old");
}

}  // namespace
}  // namespace kvd::node
