// Every node in turn is killed, frozen, stopped and started again while clients write, read and
// count: nobody's operation fails, nothing acknowledged is lost, nothing is applied twice, and no
// answer is one that a linearizable store would not give.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "tests/integration/support/traffic.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr int kClients = 6;

void Conclude(Traffic& traffic, const Cluster& cluster) {
  traffic.Await(kAWhile);
  traffic.Stop();
  for (int node = 1; node <= cluster.size(); ++node) {
    traffic.ExpectNothingLost(cluster.ClientOf(node));
  }
  EXPECT_THAT(traffic.anomalies(), IsEmpty());
  EXPECT_THAT(traffic.failures(), IsEmpty());
}

void KillEachUnderTraffic(Cluster& cluster) {
  Traffic traffic(cluster, kClients);
  for (int victim = 1; victim <= 3; ++victim) {
    traffic.Await(kAWhile);
    cluster.Kill(victim);
    traffic.Await(kAWhile);
    cluster.Start(victim);
    cluster.AwaitReady();
  }
  Conclude(traffic, cluster);
}

TEST(FailoverTest, NobodyNoticesThatNodesAreKilled) {
  Cluster cluster({.partitions = 32, .aged = true});
  KillEachUnderTraffic(cluster);
}

TEST(FailoverTest, NobodyNoticesThatNodesInDifferentlyManyShardsAreKilled) {
  Cluster cluster({.divided = true});
  KillEachUnderTraffic(cluster);
}

TEST(FailoverTest, NobodyNoticesThatNodesFreeze) {
  Cluster cluster({.partitions = 32, .aged = true});
  Traffic traffic(cluster, kClients);
  for (int victim = 1; victim <= 3; ++victim) {
    traffic.Await(kAWhile);
    cluster.Freeze(victim);
    traffic.Await(kAWhile);
    cluster.Thaw(victim);
    cluster.AwaitReady();
  }
  Conclude(traffic, cluster);
}

TEST(FailoverTest, TheFirstWriteOfANewClientOutlivesItsOwnerInAnOldCluster) {
  Cluster cluster({.partitions = 16, .aged = true});
  const int owner = std::stoi(cluster.ClientOf(1).Get("visits")->served.owner.substr(1));
  cluster.Freeze(owner);
  const Finished incr = cluster.KvctlAt(owner % 3 + 1, {"incr", "visits"});
  EXPECT_EQ(incr.out, "1\n") << incr;
}

TEST(FailoverTest, NobodyNoticesARollingRestart) {
  Cluster cluster({.partitions = 32, .aged = true});
  Traffic traffic(cluster, kClients);
  for (int round = 0; round < 2; ++round) {
    for (int node = 1; node <= 3; ++node) {
      traffic.Await(kAWhile);
      EXPECT_EQ(cluster.Stop(node), 0);
      traffic.Await(kAWhile);
      cluster.Start(node);
      cluster.AwaitReady();
    }
  }
  cluster.ExpectStable(1);
  Conclude(traffic, cluster);
}

// The others are restarted meanwhile: what it misses is no longer in their memory.
TEST(FailoverTest, ANodeThatWasAwayHasEverythingWhenItsWordIsNeeded) {
  Cluster cluster;
  cluster.Kill(3);
  Traffic traffic(cluster, kClients);
  traffic.Await(kAWhile);
  traffic.Stop();
  for (int round = 0; round < 2; ++round) {
    for (const int node : {1, 2}) EXPECT_EQ(cluster.Stop(node), 0);
    for (const int node : {1, 2}) cluster.Start(node);
    cluster.AwaitReady();
  }
  cluster.Start(3);
  cluster.AwaitReady();
  cluster.Kill(1);  // Now its word is needed.
  traffic.ExpectNothingLost(cluster.ClientOf(3));
  EXPECT_THAT(traffic.anomalies(), IsEmpty());
}

TEST(FailoverTest, ANodeWithADamagedLogRefusesToStartAndTheOthersGoOn) {
  Cluster cluster;
  Traffic traffic(cluster, kClients);
  traffic.Await(kAWhile);
  cluster.Kill(2);
  for (const auto& entry : std::filesystem::directory_iterator(cluster.data_dir(2) / "log")) {
    if (entry.path().extension() != ".segment") continue;
    std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(1000);
    file.write("damaged, not torn: what follows is intact", 41);
  }
  const Finished refused = RunToEnd({.command = cluster.Command(2)});
  EXPECT_EQ(refused.code, 65) << refused;
  EXPECT_THAT(refused.err, HasSubstr("kvd: ")) << refused;
  traffic.Await(kAWhile);
  traffic.Stop();
  for (const int node : {1, 3}) traffic.ExpectNothingLost(cluster.ClientOf(node));
  EXPECT_THAT(traffic.anomalies(), IsEmpty());
  EXPECT_THAT(traffic.failures(), IsEmpty());
}

TEST(FailoverTest, OfTwoNodesNoneMayBeMissing) {
  Cluster cluster({.nodes = 2});
  ASSERT_TRUE(cluster.ClientOf(1).Put("key", "value").ok());
  cluster.Kill(2);
  ASSERT_TRUE(Eventually([&] { return cluster.StateOf(2, 1) == client::NodeState::kDown; }));
  // The owner needs a moment to notice; what it proposed until then has an unknown outcome.
  EXPECT_TRUE(Eventually([&] {
    return cluster.KvctlAt(1, {"put", "key", "perhaps", "--timeout", "3s"}).code == 6;
  }));
  cluster.Start(2);
  const auto put = cluster.ClientOf(1).Put("key", "again");
  EXPECT_TRUE(put.ok()) << put.error().message;
  EXPECT_EQ(cluster.ClientOf(2).Get("key")->entry->value, "again");
}

}  // namespace
}  // namespace kvd::testing
