// Addresses, and names that every machine's hosts file has. What becomes of others, and of silent
// DNS servers, is for tests/integration.

#include "common/machine/host.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvd::machine {
namespace {

std::vector<SocketAddress> At(const std::string& host, uint16_t port = 7400) {
  return Host(host, port).Find(Deadline::max()).value();
}

TEST(HostTest, AnAddressNeedsNoLookUp) {
  Host host("10.0.0.1", 7400);
  const auto found = host.Find(Deadline::min());
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_EQ(found->front().ToString(), "10.0.0.1");
}

TEST(HostTest, ANameIsFoundAndStaysKnownWithoutWaiting) {
  Host host("localhost", 7400);
  ASSERT_TRUE(host.Find(Deadline::max()).ok());
  EXPECT_TRUE(host.Find(Deadline::min()).ok());
}

TEST(HostTest, LoopbackIsToldFromTheRest) {
  for (const char* host : {"127.0.0.1", "127.0.1.1", "::1"}) {
    EXPECT_TRUE(At(host).front().is_loopback()) << host;
  }
  for (const char* host : {"10.0.0.1", "128.0.0.1", "0.0.0.0", "fd00::1"}) {
    EXPECT_FALSE(At(host).front().is_loopback()) << host;
  }
}

// As gRPC takes several addresses: of one family.
TEST(GrpcTargetTest, NamesEveryAddressInTheirOrder) {
  EXPECT_EQ(GrpcTarget(At("10.0.0.1")), "ipv4:10.0.0.1:7400");
  EXPECT_EQ(GrpcTarget(At("fd00::1")), "ipv6:[fd00::1]:7400");
  EXPECT_EQ(GrpcTarget({At("10.0.0.1").front(), At("10.0.0.2", 1).front()}),
            "ipv4:10.0.0.1:7400,10.0.0.2:1");
  EXPECT_EQ(GrpcTarget({At("::1").front(), At("127.0.0.1").front()}),
            "ipv6:[::1]:7400,[::ffff:127.0.0.1]:7400");
}

}  // namespace
}  // namespace kvd::machine
