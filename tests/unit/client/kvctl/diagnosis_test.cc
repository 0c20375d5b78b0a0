// A doctor is shown three nodes of three zones, healthy but for one thing.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "client/kvctl/health/health.h"
#include "client/kvctl/status/render_status.h"

namespace kvd::kvctl {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;
using Grade = Finding::Grade;

class DiagnosisTest : public ::testing::Test {
 protected:
  DiagnosisTest() {
    found_.status.cluster = "demo";
    found_.status.partitions = 4;
    found_.status.replication = found_.status.replication_wished = 3;
    found_.ring.emplace();
    found_.ring->replication = 3;
    for (const std::string number : {"1", "2", "3"}) {
      client::NodeStatus node;
      node.name = "n" + number;
      node.address = "10.0.0." + number + ":7400";
      node.zone = "rack-" + number;
      node.state = client::NodeState::kUp;
      node.load =
          client::NodeLoad{.version = "0.1.0", .disk_free_bytes = 60, .disk_capacity_bytes = 100};
      found_.status.nodes.push_back(node);
      found_.ring->nodes.push_back({.name = node.name,
                                    .address = node.address,
                                    .zone = node.zone,
                                    .state = client::NodeState::kUp});
      found_.addresses.push_back(Answers(node.address, node.name));
    }
    found_.endpoints = found_.addresses;
    for (uint32_t p = 0; p < 4; ++p) {
      found_.ring->partitions.push_back({.replicas = {0, 1, 2}, .owner = p % 3, .base = 1});
    }
    found_.jobs.emplace();
    found_.moving.emplace();
  }

  static Probe Answers(const std::string& address, const std::string& node) {
    client::PingAnswer answer;
    answer.cluster = "demo";
    answer.node = node;
    answer.cluster_id = Uuid{};
    return {.address = address, .node = node, .answer = answer};
  }

  // The one finding on the subject.
  [[nodiscard]] Finding On(std::string_view subject) const {
    const auto findings = Diagnose(found_);
    const auto it = std::ranges::find(findings, subject, &Finding::subject);
    EXPECT_NE(it, findings.end()) << subject;
    return it == findings.end() ? Finding{} : *it;
  }

