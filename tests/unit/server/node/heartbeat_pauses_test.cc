// Idle nodes of a large cluster send few heartbeats, and still notice failures in time.

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "server/heartbeat/pacer.h"
#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

constexpr NodeId kOpposite{6};  // No neighbour of n1.

class IdleWorld : public World {
 public:
  explicit IdleWorld(const Options& options = {.nodes = 12}) : World(options) { Pass(2s); }

  size_t CountFramesPerNodeAndSecond() {
    size_t frames = 0;
    SetFilter([&frames](Sent&) { return ++frames > 0; });
    Pass(4s);
    SetFilter({});
    return frames / 4 / nodes().size();
  }

  NodeView Seen(NodeId by, NodeId peer) {
    const std::vector<NodeView> all = at(by).ViewCluster(now()).nodes;
    return *std::ranges::find(all, topology().Find(peer)->card.uuid,
                              [](const NodeView& each) { return each.card.uuid; });
  }

  // The nodes that have ever suspected `peer`.
  int64_t CountSuspecting(NodeId peer) {
    return std::ranges::count_if(nodes(), [&](NodeId by) { return Seen(by, peer).suspicions > 0; });
  }
};

TEST(HeartbeatPausesTest, SixteenIdleNodesSendAThirdOfTheFramesAndKeepTheirOwners) {
  IdleWorld world({.nodes = 16, .partitions = 256});
  const uint64_t batches = world.BatchesOf(kN1);
  EXPECT_LE(world.CountFramesPerNodeAndSecond(), 55U);
  EXPECT_EQ(world.BatchesOf(kN1), batches);
  EXPECT_TRUE(world.IsServedAsDesired());
  for (const NodeId node : world.nodes()) EXPECT_EQ(world.CountSuspecting(node), 0);
}

TEST(HeartbeatPausesTest, AllNodesLearnOfAReloadWithinOneInterval) {
  IdleWorld world({.nodes = 24, .partitions = 32});
  for (const Configured& configured : {Configured{1}, Configured{1, 2}, Configured{1, 2, true}}) {
    world.at(kOpposite).SetConfigured(configured);
    world.Pass(110ms);
    for (const NodeId by : world.nodes()) {
      ASSERT_EQ(world.Seen(by, kOpposite).load->configured, configured);
    }
  }
}

TEST(HeartbeatPausesTest, AllNodesLearnOfANewRedisMasterWithinOneInterval) {
  IdleWorld world({.nodes = 24, .partitions = 32});
  world.at(kOpposite).SetSentinel({"host:6379", 2}, world.now());
  world.Pass(110ms);
  for (const NodeId by : world.nodes())
    EXPECT_EQ(world.Seen(by, kOpposite).load->sentinel.epoch, 2U);
}

TEST(HeartbeatPausesTest, ARedisPortThatStopsReportingIsNoLongerAdvertised) {
  IdleWorld world({.nodes = 24, .partitions = 32});
  world.at(kOpposite).SetSentinel({"host:6379", 2}, world.now());
  const auto seen = [&] { return world.Seen(world.nodes().front(), kOpposite).load->sentinel; };
  world.Pass(SentinelReport::kLifetime - 100ms);
  EXPECT_EQ(seen().address, "host:6379");
  world.Pass(300ms);
  EXPECT_EQ(seen(), SentinelReport{.epoch = 2});
}

TEST(HeartbeatPausesTest, MoreNodesDoNotSendMoreFrames) {
  IdleWorld world({.nodes = 24, .partitions = 32});
  EXPECT_LE(world.CountFramesPerNodeAndSecond(), 55U);
}

TEST(HeartbeatPausesTest, AllNodesSuspectAFrozenNodeWithinTheUsualTimeout) {
  IdleWorld world;
  world.Freeze(kOpposite);
  world.Pass(310ms);
  EXPECT_EQ(world.CountSuspecting(kOpposite), 11);
  world.Thaw(kOpposite);
  world.Pass(110ms);
  EXPECT_EQ(world.Seen(kN1, kOpposite).state, NodeState::kUp);
}

TEST(HeartbeatPausesTest, ANodeThatFreezesWithBothNeighboursIsSuspectedNext) {
  IdleWorld world;
  for (const uint32_t id : {5U, 6U, 7U}) world.Freeze(NodeId{id});
  world.Pass(800ms);
  EXPECT_EQ(world.CountSuspecting(kOpposite), 9);
}

TEST(HeartbeatPausesTest, ANodeThatOnlyItsNeighbourMissesIsSuspectedByNoOther) {
  IdleWorld world;
  world.Cut(kN1, kN2);
  world.Pass(2s);
  EXPECT_EQ(world.CountSuspecting(kN1), 1);
  EXPECT_EQ(world.CountSuspecting(kN2), 1);
}

TEST(HeartbeatPausesTest, ANodeThatWasStalledWaitsForItsFramesOnceBeforeItAlertsOthers) {
  heartbeat::FailureDetector detector{heartbeat::FailureDetector::Options{}};
  heartbeat::Pacer pacer(detector);
  const Instant start(1s);
  detector.Add(kN2, start);
  detector.Heard(kN2, start);
  pacer.SetPeers(kN1, {kN2}, /*enabled=*/true);
  (void)pacer.TakeDue(/*is_beat=*/true, start);
  (void)pacer.TakeDue(/*is_beat=*/true, start + 200ms);
  EXPECT_TRUE(pacer.missed().empty());
  EXPECT_EQ(pacer.NextUrgentAt(), start + 220ms);
  (void)pacer.TakeDue(/*is_beat=*/false, start + 280ms);
  EXPECT_EQ(pacer.missed(), std::vector{kN2});
}

TEST(HeartbeatPausesTest, AForwardEndsThePauseOfTheOwner) {
  IdleWorld world;
  const std::string key = world.KeyOf(kOpposite);
  bool is_pausing = false;
  world.SetFilter([&is_pausing](World::Sent& sent) {
    is_pausing = is_pausing || (sent.from == kOpposite && sent.to == kN1);
    return true;
  });
  (void)world.PassUntil([&] { return is_pausing; });
  world.Cut(kN1, kOpposite);
  const CallId call = world.Get(kN1, key);
  EXPECT_LE(world.Await(call), 420ms) << "the timeout, and a heartbeat of the relay";
  EXPECT_EQ(world.OutcomeOf(call), "absent");
}

TEST(HeartbeatPausesTest, AllNodesHearAtOnceThatANodeStops) {
  IdleWorld world;
  world.at(kOpposite).StartDraining(world.now());
  world.Settle();
  for (const NodeId by : world.nodes()) {
    EXPECT_EQ(world.Seen(by, kOpposite).state, NodeState::kDraining) << by;
  }
}

}  // namespace
}  // namespace kvd::node
