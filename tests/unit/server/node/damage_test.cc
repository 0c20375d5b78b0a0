// Three nodes, of which some find a damaged value in their store. n1 owns the key.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "server/partition/edit.h"
#include "server/partition/parts/part_table.h"
#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::StartsWith;

class DamageTest : public ::testing::Test {
 protected:
  DamageTest() : version_(world_.VersionOf(world_.Put(kN1, key_, "v"))) { world_.Pass(1s); }

  void DamageAt(NodeId node) { world_.store(node).DamageValue(partition_, 1, key_); }

  // As a merge of its files does.
  void FindDamageAt(NodeId node) {
    world_.at(node).OnDamage(MakeStatus(StatusCode::kDataLoss, "a bad block"), world_.now());
  }

  DamageReport ReportOfN1() {
    return world_.at(kN2).ViewCluster(world_.now()).nodes.front().load->damage;
  }

  // The states of n1, n2 and n3.
  std::vector<Verification::State> Verify() {
    Verification last;
    while (!last.is_done) {
      const CallId call = world_.Call(kN2, Administer{VerifyPartition{partition_}});
      (void)world_.Await(call);
      last = std::get<Verification>(world_.ResultOf(call));
    }
    std::ranges::sort(last.replicas, {}, &Verification::Replica::node);
    return {last.replicas.at(0).state, last.replicas.at(1).state, last.replicas.at(2).state};
  }

  // Writes another key of the partition until the logs of `nodes` have dropped their first entries.
  void TruncateLogsOf(const std::vector<NodeId>& nodes) {
    const auto replica = [&] { return world_.at(nodes.front()).replicas()->Find(partition_); };
    const Index last = replica()->last();
    for (int i = 0; i < 20 && replica()->first() <= last + 1; ++i) {
      (void)world_.Await(world_.Put(nodes.front(), world_.KeyIn(partition_, 5), "filler"));
      world_.Pass(1s);
      for (const NodeId node : nodes) world_.Flush(node);
    }
    ASSERT_GT(replica()->first(), last + 1);
  }

  World world_{3};
  const std::string key_ = world_.KeyOf(kN1);
  const PartitionId partition_ = world_.PartitionOfKey(key_);
  const Version version_;
};

TEST_F(DamageTest, TheOwnerGivesUpEverythingAndAGoodReplicaAnswers) {
  world_.at(kN1).SetRestartObstacle("it has no room");
  DamageAt(kN1);
  const CallId get = world_.Get(kN2, key_);
  EXPECT_LE(world_.Await(get), Duration(1s));
  EXPECT_EQ(world_.OutcomeOf(get), FoundAt("v", version_));
  world_.Pass(30s);
  EXPECT_EQ(world_.CountServedBy(kN1), 0U);
  EXPECT_THAT(world_.WhyNotReady(kN1), StartsWith("data: damaged"));
  EXPECT_TRUE(world_.at(kN3).ViewCluster(world_.now()).nodes.front().load->damaged);
}

TEST_F(DamageTest, AStaleReadGoesToTheOwner) {
  DamageAt(kN2);
  EXPECT_EQ(world_.InTime(world_.Call(kN2, Get{.key = key_, .stale = true})),
            FoundAt("v", version_));
}

TEST_F(DamageTest, WithoutAGoodReplicaItIsAnErrorAndNobodyGivesUpItsData) {
  for (const NodeId node : world_.nodes()) DamageAt(node);
  EXPECT_THAT(world_.InTime(world_.Get(kN1, key_)), StartsWith("DATA_DAMAGED"));
  world_.Pass(10s);
  for (const NodeId node : world_.nodes()) EXPECT_FALSE(world_.WantsRenewal(node));
}

TEST_F(DamageTest, ANodeIsRenewedOnlyWhenTheOthersCanDoWithoutIt) {
  world_.Kill(kN3);
  FindDamageAt(kN1);
  world_.Pass(10s);
  EXPECT_FALSE(world_.WantsRenewal(kN1));
  EXPECT_THAT(world_.TakeLogOf(kN1),
              ::testing::Contains(::testing::Field(
                  &LogLine::message, ::testing::HasSubstr("not copied anew yet: n3 is not up"))));
  world_.Restart(kN3);
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1); });
}

