#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "client/kvctl/rolling/node_command.h"
#include "client/kvctl/rolling/restart_watch.h"
#include "client/kvctl/rolling/rolling_progress.h"
#include "common/random.h"

namespace kvd::kvctl {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

client::ClusterStatus NodesUpFor(Duration uptime, size_t count = 3) {
  client::ClusterStatus status;
  for (size_t i = 1; i <= count; ++i) {
    client::NodeStatus& node = status.nodes.emplace_back();
    node.name = "n" + std::to_string(i);
    node.address = "10.0.0." + std::to_string(i) + ":7400";
    node.state = client::NodeState::kUp;
    node.load.emplace().uptime = uptime;
  }
  return status;
}

TEST(RollingProgressTest, TakesTheReturningNodeFirstAndThenThoseThatAreDown) {
  client::ClusterStatus status = NodesUpFor(1h, 5);
  status.nodes[3].state = client::NodeState::kDown;
  status.nodes.push_back(NodesUpFor(1s).nodes[1]);  // A replacement is listed last.
  const RollingProgress progress{.done = {"n1", "gone"}, .returning = {{"n5", 0s}}};
  EXPECT_THAT(NodesLeftToRoll({}, progress, status), ElementsAre("n5", "n4", "n2", "n3"));
  EXPECT_THAT(NodesLeftToRoll({.nodes = {"n1", "n3"}}, progress, status), ElementsAre("n3"));
}

TEST(RollingProgressTest, BeginsWithAStalledNodeBecauseNoOtherMayStop) {
  client::ClusterStatus status = NodesUpFor(1h);
  status.nodes[1].load.value().disk_stalled = true;
  EXPECT_THAT(NodesLeftToRoll({}, {}, status), ElementsAre("n2", "n1", "n3"));
}

TEST(RollingProgressTest, BelongsToOneCommandAndOneListOfNodes) {
  const uint64_t restart = RollingRequest{.command = {"a", "b"}}.Fingerprint();
  EXPECT_EQ(restart, (RollingRequest{.command = {"a", "b"}, .node_timeout = 1h}.Fingerprint()));
  EXPECT_NE(restart, RollingRequest{.command = {"a b"}}.Fingerprint());
  EXPECT_NE(restart, RollingRequest{.command = {"ab"}}.Fingerprint());
  EXPECT_NE(restart, (RollingRequest{.nodes = {"a"}, .command = {"b"}}.Fingerprint()));
}

TEST(RollingProgressTest, IsReadOnAMachineWithAnotherClock) {
  RollingProgress progress{.fingerprint = 7, .done = {"n1", "n2"}, .returning = {{"n3", 500h}}};
  const std::string text = EncodeRollingProgress(progress, 500h + 2s);
  EXPECT_EQ(text, "kvctl-rolling 1\nrequest 7\ndone n1\ndone n2\nreturning n3 2000");
  progress.returning = {"n3", -1s};
  EXPECT_EQ(DecodeRollingProgress(text, 1s), progress);
}

TEST(RollingProgressTest, IgnoresOtherText) {
  for (const char* text : {"", "kvctl-rolling 1", "kvctl-rolling 2\nrequest 7",
                           "kvctl-rolling 1\nrequest x", "kvctl-rolling 1\ndone \x1b[2J",
                           "kvctl-rolling 1\nreturning n1 -5", "kvctl-rolling 1\n\n"}) {
    EXPECT_EQ(DecodeRollingProgress(text, 0s), std::nullopt) << text;
  }
}

TEST(RestartWatchTest, NeverMistakesTheOldProcessForANewOne) {
  Random random(1);
  const auto up_to = [&](uint64_t ms) { return std::chrono::milliseconds(random.Between(0, ms)); };
  for (int i = 0; i < 5000; ++i) {
    const size_t count = random.Between(3, 30);
    const Duration before = up_to(10'000);
    if (HasJustStarted(NodesUpFor(before, count), "n1")) continue;
    const Duration since = up_to(100'000);
    const Duration heartbeat_age = up_to(1000 + 100 * count);
    RestartWatch watch("n1", 5h, 15min, 5h);
    ASSERT_EQ(watch.Observe(NodesUpFor(before + since - heartbeat_age, count), 5h + since),
              RestartWatch::Phase::kOldProcess);
  }
}

TEST(RestartWatchTest, SeesARestartWhoseNewUptimeIsAboveTheOldOne) {
  RestartWatch watch("n1", 0s, 15min, 10min);
  EXPECT_EQ(watch.Observe(NodesUpFor(10min - 1ms), 10min), RestartWatch::Phase::kRestarted);
}

TEST(RestartWatchTest, IgnoresTheLastUptimeOfANodeThatIsDown) {
  client::ClusterStatus status = NodesUpFor(5s);
  status.nodes[0].state = client::NodeState::kDown;
  RestartWatch watch("n1", 0s, 15min, 0s);
  EXPECT_EQ(watch.Observe(status, 10min), RestartWatch::Phase::kAway);
  EXPECT_FALSE(watch.IsOverdue(10min));
  EXPECT_TRUE(watch.IsOverdue(15min));
}

TEST(RestartWatchTest, GivesUpSoonOnANodeThatDoesNotStop) {
  RestartWatch watch("n1", 0s, 15min, 0s);
  watch.Observe(NodesUpFor(1h), 1s);
  EXPECT_FALSE(watch.IsOverdue(61s));
  EXPECT_TRUE(watch.IsOverdue(2min));
}

TEST(RestartWatchTest, WaitsForAsLongAsTheNodeCatchesUp) {
  RestartWatch watch("n1", 0s, 15min, 0s);
  const auto observe = [&](Duration now, uint64_t behind) {
    client::ClusterStatus status = NodesUpFor(0s);
    status.nodes[0].load.emplace().catch_up_bytes = behind;
    watch.Observe(status, now);
    return watch.IsOverdue(now);
  };
  EXPECT_FALSE(observe(10min, 0));
  EXPECT_FALSE(observe(20min, 900));
  EXPECT_FALSE(observe(30min, 800));
  EXPECT_FALSE(observe(40min, 850));
  EXPECT_TRUE(observe(50min, 810));
}

TEST(RestartWatchTest, ARestartBeforeAScheduledRebootDoesNotCount) {
  client::ClusterStatus status = NodesUpFor(5s);
  status.nodes[0].load.value().shutdown_scheduled = true;
  RestartWatch watch("n1", 0s, 15min, 0s);
  EXPECT_EQ(watch.Observe(status, 10s), RestartWatch::Phase::kAwaitsShutdown);
  EXPECT_FALSE(watch.IsOverdue(10min));
  EXPECT_EQ(watch.Observe(NodesUpFor(5s), 10min), RestartWatch::Phase::kRestarted);
}

TEST(RelapseWatchTest, FindsOnlyAWatchedNodeThatRunsALaterProcess) {
  RelapseWatch watch;
  watch.Add("n2", NodesUpFor(5s), 1h);
  EXPECT_EQ(watch.FindRelapse(NodesUpFor(44s), 1h + 40s), std::nullopt);
  EXPECT_EQ(watch.FindRelapse(NodesUpFor(10h), 11h), std::nullopt);
  watch.Add("n2", NodesUpFor(1s), 1h + 41s);
  EXPECT_EQ(watch.FindRelapse(NodesUpFor(1s), 1h + 41s), "n2");
  EXPECT_EQ(watch.FindRelapse(NodesUpFor(10min), 1h + 11min), "n2");
}

TEST(RollingProgressTest, OnlyTheRequestedNodesCountForTheirReleases) {
  client::ClusterStatus status = NodesUpFor(1h);
  status.nodes[0].load.value().version = "new";
  EXPECT_EQ(NodesByRelease({}, status).size(), 2U);
  EXPECT_EQ(NodesByRelease({.nodes = {"n2", "n3"}}, status).size(), 1U);
}

TEST(RollingProgressTest, OnlyANewReleaseMustSettleUnlessATimeIsGiven) {
  client::ClusterStatus status = NodesUpFor(1h);
  EXPECT_EQ(TimeToSettle({}, "old", "old", status), 0s);
  EXPECT_EQ(TimeToSettle({}, "old", "new", status), 60s);
  EXPECT_EQ(TimeToSettle({.settle = 0s}, "old", "new", status), 0s);
  EXPECT_EQ(TimeToSettle({.settle = 5s}, "old", "old", status), 5s);
  EXPECT_EQ(TimeToSettle({}, "", "old", status), 0s);
  status.nodes[0].load.value().version = "new";
  EXPECT_EQ(TimeToSettle({}, "", "new", status), 60s);
}

TEST(NodeCommandTest, FillsInTheNodeButLeavesTheShellsVariables) {
  client::NodeStatus node = NodesUpFor(1h).nodes[1];
  node.address = "[fd00::2]:7400";
  const auto command = CommandForNode({"root@{host}", "{node}{node}", "${node} {} {x}"}, node);
  ASSERT_TRUE(command.ok());
  EXPECT_THAT(command->words, ElementsAre("root@fd00::2", "n2n2", "${node} {} {x}"));
  EXPECT_THAT(command->variables, ElementsAre("KVCTL_ROLLING_NODE=n2", "KVCTL_ROLLING_HOST=fd00::2",
                                              "KVCTL_ROLLING_ADDRESS=[fd00::2]:7400"));
}

TEST(NodeCommandTest, RefusesWhatAShellOrAnOptionParserWouldRead) {
  for (const std::string text : {"a;b", "$(a)", "a b", "-a", "a'b", "a\nb", "*", ""}) {
    client::NodeStatus named = NodesUpFor(1h).nodes[0];
    client::NodeStatus addressed = named;
    named.name = text;
    addressed.address = text + ":7400";
    EXPECT_EQ(CommandForNode({"true"}, named).exit_code(), ExitCode::kUnsafe) << text;
    EXPECT_EQ(CommandForNode({"true"}, addressed).exit_code(), ExitCode::kUnsafe) << text;
  }
}

}  // namespace
}  // namespace kvd::kvctl
