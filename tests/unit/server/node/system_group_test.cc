#include "server/node/cluster/system_group.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "tests/unit/server/node/names.h"
#include "tests/unit/server/node/system_group_world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using topology::Topology;

TEST_F(SystemGroupTest, ANewLeaderReadsBeforeItDecides) {
  group_.OnLeading(6);
  EXPECT_EQ(group_.NextWakeAt(), Instant::max());
  group_.OnAnnounced(topology::CardOf(4), now_);
  const Refusal refusal{.reason = Reason::kNoMajority, .message = ""};
  group_.OnRead(After(10s).read.value(), refusal, founded_, now_);
  group_.OnRead(After(0s).read.value(), Absent{}, founded_, now_);
  EXPECT_EQ(After(0s).poll, 6U);
}

TEST_F(SystemGroupTest, WhatTheGroupHoldsIsInForceForItsLeader) {
  topology::Decided decided(founded_);
  topology::NodeCard moved = topology::CardOf(2);
  moved.address = "10.0.0.2:7400";
  const Topology newer = decided.Accept(topology::NoteCard{kN2, moved});
  group_.OnLeading(6);
  group_.OnRead(group_.TakeEffects().read.value(),
                Found{.value = topology::EncodeTopology(newer), .version = 7}, founded_, now_);
  EXPECT_EQ(group_.TakeEffects().decided, newer);
}

TEST_F(SystemGroupTest, ALeaderAtOnceStoresTheLevelThatAColdStartHasLifted) {
  Topology old = founded_;
  old.feature_level = kLowestLevel - 1;
  const Topology lifted = topology::Lifted(old);
  group_.OnLeading(6);
  group_.OnRead(group_.TakeEffects().read.value(),
                Found{.value = topology::EncodeTopology(old), .version = version_}, lifted, now_);
  Topology next = lifted;
  ++next.epoch.value;
  EXPECT_EQ(Written(Wanted()), next) << "members fetch only a topology with a higher epoch";
}

TEST_F(SystemGroupOfAFoundingTest, NothingIsDecidedBeforeAllHoldTheFirstTopology) {
  group_.OnAnnounced(topology::CardOf(4), now_);
  ReportLiveness(kN1);
  ReportLiveness(kN2);
  for (int i = 0; i < 20; ++i) {
    const SystemGroup::Effects wanted = After(100ms);
    EXPECT_FALSE(wanted.write);
    EXPECT_EQ(wanted.poll, 5U) << "it keeps asking";
  }
  ReportLiveness(kN3);
  EXPECT_EQ(Written(After(100ms)), founded_);
  EXPECT_EQ(Written(After(0s)).epoch, Epoch{2});
}

TEST_F(SystemGroupOfAFoundingTest, ALaterLeaderNeedNotAskAgain) {
  for (const NodeId node : {kN1, kN2, kN3}) ReportLiveness(node);
  (void)Written(After(0s));
  Lead(6);
  topology::NodeCard moved = topology::CardOf(2);
  moved.peer_address = "10.0.0.2:7401";
  group_.OnAnnounced(moved, now_);
  EXPECT_EQ(Written(After(0s)).epoch, Epoch{2});
}

TEST_F(SystemGroupOfAFoundingTest, AFounderWhoseDiskWasLostIsNotWaitedFor) {
  for (const NodeId node : {kN1, kN2}) {
    ReportLiveness(node, {.asked_in = {}, .silent = {{kN3, 31s}}, .disk = {}});
  }
  EXPECT_FALSE(After(100ms).write);
  topology::NodeCard wiped = topology::CardOf(3);
  wiped.uuid = topology::UuidOf(9);
  group_.OnAnnounced(wiped, now_);
  EXPECT_EQ(Written(After(100ms)), founded_);
  EXPECT_NE(Written(After(0s)).Find(wiped.uuid), nullptr);
}

TEST_F(SystemGroupOfAFoundingTest, WhatMembersAnnounceWaitsForAllToHoldTheFirstTopology) {
  topology::NodeCard moved = topology::CardOf(2);
  moved.peer_address = "10.0.0.2:7401";
  ReportLiveness(kN1);
  ReportLiveness(kN2);
  (void)After(0s);
  for (int i = 0; i < 3; ++i) group_.OnAnnounced(moved, now_);
  EXPECT_GT(group_.NextWakeAt(), now_);
  EXPECT_FALSE(After(100ms).write);
  ReportLiveness(kN3);
  EXPECT_EQ(Written(After(100ms)), founded_);
  EXPECT_EQ(Written(After(0s)).FindName("n2")->card, moved);
}

