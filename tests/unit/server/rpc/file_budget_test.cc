#include "server/rpc/transport/file_budget.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvd::rpc {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

TEST(FileRoomTest, ConnectionsLeaveAQuarterOfTheFilesToTheData) {
  for (const uint64_t files : {64, 1024, 20'000}) {
    EXPECT_EQ(ConnectionsWithin(files, Refusals::Port::kClients), files / 2);
    EXPECT_EQ(ConnectionsWithin(files, Refusals::Port::kPeers), files / 4);
  }
  EXPECT_EQ(ConnectionsWithin(0, Refusals::Port::kPeers), 1U);
  EXPECT_EQ(ConnectionsWithin(~uint64_t{0}, Refusals::Port::kClients), ~uint32_t{0});
}

TEST(FileRoomTest, TooFewFilesAreToldWithTheNumberThatIsEnough) {
  EXPECT_EQ(WhatDoesNotFit(4096, 8192), std::nullopt);
  EXPECT_THAT(WhatDoesNotFit(4096, 1024).value_or(""),
              AllOf(HasSubstr("limits.max_connections is 4096"), HasSubstr("only 512 clients"),
                    HasSubstr("LimitNOFILE=8192"), HasSubstr("ulimit -n 8192")));
}

}  // namespace
}  // namespace kvd::rpc
