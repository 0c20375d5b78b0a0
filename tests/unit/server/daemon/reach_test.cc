// Nodes that listen where others do, or do not, get to. What hosts files make of names is for
// tests/integration.

#include "server/daemon/setup/reach.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvd::daemon {
namespace {

using ::testing::HasSubstr;

Setup SetupOf(const std::vector<std::string>& addresses, const config::Overrides& overrides = {}) {
  Setup setup;
  for (size_t i = 0; i < addresses.size(); ++i) {
    setup.file.nodes.push_back({.name = "n" + std::to_string(i + 1),
                                .address = config::HostPort::Parse(addresses[i]).value(),
                                .options = {}});
  }
  setup.node = config::Resolve(setup.file, 0, overrides);
  return setup;
}

TEST(ReachTest, ClusterOnOneMachineIsReachedByWhoIsThere) {
  EXPECT_EQ(WhyNobodyGetsHere(SetupOf({"127.0.0.1:1"})), std::nullopt);
  EXPECT_EQ(WhyNobodyGetsHere(SetupOf({"127.0.0.1:1", "127.0.0.2:1", "[::1]:1"})), std::nullopt);
}

TEST(ReachTest, NodesThatListenOnTheNetworkAreReached) {
  EXPECT_EQ(WhyNobodyGetsHere(SetupOf({"10.0.0.1:1", "10.0.0.2:1"})), std::nullopt);
  EXPECT_EQ(WhyNobodyGetsHere(SetupOf({"10.0.0.1:1", "10.0.0.2:1"},
                                      {.peer_listen = config::HostPort{"0.0.0.0", 2}})),
            std::nullopt);
}

TEST(ReachTest, LoopbackIsOutOfReachForWhoIsElsewhere) {
  EXPECT_THAT(WhyNobodyGetsHere(SetupOf({"127.0.0.1:1", "10.0.0.2:1"})).value_or(""),
              HasSubstr("n1 listens on 127.0.0.1: no other machine gets there; write an address"));
  EXPECT_THAT(WhyNobodyGetsHere(SetupOf({"10.0.0.1:1", "10.0.0.2:1"},
                                        {.peer_listen = config::HostPort{"127.0.0.1", 2}}))
                  .value_or(""),
              HasSubstr("peer_listen: \"0.0.0.0:2\""));
}

}  // namespace
}  // namespace kvd::daemon
