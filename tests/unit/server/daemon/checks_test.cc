// Node n2 of a cluster of two, seen by itself, whole but for what a test says.

#include "server/daemon/observation/checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace kvd::daemon {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

Uuid UuidOf(uint8_t n) {
  return Uuid::FromBytes(std::string(16, static_cast<char>(n))).value();
}

NodeFacts Whole() {
  node::ClusterView view;
  for (const uint8_t n : {uint8_t{1}, uint8_t{2}}) {
    node::NodeView each;
    each.card.uuid = UuidOf(n);
    each.state = node::NodeState::kUp;
    each.load = node::Load{};
    view.nodes.push_back(each);
  }
  view.self = view.nodes[1].card;
  view.replicas = 16;
  return {.view = view};
}

// The names of the checks that fail.
std::vector<std::string> Failing(const std::vector<Check>& checks) {
  std::vector<std::string> names;
  for (const Check& check : checks) {
    if (!check.wrong.empty()) names.emplace_back(check.name);
  }
  return names;
}

std::vector<std::string> NotReady(const NodeFacts& facts) {
  return Failing(CheckReadiness(facts, 1s));
}

TEST(ChecksTest, AWholeNodeIsReady) {
  EXPECT_THAT(NotReady(Whole()), IsEmpty());
  EXPECT_THAT(Failing(CheckLife(Whole(), 1s)), IsEmpty());
}

TEST(ChecksTest, ANodeWhoseRedisPortHangsLivesButGetsNoClients) {
  NodeFacts facts = Whole();
  facts.redis_silence = 1s;
  EXPECT_THAT(NotReady(facts), IsEmpty());
  facts.redis_silence = 3s;
  EXPECT_THAT(NotReady(facts), ElementsAre("redis"));
  EXPECT_THAT(Failing(CheckService(facts, 1s)), ElementsAre("redis"));
  EXPECT_THAT(Failing(CheckLife(facts, 1s)), IsEmpty());
}

TEST(ChecksTest, OfANodeThatDoesNotAnswerNothingElseIsSaid) {
  for (const auto& checks : {CheckLife(std::nullopt, 1s), CheckReadiness(std::nullopt, 1s)}) {
    ASSERT_EQ(checks.size(), 1U);
    EXPECT_EQ(checks[0].name, "node");
    EXPECT_THAT(checks[0].wrong, HasSubstr("1000 ms"));
  }
}

TEST(ChecksTest, WhatIsNoMemberYetIsNotReadyAndLives) {
  NodeFacts facts = Whole();
  facts.view.waiting_for = "waiting for n1 to found cluster demo";
  const auto checks = CheckReadiness(facts, 1s);
  EXPECT_THAT(Failing(checks), ElementsAre("member"));
  EXPECT_EQ(checks[1].wrong, facts.view.waiting_for);
  EXPECT_THAT(Failing(CheckLife(facts, 1s)), IsEmpty());
}

TEST(ChecksTest, ANodeThatIsNotWholeServesUntilItStopsOrIsCutOff) {
  NodeFacts facts = Whole();
  facts.view.leaderless = 3;
  EXPECT_THAT(Failing(CheckService(facts, 1s)), IsEmpty());
  facts.view.nodes[1].state = node::NodeState::kDraining;
  facts.view.leaderless = facts.view.replicas;
  EXPECT_THAT(Failing(CheckService(facts, 1s)), ElementsAre("serving", "owners"));
}

TEST(ChecksTest, ANodeThatHasLeftWantsNoClients) {
  NodeFacts facts = Whole();
  facts.view.nodes.pop_back();
  facts.view.replicas = 0;
  EXPECT_THAT(Failing(CheckService(facts, 1s)), ElementsAre("member"));
}

TEST(ChecksTest, AStartWaitsForARepairOnlyIfAMajorityIsSound) {
  NodeFacts facts = Whole();
  facts.view.replication = 3;
  facts.view.nodes[1].load->damaged = true;
  EXPECT_THAT(Failing(CheckStartup(facts, 1s)), ElementsAre("data"));
  facts.view.replication = 2;
  EXPECT_THAT(Failing(CheckStartup(facts, 1s)), IsEmpty());
  facts.view.replication = 3;
  facts.view.nodes[0].load->damaged = true;
  EXPECT_THAT(Failing(CheckStartup(facts, 1s)), IsEmpty());
  EXPECT_THAT(NotReady(facts), ElementsAre("data"));
}

