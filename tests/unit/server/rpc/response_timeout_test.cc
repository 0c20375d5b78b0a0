#include "server/rpc/transport/response_timeout.h"

#include <gmock/gmock.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/async_generic_service.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "grpc/health/v1/health.grpc.pb.h"
#include "tests/unit/server/rpc/nothing_is_due.h"

namespace kvd::rpc {
namespace {

using ::testing::StartsWith;

TEST(AddressOfTest, AddressesAreWrittenAsAnywhereElse) {
  EXPECT_EQ(AddressOf("ipv4:127.0.0.1:4711"), "127.0.0.1:4711");
  EXPECT_EQ(AddressOf("ipv6:%5B::1%5D:4711"), "[::1]:4711");
  EXPECT_EQ(AddressOf(""), "");
}

class NamedClients final : public Logger {
 public:
  void Write(const LogLine& line) override {
    absl::MutexLock lock(&mu_);
    ++count_;
    client_ = line.fields.at(0).value;
  }

  // Whom the line of this number names.
  std::string Await(int number) {
    absl::MutexLock lock(&mu_);
    const auto reached = [&] { return count_ >= number; };
    mu_.Await(absl::Condition(&reached));
    return client_;
  }

 private:
  absl::Mutex mu_;
  int count_ = 0;
  std::string client_;
};

// gRPC would otherwise widen the window, and current versions then take a whole answer unread.
std::shared_ptr<grpc::Channel> ChannelWithASmallWindow(int port) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  return grpc::CreateCustomChannel("127.0.0.1:" + std::to_string(port),
                                   grpc::InsecureChannelCredentials(), arguments);
}

// A client that reads nothing of an answer that is more than the systems between take.
class Unread {
 public:
  // As if the answer had so many `bytes`.
  Unread(ResponseTimeout& response_timeout, EventLoop& loop, grpc::AsyncGenericService& service,
         int port, uint64_t bytes)
      : response_timeout_(response_timeout),
        bytes_(bytes),
        stub_(grpc::health::v1::Health::NewStub(ChannelWithASmallWindow(port))) {
    service.RequestCall(&context_, &stream_, &loop.queue(), &loop.queue(), &began_);
    reader_ = stub_->Watch(&client_, grpc::health::v1::HealthCheckRequest());
    written_.WaitForNotification();
  }

  void BreakOff() { client_.TryCancel(); }
  void AwaitEnd() { ended_.WaitForNotification(); }

 private:
  ResponseTimeout& response_timeout_;
  const uint64_t bytes_;
  const std::unique_ptr<grpc::health::v1::Health::Stub> stub_;
  grpc::ClientContext client_;
  std::unique_ptr<grpc::ClientReader<grpc::health::v1::HealthCheckResponse>> reader_;
  const grpc::Slice much_{std::string(8U << 20U, 'v')};
  const grpc::ByteBuffer answer_{&much_, 1};
  grpc::GenericServerContext context_;
  grpc::GenericServerAsyncReaderWriter stream_{&context_};
  absl::Notification written_;
  absl::Notification ended_;
  Tag end_{[this](bool ok) {
    response_timeout_.End(context_, ok);
    EXPECT_FALSE(ok);
    ended_.Notify();
  }};
  Tag began_{[this](bool) {
    response_timeout_.Begin(context_, bytes_);
    stream_.Write(answer_, &end_);
    written_.Notify();
  }};
};

class ResponseTimeoutTest : public ::testing::Test {
 protected:
  ResponseTimeoutTest() {
    builder_.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder_.RegisterAsyncGenericService(&service_);
    server_ = loop_.Serve(builder_);
    loop_.Start();
    response_timeout_.Start();
  }

  ~ResponseTimeoutTest() override {
    response_timeout_.Stop();
    server_->Shutdown();
    loop_.AwaitReported();
    loop_.Stop();
  }

  Unread Ask(uint64_t bytes) { return {response_timeout_, loop_, service_, port_, bytes}; }

  NothingIsDue watch_;
  EventLoop loop_{watch_};
  NamedClients log_;
  ResponseTimeout response_timeout_{loop_, log_, Duration::zero()};
  int port_ = 0;
  grpc::AsyncGenericService service_;
  grpc::ServerBuilder builder_;
  std::unique_ptr<grpc::Server> server_;
};

TEST_F(ResponseTimeoutTest, WhoReadsNothingIsBrokenOffAndNamed) {
  Unread unread = Ask(0);
  unread.AwaitEnd();
  EXPECT_THAT(log_.Await(1), StartsWith("127.0.0.1:"));
}

// It is known by then that the other one, too, takes long.
TEST_F(ResponseTimeoutTest, WhoseConnectionBreaksOverAnUnreadAnswerIsNamed) {
  Unread unread = Ask(uint64_t{1} << 40U);
  Ask(0).AwaitEnd();
  log_.Await(1);
  unread.BreakOff();
  unread.AwaitEnd();
  EXPECT_THAT(log_.Await(2), StartsWith("127.0.0.1:"));
}

}  // namespace
}  // namespace kvd::rpc
