// Nodes that see another number of CPUs than this machine has, through tests/support/cpu_count.c.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "tests/integration/support/traffic.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/process.h"

namespace kvd::testing {
namespace {

using ::testing::IsEmpty;

std::vector<std::string> WithCpus(int cpus) {
  return {Preloading(KVD_CPU_COUNT), fmt::format("TEST_CPUS={}", cpus)};
}

int ThreadsNamed(const Process& process, const std::string& name) {
  int count = 0;
  const std::string tasks = fmt::format("/proc/{}/task", process.pid());
  for (const auto& task : std::filesystem::directory_iterator(tasks)) {
    std::string found;
    std::ifstream(task.path() / "comm") >> found;  // It stays empty if the thread has ended.
    if (found == name) ++count;
  }
  return count;
}

void ExpectShardThreads(const Process& node, int shards) {
  for (const char* name : {"kvd-shard", "kvd-apply"}) {
    EXPECT_TRUE(Eventually([&] { return ThreadsNamed(node, name) == shards; }))
        << ThreadsNamed(node, name) << " threads are named " << name << ", not " << shards;
  }
}

void ExpectThreadsOfSixteenCpus(const Process& node) {
  ExpectShardThreads(node, 6);
  EXPECT_TRUE(Eventually([&] { return ThreadsNamed(node, "kvd-loop") > 1; }));
  EXPECT_TRUE(Eventually([&] { return ThreadsNamed(node, "kvd-link") > 0; }));
}

TEST(NodeSizesTest, ThreadsFollowTheCpus) {
  Cluster cluster({.nodes = 1, .partitions = 16, .start = false});
  cluster.Start(1, WithCpus(2));
  cluster.AwaitReady();
  ExpectShardThreads(cluster.process(1), 1);
  EXPECT_EQ(ThreadsNamed(cluster.process(1), "kvd-loop"), 1);
  ASSERT_EQ(cluster.Stop(1), 0);

  // Under `with_cpus 16`, a node that is started as in any other test must have these threads.
  const char* inherited = std::getenv("TEST_CPUS");
  const bool has_sixteen = inherited != nullptr && std::string(inherited) == "16";
  cluster.Start(1, has_sixteen ? std::vector<std::string>{} : WithCpus(16));
  cluster.AwaitReady();
  ExpectThreadsOfSixteenCpus(cluster.process(1));
}

TEST(NodeSizesTest, NodesOfTwoEightAndSixteenCpusWorkTogether) {
  Cluster cluster({.partitions = 32, .start = false});
  cluster.Start(1, WithCpus(2));
  cluster.Start(2, WithCpus(8));
  cluster.Start(3, WithCpus(16));
  cluster.AwaitReady();
  ExpectThreadsOfSixteenCpus(cluster.process(3));

  Traffic traffic(cluster, 6);
  traffic.Await(kAWhile);
  cluster.Kill(3);
  traffic.Await(kAWhile);
  cluster.Start(3, WithCpus(16));
  cluster.AwaitReady();
  traffic.Stop();
  EXPECT_THAT(traffic.anomalies(), IsEmpty());
  EXPECT_THAT(traffic.failures(), IsEmpty());

  ASSERT_EQ(cluster.Kvctl({"bench", "--records", "100", "--no-run"}).code, 0);
  for (int node = 1; node <= cluster.size(); ++node) {
    traffic.ExpectNothingLost(cluster.ClientOf(node));
    EXPECT_EQ(cluster.KvctlAt(node, {"count", "bench/0"}).out, "100\n") << NodeName(node);
  }
}

}  // namespace
}  // namespace kvd::testing