TEST(ChecksTest, AStartDoesNotWaitForAPartitionThatAnotherNodesDamageHasHalted) {
  NodeFacts facts = Whole();
  facts.view.replication = 2;
  facts.view.leaderless = 1;
  EXPECT_THAT(Failing(CheckStartup(facts, 1s)), ElementsAre("owners"));
  facts.view.nodes[0].load->damaged = true;
  EXPECT_THAT(Failing(CheckStartup(facts, 1s)), IsEmpty());
  EXPECT_THAT(NotReady(facts), ElementsAre("owners"));
}

TEST(ChecksTest, WhoJoinsIsNotReadyBeforeItHasArrived) {
  NodeFacts facts = Whole();
  facts.view.joining = true;
  EXPECT_THAT(NotReady(facts), ElementsAre("member"));
}

TEST(ChecksTest, OnlyTheNodesOwnDrainingCounts) {
  NodeFacts facts = Whole();
  facts.view.nodes[0].state = node::NodeState::kDraining;
  EXPECT_THAT(NotReady(facts), IsEmpty());
  facts.view.nodes[1].state = node::NodeState::kDraining;
  EXPECT_THAT(NotReady(facts), ElementsAre("serving"));
}

TEST(ChecksTest, AnotherNodesAbsenceIsItsOwn) {
  NodeFacts facts = Whole();
  facts.view.nodes[0].state = node::NodeState::kDown;
  EXPECT_THAT(NotReady(facts), IsEmpty());
}

TEST(ChecksTest, AReplicaThatIsToComeIsMissed) {
  NodeFacts facts = Whole();
  facts.view.missing = 1;
  EXPECT_THAT(NotReady(facts), ElementsAre("replicas"));
}

TEST(ChecksTest, AReplicaWithoutAnOwnerIsNotReady) {
  NodeFacts facts = Whole();
  facts.view.leaderless = 3;
  const auto checks = CheckReadiness(facts, 1s);
  EXPECT_THAT(Failing(checks), ElementsAre("owners"));
  EXPECT_THAT(checks[4].wrong, HasSubstr("3 of 16"));
}

TEST(ChecksTest, WhoseDiskIsStalledIsNotReady) {
  NodeFacts facts = Whole();
  facts.view.nodes[0].load->disk_stalled = true;
  EXPECT_THAT(NotReady(facts), IsEmpty()) << "another node's is for that one to say";
  facts.view.nodes[1].load->disk_stalled = true;
  EXPECT_THAT(NotReady(facts), ElementsAre("disk"));
}

TEST(ChecksTest, WhatIsUnderwayIsNotBehind) {
  NodeFacts facts = Whole();
  facts.view.nodes[0].load->lag.entries = node::kInFlightEntries + 1;
  facts.view.nodes[1].load->lag.entries = node::kInFlightEntries;
  EXPECT_THAT(NotReady(facts), IsEmpty());
  ++facts.view.nodes[1].load->lag.entries;
  EXPECT_THAT(NotReady(facts), ElementsAre("caught_up"));
}

TEST(ChecksTest, OneEntryThatIsNotUnderwayIsBehind) {
  NodeFacts facts = Whole();
  facts.view.nodes[1].load->lag = {.entries = 1, .probed = 1};
  EXPECT_THAT(NotReady(facts), ElementsAre("caught_up"));
}

TEST(ReportTest, OneFailureIsEnough) {
  const std::vector<Check> checks = {{"node"}, {"owners", "3 of 16"}, {"serving"}};
  const auto report = Report("ready", checks, /*verbose=*/false);
  EXPECT_EQ(report.code, 503);
  EXPECT_EQ(report.body, "owners: 3 of 16\nnot ready\n");
  EXPECT_EQ(Report("ready", checks, /*verbose=*/true).body,
            "node: ok\nowners: 3 of 16\nserving: ok\nnot ready\n");
}

TEST(ReportTest, WithoutAFailureTheWordIsEnough) {
  const auto report = Report("live", {{"node"}}, /*verbose=*/false);
  EXPECT_EQ(report.code, 200);
  EXPECT_EQ(report.body, "live\n");
  EXPECT_EQ(Report("live", {{"node"}}, /*verbose=*/true).body, "node: ok\nlive\n");
}

}  // namespace
}  // namespace kvd::daemon
