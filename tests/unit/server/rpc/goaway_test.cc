#include "server/rpc/transport/goaway.h"

#include <grpcpp/create_channel.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <deque>
#include <latch>
#include <memory>
#include <string>

#include "common/log.h"
#include "server/rpc/services/health_service.h"
#include "server/rpc/transport/connection_limiter.h"
#include "server/runtime/steady_clock.h"
#include "tests/support/eventually.h"
#include "tests/support/latch.h"
#include "tests/unit/server/rpc/nothing_is_due.h"

namespace kvd::rpc {
namespace {

class GoawayTest : public ::testing::Test, public Logger {
 protected:
  struct Call {
    grpc::ClientContext context;
    grpc::health::v1::HealthCheckRequest request;
    grpc::health::v1::HealthCheckResponse response;
    grpc::Status status;
  };

  GoawayTest() {
    grpc::ServerBuilder builder;
    EXPECT_TRUE(limiter_.Open("127.0.0.1:0", builder, {grpc::InsecureServerCredentials()}).ok());
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &second_port_);
    builder.RegisterService(&health_.service());
    server_ = loop_.Serve(builder);
    health_.Start();
    loop_.Start();
    limiter_.Start();
  }

  ~GoawayTest() override {
    health_.Stop();
    limiter_.Close();
    limiter_.CloseConnections();
    server_->Shutdown();
    loop_.AwaitReported();
    loop_.Stop();
  }

  void Write(const LogLine& line) override { ADD_FAILURE() << line.message; }

  // The second port stands for the node that a client goes to when it is sent away.
  [[nodiscard]] std::string endpoints() const {
    return "ipv4:127.0.0.1:" + std::to_string(limiter_.port()) +
           ",127.0.0.1:" + std::to_string(second_port_);
  }

  void SendAway() {
    limiter_.Close();
    EXPECT_TRUE(limiter_.HasLiveConnection());
    SendGoaways(*server_);
  }
  [[nodiscard]] bool HaveAllLeft() { return !limiter_.HasLiveConnection(); }

 private:
  NothingIsDue watch_;
  EventLoop loop_{watch_};
  HealthService health_{loop_};
  runtime::SteadyClock clock_;
  ConnectionLimiter limiter_{{.max_connections = 10,
                              .port = Refusals::Port::kClients,
                              .refusals = std::make_shared<Refusals>(*this, clock_)}};
  int second_port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

// What gRPC's Shutdown() would cancel: calls that nobody has taken yet, and those that are on their
// way when the client is told to go.
TEST_F(GoawayTest, WhatClientsAskWhileTheyAreSentAwayIsAnswered) {
  const auto stub = grpc::health::v1::Health::NewStub(
      grpc::CreateChannel(endpoints(), grpc::InsecureChannelCredentials()));
  {
    Call first;
    ASSERT_TRUE(stub->Check(&first.context, first.request, &first.response).ok());
  }
  std::deque<Call> calls(1000);
  std::latch underway(static_cast<std::ptrdiff_t>(calls.size()));
  for (Call& call : calls) {
    call.context.set_wait_for_ready(true);
    stub->async()->Check(&call.context, &call.request, &call.response, [&](grpc::Status status) {
      call.status = std::move(status);
      underway.count_down();
    });
    if (&call == &calls[500]) SendAway();
  }
  kvd::testing::AwaitLatch(underway);
  for (const Call& call : calls) ASSERT_TRUE(call.status.ok()) << call.status.error_message();
  EXPECT_TRUE(kvd::testing::Eventually([&] { return HaveAllLeft(); }));
}

}  // namespace
}  // namespace kvd::rpc
