// How many connections a node opens to a peer with which it has no link. A busy peer has to accept
// each of them before it gets to the one that matters.

#include <gtest/gtest.h>

#include <chrono>

#include "tests/support/eventually.h"
#include "tests/unit/server/rpc/far_wire.h"
#include "tests/unit/server/rpc/links_world.h"

namespace kvd::rpc {
namespace {

using ::kvd::testing::Eventually;

class PeerConnectionsTest : public ::testing::Test {
 protected:
  // Calls until the peer has got so many calls.
  bool SayHello(int times) {
    return Eventually([&] {
      world_.hello_client().SendHello({.name = "n3", .address = wire_.address(), .request = {}});
      return peer_.hellos() >= times;
    });
  }

  LinksWorld world_{/*redial_every=*/std::chrono::milliseconds(500)};
  DialledPeer peer_;
  FarWire wire_{peer_.address(), Duration::zero()};
};

TEST_F(PeerConnectionsTest, APeerThatListensAndDoesNotDialIsProbedLessAndLess) {
  const auto begun = std::chrono::steady_clock::now();
  world_.SetTargets({LinksWorld::Target(1, wire_.address())});
  ASSERT_TRUE(Eventually([&] { return wire_.accepted() >= 9; }));
  EXPECT_GE(std::chrono::steady_clock::now() - begun, std::chrono::milliseconds(900));
}

TEST_F(PeerConnectionsTest, HellosShareOneConnectionUntilTheNodeIsAMember) {
  ASSERT_TRUE(SayHello(5));
  EXPECT_EQ(wire_.accepted(), 1);
  world_.hello_client().OnMember();
  EXPECT_TRUE(Eventually([&] { return wire_.closed() == 1; }));
}

TEST_F(PeerConnectionsTest, AMemberLeavesNoConnectionOfAHelloOpen) {
  world_.hello_client().OnMember();
  world_.hello_client().SendHello({.name = "n3", .address = wire_.address(), .request = {}});
  EXPECT_TRUE(Eventually([&] { return wire_.closed() == 1; }));
  EXPECT_EQ(peer_.hellos(), 1);
}

// A round trip takes longer than the first attempt to connect may.
class SlowHandshakeTest : public ::testing::Test {
 protected:
  bool Logs(const std::string& why) {
    return Eventually([&] { return world_.CountInLog("link does not open: " + why) > 0; });
  }

  LinksWorld world_{/*redial_every=*/std::chrono::milliseconds(5),
                    /*connect_timeout=*/std::chrono::milliseconds(50)};
  DialledPeer peer_;
  FarWire wire_{peer_.address(), std::chrono::milliseconds(150)};
};

TEST_F(SlowHandshakeTest, ALinkGetsMoreTimeUntilItOpensAndTheLogSaysWhy) {
  world_.SetTargets({LinksWorld::Target(3, wire_.address())});
  EXPECT_TRUE(world_.AwaitLinked(3));
  EXPECT_TRUE(Logs("the handshake took more than"));
}

TEST_F(SlowHandshakeTest, AHelloGetsMoreTimeUntilItArrives) {
  EXPECT_TRUE(Eventually([&] {
    world_.hello_client().SendHello({.name = "n3", .address = wire_.address(), .request = {}});
    return peer_.hellos() > 0;
  }));
}

TEST_F(SlowHandshakeTest, TheNodeThatIsDialledLogsOnceWhatItWaitsFor) {
  world_.SetTargets({LinksWorld::Target(1, wire_.address())});
  ASSERT_TRUE(Logs("the peer listens"));
  const int probes = wire_.accepted();
  ASSERT_TRUE(Eventually([&] { return wire_.accepted() > probes + 5; }));
  EXPECT_EQ(world_.CountInLog("the peer listens"), 1);
}

TEST(HandshakeTimeoutTest, GrowsOnlyAfterTimeoutsAndUpToALimit) {
  using std::chrono::seconds;
  HandshakeTimeout timeout(seconds(5));
  EXPECT_FALSE(timeout.OnFailed(seconds(1)));
  for (const int next : {10, 20, 30, 30}) {
    EXPECT_TRUE(timeout.OnFailed(timeout.current()));
    EXPECT_EQ(timeout.current(), seconds(next));
  }
}

}  // namespace
}  // namespace kvd::rpc
