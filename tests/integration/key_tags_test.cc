// Key tags in clusters whose nodes are divided into different numbers of shards.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

void PutNumberedKeys(const client::Client& client, const std::string& prefix, int count) {
  std::vector<client::BatchItem> items;
  for (int i = 0; i < count; ++i)
    items.push_back({.key = prefix + std::to_string(i), .value = "v"});
  const auto written = client.Batch(items);
  ASSERT_TRUE(written.ok()) << written.error().message;
}

TEST(KeyTagsTest, FoundingJoiningAndRestartedNodesPlaceKeysAlike) {
  Cluster cluster({.nodes = 4, .founders = 3, .partitions = 16, .divided = true});
  constexpr int kUsers = 8;
  for (int user = 0; user < kUsers; ++user) {
    PutNumberedKeys(cluster.ClientOf(3), fmt::format("{{user:{}}}:", user), 5);
  }
  cluster.Kill(2);
  cluster.Start(2);
  cluster.Start(4);
  cluster.AwaitReady();
  for (int node = 1; node <= cluster.size(); ++node) {
    const client::Client client = cluster.ClientOf(node);
    for (int user = 0; user < kUsers; ++user) {
      const auto read = client.Get(fmt::format("{{user:{}}}:4", user));
      ASSERT_TRUE(read.ok()) << read.error().message;
      EXPECT_TRUE(read->entry) << "user " << user << " at node " << node;
    }
  }
}

TEST(KeyTagsTest, RingDoctorAndTopNameTheTagThatHasMostKeys) {
  const Cluster cluster({.partitions = 16, .divided = true});
  PutNumberedKeys(cluster.ClientOf(1), "{user:42}:a", 1000);
  PutNumberedKeys(cluster.ClientOf(1), "{user:42}:b", 1000);
  EXPECT_THAT(cluster.Kvctl({"ring", "{user:42}:a0"}).out,
              HasSubstr("tag user:42   hash 0x9fc1e605fa7174aa   partition 9\n"));
  const client::Client client = cluster.ClientOf(3);
  EXPECT_TRUE(Eventually([&] {
    const auto status = client.GetStatus();
    return status.ok() && std::ranges::all_of(status->nodes, [](const client::NodeStatus& node) {
             return node.load && node.load->largest_partition == 9;
           });
  }));
  const auto prints = [&](const std::vector<std::string>& words, const std::string& pattern) {
    return Eventually([&] {
      return ::testing::Value(cluster.Kvctl(words).out, ::testing::ContainsRegex(pattern));
    });
  };
  EXPECT_TRUE(prints({"doctor"}, "advice +tags +partition 9 holds .* the tag .user:42."));
  EXPECT_TRUE(prints({"top", "--count", "1"}, "crowded: partition 9 holds .* the tag .user:42."));
  EXPECT_TRUE(prints({"top", "--count", "1", "-o", "json"},
                     R"("crowded":."partition":9,.*"tag":"user:42")"));
}

}  // namespace
}  // namespace kvd::testing
