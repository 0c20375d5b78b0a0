// What an operator is told at night: a cluster of three replicas per key, of which nodes are
// missing.

#include "client/kvctl/health/health.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <vector>

#include "client/kvctl/health/ownership.h"
#include "config/access_rules.h"

namespace kvd::kvctl {
namespace {

using client::NodeState;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

// As many partitions as nodes; partition p is on nodes p, p + 1 and p + 2, and owned by the first
// of them that is up.
class HealthTest : public ::testing::Test {
 protected:
  void Build(uint32_t nodes, const std::set<uint32_t>& down) {
    status_ = {};
    status_.answered_by = "n1";
    status_.partitions = nodes;
    status_.replication = status_.replication_wished = 3;
    ring_ = {};
    ring_.replication = 3;
    for (uint32_t i = 0; i < nodes; ++i) {
      const auto state = down.contains(i) ? NodeState::kDown : NodeState::kUp;
      const std::string name = "n" + std::to_string(i + 1);
      client::NodeStatus& node = status_.nodes.emplace_back();
      node.name = name;
      node.state = state;
      node.uuid.emplace();
      node.peer_address = "host-" + name + ":7401";
      ring_.nodes.push_back({.name = name, .address = "", .zone = "", .state = state});
    }
    for (uint32_t p = 0; p < nodes; ++p) {
      client::RingPartition partition;
      for (uint32_t i = 0; i < 3; ++i) partition.replicas.push_back((p + i) % nodes);
      const auto owner = std::ranges::find_if(partition.replicas,
                                              [&](uint32_t node) { return !down.contains(node); });
      partition.leaderless = owner == partition.replicas.end();
      partition.owner = partition.leaderless ? partition.replicas.front() : *owner;
      ring_.partitions.push_back(partition);
    }
  }

  [[nodiscard]] Survey Surveyed(const std::vector<client::Job>& jobs = {}) const {
    return {.status = status_, .ring = ring_, .jobs = jobs, .moving = moving_, .probes = probes_};
  }
  [[nodiscard]] Health Judged(const std::vector<client::Job>& jobs = {}) const {
    return CheckHealth(Surveyed(jobs));
  }

  // The node at `index` answers kvctl, and does not reach the others for `reason`.
  Probe& Answers(uint32_t index, const std::string& reason = "listens, but does not connect") {
    const client::NodeStatus& node = status_.nodes[index];
    Probe& probe = probes_.emplace_back(Probe{.address = node.address, .node = node.name});
    probe.answer.emplace().node = node.name;
    probe.status = status_;
    probe.status->answered_by = node.name;
    for (client::NodeStatus& other : probe.status->nodes) {
      other.state = other.name == node.name ? NodeState::kUp : NodeState::kDown;
      other.silent_reason = reason;
    }
    return probe;
  }