TEST_F(DamageTest, OfTwoDamagedNodesOneGoesFirst) {
  FindDamageAt(kN2);
  FindDamageAt(kN3);
  world_.Pass(10s);
  EXPECT_NE(world_.WantsRenewal(kN2), world_.WantsRenewal(kN3));
}

TEST_F(DamageTest, TheLastSoundReplicaIsKeptThoughNobodyKnewThatItIsTheLast) {
  DamageAt(kN2);
  DamageAt(kN3);
  FindDamageAt(kN1);
  world_.Pass(30s);
  EXPECT_FALSE(world_.WantsRenewal(kN1));
  EXPECT_TRUE(world_.WantsRenewal(kN2) || world_.WantsRenewal(kN3));
  EXPECT_EQ(world_.InTime(world_.Get(kN2, key_)), FoundAt("v", version_));
}

TEST_F(DamageTest, ASoundReplicaThatLacksWritesIsNoReasonToGiveUpTheData) {
  world_.at(kN3).SetRestartObstacle("it has no room");
  bool is_behind = true;
  world_.SetFilter([&](World::Sent& sent) {
    std::erase_if(sent.frame.raft, [&](const auto& one) {
      return is_behind && sent.to == kN2 && one.group == GroupOf(partition_) &&
             std::holds_alternative<raft::AppendRequest>(one.message.body);
    });
    return true;
  });
  ASSERT_THAT(world_.InTime(world_.Put(kN1, key_, "late")), StartsWith("written"));
  world_.Pass(1s);
  DamageAt(kN3);
  FindDamageAt(kN1);
  (void)world_.PassUntil([this] { return world_.at(kN1).topology()->AwaitsRenewalOf(kN1); });
  world_.Pass(5s);
  EXPECT_FALSE(world_.WantsRenewal(kN1));
  is_behind = false;
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1); }, 1min);
  EXPECT_EQ(world_.ServerOf(partition_), kN2);
}

TEST_F(DamageTest, ANodeThatCouldNotStartAgainKeepsItsDataAndSaysWhy) {
  world_.at(kN1).SetRestartObstacle("its file is bad");
  FindDamageAt(kN1);
  world_.Pass(10s);
  EXPECT_FALSE(world_.WantsRenewal(kN1));
  EXPECT_EQ(ReportOfN1().renewal_obstacle, "its file is bad");
}

TEST_F(DamageTest, DamageOutlastsARestartUntilTheFilesAreVerified) {
  world_.RestartDamaged(kN1);
  world_.Pass(30s);
  EXPECT_THAT(world_.WhyNotReady(kN1), StartsWith("data: damaged"));
  EXPECT_THAT(ReportOfN1().renewal_obstacle, ::testing::HasSubstr("verifying its files"));
  EXPECT_FALSE(world_.WantsRenewal(kN1));
  world_.at(kN1).ForgetEarlierDamage();
  (void)world_.PassUntil([this] { return world_.ServerOf(partition_) == kN1; });
  EXPECT_EQ(world_.WhyNotReady(kN1), "");
}

TEST_F(DamageTest, DamageThatIsFoundAgainAfterARestartIsRepaired) {
  world_.RestartDamaged(kN1);
  FindDamageAt(kN1);
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1); });
}

TEST_F(DamageTest, TheTurnOfANodeThatStaysAwayEnds) {
  FindDamageAt(kN1);
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1); });
  ASSERT_TRUE(world_.at(kN2).topology()->AwaitsRenewalOf(kN1));
  world_.Kill(kN1);
  (void)world_.PassUntil([this] { return !world_.at(kN2).topology()->AwaitsRenewalOf(kN1); }, 1min);
}

TEST_F(DamageTest, AReplicaThatCannotApplyHaltsAndGoesOnVoting) {
  world_.Kill(kN3);
  DamageAt(kN1);
  EXPECT_THAT(world_.InTime(world_.Delete(kN2, key_)), StartsWith("written"));
  EXPECT_THAT(ReportOfN1().replicas, ElementsAre(std::pair(partition_, Soundness::kHalted)));
  EXPECT_THAT(world_.InTime(world_.Put(kN1, key_, "w")), StartsWith("written"));
  EXPECT_THAT(world_.InTime(world_.Call(kN1, Get{.key = key_, .stale = true})),
              StartsWith("found \"w\""));
}

