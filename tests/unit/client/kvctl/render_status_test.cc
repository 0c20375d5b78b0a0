#include "client/kvctl/status/render_status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvd::kvctl {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

client::NodeStatus Up(const std::string& name) {
  client::NodeStatus node;
  node.name = name;
  node.address = "10.0.0.1:7400";
  node.zone = "rack-a";
  node.state = client::NodeState::kUp;
  node.owned = 85;
  node.replicas = 85;
  node.load = client::NodeLoad{.keys = 1'200'000,
                               .disk_bytes = 2048ULL << 20U,
                               .uptime = std::chrono::hours(76),
                               .version = "0.1.0",
                               .disk_free_bytes = 30ULL << 30U,
                               .disk_capacity_bytes = 50ULL << 30U};
  node.behind = 0;
  return node;
}

client::NodeStatus Down(const std::string& name) {
  client::NodeStatus node = Up(name);
  node.state = client::NodeState::kDown;
  node.silent = std::chrono::seconds(252);
  node.silent_reason = "connection refused";
  return node;
}

client::ClusterStatus StatusOf(std::vector<client::NodeStatus> nodes) {
  client::ClusterStatus status;
  status.cluster = "demo";
  status.epoch = Epoch{4};
  status.partitions = 255;
  status.replication = 1;
  status.replication_wished = 1;
  status.nodes = std::move(nodes);
  return status;
}

std::string Text(const client::ClusterStatus& status, JobCount jobs) {
  return RenderStatus(status, CheckHealth({.status = status}), jobs, /*colour=*/false);
}

TEST(RenderStatusTest, HealthyClusterFitsOneScreen) {
  EXPECT_EQ(
      Text(StatusOf({Up("n1"), Up("n2")}), /*jobs=*/0),
      "cluster demo   healthy   2/2 nodes up   epoch 4   255 partitions x 1 replica   no jobs\n"
      "NODE  STATE  ADDRESS        ZONE    OWNS  REPLICAS   KEYS   DISK  FREE  BEHIND  UPTIME  "
      "VERSION\n"
      "n1    up     10.0.0.1:7400  rack-a    85        85  1.20M  2 GiB   60%       0   3d 4h  "
      "0.1.0\n"
      "n2    up     10.0.0.1:7400  rack-a    85        85  1.20M  2 GiB   60%       0   3d 4h  "
      "0.1.0\n");
}

TEST(RenderStatusTest, EightyColumnsShowWhatMattersMost) {
  const auto status = StatusOf({Up("n1"), Down("n2")});
  const std::string page = Fold(
      RenderStatus(status, CheckHealth({.status = status}), /*jobs=*/0, /*colour=*/false, 80), 80);
  for (size_t at = 0; at < page.size();) {
    const size_t end = page.find('\n', at);
    EXPECT_LE(end - at, 80U) << page.substr(at, end - at);
    at = end + 1;
  }
  EXPECT_THAT(page, HasSubstr("NODE  STATE       ADDRESS        ZONE "));
}

TEST(RenderStatusTest, DegradedClusterSaysWhatItMeansAndWhatNext) {
  const auto status = StatusOf({Up("n1"), Up("n2"), Down("n3")});
  EXPECT_EQ(CheckHealth({.status = status}).state(), Health::State::kDegraded);
  EXPECT_EQ(CheckHealth({.status = status}).partitions_unavailable, 85U);
  EXPECT_THAT(
      Text(status, /*jobs=*/0),
      HasSubstr("cluster demo   DEGRADED   2/3 nodes up   epoch 4   255 partitions x 1 replica   "
                "no jobs\n"
                "  n3 is unreachable for 4m12s (connection refused); its 85 partitions are "
                "unavailable until it is back\n"
                "  170 of 255 partitions are served; keys in the others are refused (exit code 6)\n"
                "  next: start n3 (its log or journalctl -u kvd@n3 says why it stopped)\n"));
}

TEST(RenderStatusTest, PartitionWithoutAnOwnerIsNotHealthy) {
  auto status = StatusOf({Up("n1"), Up("n2"), Up("n3")});
  status.replication = 3;
  status.leaderless = 2;
  EXPECT_EQ(CheckHealth({.status = status}).state(), Health::State::kDegraded);
  EXPECT_EQ(CheckHealth({.status = status}).partitions_unavailable, 2U);
  EXPECT_THAT(
      Text(status, /*jobs=*/0),
      HasSubstr("  2 partitions without an owner: too few of their replicas are up, or an "
                "election is under way\n"
                "  253 of 255 partitions are served; keys in the others are refused (exit code "
                "6)\n"));
}

TEST(RenderStatusTest, WhatTheClusterCannotDoIsAProblem) {
  auto status = StatusOf({Up("n1"), Up("n2"), Up("n3")});
  status.replication = 3;
  status.halted = "n3 is not removed by itself: its whole zone is down";
  EXPECT_EQ(CheckHealth({.status = status}).state(), Health::State::kDegraded);
  EXPECT_THAT(Text(status, /*jobs=*/0),
              HasSubstr("  n3 is not removed by itself: its whole zone is down\n"));
}