TEST_F(SystemGroupOfAFoundingTest, ASilentFounderThatMayNotHoldTheFirstTopologyIsNamedOnce) {
  EXPECT_THAT(After(100ms).log, IsEmpty()) << "liveness reports are on their way";
  ReportLiveness(kN1);
  silent_ = {kN2, kN3};
  ReportLiveness(kN2);
  const std::vector<LogLine> log = After(100ms).log;
  ASSERT_THAT(log, SizeIs(1));
  EXPECT_EQ(log[0].level, LogLevel::kWarn);
  EXPECT_EQ(log[0].message,
            "nobody joins, moves or is replaced yet: n3 may not have stored the cluster's first "
            "topology; start it, or wait until it has been silent for 300 s");
  EXPECT_THAT(After(100ms).log, IsEmpty());
}

TEST_F(SystemGroupOfAFoundingTest, WhoJoinsIsToldWhomItsClusterWaitsForAndIsTakenInThen) {
  ReportLiveness(kN1);
  ReportLiveness(kN2);
  silent_ = {kN3};
  (void)After(100ms);
  group_.OnAnnounced(topology::CardOf(4), now_);
  const auto join_answers = After(0s).join_answers;
  ASSERT_THAT(join_answers, SizeIs(1));
  ASSERT_TRUE(join_answers[0].second);
  EXPECT_THAT(join_answers[0].second->message, HasSubstr("n3 may not have stored"));
  ReportLiveness(kN3);
  EXPECT_EQ(Written(After(100ms)), founded_);
  EXPECT_NE(Written(After(500ms)).FindName("n4"), nullptr);
}

TEST_F(SystemGroupOfAFoundingTest, AFounderLostForSoLongAsToBeRemovedIsNotWaitedFor) {
  const auto report_liveness = [&](Duration silence) {
    for (const NodeId node : {kN1, kN2}) {
      ReportLiveness(node, {.asked_in = {}, .silent = {{kN3, silence}}, .disk = {}});
    }
  };
  report_liveness(4min);
  EXPECT_FALSE(After(100ms).write);
  report_liveness(5min);
  EXPECT_TRUE(After(100ms).write);
}

TEST_F(SystemGroupTest, JoinersOfOneMomentJoinTogether) {
  Report(founded_);
  (void)After(0s);
  group_.OnAnnounced(topology::CardOf(4), now_);
  (void)After(200ms);
  group_.OnAnnounced(topology::CardOf(5), now_);
  group_.OnAnnounced(topology::CardOf(4), now_);
  const Topology joined = Written(After(300ms));
  EXPECT_EQ(joined.epoch, Epoch{2});
  EXPECT_THAT(joined.members, SizeIs(5));
  ASSERT_THAT(joined.jobs, SizeIs(1));
  EXPECT_THAT(joined.jobs[0].nodes, ElementsAre(NodeId{4}, NodeId{5}));
}

TEST_F(SystemGroupTest, OfTwoOfOneNameTheFirstJoins) {
  Report(founded_);
  (void)After(0s);
  topology::NodeCard namesake = topology::CardOf(4);
  namesake.uuid = topology::UuidOf(9);
  group_.OnAnnounced(topology::CardOf(4), now_);
  group_.OnAnnounced(namesake, now_);
  (void)group_.TakeEffects();
  const Topology joined = Written(After(500ms));
  EXPECT_EQ(joined.FindName("n4")->card.uuid, topology::UuidOf(4));
  Report(joined);
  const auto join_answers = After(500ms).join_answers;
  ASSERT_THAT(join_answers, SizeIs(1));
  EXPECT_EQ(join_answers[0].first, namesake.uuid);
  ASSERT_TRUE(join_answers[0].second);
  EXPECT_EQ(join_answers[0].second->reason, Reason::kNameInUse);
}

TEST_F(SystemGroupTest, ANameInUseIsRefusedToWhoeverAsks) {
  topology::NodeCard namesake = topology::CardOf(2);
  namesake.uuid = topology::UuidOf(9);
  group_.OnAnnounced(namesake, now_);
  const auto join_answers = group_.TakeEffects().join_answers;
  ASSERT_THAT(join_answers, SizeIs(1));
  ASSERT_TRUE(join_answers[0].second);
  EXPECT_EQ(join_answers[0].second->reason, Reason::kNameInUse);
}

TEST_F(SystemGroupTest, AMemberAtAnotherAddressIsNoted) {
  Report(founded_);
  (void)After(0s);
  topology::NodeCard moved = topology::CardOf(2);
  moved.peer_address = "10.0.0.2:7401";
  group_.OnAnnounced(moved, now_);
  const Topology noted = Written(After(0s));
  EXPECT_EQ(noted.FindName("n2")->card, moved);
  EXPECT_THAT(noted.jobs, IsEmpty());
}

TEST_F(SystemGroupTest, AWriteThatCameToNothingIsFollowedByARead) {
  Report(founded_);
  (void)After(0s);
  group_.OnAnnounced(topology::CardOf(4), now_);
  const uint64_t number = After(500ms).write.value().number;
  EXPECT_EQ(group_.NextWakeAt(), Instant::max()) << "one at a time";
  group_.OnWritten(number, Mismatch{.key = "topology", .actual = 9}, now_);
  const SystemGroup::Effects wanted = After(0s);
  EXPECT_TRUE(wanted.read);
  EXPECT_FALSE(wanted.decided);
}