TEST_F(DamageTest, AReplicaThatHaltsWhileItCatchesUpGoesOnVoting) {
  world_.Isolate(kN3);
  DamageAt(kN3);
  ASSERT_THAT(world_.InTime(world_.Delete(kN1, key_)), StartsWith("written"));
  const std::string third_of_window(world_.OptionsOf(kN1).replicas.max_inflight_bytes / 3, 'v');
  for (int i = 0; i < 4; ++i) (void)world_.InTime(world_.Put(kN1, key_, third_of_window));
  world_.HoldApplier(kN3);
  world_.Heal();
  world_.Pass(500ms);
  world_.ReleaseApplier(kN3);
  world_.Pass(1s);
  ASSERT_TRUE(world_.at(kN3).replicas()->Get(partition_)->is_halted());
  world_.Kill(kN2);
  EXPECT_THAT(world_.InTime(world_.Put(kN1, key_, "w")), StartsWith("written"));
}

TEST_F(DamageTest, AReplicaWithoutItsRecordVotesAndNeverServes) {
  world_.Flush(kN1);
  world_.Kill(kN3);
  world_.store(kN1).DamageRecord(partition_);
  world_.Restart(kN1);
  world_.Pass(20s);
  EXPECT_EQ(world_.ServerOf(partition_), kN2);
  EXPECT_THAT(world_.InTime(world_.Put(kN1, key_, "w")), StartsWith("written"));
}

TEST_F(DamageTest, NodesThatHaveLostRecordsDoNotWaitForEachOtherForEver) {
  for (const NodeId node : {kN1, kN2}) {
    world_.Flush(node);
    world_.store(node).DamageRecord(world_.PartitionOfKey(world_.KeyOf(node)));
    world_.Restart(node);
  }
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1) || world_.WantsRenewal(kN2); });
}

TEST_F(DamageTest, TwoReplicasWithoutRecordsPassTheirLogToAThirdThatIsBehind) {
  TruncateLogsOf({kN1, kN2, kN3});
  world_.Kill(kN3);
  const Version late = world_.VersionOf(world_.Put(kN1, key_, "late"));
  for (const NodeId node : {kN1, kN2}) {
    world_.Kill(node);
    world_.store(node).DamageRecord(partition_);
  }
  for (const NodeId node : world_.nodes()) world_.Restart(node);
  (void)world_.PassUntil([this] { return world_.ServerOf(partition_) == kN3; });
  EXPECT_EQ(world_.InTime(world_.Get(kN1, key_)), FoundAt("late", late));
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1) || world_.WantsRenewal(kN2); });
}

TEST_F(DamageTest, VerifyTellsEqualDamagedAndUnreachableReplicas) {
  using enum Verification::State;
  EXPECT_THAT(Verify(), ElementsAre(kEqual, kEqual, kEqual));
  DamageAt(kN2);
  world_.Kill(kN3);
  EXPECT_THAT(Verify(), ElementsAre(kEqual, kDamaged, kUnreachable));
}

TEST_F(DamageTest, VerifyRepeatsALostVerdictUntilTheMarkIsStored) {
  const NodeId wrong = world_.ServerOf(topology::kSystemPartition) == kN3 ? kN1 : kN3;
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::Put{partition_, 1, key_, {version_, "x"}});
  ASSERT_TRUE(world_.store(wrong).Write(batch).ok());
  int verdicts = 0;
  world_.SetFilter([&](World::Sent& sent) {
    std::erase_if(sent.frame.membership.check_orders, [&](const CheckOrder& order) {
      return order.kind == CheckOrder::Kind::kOutvoted && ++verdicts <= 3;
    });
    if (verdicts == 3) world_.HoldLog(wrong);
    return true;
  });
  while (verdicts < 6) {
    const CallId call = world_.Call(kN2, Administer{VerifyPartition{partition_}});
    (void)world_.Await(call);
    ASSERT_FALSE(std::get<Verification>(world_.ResultOf(call)).is_done);
  }
  world_.ReleaseLog(wrong);
  const Instant released = world_.now();
  (void)Verify();
  EXPECT_LT(world_.now() - released, Duration(1s));
  world_.Restart(wrong);
  EXPECT_FALSE(world_.at(wrong).replicas()->Get(partition_)->MayServe());
}