TEST(RenderStatusTest, FewerReplicasThanAskedForAreShown) {
  auto status = StatusOf({Up("n1")});
  status.replication_wished = 3;
  EXPECT_EQ(CheckHealth({.status = status}).state(), Health::State::kHealthy);
  EXPECT_THAT(Text(status, /*jobs=*/0),
              HasSubstr("each key has 1 replica, the cluster asks for 3: that needs more "
                        "nodes"));
}

TEST(RenderStatusTest, SuspectDrainingAndStrangeNodesAreNotHealthy) {
  for (const auto state : {client::NodeState::kSuspect, client::NodeState::kDraining,
                           client::NodeState::kUnknown, client::NodeState::kJoining}) {
    auto node = Up("n1");
    node.state = state;
    EXPECT_EQ(CheckHealth({.status = StatusOf({node})}).state(), Health::State::kDegraded);
  }
}

TEST(RenderStatusTest, FoundingSaysWhatItWaitsFor) {
  auto status = StatusOf({Up("n1"), Down("n2")});
  status.waiting_for = "waiting for n2 to found cluster demo";
  EXPECT_EQ(CheckHealth({.status = status}).state(), Health::State::kFounding);
  const std::string text = Text(status, /*jobs=*/0);
  EXPECT_THAT(text, HasSubstr("cluster demo   FOUNDING   2 nodes in the cluster file\n"
                              "  waiting for n2 to found cluster demo\n"
                              "  next: start the nodes it waits for"));
  EXPECT_THAT(text, Not(HasSubstr("nodes up")));
  EXPECT_THAT(text, Not(HasSubstr("unreachable")));
}

TEST(RenderStatusTest, ANodeThatWaitsToBeTakenInPointsToAMember) {
  auto status = StatusOf({Down("n1"), Up("n2")});
  status.answered_by = "n1";
  status.waiting_for = "waiting for cluster demo to take n1 in";
  status.awaits_admission = true;
  EXPECT_THAT(Text(status, /*jobs=*/0), HasSubstr("cluster demo   exists   n1 is NO MEMBER yet\n"));
  EXPECT_THAT(Text(status, /*jobs=*/0), ::testing::EndsWith(": kvctl -e 10.0.0.1:7400 status\n"));
  EXPECT_THAT(StatusJson(status, CheckHealth({.status = status}), /*jobs=*/0),
              HasSubstr("awaits_admission"));
}

TEST(RenderStatusTest, JsonHasTheCauseOfAStall) {
  auto status = StatusOf({Up("n1")});
  status.nodes[0].load->disk_stalled = true;
  status.nodes[0].load->stall_cause = "slow";
  EXPECT_THAT(StatusJson(status, CheckHealth({.status = status}), /*jobs=*/0),
              HasSubstr(R"("stalled":[{"node":"n1","cause":"slow"}])"));
  EXPECT_THAT(NodesJson(status), HasSubstr(R"("stall_cause":"slow")"));
}

TEST(RenderStatusTest, JsonKeepsItsFields) {
  auto status = StatusOf({Up("n1"), Down("n3")});
  status.answered_by = "n1";
  EXPECT_EQ(
      StatusJson(status, CheckHealth({.status = status}), /*jobs=*/0),
      R"({"cluster":"demo","state":"degraded","epoch":4,"partitions":255,"replication":1,)"
      R"("replication_wished":1,"nodes_up":1,"nodes":2,"jobs":0,"partitions_unavailable":85,)"
      R"("answered_by":"n1","problems":[{"node":"n3","message":"n3 is unreachable for 4m12s )"
      R"((connection refused); its 85 partitions are unavailable until it is back"}],)"
      R"("meaning":["170 of 255 partitions are served; keys in the others are refused (exit code )"
      R"-(6)"],"next":["start n3 (its log or journalctl -u kvd@n3 says why it stopped)"]})-"
      "\n");
}

TEST(RenderStatusTest, JobsUnderWayAreCounted) {
  const auto status = StatusOf({Up("n1")});
  EXPECT_THAT(Text(status, /*jobs=*/1), HasSubstr("1 replica   1 job\n"));
  EXPECT_THAT(Text(status, /*jobs=*/2), HasSubstr("   2 jobs\n"));
  EXPECT_THAT(StatusJson(status, CheckHealth({.status = status}), /*jobs=*/2),
              HasSubstr(R"("jobs":2,)"));
}

TEST(RenderStatusTest, JobsThatNobodyTellsAreUnknown) {
  const auto status = StatusOf({Up("n1")});
  EXPECT_THAT(Text(status, /*jobs=*/std::nullopt), HasSubstr("   jobs unknown\n"));
  EXPECT_THAT(StatusJson(status, CheckHealth({.status = status}), /*jobs=*/std::nullopt),
              HasSubstr(R"("jobs":null,)"));
}

TEST(RenderStatusTest, NodeNeverHeardHasNoFigures) {
  client::NodeStatus node;
  node.name = "n9";
  node.state = client::NodeState::kJoining;
  EXPECT_THAT(
      NodesTable(StatusOf({node}), /*colour=*/false),
      HasSubstr(
          "n9    joining  -        -        0         0     -     -     -       -       -  -\n"));
  EXPECT_THAT(NodesJson(StatusOf({node})),
              HasSubstr(R"({"name":"n9","state":"joining","uuid":"")"));
}

}  // namespace
}  // namespace kvd::kvctl