  client::ClusterStatus status_;
  client::Ring ring_;
  std::optional<std::vector<client::Group>> moving_;
  std::vector<Probe> probes_;
};

MATCHER_P(Says, message, "") {
  return arg.what == message;
}

TEST_F(HealthTest, LossOfOneOfThreeLeavesNothingToLose) {
  Build(3, {2});
  const Health health = Judged();
  EXPECT_EQ(health.state(), Health::State::kDegraded);
  EXPECT_THAT(health.problems(), ElementsAre(Says("n3 is unreachable; n1 owns its 1 partition")));
  EXPECT_THAT(
      health.meanings(),
      ElementsAre("every key is served; if one more node fails, no key can be read or written",
                  "replicas of n3 cannot be rebuilt: no other node can take them"));
  EXPECT_THAT(health.next_steps(),
              ElementsAre("start n3 (its log or journalctl -u kvd@n3 says why it stopped), or if "
                          "it is lost: give n3 the address of a new host in the cluster file, and "
                          "start it there (\"Replace a node\" in manual/recovery.md)"));
}

TEST_F(HealthTest, ANodeThatIsStoppingIsNoSpare) {
  Build(3, {});
  moving_.emplace();
  status_.nodes[2].state = ring_.nodes[2].state = client::NodeState::kDraining;
  EXPECT_THAT(Judged().meanings(), ElementsAre(HasSubstr("if one more node fails, no key can")));
}

TEST_F(HealthTest, AScheduledRebootIsNamedButIsNoFault) {
  Build(3, {});
  status_.nodes[1].load.emplace().shutdown_scheduled = true;
  const Health health = CheckHealth(Surveyed(), CheckScope::kStatus);
  EXPECT_EQ(health.state(), Health::State::kHealthy);
  EXPECT_THAT(health.meanings(), ElementsAre(StartsWith("the host of n2 has scheduled a reboot")));
  EXPECT_EQ(WhyIncomplete(status_.nodes[1]), "is on a host that is about to shut down");
}

TEST_F(HealthTest, EachLostNodeGetsAHostOfItsOwnIfTheClusterCanChange) {
  Build(5, {3, 4});
  status_.replication = status_.replication_wished = ring_.replication = 5;
  for (client::RingPartition& partition : ring_.partitions) partition.replicas = {0, 1, 2, 3, 4};
  EXPECT_THAT(Judged().next_steps(),
              ElementsAre(HasSubstr("lost: give n4 the"), HasSubstr("lost: give n5 the")));
  EXPECT_THAT(CheckHealth({.status = status_, .ring = ring_}).next_steps(),
              ElementsAre(::testing::EndsWith("stopped)"), ::testing::EndsWith("stopped)"),
                          StartsWith("no node can be replaced until")));
}

TEST_F(HealthTest, WhereNodesRemainALostOneIsRemoved) {
  Build(6, {5});
  const Health health = Judged();
  // Partitions 3, 4 and 5 have two of three replicas left: n5 holds one of 3 and 4, n1 of 4 and 5.
  EXPECT_THAT(
      health.meanings(),
      ElementsAre("every key is served; if n1 fails too, 2 of 6 partitions lose their quorum"));
  EXPECT_THAT(health.next_steps(),
              ElementsAre(::testing::EndsWith(", or do without it: kvctl remove n6 --confirm n6")));
}

TEST_F(HealthTest, WhatHasNoMajorityIsRefused) {
  Build(6, {4, 5});
  const Health health = Judged();
  EXPECT_EQ(health.partitions_unavailable, 2U);
  EXPECT_THAT(
      health.meanings(),
      ElementsAre("4 of 6 partitions are served; keys in the others are refused (exit code 6)"));
  EXPECT_THAT(health.next_steps(),
              ElementsAre("start n5 (its log or journalctl -u kvd@n5 says why it stopped)",
                          "start n6 (its log or journalctl -u kvd@n6 says why it stopped)",
                          "if a majority is lost for good: kvd recover --help"));
  Build(3, {1, 2});
  EXPECT_THAT(Judged().meanings().front(),
              "no key is served: reads and writes are refused (exit code 6)");
}

TEST_F(HealthTest, PartitionsOfOneCopyNeedAnOwnerToo) {
  Build(3, {});
  status_.replication = status_.replication_wished = 1;
  status_.leaderless = 2;
  EXPECT_EQ(Judged().state(), Health::State::kDegraded);
  EXPECT_EQ(Judged().partitions_unavailable, 2U);
}

TEST_F(HealthTest, HealthyClusterNeedsNoWords) {
  Build(3, {});
  const Health health = Judged();
  EXPECT_EQ(health.state(), Health::State::kHealthy);
  EXPECT_THAT(health.problems(), IsEmpty());
  EXPECT_THAT(health.meanings(), IsEmpty());
  EXPECT_THAT(health.next_steps(), IsEmpty());
}

TEST_F(HealthTest, ACheckCountsFromItsScopeOn) {
  Build(3, {});
  status_.nodes[0].load.emplace().reload_failed = true;
  status_.nodes[0].load->ignores_file_access = true;
  EXPECT_EQ(CheckHealth(Surveyed(), CheckScope::kReady).state(), Health::State::kHealthy);
  const Health status = CheckHealth(Surveyed(), CheckScope::kStatus);
  EXPECT_EQ(status.state(), Health::State::kDegraded);
  EXPECT_EQ(std::ranges::count(status.findings, "access", &Finding::subject), 0);
  EXPECT_EQ(std::ranges::count(Diagnose(Surveyed()), "access", &Finding::subject), 1);
}

TEST_F(HealthTest, DoctorNamesTheOpenRuleAndADenialThatFails) {
  Build(3, {});
  const auto findings = [&](const std::vector<config::AuthRule>& rules) {
    Survey survey = Surveyed();
    survey.access = client::NodeAccess{.policy = {.is_adopted = true, .rules = rules},
                                       .uri_prefix = "kvd://demo/"};
    return std::ranges::count(Diagnose(survey), "access", &Finding::subject);
  };
  const config::AuthRule grant{"kvd://demo/client/a", {config::Permission::kRead}, ""};
  const config::AuthRule denial{grant.identity, {}, "pay/"};
  EXPECT_EQ(findings({denial, grant}), 0);
  EXPECT_EQ(findings({grant, denial}), 1);
  EXPECT_EQ(findings({config::DefaultClientRule("kvd://demo/")}), 1);
}

TEST_F(HealthTest, OnlyANodeWhosePortIsNotClosedMayHang) {
  Build(3, {2});
  probes_.push_back({.address = "", .node = "n3"});
  EXPECT_THAT(Judged().next_steps().back(), StartsWith("if n3 runs, it hangs or is cut off"));
  probes_.back().is_refused = true;
  EXPECT_THAT(Judged().next_steps(), ElementsAre(StartsWith("start n3")));
}

TEST_F(HealthTest, FullDiskIsAProblemEvenIfNobodyFeelsIt) {
  Build(3, {});
  client::NodeLoad& load = status_.nodes[1].load.emplace();
  load.disk_free_bytes = uint64_t{1} << 30U;
  load.disk_capacity_bytes = uint64_t{50} << 30U;
  load.disk_full = true;
  const Health health = Judged();
  EXPECT_EQ(health.state(), Health::State::kDegraded);
  EXPECT_THAT(health.problems(),
              ElementsAre(Says("the disk of n2 is full: 1 GiB of 50 GiB are free, "
                               "less than it keeps free")));
  EXPECT_THAT(health.meanings(),
              ElementsAre("every key can be written: nodes with room own the partitions"));
  EXPECT_THAT(health.next_steps(),
              ElementsAre("make room on the disk of n2: delete keys or other files, or "
                          "add a node that takes a share (kvctl help join); the rest "
                          "happens by itself"));
  status_.nodes[2].load = load;
  EXPECT_THAT(
      Judged().meanings(),
      ElementsAre(
          "puts are refused (exit code 9) where no majority has room; reads and deletes go on"));
  status_.nodes[1].owned = 2;
  EXPECT_THAT(
      Judged().meanings(),
      ElementsAre("puts to 2 of 3 partitions are refused (exit code 9); reads and deletes go on"));
}

TEST_F(HealthTest, StalledDiskIsAProblemOfTheCluster) {
  Build(3, {});
  status_.nodes[1].load.emplace().disk_stalled = true;
  status_.nodes[1].load->stall_cause = "writes to its log take too long";
  const Health health = Judged();
  EXPECT_EQ(health.state(), Health::State::kDegraded);
  EXPECT_THAT(health.problems(), ElementsAre(Says("n2 is stalled: writes to its log take "
                                                  "too long; it gives its partitions to other "
                                                  "nodes")));
  EXPECT_THAT(health.next_steps(), ElementsAre(::testing::StartsWith("look at the disk of n2")));
  status_.nodes[1].load->stall_cause = "reads of its data take too long";
  EXPECT_THAT(Judged().problems().at(0).what, HasSubstr("n2 is stalled: reads of its data"));
}

TEST_F(HealthTest, ASlowNodeIsAProblemThatHoldsUpNoScript) {
  using std::chrono::milliseconds;
  Build(3, {});
  status_.nodes[1].load.emplace().slowness = {Slowness::Part::kLink, milliseconds(130),
                                              milliseconds(2)};
  EXPECT_EQ(Judged().state(), Health::State::kHealthy);
  const Health health = CheckHealth({.status = status_}, CheckScope::kStatus);
  EXPECT_EQ(health.state(), Health::State::kDegraded);
  EXPECT_THAT(health.problems().at(0).what, HasSubstr("n2 is slow: a large message"));
  EXPECT_THAT(health.problems().at(0).next, HasSubstr("look at the network link of n2"));
}

TEST_F(HealthTest, ANodeWithAStuckShardIsToBeRestartedAlsoWhenItSeemsCutOff) {
  Build(3, {1});
  status_.nodes[1].load.emplace().stall_cause = "one of its shards does not run";
  status_.nodes[1].silent_reason = "does not hear us";
  EXPECT_THAT(Judged().next_steps(), ElementsAre(StartsWith("restart n2")));
  status_.nodes[1].silent_reason = "connection refused";
  EXPECT_THAT(Judged().next_steps(), ElementsAre(StartsWith("start n2")));
}

TEST_F(HealthTest, AJobThatWaitsToKeepOnlyADamagedReplicaIsToBeAborted) {
  Build(3, {});
  status_.replication = status_.replication_wished = 1;
  status_.nodes[0].load.emplace().damaged = true;
  const Health health = Judged({{.id = 7,
                                 .kind = client::JobKind::kReplicas,
                                 .state = client::JobState::kWaiting,
                                 .reason = "n1 is damaged, so partition 2 keeps its replicas"}});
  EXPECT_THAT(health.next_steps(), ElementsAre(::testing::EndsWith("kvctl jobs 7 --abort")));
}

TEST_F(HealthTest, AReplacementOfTheSameNameThatIsDownHasToBeStarted) {
  Build(5, {3, 4});
  status_.nodes[4].name = "n4";
  const std::vector<client::Job> jobs = {{.id = 7,
                                          .kind = client::JobKind::kReplace,
                                          .state = client::JobState::kRunning,
                                          .nodes = {"n4", "n4"}}};
  EXPECT_THAT(CheckHealth({.status = status_, .jobs = jobs}).next_steps(),
              ElementsAre(::testing::StartsWith("start n4 ")));
}

TEST_F(HealthTest, NobodyIsToldToStartANodeThatAJobTakesOut) {
  Build(4, {3});
  std::vector<client::Job> jobs = {{.id = 7,
                                    .kind = client::JobKind::kReplace,
                                    .state = client::JobState::kRunning,
                                    .nodes = {"n4", "n5"}}};
  EXPECT_THAT(Judged(jobs).next_steps(),
              ElementsAre("nothing for n4: job 7 takes it out (kvctl jobs 7)"));
  jobs.front().id = 0;  // It waits for n5.
  EXPECT_THAT(Judged(jobs).next_steps(),
              ElementsAre("start n5, which takes the place of n4 then; kvctl jobs --node n5 "
                          "--abort withdraws that"));
  jobs.front().nodes = {"n5", "n4"};
  EXPECT_THAT(Judged(jobs).next_steps(), ElementsAre(::testing::StartsWith("start n4 ")));
  jobs.front() = {.id = 8, .kind = client::JobKind::kJoin, .nodes = {"n4"}};
  EXPECT_THAT(Judged(jobs).next_steps(), ElementsAre(::testing::StartsWith("start n4 ")));
}

TEST_F(HealthTest, CopiesThatAreStillMadeBearNoFailure) {
  Build(3, {});
  std::vector<client::Job> jobs = {
      {.id = 6, .kind = client::JobKind::kJoin, .nodes = {"n3"}, .copies = 9, .copies_left = 4}};
  EXPECT_THAT(
      Judged(jobs).meanings(),
      ElementsAre("job 6 still creates replicas: until it is done, one more failure may stop "
                  "keys"));
  Build(4, {});  // Three others have all replicas until the new ones are there.
  EXPECT_THAT(Judged(jobs).meanings(), IsEmpty());
}

TEST_F(HealthTest, ReplicasThatAreOnlyPlannedTakeNothingOver) {
  Build(3, {2});
  ring_.partitions[2].owner = 2;
  const std::vector<client::Job> jobs = {
      {.id = 1, .kind = client::JobKind::kReplicas, .copies = 6, .copies_left = 6, .replicas = 3}};
  const Health health = Judged(jobs);
  EXPECT_EQ(health.partitions_unavailable, 1U);
  EXPECT_THAT(health.next_steps(),
              ::testing::Each(::testing::Not(::testing::HasSubstr("if it is lost"))));
}

TEST_F(HealthTest, CopiesThatDoNotCountYetAreMissed) {
  Build(3, {});
  status_.weakened_partitions = 2;
  const Health health = Judged();
  EXPECT_EQ(health.state(), Health::State::kDegraded);
  EXPECT_THAT(health.problems(), ElementsAre(Says("2 partitions have fewer than 3 replicas up to "
                                                  "date: replicas are being created")));
  EXPECT_THAT(health.meanings(),
              ElementsAre("until that is done, one more failure may stop keys, or changes"));
  status_.weakened_partitions = 0;
  status_.weakened_system_group = true;
  EXPECT_THAT(Judged().problems(),
              ElementsAre(Says("the group that decides who is a member has yet "
                               "to get all its voters")));
}

TEST_F(HealthTest, CopiesWaitForAFullDisk) {
  Build(3, {});
  status_.weakened_partitions = 2;
  status_.nodes[1].load.emplace().disk_full = true;
  const Health health = Judged();
  EXPECT_THAT(health.problems().front(), Says("2 partitions have fewer than 3 replicas up to date: "
                                              "replicas are held back until a full disk has room"));
  EXPECT_THAT(health.next_steps().back(),
              ::testing::EndsWith("large partitions may want a larger disk, too"));
}

TEST_F(HealthTest, WhatANodeThatIsDownTakesAlongIsNoProblemOfItsOwn) {
  Build(3, {2});
  const Health before = Judged();
  status_.weakened_partitions = 3;
  EXPECT_EQ(Judged().problems().size(), before.problems().size());
  EXPECT_EQ(Judged().meanings(), before.meanings());
}

TEST_F(HealthTest, NodesThatAreUpMayStillBeUnwell) {
  Build(3, {});
  status_.cut_links = {{"n1", "n2"}};
  status_.nodes[1].load.emplace().awaited_snapshots = 2;
  status_.nodes[2].load.emplace().damaged = true;
  const Health health = Judged();
  EXPECT_EQ(health.state(), Health::State::kDegraded);
  EXPECT_THAT(health.problems(), ElementsAre(Says("n2 has yet to get 2 snapshots"),
                                             Says("n1 and n2 cannot reach each other"),
                                             Says("the data of n3 is damaged")));
}

TEST_F(HealthTest, DamageIsNamedWithItsPartitionsAndItsObstacle) {
  Build(3, {});
  client::NodeLoad& first = status_.nodes[0].load.emplace();
  first.damaged = true;
  first.damaged_partitions = {client::kSystemPartition, PartitionId{2}, PartitionId{1}};
  first.halted_partitions = {PartitionId{2}};
  first.renewal_obstacle = "n3 is not up";
  EXPECT_THAT(Judged().problems(),
              ElementsAre(Says("the data of n1 is damaged in partitions 1, 2 and the system group; "
                               "it has halted partition 2"),
                          Says("n1 does not copy its data anew yet: n3 is not up")));
  status_.replication = 1;
  EXPECT_THAT(CheckHealth({.status = status_}).next_steps(),
              ElementsAre(::testing::HasSubstr("recover --unreadable")));
}

TEST_F(HealthTest, APartitionWithOnlyHaltedReplicasIsNotServed) {
  client::NodeLoad halted;
  halted.damaged = true;
  halted.halted_partitions = {PartitionId{2}, client::kSystemPartition};
  Build(3, {});
  status_.nodes[0].load = status_.nodes[1].load = halted;
  EXPECT_EQ(Judged().partitions_unavailable, 0U);
  status_.nodes[2].load = halted;
  EXPECT_EQ(Judged().partitions_unavailable, 1U);
  Build(3, {2});
  status_.nodes[0].load = status_.nodes[1].load = halted;
  EXPECT_EQ(Judged().partitions_unavailable, 1U);
}

TEST_F(HealthTest, AHaltedMajorityWithoutAnOwnerNamesRecovery) {
  client::NodeLoad halted;
  halted.damaged = true;
  halted.halted_partitions = {PartitionId{2}};
  Build(3, {});
  status_.nodes[0].load = status_.nodes[1].load = halted;
  const auto names_recovery = ::testing::Contains(::testing::HasSubstr("kvd recover"));
  EXPECT_THAT(Judged().next_steps(), ::testing::Not(names_recovery));
  status_.leaderless = 1;
  EXPECT_THAT(Judged().next_steps(), names_recovery);
}

TEST_F(HealthTest, KeysThatStayLockedNameThePartitionThatHasToDecide) {
  Build(3, {});
  client::Locks& locks = status_.nodes[1].load.emplace().locks;
  locks = {.intents = 1, .waiters = 2, .partition = PartitionId{4}, .home = PartitionId{9}};
  EXPECT_TRUE(Judged().problems().empty());
  locks.oldest = std::chrono::seconds(5);
  const Health health = Judged();
  ASSERT_EQ(health.problems().size(), 1U);
  EXPECT_THAT(
      health.problems()[0].what,
      ::testing::ContainsRegex("partition 4 on n2 .* partition 9 has to decide.* 2 requests"));
}

TEST_F(HealthTest, OneMoreFailureIsSurvivedOnlyByReplicasThatExistAndAreComplete) {
  const std::string promise = "every key is served, and would be if one more node failed";
  const auto promises = [&](const std::vector<client::Job>& jobs = {}) {
    return std::ranges::count(Judged(jobs).meanings(), promise) > 0;
  };
  Build(5, {4});
  for (client::RingPartition& partition : ring_.partitions) {
    partition = {.replicas = {0, 1, 2}, .owner = 0};  // The ring has dropped the lost node.
  }
  EXPECT_FALSE(promises());
  moving_.emplace();
  EXPECT_TRUE(promises());

  client::Job rebuild;
  rebuild.kind = client::JobKind::kRemove;
  rebuild.copies_left = 3;
  EXPECT_FALSE(promises({rebuild}));

  status_.nodes[1].load.emplace().disk_stalled = true;
  EXPECT_FALSE(promises());
  status_.nodes[2].load.emplace().damaged = true;
  EXPECT_FALSE(promises());
}

TEST_F(HealthTest, WithoutTheRingNothingIsForetold) {
  Build(3, {2});
  const Health health = CheckHealth({.status = status_});
  EXPECT_THAT(health.problems(), ElementsAre(Says("n3 is unreachable; other nodes own its "
                                                  "partitions")));
  EXPECT_THAT(health.meanings(), ElementsAre("every key is served"));
}

TEST_F(HealthTest, NotEveryKeyIsServedWhileAMajorityNeedsANodeThatCatchesUp) {
  Build(3, {1});
  status_.nodes[2].load.emplace().awaited_snapshots = 1;
  status_.stalled_partitions = 1;
  EXPECT_EQ(Judged().meanings().front(),
            "writes to 1 of 3 partitions fail until n3 has caught up; reads there may fail too");
}

TEST_F(HealthTest, ANodeThatLacksFewButLargeEntriesShowsItsProgress) {
  Build(3, {});
  status_.nodes[2].behind = 900;
  status_.nodes[2].load.emplace().catch_up_bytes = 1U << 30U;
  status_.nodes[2].load->catch_up_bytes_per_second = 16U << 20U;
  EXPECT_EQ(Judged().state(), Health::State::kDegraded);
  EXPECT_THAT(Judged().problems(),
              ElementsAre(Says(
                  "n3 has yet to get 900 log entries, 1 GiB in all, at 16 MiB/s: 1m04s left")));
}

TEST_F(HealthTest, ReplicasThatMoveAreShownButAreNoProblem) {
  Build(4, {});
  status_.nodes[3].load.emplace().awaited_snapshots = 2;
  const std::vector<client::Job> jobs = {
      {.id = 6, .kind = client::JobKind::kJoin, .nodes = {"n4"}, .copies = 9, .copies_left = 4}};
  EXPECT_EQ(Judged(jobs).state(), Health::State::kHealthy);
  EXPECT_THAT(Judged(jobs).meanings(), ElementsAre("n4 has yet to get 2 snapshots"));
  status_.weakened_partitions = 1;
  EXPECT_THAT(Judged(jobs).problems(), ::testing::Contains(Says("n4 has yet to get 2 snapshots")));
}

TEST_F(HealthTest, MaintenanceIsShownButIsNoProblem) {
  Build(3, {});
  status_.nodes[1].maintenance_left = std::chrono::seconds(62);
  EXPECT_EQ(Judged().state(), Health::State::kHealthy);
  EXPECT_THAT(Judged().meanings(),
              ElementsAre("n2 is in maintenance for another 1m02s, and is not removed until then"));
  status_.nodes[1].state = NodeState::kDown;
  EXPECT_THAT(Judged().next_steps(),
              ElementsAre(StartsWith("start n2 within 1m02s, or"),
                          StartsWith("if n2 is lost, give n2 the address of a new host")));
}

TEST_F(HealthTest, EndingTheMaintenanceIsAdvisedOnlyIfTheNodeMayBeGivenUp) {
  Build(3, {1});
  status_.nodes[1].maintenance_left = std::chrono::hours(1);
  status_.nodes[0].load.emplace().incidents = {{.kind = Incident::Kind::kDuplicateName,
                                                .node = "n2",
                                                .detail = "new:7401",
                                                .is_ongoing = true}};
  EXPECT_THAT(Judged().next_steps(),
              ::testing::Contains("if n2 is lost, let the process at new:7401 replace it by ending "
                                  "the maintenance: kvctl maintenance n2 --end"));
  status_.nodes[0].load->damaged = true;
  EXPECT_THAT(Judged().next_steps(), ::testing::Each(::testing::Not(HasSubstr("--end"))));
}

TEST_F(HealthTest, AnOwnerThatIsDownGivesWayToTheOneThatAnotherNodeKnows) {
  Build(4, {1});
  Probe other{.address = "", .ring = ring_};
  other.ring->partitions[1].term = 2;
  ring_.partitions[1].owner = 1;  // The answering node has not heard of the new owner.
  EXPECT_TRUE(HasUnknownOwner(ring_, CurrentRing(Surveyed())->partitions[1]));
  EXPECT_EQ(Judged().partitions_unavailable, 0U);
  EXPECT_EQ(WithCurrentOwners(Surveyed()).nodes[1].owned, 0U);
  probes_.push_back(other);
  EXPECT_EQ(CurrentRing(Surveyed())->partitions[1].owner, 2U);
}

TEST_F(HealthTest, TheOnlyReplicaHasToBeStartedAlsoWhileAJobRemovesIt) {
  Build(4, {3});
  moving_ = {{.partition = PartitionId{0},
              .owner = "n4",
              .copies = {{.node = "n1", .role = client::Group::Role::kMissing},
                         {.node = "n4", .role = client::Group::Role::kVoter}},
              .reason = ""}};
  const std::vector<client::Job> jobs = {
      {.id = 1, .kind = client::JobKind::kReplicas, .copies_left = 2},
      {.id = 2, .kind = client::JobKind::kRemove, .nodes = {"n4"}}};
  EXPECT_TRUE(CurrentRing(Surveyed(jobs))->partitions[0].leaderless);
  EXPECT_EQ(Judged(jobs).partitions_unavailable, 1U);
  EXPECT_THAT(Judged(jobs).next_steps(),
              ElementsAre(::testing::MatchesRegex("start n4 .*only replica.*")));
}

TEST_F(HealthTest, ANodeThatRunsGetsAdviceOnItsLinkOnly) {
  Build(3, {2});
  Answers(2);
  for (const auto& [reason, next] :
       {std::pair{"connection refused", "open host-n3:7401 for n1 in the firewalls"},
        std::pair{"name does not resolve", "make host-n3 resolve on n1"},
        std::pair{"no route", "let n1 send to host-n3"},
        std::pair{"TLS handshake failed", "check certificate"},
        std::pair{"silent", "let packets pass from n1 to host-n3:7401"}}) {
    status_.nodes[2].silent_reason = reason;
    EXPECT_THAT(Judged().next_steps(), ::testing::Contains(StartsWith(next)));
    EXPECT_THAT(Judged().next_steps(), ::testing::Each(::testing::Not(HasSubstr("start n3"))));
    EXPECT_THAT(Judged().problems().at(0).what, HasSubstr("although it runs"));
  }
  EXPECT_THAT(Judged().problems(),
              ::testing::Contains(
                  Says("n1 cannot reach n3 at host-n3:7401 (silent), but the other way is open")));
}

TEST_F(HealthTest, AnotherProcessAtTheAddressIsNotTakenForTheNode) {
  Build(3, {2});
  Probe& probe = Answers(2);
  probe.status.reset();
  probe.answer->node_uuid = *Uuid::Parse("00000000-0000-4000-8000-000000000001");
  EXPECT_THAT(Judged().next_steps(), ElementsAre(StartsWith("if n3 has lost its data, wait")));
  probe.answer->cluster_id = probe.answer->node_uuid;
  EXPECT_THAT(Judged().next_steps(),
              ElementsAre(StartsWith("n3 of another cluster"), StartsWith("start n3")));
}

TEST_F(HealthTest, ANodeIsNotGivenUpWhileAnotherIsDamaged) {
  Build(4, {3});
  status_.nodes[1].load.emplace().damaged = true;
  EXPECT_THAT(Judged().next_steps(), ::testing::Each(::testing::Not(HasSubstr("kvctl remove"))));
}

TEST_F(HealthTest, ANodeIsStartedAsBeforeOrElseLikeTheOthers) {
  Build(3, {2});
  status_.nodes[0].load.emplace().started_by = "systemd";
  EXPECT_THAT(Judged().next_steps().at(0),
              StartsWith("start n3 with systemctl start kvd@n3 (journalctl"));
  for (const char* how : {"kubernetes", "container", "background", "shell"}) {
    status_.nodes[2].load.emplace().started_by = how;
    EXPECT_THAT(Judged().next_steps().at(0),
                ::testing::Not(::testing::ContainsRegex("systemctl|journal")));
  }
}

TEST_F(HealthTest, AnUpgradeIsHeldAlsoByANodeThatIsDown) {
  Build(3, {2});
  for (client::NodeStatus& node : status_.nodes) node.feature_level = 11;
  const auto says = [&] { return CheckHealth(Surveyed(), CheckScope::kStatus).meanings().back(); };
  EXPECT_THAT(says(), ::testing::Not(HasSubstr("feature level")));
  status_.nodes[2].feature_level = 10;
  EXPECT_THAT(says(), StartsWith("n3 keeps the cluster at feature level 10"));
  status_.nodes[2].load.emplace();  // It was heard, and runs an older release.
  EXPECT_THAT(says(), ::testing::Not(HasSubstr("feature level")));
  status_.nodes[2].load->held_feature_level = 10;
  EXPECT_THAT(says(), StartsWith("the upgrade is held at feature level 10 by n3"));
}

}  // namespace
}  // namespace kvd::kvctl
