// Nodes join, leave, are lost and replaced while clients write, read and count: nobody's operation
// fails, and nothing acknowledged is lost.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "client/admin.h"
#include "tests/integration/support/logs.h"
#include "tests/integration/support/traffic.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/files.h"
#include "tests/support/http.h"
#include "tests/support/process.h"
#include "tests/support/reserved_port.h"

namespace kvd::testing {
namespace {

using client::JobState;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class ReshapingTest : public ::testing::Test {
 protected:
  static constexpr int kPartitions = 64;

  explicit ReshapingTest(int founders = 3)
      : cluster_({.nodes = 5,
                  .founders = founders,
                  .partitions = kPartitions,
                  .divided = true,
                  .settings = std::string(Cluster::kQuickStop) +
                              "rebalance: { max_bytes_per_second: 256KiB }\n"}) {}

  // So much that to move it takes a few seconds.
  void Fill() const {
    for (int i = 0; i < kPartitions; ++i) {
      EXPECT_TRUE(asker_.Put("bulk" + std::to_string(i), std::string(32'000, 'v')).ok());
    }
  }

  std::vector<client::Job> Jobs() const {
    const auto jobs = client::Admin(asker_).ListJobs();
    return jobs.ok() ? *jobs : std::vector<client::Job>{};
  }

  // Some replicas have moved, others have not.
  void AwaitHalfway() const {
    EXPECT_TRUE(Eventually([this] {
      return std::ranges::any_of(
          Jobs(), [](const client::Job& job) { return !job.has_ended() && job.copies_done() > 0; });
    })) << "nothing moves";
  }

  // So many jobs are done, and none is under way.
  void AwaitDone(size_t jobs) const {
    EXPECT_TRUE(Eventually([&] {
      const auto all = Jobs();
      return all.size() == jobs && std::ranges::all_of(all, &client::Job::has_ended);
    })) << "a job does not end";
    for (const client::Job& job : Jobs()) EXPECT_EQ(job.state, JobState::kDone) << job.id;
  }

  // How many replicas each node should hold.
  [[nodiscard]] std::map<std::string, int> Copies(int seen_by) const {
    std::map<std::string, int> copies;
    const auto ring = cluster_.ClientOf(seen_by).GetRing();
    if (!ring.ok()) return copies;
    for (const auto& partition : ring->partitions) {
      for (const uint32_t at : partition.replicas) ++copies[ring->nodes[at].name];
    }
    return copies;
  }

  void ExpectEven(size_t nodes, int seen_by) const {
    const auto copies = Copies(seen_by);
    ASSERT_EQ(copies.size(), nodes);
    const auto [least, most] =
        std::ranges::minmax_element(copies, {}, [](const auto& each) { return each.second; });
    EXPECT_LE(most->second - least->second, 1);
  }

  void ExpectDone(std::vector<std::string> words) const {
    words.insert(words.begin(), {"--timeout", "60s"});
    const Finished finished = cluster_.Kvctl(words);
    EXPECT_EQ(finished.code, 0) << finished.err;
    EXPECT_THAT(finished.err + finished.out, HasSubstr("done in"));
  }

  Cluster cluster_;
  const client::Client asker_ = *client::Client::Open(
      {.endpoints = {cluster_.address(3), cluster_.address(2), cluster_.address(1)}});
};

TEST_F(ReshapingTest, NobodyNoticesThatNodesJoinAndLeaveWhileOthersAreKilled) {
  Fill();
  Traffic traffic(cluster_);
  traffic.Await(kAWhile);

  cluster_.Start(4);
  cluster_.Start(5);
  AwaitHalfway();
  cluster_.Kill(2);
  traffic.Await(kAWhile);
  cluster_.Start(2);
  const size_t joins = Jobs().size();  // One, if both called in at once.
  AwaitDone(joins);
  cluster_.AwaitReady();
  ExpectEven(5, 3);

  ExpectDone({"leave", "n1", "--yes", "--wait"});
  EXPECT_EQ(cluster_.AwaitEnd(1), 0);
  EXPECT_EQ(cluster_.Kvctl({"leave", "n4", "--yes"}).code, 0);
  AwaitHalfway();
  cluster_.Kill(5);
  traffic.Await(kAWhile);
  cluster_.Start(5);
  EXPECT_EQ(cluster_.AwaitEnd(4), 0);
  AwaitDone(joins + 2);
  ExpectEven(3, 2);
  cluster_.ExpectStable(2);  // Although n2 and n5 have each crashed once.

  traffic.Await(kAWhile);
  traffic.Stop();
  for (const int node : {2, 3, 5}) traffic.ExpectNothingLost(cluster_.ClientOf(node));
  EXPECT_THAT(traffic.anomalies(), IsEmpty());
  EXPECT_THAT(traffic.failures(), IsEmpty());
}

class GrowthTest : public ReshapingTest {
 protected:
  GrowthTest() : ReshapingTest(/*founders=*/1) {}

  // Each partition has so many replicas.
  void ExpectReplicas(size_t copies, int seen_by) const {
    const auto ring = cluster_.ClientOf(seen_by).GetRing();
    ASSERT_TRUE(ring.ok()) << ring.error().message;
    for (const auto& partition : ring->partitions) EXPECT_EQ(partition.replicas.size(), copies);
  }

  // Waits until nothing is under way and so many nodes share the partitions.
  void AwaitNodes(size_t nodes, int seen_by) const {
    EXPECT_TRUE(Eventually([&] {
      return std::ranges::all_of(Jobs(), &client::Job::has_ended) &&
             Copies(seen_by).size() == nodes;
    })) << "not yet "
        << nodes << " nodes";
  }
};

TEST_F(GrowthTest, OneNodeGrowsToFiveAndBackWhileItIsWrittenTo) {
  Traffic traffic(cluster_);
  traffic.Await(kAWhile);
  ExpectReplicas(1, 1);
  for (const int node : {2, 3}) cluster_.Start(node);
  AwaitNodes(3, 1);
  ExpectReplicas(3, 1);
  ExpectEven(3, 1);
  for (const int node : {4, 5}) cluster_.Start(node);
  AwaitNodes(5, 1);
  ExpectReplicas(3, 1);
  ExpectEven(5, 1);
  traffic.Await(kAWhile);
  cluster_.ExpectStable(1);

  for (const char* node : {"n5", "n4"}) ExpectDone({"leave", node, "--yes", "--wait"});
  cluster_.ExpectStable(1);
  ExpectReplicas(3, 1);
  const Finished refused = cluster_.KvctlAt(1, {"leave", "n3", "--yes"});
  EXPECT_EQ(refused.code, 10) << refused.err;
  EXPECT_THAT(refused.err, HasSubstr("2 nodes would remain and there are 3 replicas"));
  for (const char* node : {"n3", "n2"}) {
    ExpectDone({"leave", node, "--yes", "--wait", "--accept-fewer-replicas"});
  }
  for (const int node : {2, 3, 4, 5}) EXPECT_EQ(cluster_.AwaitEnd(node), 0);
  ExpectReplicas(1, 1);

  traffic.Await(kAWhile);
  traffic.Stop();
  traffic.ExpectNothingLost(cluster_.ClientOf(1));
  EXPECT_THAT(traffic.anomalies(), IsEmpty());
  EXPECT_THAT(traffic.failures(), IsEmpty());
}

TEST_F(ReshapingTest, ALostNodeIsReplacedAndNeverServesAgain) {
  Traffic traffic(cluster_);
  traffic.Await(kAWhile);
  cluster_.Kill(2);
  cluster_.Start(4);
  AwaitHalfway();
  AwaitDone(1);
  ExpectDone({"remove", "n2", "--confirm", "n2", "--wait"});
  ExpectEven(3, 1);
  traffic.Await(kAWhile);
  traffic.Stop();
  for (const int node : {1, 3, 4}) traffic.ExpectNothingLost(cluster_.ClientOf(node));
  EXPECT_THAT(traffic.anomalies(), IsEmpty());
  EXPECT_THAT(traffic.failures(), IsEmpty());

  // It hears that it is no member, keeps what it has, and is refused from then on.
  cluster_.Start(2);
  EXPECT_EQ(cluster_.AwaitEnd(2), 0);
  EXPECT_THAT(cluster_.log(2), HasSubstr("n2 is no member of cluster demo any more"));
  cluster_.Start(2);
  EXPECT_EQ(cluster_.AwaitEnd(2), 78);
  EXPECT_THAT(cluster_.log(2), HasSubstr("n2 was removed from cluster demo"));
}

TEST_F(ReshapingTest, AReplacementTakesThePlaceOfAnotherNode) {
  const auto before = Copies(3);
  EXPECT_EQ(cluster_.ClientOf(1).Put("key", "value").ok(), true);
  const Finished early = cluster_.Kvctl({"replace", "n1", "n4", "--yes"});
  EXPECT_EQ(early.code, 6);
  EXPECT_THAT(early.err, HasSubstr("n4 has not called in"));
  cluster_.Start(4);
  ExpectDone({"replace", "n1", "n4", "--yes", "--wait"});
  EXPECT_EQ(cluster_.AwaitEnd(1), 0);
  const auto after = Copies(3);
  EXPECT_EQ(after.at("n4"), before.at("n1"));
  EXPECT_EQ(after.at("n2"), before.at("n2"));
  EXPECT_EQ(cluster_.ClientOf(4).Get("key")->entry->value, "value");
}

// As Kubernetes has it: whatever ends is started again, on the same disk.
TEST_F(ReshapingTest, ANodeThatStaysWaitsWhenItHasLeftAndJoinsAnewWhenItIsStartedAgain) {
  const ReservedPort http;
  auto command = cluster_.Command(4);
  command.insert(command.end(), {"--stay", "--http-listen", http.address()});
  const Process::Options options{.command = command,
                                 .log_file = (cluster_.folder() / "stays.log").string()};
  const auto log = [&] { return ReadWholeFile(options.log_file); };
  const auto is_member = [this] { return Copies(3).contains("n4"); };
  {
    Process node(options);
    EXPECT_TRUE(Eventually(is_member)) << log();
    AwaitDone(1);
    ExpectDone({"leave", "n4", "--yes", "--wait"});
    EXPECT_TRUE(Logs(options.log_file, "waits to be stopped"));
    EXPECT_EQ(HttpGet(http.address(), "/livez").code, 200);
    EXPECT_FALSE(is_member());
    node.Signal(SIGTERM);
    EXPECT_EQ(node.Wait(kTimeout), 0);
  }
  WriteWholeFile(cluster_.data_dir(4) / ".gitkeep", "");
  // Of a cluster that was recovered since, it may have the only copies: the next start finds them.
  const std::string file = ReadWholeFile(cluster_.file_of_joiners());
  std::string recovered = file;
  recovered.insert(file.find(" }"), ", id: 01234567-89ab-4def-8123-456789abcdef");
  WriteWholeFile(cluster_.file_of_joiners(), recovered);
  const Finished refused = RunToEnd({.command = command});
  EXPECT_EQ(refused.code, 78) << refused;
  EXPECT_THAT(refused.err, HasSubstr("belongs to cluster"));
  WriteWholeFile(cluster_.file_of_joiners(), file);
  Process node(options);
  EXPECT_TRUE(Eventually(is_member)) << log();
  EXPECT_TRUE(Logs(options.log_file, "joins it anew"));
  EXPECT_TRUE(std::filesystem::exists(cluster_.data_dir(4) / ".gitkeep"));
}

TEST_F(ReshapingTest, AnAbortedJoinLeadsBack) {
  Fill();
  cluster_.Start(4);
  AwaitHalfway();
  const Finished abort = cluster_.Kvctl({"jobs", "1", "--abort"});
  EXPECT_EQ(abort.code, 0) << abort.err;
  EXPECT_EQ(cluster_.AwaitEnd(4), 0);
  EXPECT_TRUE(Eventually([this] {
    const auto jobs = Jobs();
    return jobs.size() == 1 && jobs[0].state == JobState::kAborted;
  }));
  ExpectEven(3, 1);
}

}  // namespace
}  // namespace kvd::testing
