// The seal rests on a part of gRPC that has no public header, so this tries it on the real library.

#include "client/net/seal.h"

#include <grpcpp/client_context.h>
#include <gtest/gtest.h>

#include "client/net/connection.h"
#include "client/net/grpc_time.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/balancer.h"
#include "tests/unit/client/fake_kvd.h"
#include "tests/unit/client/raw_server.h"

namespace kvd::client {
namespace {

class SealTest : public ::testing::Test {
 protected:
  static Deadline Soon() { return std::chrono::steady_clock::now() + kvd::testing::kTimeout; }

  // Returns null if the handshakes have not succeeded by the deadline.
  static std::shared_ptr<grpc::Channel> Open(const ConnectionOptions& options, Deadline deadline) {
    ChannelOpener opener(options, kvd::testing::kTimeout);
    return opener.Advance(deadline) == ChannelOpener::State::kOpen ? opener.channel() : nullptr;
  }

  static bool Pings(const std::shared_ptr<grpc::Channel>& channel) {
    grpc::ClientContext context;
    context.set_deadline(ToGrpc(Soon()));
    v1::PingResponse response;
    return v1::Cluster::NewStub(channel)->Ping(&context, {}, &response).ok();
  }

  const FakeKvd first_;
  const FakeKvd second_;
  Balancer tunnel_{first_.address()};
  const ConnectionOptions options_{.target = "ipv4:" + tunnel_.address(),
                                   .authority = tunnel_.address(),
                                   .credentials = *Credentials::Open(std::nullopt)};
};

TEST_F(SealTest, AChannelReconnectsByItselfUntilItIsSealed) {
  const Seal seal;
  const auto channel = MakeChannel(options_, seal);
  ASSERT_TRUE(kvd::testing::Eventually([&] { return Pings(channel); }));
  tunnel_.Repoint(second_.address());
  EXPECT_TRUE(kvd::testing::Eventually([&] { return Pings(channel) && second_.pings() > 0; }));
}

TEST_F(SealTest, AnOpenedChannelKeepsItsConnectionAndGetsNoOther) {
  const auto channel = Open(options_, Soon());
  ASSERT_NE(channel, nullptr);
  ASSERT_TRUE(Pings(channel));
  tunnel_.Repoint(second_.address());
  ASSERT_TRUE(kvd::testing::Eventually([&] { return !Pings(channel) || second_.pings() > 0; }));
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(Pings(channel));
  EXPECT_EQ(second_.pings(), 0);
}

TEST_F(SealTest, AHandshakeThatWasGivenUpLeavesNoConnectionWhenTheNodeAnswersLater) {
  RawServer frozen(RawServer::Behaviour::kAnswersLate);
  const auto healthy = Open(options_, Soon());
  ConnectionOptions options = options_;
  options.target = "ipv4:" + frozen.address();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(500);
  ASSERT_EQ(ChannelOpener(options, kvd::testing::kTimeout).Advance(deadline),
            ChannelOpener::State::kPending);
  frozen.Wake();
  // gRPC works on its sockets only during calls.
  EXPECT_TRUE(
      kvd::testing::Eventually([&] { return Pings(healthy) && frozen.ended_connections() == 1; }));
}

}  // namespace
}  // namespace kvd::client