// Found by `kvsim --nemesis members --seed 1529`: a node that lost the lead and won it again took
// the success of its earlier write for that of the later one, and held an epoch nobody had decided.
TEST_F(SystemGroupTest, WhatWasAskedForBeforeTheLeadWasLostDoesNotCount) {
  Report(founded_);
  (void)After(0s);
  group_.OnAnnounced(topology::CardOf(4), now_);
  const uint64_t earlier = After(500ms).write.value().number;
  group_.OnLeading(5);
  const uint64_t read = After(0s).read.value();
  group_.OnRead(earlier, Absent{}, founded_, now_);
  EXPECT_EQ(group_.NextWakeAt(), Instant::max()) << "it has yet to read";
  group_.OnRead(read, Found{.value = topology::EncodeTopology(founded_), .version = 1}, founded_,
                now_);
  topology::NodeCard moved = topology::CardOf(2);
  moved.address = "10.0.0.2:7400";
  group_.OnAnnounced(moved, now_);
  const auto write = After(0s).write.value();
  group_.OnWritten(earlier, node::Written{4}, now_);
  EXPECT_FALSE(After(0s).decided);
  group_.OnWritten(write.number, node::Written{5}, now_);
  EXPECT_EQ(topology::EncodeTopology(After(0s).decided.value()), write.record);
}

TEST_F(SystemGroupTest, ALeaderIsAskedForEveryStepOnceUnlessNothingComesOfIt) {
  Report(founded_);
  (void)After(0s);
  group_.OnAnnounced(topology::CardOf(4), now_);
  (void)Written(After(500ms));
  Report(founded_);
  const SystemGroup::Effects wanted = After(0s);
  ASSERT_FALSE(wanted.steps.empty());
  const auto& [leader, step] = wanted.steps.front();
  EXPECT_EQ(leader, founded_.ring[step.partition.value].front().node);
  EXPECT_EQ(step.if_index, 10U);
  EXPECT_THAT(step.learners, SizeIs(1));
  EXPECT_THAT(After(100ms).steps, IsEmpty());
  EXPECT_THAT(After(500ms).steps, SizeIs(wanted.steps.size()));
}

TEST_F(SystemGroupTest, WhoHasArrivedIsActiveAndItsJobIsDone) {
  Report(founded_);
  (void)After(0s);
  group_.OnAnnounced(topology::CardOf(4), now_);
  const Topology joined = Written(After(500ms));
  Report(joined);
  const Topology arrived = Written(After(0s));
  EXPECT_EQ(arrived.FindName("n4")->state, topology::MemberState::kActive);
  const Topology done = Written(After(0s));
  EXPECT_EQ(done.jobs[0].state, topology::JobState::kDone);
}

TEST_F(SystemGroupTest, ReportsOfAnotherTermCountForNothing) {
  Report(founded_);
  (void)After(0s);
  group_.OnAnnounced(topology::CardOf(4), now_);
  (void)Written(After(500ms));
  group_.OnDeposed();
  Lead(6);
  Report(founded_);  // For the leader of term 5.
  EXPECT_THAT(After(0s).steps, IsEmpty());
}

TEST_F(SystemGroupTest, AQuietClusterIsLookedAtRarely) {
  Report(founded_);
  EXPECT_TRUE(After(0s).poll);
  EXPECT_EQ(group_.NextWakeAt(), now_ + SystemGroup::Options().idle_every);
}

TEST_F(SystemGroupTest, WhoIsSilentForLongIsReplacedAmongTheVoters) {
  topology::Decided decided(topology::FoundedBy(4));
  group_.OnLeading(5);
  group_.OnRead(group_.TakeEffects().read.value(),
                Found{.value = topology::EncodeTopology(decided.now()), .version = 3},
                decided.now(), now_);
  version_ = 3;
  (void)group_.TakeEffects();
  Report(decided.now());
  for (const NodeId voter : {kN1, kN2}) {
    group_.OnLivenessReport(voter, {.asked_in = 5, .silent = {{kN3, 6min}}, .disk = {0, 1000000}},
                            {}, now_);
  }
  group_.OnLivenessReport(NodeId{4}, {.asked_in = 5, .silent = {}, .disk = {0, 1000000}}, {}, now_);
  const Topology revoted = Written(After(0s));
  EXPECT_THAT(revoted.system_voters, SizeIs(3));
  EXPECT_EQ(revoted.system_voters[2].node, NodeId{4});
  const SystemGroup::Effects wanted = After(0s);
  ASSERT_THAT(wanted.log, SizeIs(1));
  EXPECT_THAT(wanted.log[0].message, ::testing::HasSubstr("n3"));
  EXPECT_THAT(wanted.log[0].message, ::testing::HasSubstr("zone")) << "it is alone in its own";
  EXPECT_FALSE(wanted.write);
}

}  // namespace
}  // namespace kvd::node
