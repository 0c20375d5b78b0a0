// Waiting for a fake cluster of two nodes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "client/client.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/fake_kvd.h"
#include "tests/unit/client/raw_server.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

class WaitReadyTest : public ::testing::Test {
 protected:
  FakeKvd node_{{.nodes = {"n1", "n2"}}};
  const Client client_ = *Client::Open({.endpoints = {node_.address()}, .timeout = 60s});
};

TEST_F(WaitReadyTest, OutlastsTheFounding) {
  node_.RefuseNext(2, {Reason::kNodeJoining, "not founded"});
  EXPECT_TRUE(client_.WaitReady().ok());
}

TEST_F(WaitReadyTest, WaitsThroughRefusedConnectionsUntilTheTimeout) {
  const RawServer refuses(RawServer::Behaviour::kRefuses);
  const auto began = std::chrono::steady_clock::now();
  const auto ready = Client::Open({.endpoints = {refuses.address()}})->WaitReady({100ms});
  EXPECT_EQ(ready.error().kind, ErrorKind::kUnreachable);
  EXPECT_GE(std::chrono::steady_clock::now() - began, 100ms);
}

TEST_F(WaitReadyTest, AClientThatCannotScanGoesByTheRing) {
  node_.RefuseNext(1, {Reason::kPermissionDenied, "only one prefix"});
  EXPECT_TRUE(client_.WaitReady().ok());
  node_.SetDown("n2");
  EXPECT_TRUE(kvd::testing::Eventually([&] {
    node_.RefuseNext(1, {Reason::kPermissionDenied, "only one prefix"});
    return client_.WaitReady({100ms}).error().reason == Reason::kNoMajority;
  }));
}

TEST_F(WaitReadyTest, WrongCredentialsEndItAtOnce) {
  node_.RefuseNext(1, {Reason::kUnauthenticated, "who?"});
  EXPECT_EQ(client_.WaitReady().error().reason, Reason::kUnauthenticated);
}

}  // namespace
}  // namespace kvd::client
