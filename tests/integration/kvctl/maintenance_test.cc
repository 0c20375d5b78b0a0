// kvctl maintenance, on real nodes.

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/support/cluster.h"

namespace kvd::testing {
namespace {

TEST(KvctlMaintenanceTest, TheAskedNodeShowsTheChangeWhenTheCommandReturns) {
  const Cluster cluster({.partitions = 16});
  for (int asked = 1; asked <= 3; ++asked) {
    SCOPED_TRACE(asked);
    const client::Client client = cluster.ClientOf(asked);
    const auto hours_left = [&] {
      const Duration left = client.GetStatus()->nodes[1].maintenance_left;
      return std::chrono::round<std::chrono::hours>(left).count();
    };
    for (const int hours : {asked, 10 + asked}) {  // No time is given twice.
      const std::string time = std::to_string(hours) + "h";
      ASSERT_EQ(cluster.KvctlAt(asked, {"maintenance", "n2", "--for", time}).code, 0);
      EXPECT_EQ(hours_left(), hours);
    }
    ASSERT_EQ(cluster.KvctlAt(asked, {"maintenance", "n2", "--end"}).code, 0);
    EXPECT_EQ(hours_left(), 0);
  }
}

}  // namespace
}  // namespace kvd::testing
