#include "server/node/incidents.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr Instant kFirstIncidentAt = Instant{} + 1h;

TEST(IncidentsTest, ACrashLoopIsOngoingForThreeTimesItsDistanceAndForgottenLater) {
  Incidents incidents;
  for (const Duration at : {0s, 10s}) {
    incidents.Note({.kind = Incident::Kind::kCrash}, kFirstIncidentAt + at);
  }
  EXPECT_THAT(incidents.Report(kFirstIncidentAt + 10s), IsEmpty());
  incidents.Note({.kind = Incident::Kind::kCrash}, kFirstIncidentAt + 20s);
  const Incident reported = incidents.Report(kFirstIncidentAt + 49s).at(0);
  EXPECT_EQ(reported.count, 3U);
  EXPECT_EQ(reported.first_ago, 49s);
  EXPECT_EQ(reported.last_ago, 29s);
  EXPECT_TRUE(reported.is_ongoing);
  EXPECT_FALSE(incidents.Report(kFirstIncidentAt + 50s).at(0).is_ongoing);
  EXPECT_THAT(incidents.Report(kFirstIncidentAt + 20s + 15min), IsEmpty());
  incidents.Note({.kind = Incident::Kind::kCrash}, kFirstIncidentAt + 1h);
  EXPECT_THAT(incidents.Report(kFirstIncidentAt + 1h), IsEmpty()) << "a new series has begun";
}

TEST(IncidentsTest, TheDelaysOfABusyMachineAreNotReported) {
  Incidents incidents;
  for (int i = 0; i < 100; ++i) incidents.OnBeat(400ms, kFirstIncidentAt);
  for (int i = 0; i < 4; ++i) incidents.OnBeat(700ms, kFirstIncidentAt);
  EXPECT_THAT(incidents.Report(kFirstIncidentAt), IsEmpty());
  incidents.OnBeat(700ms, kFirstIncidentAt);
  EXPECT_THAT(incidents.Report(kFirstIncidentAt), SizeIs(1));
}

TEST(IncidentsTest, ManyIncidentsOfOneKindAreBoundedAndDisplaceNoOthers) {
  Incidents incidents;
  for (int i = 0; i < 1000; ++i) {
    incidents.Note({.kind = Incident::Kind::kDuplicateName, .detail = std::to_string(i)},
                   kFirstIncidentAt);
  }
  incidents.Note({.kind = Incident::Kind::kNoInodes}, kFirstIncidentAt);
  EXPECT_THAT(incidents.Report(kFirstIncidentAt), SizeIs(Incidents::kMaxOfKind + 1));
}

class NodeIncidentsTest : public ::testing::Test {
 protected:
  // What n1 shows of `node`: "3 pauses", "3 breaks n2", "second n3 at elsewhere:1".
  std::vector<std::string> Of(NodeId node) {
    world_.Pass(200ms);
    const ClusterView view = world_.at(kN1).ViewCluster(world_.now());
    std::vector<std::string> shown;
    for (const Incident& each : view.nodes.at(node.value - 1).load.value().incidents) {
      shown.push_back(Show(each));
    }
    return shown;
  }

  void AskToJoinAsN3(const std::string& peer_address) {
    topology::HelloRequest hello{.envelope = {},
                                 .from = world_.topology().Find(kN3)->card,
                                 .to_name = "n2",
                                 .terms = world_.OptionsOf(kN2).founding.terms,
                                 .topology = {},
                                 .join = true};
    hello.envelope.from = hello.from.uuid = world_.topology().cluster_id;  // Any other UUID.
    if (!peer_address.empty()) hello.from.peer_address = peer_address;
    world_.at(kN2).OnHello(topology::HelloId{1}, hello, world_.now());
  }

  World world_{World::Options{.partitions = 2}};

 private:
  static std::string Show(const Incident& incident) {
    switch (incident.kind) {
      case Incident::Kind::kPause:
        return fmt::format("{} pauses", incident.count);
      case Incident::Kind::kBrokenLink:
        return fmt::format("{} breaks {}", incident.count, incident.node);
      case Incident::Kind::kDuplicateName:
        return fmt::format("second {} at {}", incident.node, incident.detail);
      case Incident::Kind::kSnapshotLimit:
        return "snapshot limit";
      default:
        return incident.kind == Incident::Kind::kConnectionLimit ? "full" : "other";
    }
  }
};

