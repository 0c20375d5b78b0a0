// The library's reader of one partition, against real nodes.

#include "client/partition_reader.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/hash.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

client::BatchAnswer WriteTwoOfOneTag(const client::Client& client, const std::string& value) {
  return client.Batch({{.key = "{t}a", .value = value}, {.key = "{t}b", .value = value}}).value();
}

// False: the owner changed meanwhile, as it may on a loaded machine.
bool CheckTwoPages(const client::Client& client, bool is_known) {
  const client::BatchAnswer old = WriteTwoOfOneTag(client, "old");
  client::PartitionReader reader(client, old.served.partition,
                                 {.known = is_known ? old.version : 0, .max_bytes = 1});
  EXPECT_GE(reader.NextPage()->value().index, old.version);
  (void)WriteTwoOfOneTag(client, "new");
  const auto page = reader.NextPage();
  if (!page.ok() && IsSnapshotLost(page.error())) return false;
  const client::PartitionEntry& entry = page->value().entries.at(0);
  EXPECT_EQ(entry.key, "{t}b");
  EXPECT_EQ(entry.version, old.version);
  EXPECT_EQ(entry.value.value_or("left out"), is_known ? "left out" : "old");
  EXPECT_EQ(entry.value_hash, Hash64("old"));
  EXPECT_FALSE(*reader.NextPage());
  return true;
}

TEST(PartitionReaderTest, PagesAreOfOneMomentThroughEveryNode) {
  const Cluster cluster({.partitions = 16, .divided = true});
  for (int node = 1; node <= cluster.size(); ++node) {
    const client::Client client = cluster.ClientOf(node);
    EXPECT_TRUE(Eventually([&] { return CheckTwoPages(client, /*is_known=*/false); }));
    EXPECT_TRUE(Eventually([&] { return CheckTwoPages(client, /*is_known=*/true); }));
  }
}

TEST(PartitionReaderTest, ALostSnapshotIsToldFromOtherErrors) {
  Cluster cluster({.nodes = 1, .partitions = 16});
  const client::Client client = cluster.ClientOf(1);
  client::PartitionReader reader(client, WriteTwoOfOneTag(client, "v").served.partition,
                                 {.max_bytes = 1});
  ASSERT_TRUE(reader.NextPage().ok());
  cluster.Kill(1);
  cluster.Start(1);
  cluster.AwaitReady();
  EXPECT_TRUE(IsSnapshotLost(reader.NextPage().error()));
  EXPECT_EQ(client::PartitionReader(client, PartitionId{16}).NextPage().error().reason,
            Reason::kBadRequest);
}

}  // namespace
}  // namespace kvd::testing