  Survey found_;
};

TEST_F(DiagnosisTest, NodesWithOtherRulesOrUsersAreNamed) {
  auto& nodes = found_.status.nodes;
  nodes[0].load->rules_variant = nodes[1].load->rules_variant = 1;
  EXPECT_EQ(On("settings").what, "2 of 3 nodes report their access rules, and all agree");
  nodes[2].load->rules_variant = 2;
  EXPECT_EQ(On("settings").grade, Grade::kWrong);
  EXPECT_EQ(On("settings").what, "n3 has other access rules than n1 and n2");
  EXPECT_THAT(On("settings").next, HasSubstr("systemctl reload"));
  EXPECT_EQ(On("nodes").grade, Grade::kFine);
  nodes[2].load->rules_variant = 1;
  nodes[0].load->users_variant = 1;
  nodes[1].load->users_variant = 2;
  EXPECT_EQ(On("settings").what, "n1 has other Redis users than n2");
}

TEST_F(DiagnosisTest, AFailedReloadIsWrongWhileTheNodeIsUp) {
  for (client::NodeStatus& node : found_.status.nodes) node.load->rules_variant = 1;
  found_.status.nodes[1].load->reload_failed = true;
  EXPECT_EQ(On("settings").what, "n2 could not reload its cluster file or certificate");
  EXPECT_THAT(On("settings").next, HasSubstr("journalctl -u kvd@n2"));
  found_.status.nodes[1].state = client::NodeState::kDown;
  EXPECT_EQ(On("settings").grade, Grade::kFine);
}

TEST_F(DiagnosisTest, AHeldUpgradeNamesItsNodesAndHowToFinishIt) {
  found_.status.nodes[0].load->held_feature_level = 11;
  found_.status.nodes[2].load->held_feature_level = 10;
  EXPECT_EQ(On("upgrade").grade, Grade::kAdvice);
  EXPECT_EQ(On("upgrade").what, "the upgrade is held at feature level 10 by n1, n3");
  EXPECT_THAT(On("upgrade").next, HasSubstr("without KVD_MAX_FEATURE_LEVEL"));
}

TEST_F(DiagnosisTest, OneReplicaOnThreeNodesIsNotMendedByAJoin) {
  found_.status.replication = found_.status.replication_wished = found_.ring->replication = 1;
  for (auto& partition : found_.ring->partitions) partition.replicas = {partition.owner};
  EXPECT_THAT(On("majority").next, ::testing::EndsWith(": kvctl replicas 3"));
  EXPECT_EQ(On("zones").next, On("majority").next);
}

TEST_F(DiagnosisTest, EachExpiringCertificateIsNamedOnceAndTheMostUrgentFirst) {
  const std::chrono::sys_seconds day = std::chrono::sys_days(std::chrono::year(2030) / 3 / 1);
  auto& n1 = found_.activity.expiring["n1"];
  auto& n2 = found_.activity.expiring["n2"];
  EXPECT_EQ(On("tls").what, "2 of 3 nodes report on certificates, and none expires soon");
  n1.clients.push_back({"a", day + std::chrono::hours(1)});
  n2.clients = n1.clients;
  n2.clients.push_back({"b", day});
  EXPECT_EQ(On("tls").grade, Grade::kAdvice);
  EXPECT_EQ(On("tls").what,
            "the certificate of b expires at 2030-03-01 00:00 UTC (seen by n2); "
            "the certificate of a expires at 2030-03-01 01:00 UTC (seen by n1, n2)");
  n2.nodes.push_back({"n2", day});
  EXPECT_EQ(On("tls").what, "the certificate of node n2 expires at 2030-03-01 00:00 UTC");
}

TEST_F(DiagnosisTest, PlannedReplicasPromiseNoMajority) {
  found_.jobs = std::vector<client::Job>{
      {.id = 1, .kind = client::JobKind::kReplicas, .copies = 6, .copies_left = 6, .replicas = 3}};
  EXPECT_EQ(On("majority").what, "job 1 still creates replicas");
}

TEST_F(DiagnosisTest, SettingsBeyondAMemoryLimitGetAdvice) {
  auto& nodes = found_.status.nodes;
  for (client::NodeStatus& node : nodes) node.load->memory_needed_bytes = 900;
  nodes[1].load->memory_limit_bytes = 900;
  nodes[2].load->memory_limit_bytes = 500;
  EXPECT_EQ(On("memory").grade, Grade::kAdvice);
  EXPECT_THAT(On("memory").what, StartsWith("the settings of n3 may need 900"));
}

TEST_F(DiagnosisTest, SmallCachesAreNamedWithOneSizeThatSuitsAll) {
  found_.activity.caches["n1"] = {.size_bytes = 256U << 20U, .for_filters_bytes = 256U << 20U};
  EXPECT_THAT(Diagnose(found_), Each(::testing::Field(&Finding::grade, Grade::kFine)));
  found_.activity.caches["n2"] = {.size_bytes = 256U << 20U, .for_filters_bytes = 1900U << 20U};
  found_.activity.caches["n3"] = {.size_bytes = 256U << 20U, .for_reads_bytes = 300U << 20U};
  EXPECT_EQ(On("cache").grade, Grade::kAdvice);
  EXPECT_THAT(On("cache").what, ::testing::MatchesRegex("n2 has 256.*filters.*; n3 .*reads.*"));
  EXPECT_THAT(On("cache").next, HasSubstr("storage.block_cache: 2GiB"));
}

TEST_F(DiagnosisTest, HealthyClusterIsFineInEveryRespect) {
  const auto findings = Diagnose(found_);
  EXPECT_THAT(findings, Each(::testing::Field(&Finding::grade, Grade::kFine)));
  EXPECT_THAT(findings, ::testing::SizeIs(10));
  EXPECT_THAT(findings, Each(::testing::Field(&Finding::next, IsEmpty())));
  EXPECT_THAT(RenderFindings(findings, false), StartsWith("fine    endpoints  all 3 answer\n"));
}

TEST_F(DiagnosisTest, EveryOtherFindingSaysWhatNext) {
  found_.status.nodes[2].state = client::NodeState::kDown;
  found_.ring->nodes[2].state = client::NodeState::kDown;
  found_.endpoints[2] = {.address = "10.0.0.3:7400", .error = "connection refused"};
  found_.jobs.reset();
  found_.status.replication_wished = 5;
  size_t others = 0;
  for (const Finding& finding : Diagnose(found_)) {
    if (finding.grade == Grade::kFine) continue;
    ++others;
    EXPECT_NE(finding.meaning, "") << finding.what;
    EXPECT_NE(finding.next, "") << finding.what;
  }
  EXPECT_EQ(others, 5U);
  EXPECT_EQ(On("nodes").grade, Grade::kWrong);
  EXPECT_EQ(On("endpoints").what, "1 of 3 does not answer: 10.0.0.3:7400 (connection refused)");
  EXPECT_EQ(On("majority").what, "if any node fails, 4 of 4 partitions lose their quorum");
}

TEST_F(DiagnosisTest, EndpointsOfTwoClustersAreWrong) {
  found_.endpoints[1].answer->cluster = "prod";
  EXPECT_EQ(On("endpoints").grade, Grade::kWrong);
  EXPECT_EQ(On("endpoints").what, "they belong to different clusters: demo, prod");
}

TEST_F(DiagnosisTest, AddressWhereSomebodyElseAnswersIsNamed) {
  found_.addresses[1].answer->node = "n3";
  EXPECT_EQ(On("addresses").what,
            "up, but not reached from here: n2 at 10.0.0.2:7400 (there answers n3)");
}

TEST_F(DiagnosisTest, VersionsAreListedByNode) {
  found_.status.nodes[0].load->version = "0.2.0";
  EXPECT_EQ(On("versions").what, "0.1.0 on n2, n3; 0.2.0 on n1");
}

TEST_F(DiagnosisTest, SharedZoneCostsAMajority) {
  found_.ring->nodes[1].zone = "rack-1";
  EXPECT_EQ(On("zones").what, "the loss of zone rack-1 would stop 4 of 4 partitions");
  for (auto& node : found_.ring->nodes) node.zone.clear();
  EXPECT_EQ(On("zones").grade, Grade::kFine);
}

TEST_F(DiagnosisTest, ARebalanceIsAdvisedOnlyIfItWouldMoveSomething) {
  found_.ring->nodes.push_back({.name = "n4", .address = "", .zone = "rack-4"});
  found_.ring->partitions[0].replicas = {0, 1, 3};
  EXPECT_EQ(std::ranges::count(Diagnose(found_), "balance", &Finding::subject), 0);
  found_.rebalance = client::Plan();
  EXPECT_EQ(On("balance").grade, Grade::kFine);
  found_.rebalance->copies = 2;
  EXPECT_EQ(On("balance").what, "n1 holds 4 replicas, the mean is 3");
  EXPECT_THAT(On("balance").next, StartsWith("kvctl rebalance;"));
}

TEST_F(DiagnosisTest, LateReplicasAndWaitingJobsAreNoticed) {
  found_.status.nodes[1].behind = 20'000;
  EXPECT_EQ(On("replicas").what, "those of n2 are 20.0K entries behind");
  found_.jobs = {{.id = 7,
                  .kind = client::JobKind::kJoin,
                  .state = client::JobState::kWaiting,
                  .nodes = {"n4"},
                  .reason = "n4 has not called in"}};
  EXPECT_EQ(On("jobs").what, "job 7 join n4 waits: n4 has not called in");
  EXPECT_THAT(On("jobs").next, HasSubstr("kvctl jobs 7 --abort"));
}

TEST_F(DiagnosisTest, NoNodeShouldStopWhileCopiesAreMade) {
  EXPECT_EQ(On("majority").grade, Grade::kFine);
  found_.jobs = {{.id = 7, .kind = client::JobKind::kReplace, .nodes = {"n4"}, .copies_left = 1}};
  EXPECT_EQ(On("majority").grade, Grade::kAdvice);
  EXPECT_EQ(On("majority").next, "stop no node before: kvctl wait --job 7");
}

TEST_F(DiagnosisTest, AJobThatHasNoNumberYetIsWithdrawnByItsNode) {
  found_.jobs = {{.id = 0,
                  .kind = client::JobKind::kJoin,
                  .state = client::JobState::kWaiting,
                  .nodes = {"n4"},
                  .reason = "n4 has not called in"}};
  EXPECT_EQ(On("jobs").what, "join n4 waits: n4 has not called in");
  EXPECT_EQ(On("jobs").next, "start n4, or withdraw it: kvctl jobs --node n4 --abort");
}

TEST_F(DiagnosisTest, DiskIsAdvisedAboutBeforeItIsFull) {
  found_.status.nodes[1].load->disk_free_bytes = 9;
  EXPECT_EQ(On("disks").grade, Grade::kAdvice);
  EXPECT_EQ(On("disks").what, "n2 has 9 % left");
  EXPECT_EQ(On("nodes").grade, Grade::kFine);
  found_.status.nodes[1].load->disk_full = true;
  EXPECT_EQ(On("nodes").grade, Grade::kWrong);
  EXPECT_THAT(On("nodes").what, HasSubstr("the disk of n2 is full"));
}

TEST_F(DiagnosisTest, ClockThatIsASecondOffIsNamedAlsoIfItsNodeAnswers) {
  auto& nodes = found_.status.nodes;
  nodes[0].clock_ahead = std::chrono::milliseconds(0);
  nodes[1].clock_ahead = nodes[2].clock_ahead = std::chrono::milliseconds(999);
  EXPECT_EQ(On("clocks").grade, Grade::kFine);
  nodes[1].clock_ahead = nodes[2].clock_ahead = std::chrono::milliseconds(1000);
  EXPECT_EQ(On("clocks").what, "n1 is 1.0 s behind n2");
}

TEST_F(DiagnosisTest, ClocksThatAgreeAreNotFineAfterASuspend) {
  for (auto& node : found_.status.nodes) {
    node.clock_ahead = std::chrono::milliseconds(0);
    node.load->wall_clock_ahead = std::chrono::hours(8);
  }
  EXPECT_THAT(On("clocks").what, StartsWith("n1 is 28800.0 s behind its machine's clock"));
}

TEST_F(DiagnosisTest, WithACutLinkNoFailureIsPromisedToBeSurvived) {
  found_.status.cut_links = {{"n1", "n2"}};
  EXPECT_EQ(On("majority").meaning, "one more failure may stop keys");
  EXPECT_THAT(RenderFindings(Diagnose(found_), false), HasSubstr("n1 and n2 cannot reach"));
}

TEST_F(DiagnosisTest, APreferenceIsSuggestedWhereMostOperationsArrive) {
  for (client::NodeStatus& node : found_.status.nodes) {
    node.replicas = 4;
    node.owned = 1;
  }
  found_.activity.accesses = {{"n1", 10}, {"n2", 900}, {"n3", 10}};
  EXPECT_THAT(On("owners").next, HasSubstr("kvctl prefer n2"));
  found_.activity.accesses["n3"] = 900;
  EXPECT_EQ(std::ranges::count(Diagnose(found_), "owners", &Finding::subject), 0);
  found_.status.nodes[2].zone = found_.ring->nodes[2].zone = "rack-2";
  EXPECT_THAT(On("owners").next, HasSubstr("kvctl prefer --zone rack-2"));
  found_.status.preference = {.zone = "rack-2"};
  EXPECT_EQ(On("owners").grade, Grade::kFine);
  found_.status.nodes[1].owned = found_.status.nodes[2].owned = 0;
  EXPECT_THAT(On("owners").what, HasSubstr("owns nothing yet"));
}

TEST_F(DiagnosisTest, APreferredNodeThatHasLostHalfOfItsReplicasIsNamed) {
  found_.status.preference = {.node = "n1"};
  found_.ring->nodes.push_back({.name = "n4", .address = "", .zone = "rack-4"});
  found_.ring->partitions[0].replicas = {3, 1, 2};
  found_.status.nodes[0].replicas = found_.status.nodes[0].owned = 3;
  EXPECT_EQ(On("owners").grade, Grade::kFine);
  EXPECT_EQ(On("owners").what, "preferred owner: node n1, which owns 3 of 4 partitions");
  found_.ring->partitions[1].replicas = {3, 1, 2};
  EXPECT_THAT(On("owners").next, HasSubstr("kvctl prefer --none"));
}

TEST_F(DiagnosisTest, APreferredNodeThatIsGoneIsNamed) {
  found_.status.preference = {.node = "n9"};
  EXPECT_THAT(On("owners").what, HasSubstr("the cluster has no node n9"));
  EXPECT_THAT(On("owners").next, HasSubstr("kvctl prefer --none"));
}

}  // namespace
}  // namespace kvd::kvctl