// A frequent backup had read the wrong replica, and went on skipping the partition as unchanged.
TEST_F(DamageTest, ACheckAndItsVerdictEachChangeTheStampOfThePartition) {
  const auto take_stamp = [this] {
    const CallId cut = world_.Call(kN2, Cut{});
    EXPECT_EQ(world_.InTime(cut), "cut");
    return std::get<CutTokens>(world_.ResultOf(cut)).states.at(partition_.value).stamp;
  };
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::Put{partition_, 1, key_, {version_, "x"}});
  const NodeId wrong = world_.ServerOf(topology::kSystemPartition) == kN3 ? kN2 : kN3;
  ASSERT_TRUE(world_.store(wrong).Write(batch).ok());
  const uint64_t unchecked = take_stamp();
  world_.Pass(5s);
  bool loses_verdicts = true;
  world_.SetFilter([&](World::Sent& sent) {
    std::erase_if(sent.frame.membership.check_orders, [&](const CheckOrder& order) {
      return loses_verdicts && order.kind == CheckOrder::Kind::kOutvoted;
    });
    return true;
  });
  (void)world_.Await(world_.Call(kN2, Administer{VerifyPartition{partition_}}));
  const uint64_t checked = take_stamp();
  EXPECT_NE(checked, unchecked);
  loses_verdicts = false;
  (void)world_.Await(world_.Call(kN2, Administer{VerifyPartition{partition_}}));
  world_.Pass(5s);
  EXPECT_THAT(take_stamp(), ::testing::Not(::testing::AnyOf(0U, unchecked, checked)));
}

// The store of n1 has a wrong value with a valid checksum, and a verification has found that.
class OutvotedTest : public DamageTest {
 protected:
  using enum Verification::State;

  OutvotedTest() {
    SetValueAtN1("x");
    EXPECT_THAT(Verify(), ElementsAre(kDifferent, kEqual, kEqual));
  }

  void SetValueAtN1(const std::string& value) {
    storage::StoreBatch batch;
    batch.Add(storage::StoreBatch::Put{partition_, 1, key_, {version_, value}});
    ASSERT_TRUE(world_.store(kN1).Write(batch).ok());
    world_.Flush(kN1);
  }

  void ExpectRightValue() {
    for (const bool stale : {false, true}) {
      EXPECT_EQ(world_.InTime(world_.Call(kN1, Get{.key = key_, .stale = stale})),
                FoundAt("v", version_));
    }
  }
};

TEST_F(OutvotedTest, ItServesNothingAndWaitsForAPersonAlsoAfterARestart) {
  ExpectRightValue();
  world_.Pass(10s);
  world_.Restart(kN1);
  world_.Pass(30s);
  ExpectRightValue();
  EXPECT_THAT(ReportOfN1().replicas, ElementsAre(std::pair(partition_, Soundness::kHalted)));
  EXPECT_FALSE(world_.WantsRenewal(kN1));
}

TEST_F(OutvotedTest, ABackupReadsItsCutFromAnotherReplicaAlsoAfterTheMarkHasEnded) {
  world_.Pass(1s);
  const CallId cut = world_.Call(kN1, Cut{});
  ASSERT_EQ(world_.InTime(cut), "cut");
  world_.Pass(1s);
  const ScanRequest request{
      .partition = partition_,
      .backup = BackupQuery{},
      .cut = std::get<CutTokens>(world_.ResultOf(cut)).tokens.at(partition_.value)};
  const auto expect_right_page = [&] {
    const CallId page = world_.Call(kN1, std::get<Scan>(MakeScan(request)));
    ASSERT_EQ(world_.InTime(page), "page " + key_);
    EXPECT_EQ(std::get<ScanPage>(world_.ResultOf(page)).entries.at(0).value, "v");
  };
  expect_right_page();
  world_.Isolate(kN1);
  world_.Pass(3s);
  TruncateLogsOf({kN2, kN3});
  world_.Heal();
  (void)world_.PassUntil([this] { return ReportOfN1().replicas.empty(); });
  expect_right_page();
}

