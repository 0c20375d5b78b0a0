#include "client/kvctl/status/render_top.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvd::kvctl {
namespace {

using ::testing::HasSubstr;

// Two nodes and four partitions, of which n1 owns 0 and 2; `bases` is how far each is.
Sample SampleAt(int second, std::vector<Index> bases, uint64_t keys = 1000) {
  Sample sample;
  sample.at = std::chrono::seconds(second);
  sample.status.cluster = "demo";
  sample.status.epoch = Epoch{1};
  for (const std::string name : {"n1", "n2"}) {
    client::NodeStatus node;
    node.name = name;
    node.state = client::NodeState::kUp;
    node.owned = 2;
    node.load = client::NodeLoad{.keys = keys, .disk_bytes = keys << 10U, .version = "0.1.0"};
    sample.status.nodes.push_back(node);
    sample.ring.nodes.push_back({.name = name, .address = "", .zone = ""});
  }
  for (uint32_t p = 0; p < bases.size(); ++p) {
    sample.ring.partitions.push_back({.replicas = {0, 1}, .owner = p % 2, .base = bases[p]});
  }
  return sample;
}

// As many reads as `counts` says: within 50 us, 100 us, 250 us.
Sample::TrafficAt Reads(int second, std::vector<uint64_t> counts) {
  return {.traffic = {.reads = std::move(counts), .writes = {0, 0, 0}},
          .at = std::chrono::seconds(second)};
}

TEST(RenderTopTest, ReadsAreThoseThatNodesWereAskedSinceTheLookBefore) {
  Sample before = SampleAt(1, {10, 10});
  Sample now = SampleAt(3, {10, 10});
  before.traffic = {{"n1", Reads(1, {100, 0, 0})}, {"n2", Reads(1, {500, 0, 0})}};
  now.traffic = {{"n1", Reads(3, {100, 200, 0})}, {"n2", Reads(3, {0, 0, 20})}};  // n2 restarted.
  const std::string page = RenderTop(before, now, false);
  EXPECT_THAT(page, HasSubstr("   110 reads/s   0 writes/s\n"
                              "reads   p50 0.08 ms   p99 0.23 ms\n"
                              "writes  p50 -   p99 -\n"
                              "NODE  STATE  OWNS  READS/S  WRITES/S"));
  EXPECT_THAT(page, HasSubstr("\nn1    up        2      100         0"));
  EXPECT_THAT(page, HasSubstr("\nn2    up        2       10         0"));
  EXPECT_THAT(TopJson(before, now), HasSubstr(R"("reads_per_second":110,"read_p50_us":77,)"));
}

TEST(RenderTopTest, ReplicasThatAJobMovesDegradeNothing) {
  const Sample before = SampleAt(1, {10, 10});
  Sample now = SampleAt(2, {10, 10});
  now.status.nodes[1].load->awaited_snapshots = 1;
  EXPECT_THAT(RenderTop(before, now, false), HasSubstr("DEGRADED"));
  now.jobs = {{.id = 1, .kind = client::JobKind::kRebalance, .copies_left = 1}};
  EXPECT_THAT(RenderTop(before, now, false), HasSubstr("healthy"));
}

TEST(RenderTopTest, ACrashLoopHasTheNameThatStatusGivesIt) {
  Sample now = SampleAt(2, {10, 10});
  now.status.nodes[1].load->incidents = {
      {.kind = Incident::Kind::kCrash, .count = 5, .is_ongoing = true}};
  EXPECT_THAT(RenderTop(SampleAt(1, {10, 10}), now, false), HasSubstr("UNSTABLE"));
}

TEST(RenderTopTest, RatesAreOverTheTimeBetweenTheAnswersOfTheNode) {
  Sample before = SampleAt(1, {10, 10});
  Sample now = SampleAt(2, {10, 10});
  before.traffic = {{"n1", Reads(1, {0, 0, 0})}, {"n2", Reads(1, {0, 0, 0})}};
  now.traffic = {{"n1", Reads(2, {100, 0, 0})}, {"n2", Reads(5, {400, 0, 0})}};
  const std::string page = RenderTop(before, now, false);
  EXPECT_THAT(page, HasSubstr("   200 reads/s   "));
  EXPECT_THAT(page, HasSubstr("\nn2    up        2      100"));
}

TEST(RenderTopTest, WritesAreThoseSinceTheLookBefore) {
  const std::string page =
      RenderTop(SampleAt(1, {10, 10, 10, 10}), SampleAt(3, {210, 20, 12, 10}, 1500), false);
  EXPECT_EQ(page,
            "cluster demo   healthy   2/2 nodes up   106 writes/s\n"
            "NODE  STATE  OWNS  READS/S  WRITES/S  KEYS  KEYS/S     DISK    DISK/S  BEHIND\n"
            "n1    up        2        -       101  1500    +250  1.5 MiB  +250 KiB       -\n"
            "n2    up        2        -         5  1500    +250  1.5 MiB  +250 KiB       -\n"
            "written most: partition 0 (n1) 100/s, 1 (n2) 5/s, 2 (n1) 1/s\n");
}

TEST(RenderTopTest, WhatNobodyKnewIsNoBurstOfWrites) {
  // Partition 0 was told by nobody at first; of 1 a node answers that is behind the one before.
  const std::string page = RenderTop(SampleAt(1, {0, 50}), SampleAt(2, {5000, 40}), false);
  EXPECT_THAT(page, HasSubstr("   0 writes/s\n"));
  EXPECT_THAT(page, HasSubstr("\nnothing is written\n"));
}

TEST(RenderTopTest, NodesWithOtherRulesAreDegradedAsInStatus) {
  const Sample before = SampleAt(1, {10, 10});
  Sample now = SampleAt(2, {10, 10});
  now.status.nodes[0].load->rules_variant = 1;
  now.status.nodes[1].load->rules_variant = 2;
  EXPECT_THAT(RenderTop(before, now, false), HasSubstr("DEGRADED"));
  EXPECT_THAT(TopJson(before, now), HasSubstr(R"("state":"degraded")"));
}

TEST(RenderTopTest, JsonIsOneObject) {
  EXPECT_EQ(TopJson(SampleAt(1, {10, 10}), SampleAt(2, {12, 10})),
            R"({"cluster":"demo","state":"healthy","writes_per_second":2,"nodes":[)"
            R"({"name":"n1","state":"up","owned":2,"writes_per_second":2,"keys":1000,)"
            R"("disk_bytes":1024000},{"name":"n2","state":"up","owned":2,"writes_per_second":0,)"
            R"("keys":1000,"disk_bytes":1024000}],)"
            R"("busiest":[{"partition":0,"owner":"n1","writes_per_second":2}]})"
            "\n");
}

}  // namespace
}  // namespace kvd::kvctl
