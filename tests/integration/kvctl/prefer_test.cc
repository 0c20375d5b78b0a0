// kvctl prefer, on real nodes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

TEST(KvctlPreferTest, ThePreferredNodeOwnsAllUntilItIsKilled) {
  Cluster cluster({.partitions = 16, .divided = true});
  EXPECT_EQ(cluster.Kvctl({"prefer", "n9"}).code, 3);
  EXPECT_EQ(cluster.Kvctl({"prefer", ""}).code, 2);
  EXPECT_EQ(cluster.Kvctl({"prefer", "n1", "--none"}).code, 2);
  EXPECT_EQ(cluster.Kvctl({"prefer", "n3"}).out,
            "node n3 is the preferred owner of 16 of 16 partitions\n");
  EXPECT_TRUE(Eventually([&] { return cluster.ClientOf(1).GetStatus()->nodes[2].owned == 16; }));
  EXPECT_THAT(cluster.Kvctl({"ring"}).out, HasSubstr("preferred owner: node n3\n"));
  ASSERT_TRUE(cluster.ClientOf(3).Put("k", "v").ok());

  cluster.Kill(3);
  cluster.AwaitReady();
  EXPECT_EQ(cluster.ClientOf(1).Get("k")->entry->value, "v");
  EXPECT_THAT(cluster.Kvctl({"status"}).out, HasSubstr("node n3, passed over because n3 is"));
  EXPECT_THAT(cluster.Kvctl({"prefer", "n3"}).err, HasSubstr("other nodes own the partitions"));
}

TEST(KvctlPreferTest, APlanSaysWhatIsLeftOutAndChangesNothing) {
  const Cluster cluster({.nodes = 4, .partitions = 16});
  EXPECT_EQ(cluster.Kvctl({"prefer", "n4", "--plan"}).out,
            "node n4 would be the preferred owner of 12 of 16 partitions\n"
            "left out: 4 partitions without a replica there; no replica moves\n");
  EXPECT_FALSE(cluster.ClientOf(1).GetStatus()->preference.is_set());
}

}  // namespace
}  // namespace kvd::testing