TEST_F(NodeIncidentsTest, ANodeBeginsWithTheCrashesThatItsDiskRemembers) {
  Node::Options options = world_.OptionsOf(kN1);
  options.crashed_ago = {1h, 8s, 4s, 0s};
  const Node node(options, world_.now());
  const Incident crashes = node.ViewCluster(world_.now()).nodes[0].load.value().incidents.at(0);
  EXPECT_EQ(crashes.kind, Incident::Kind::kCrash);
  EXPECT_EQ(crashes.count, 3U);
  EXPECT_EQ(crashes.first_ago, 8s);
}

TEST_F(NodeIncidentsTest, RestartsBreakNoLink) {
  for (int round = 0; round < 4; ++round) {
    world_.Kill(kN3);
    world_.Pass(2s);
    world_.Restart(kN3);
    world_.Pass(3s);
  }
  for (const NodeId node : world_.nodes()) EXPECT_THAT(Of(node), IsEmpty());
}

TEST_F(NodeIncidentsTest, APausedNodeReportsItsPausesAndAccusesNoPeer) {
  for (int round = 0; round < 3; ++round) {
    world_.Freeze(kN3);
    world_.Pass(2s);
    world_.Thaw(kN3);
    world_.Break(kN1, kN3);  // As after a pause that outlasts the keepalive.
    world_.Link(kN1, kN3);
    world_.Pass(3s);
  }
  EXPECT_THAT(Of(kN3), ElementsAre("3 pauses"));
}

TEST_F(NodeIncidentsTest, BothEndsReportALinkThatFallsSilentOrIsClosed) {
  for (int round = 0; round < 3; ++round) {
    world_.Cut(kN2, kN3);
    world_.Break(kN1, kN3);
    world_.Link(kN1, kN3);
    world_.Pass(2s);
    world_.Heal();
    world_.Pass(1s);
  }
  EXPECT_THAT(Of(kN1), ElementsAre("3 breaks n3"));
  EXPECT_THAT(Of(kN2), ElementsAre("3 breaks n3"));
  EXPECT_THAT(Of(kN3), ElementsAre("3 breaks n1", "3 breaks n2"));
}

TEST_F(NodeIncidentsTest, AStateIsShownEverywhereUntilItIsNotRepeated) {
  world_.at(kN2).OnConnectionLimit(world_.now());
  EXPECT_THAT(Of(kN2), ElementsAre("full"));
  world_.Pass(5s);
  EXPECT_THAT(Of(kN2), IsEmpty());
}

TEST_F(NodeIncidentsTest, TheSnapshotLimitIsShownForAMinuteAfterAnyShardHasDroppedASnapshot) {
  world_.at(kN2).SetUsageOfOtherShards({.displaced_snapshots = 1});
  world_.Pass(55s);
  EXPECT_THAT(Of(kN2), ElementsAre("snapshot limit"));
  world_.Pass(10s);
  EXPECT_THAT(Of(kN2), IsEmpty());
}

TEST_F(NodeIncidentsTest, ASecondProcessIsReportedButNotAWipedNodeAtItsOwnAddress) {
  world_.Kill(kN3);
  AskToJoinAsN3("");
  EXPECT_THAT(Of(kN2), IsEmpty());
  AskToJoinAsN3("elsewhere:1");
  EXPECT_THAT(Of(kN2), ElementsAre("second n3 at elsewhere:1"));
}

std::vector<topology::FoundingEffects::Hello> CheckPathsAt(World& world, NodeId node) {
  world.at(node).CheckPaths(world.now());
  return world.at(node).TakeEffects().founding.hellos;
}

TEST(PathCheckTest, OnlyTheAnswerToALargeHelloProvesAPath) {
  World world(2);
  topology::FoundingEffects::Hello hello = CheckPathsAt(world, kN1).at(0);
  ASSERT_TRUE(hello.request.is_large);
  for (const bool is_large : {false, true}) {
    hello.request.is_large = is_large;
    world.at(kN2).OnHello(topology::HelloId{1}, hello.request, world.now());
    const auto answer = world.at(kN2).TakeEffects().founding.answers.at(0).response;
    world.at(kN1).OnHelloAnswer(hello.name, answer, world.now());
    world.Pass(1s);
    EXPECT_EQ(world.at(kN1).ViewCluster(world.now()).nodes[1].large_ago,
              is_large ? std::optional<Duration>(1s) : std::nullopt);
  }
}

TEST(PathCheckTest, ManyRequestsShareOneRound) {
  World world(3);
  EXPECT_THAT(CheckPathsAt(world, kN1), SizeIs(2));
  world.Pass(150ms);
  EXPECT_THAT(CheckPathsAt(world, kN1), IsEmpty());
  world.Pass(50ms);
  EXPECT_THAT(CheckPathsAt(world, kN1), SizeIs(2));
}

}  // namespace
}  // namespace kvd::node
