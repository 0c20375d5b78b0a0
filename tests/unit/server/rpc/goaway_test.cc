#include "server/rpc/transport/goaway.h"

#include <grpcpp/create_channel.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <deque>
#include <latch>
#include <memory>
#include <string>

#include "server/rpc/services/health_service.h"
#include "tests/unit/server/rpc/nothing_is_due.h"

namespace kvd::rpc {
namespace {

// What gRPC's Shutdown() would cancel: calls that nobody has taken yet, and those that are on their
// way when the client is told to go.
TEST(GoawayTest, WhatClientsAskWhileTheyAreSentAwayIsAnswered) {
  NothingIsDue watch;
  EventLoop loop(watch);
  HealthService health(loop);
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(&health.service());
  const std::unique_ptr<grpc::Server> server = loop.Serve(builder);
  health.Start();
  loop.Start();

  struct Call {
    grpc::ClientContext context;
    grpc::health::v1::HealthCheckRequest request;
    grpc::health::v1::HealthCheckResponse response;
    grpc::Status status;
  };
  std::deque<Call> calls(1000);
  std::latch underway(static_cast<std::ptrdiff_t>(calls.size()));
  const auto stub = grpc::health::v1::Health::NewStub(
      grpc::CreateChannel("127.0.0.1:" + std::to_string(port), grpc::InsecureChannelCredentials()));
  for (Call& call : calls) {
    call.context.set_wait_for_ready(true);  // Whoever was sent away comes back.
    stub->async()->Check(&call.context, &call.request, &call.response, [&](grpc::Status status) {
      call.status = std::move(status);
      underway.count_down();
    });
    if (&call == &calls[500]) SendGoaways(*server);
  }
  underway.wait();
  for (const Call& call : calls) EXPECT_TRUE(call.status.ok()) << call.status.error_message();

  health.Stop();
  server->Shutdown();
  loop.AwaitReported();
  loop.Stop();
}

}  // namespace
}  // namespace kvd::rpc