TEST_F(OutvotedTest, ItSendsNoSnapshotThoughNoOtherReplicaCan) {
  world_.Kill(kN3);
  world_.Pass(3s);
  TruncateLogsOf({kN1, kN2});
  world_.Kill(kN2);
  world_.Restart(kN3);
  world_.Pass(5s);
  ASSERT_EQ(world_.at(kN1).replicas()->Find(partition_)->role(), raft::Role::kLeader);
  EXPECT_THAT(world_.InTime(world_.Get(kN3, key_)), ::testing::Not(StartsWith("found")));
  world_.Restart(kN2);
  world_.Pass(5s);
  EXPECT_THAT(Verify(), ElementsAre(kDifferent, kEqual, kEqual));
}

TEST_F(OutvotedTest, ItMatchesNoOtherReplicaUntilItIsReplaced) {
  SetValueAtN1("v");
  EXPECT_THAT(Verify(), ElementsAre(kDifferent, kEqual, kEqual));
  for (const NodeId node : {kN2, kN3}) DamageAt(node);
  EXPECT_THAT(Verify(), ElementsAre(kDifferent, kDamaged, kDamaged));
}

TEST_F(OutvotedTest, AnInstalledSnapshotEndsTheMark) {
  world_.Kill(kN1);
  world_.Pass(3s);
  TruncateLogsOf({kN2, kN3});
  for (int start = 0; start < 2; ++start) {
    world_.Restart(kN1);
    world_.Pass(3s);
    EXPECT_THAT(ReportOfN1().replicas, ::testing::IsEmpty());
    ExpectRightValue();
  }
  world_.store(kN1).DamageRecord(partition_);
  world_.Restart(kN1);
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN1); });
}

TEST(DamageOfOneTest, RemovingAnUnreadablePartIsRefusedAndItsPartitionGoesOn) {
  using enum partition::PartChange::Kind;
  World world(1);
  const PartitionId partition = world.PartitionOfKey("list");
  KeyWrite write{.key = "list",
                 .action = KeyWrite::Action::kEdit,
                 .value = partition::EncodeEdit({.parts = {{1, kPut, "x"}, {2, kPut, "y"}}})};
  write.if_version = world.VersionOf(world.Call(kN1, Command{.mutation = write}));
  const auto remove = [&](PartNumber number) {
    write.value =
        partition::EncodeEdit({.base = partition::Edit::Base::kKey, .parts = {{number, kRemove}}});
    return world.InTime(world.Call(kN1, Command{.mutation = write}));
  };
  world.store(kN1).DamageValue(partition, storage::PartTableOf(1),
                               partition::PartAddress{1, 1}.Key());
  EXPECT_THAT(remove(1), StartsWith("DATA_DAMAGED")) << "before the damage is known";
  EXPECT_THAT(remove(1), StartsWith("DATA_DAMAGED"));
  EXPECT_THAT(remove(2), StartsWith("written"));
  EXPECT_THAT(world.InTime(world.Delete(kN1, "list")), StartsWith("written"));
}

TEST(DamageOfOneTest, AWriteOfAnUnreadableKeyIsRefusedAndItsPartitionGoesOn) {
  World world(1);
  const PartitionId partition = world.PartitionOfKey("k");
  (void)world.Put(kN1, "k", "v");
  world.store(kN1).DamageValue(partition, 1, "k");
  EXPECT_THAT(world.InTime(world.Get(kN1, "k")), StartsWith("DATA_DAMAGED"));
  EXPECT_THAT(world.InTime(world.Delete(kN1, "k")), StartsWith("DATA_DAMAGED"));
  EXPECT_THAT(world.InTime(world.Put(kN1, world.KeyIn(partition), "v")), StartsWith("written"));
}

TEST(DamageOfTwoTest, ANodeThatTheMajorityNeedsKeepsItsData) {
  World world(2);
  world.at(kN1).OnDamage(MakeStatus(StatusCode::kDataLoss, "a bad block"), world.now());
  world.Pass(10s);
  EXPECT_FALSE(world.WantsRenewal(kN1));
}

}  // namespace
}  // namespace kvd::node
