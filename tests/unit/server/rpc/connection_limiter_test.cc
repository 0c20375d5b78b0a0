// A server behind a connection limiter, in a process that may open few files.
#include "server/rpc/transport/connection_limiter.h"

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/server.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/log.h"
#include "server/rpc/transport/event_loop.h"
#include "server/runtime/steady_clock.h"
#include "tests/support/eventually.h"
#include "tests/support/http.h"
#include "tests/unit/server/rpc/nothing_is_due.h"

// The linker sends calls of accept4() here. A process that really has no file left would not do:
// UndefinedBehaviorSanitizer opens a pipe to look at an object, and calls it invalid without one.
namespace {
std::atomic<bool> is_out_of_files = false;
}  // namespace

extern "C" int RealAccept(int, sockaddr*, socklen_t*, int) __asm__("__real_accept4");
extern "C" int WrappedAccept(int, sockaddr*, socklen_t*, int) __asm__("__wrap_accept4");

int WrappedAccept(int listener, sockaddr* from, socklen_t* size, int flags) {
  if (!is_out_of_files) return RealAccept(listener, from, size, flags);
  errno = EMFILE;
  return -1;
}

namespace kvd::rpc {
namespace {

using kvd::testing::Eventually;
using kvd::testing::HttpConnection;

class ConnectionLimiterTest : public ::testing::Test {
 protected:
  ConnectionLimiterTest() {
    getrlimit(RLIMIT_NOFILE, &before_);
    grpc::ServerBuilder builder;
    builder.RegisterCallbackGenericService(&service_);
    EXPECT_TRUE(limiter_.Open("127.0.0.1:0", builder, {grpc::InsecureServerCredentials()}).ok());
    server_ = builder.BuildAndStart();
    limiter_.Start();
  }

  ~ConnectionLimiterTest() override {
    is_out_of_files = false;
    setrlimit(RLIMIT_NOFILE, &before_);
    limiter_.Close();
    server_->Shutdown(std::chrono::system_clock::now());
  }

  void Allow(rlim_t files) const {
    const rlimit fewer{.rlim_cur = files, .rlim_max = before_.rlim_max};
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &fewer), 0);
  }

  [[nodiscard]] HttpConnection Connect() const { return HttpConnection(port()); }

  [[nodiscard]] bool Dial(int client) const {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(port());
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return connect(client, reinterpret_cast<const sockaddr*>(&to), sizeof(to)) == 0;
  }

  [[nodiscard]] ConnectionLimiter& limiter() { return limiter_; }
  [[nodiscard]] uint16_t port() const { return static_cast<uint16_t>(limiter_.port()); }

  [[nodiscard]] bool AwaitLine(const std::string& part) const {
    return Eventually(std::chrono::seconds(20), [&] { return log_.Has(part); });
  }

 private:
  class Lines final : public Logger {
   public:
    void Write(const LogLine& line) override {
      const absl::MutexLock lock(&mu_);
      lines_.push_back(line.message);
    }
    [[nodiscard]] bool Has(const std::string& part) const {
      const absl::MutexLock lock(&mu_);
      return std::ranges::any_of(
          lines_, [&](const std::string& line) { return line.find(part) != std::string::npos; });
    }

   private:
    mutable absl::Mutex mu_;
    std::vector<std::string> lines_ ABSL_GUARDED_BY(mu_);
  };

  NothingIsDue watch_;
  const EventLoop loop_{watch_};  // Never run: the first one must exist before gRPC's first server.
  rlimit before_{};
  Lines log_;
  runtime::SteadyClock clock_;
  grpc::CallbackGenericService service_;
  ConnectionLimiter limiter_{{.max_connections = 1000,
                              .port = Refusals::Port::kPeers,
                              .refusals = std::make_shared<Refusals>(log_, clock_)}};
  std::unique_ptr<grpc::Server> server_;
};

TEST_F(ConnectionLimiterTest, WhoeverIsTurnedAwayForWantOfFilesIsToldOfWithWhatToDo) {
  Allow(160);  // A quarter of them is for peers; this process is also their other side.
  std::vector<HttpConnection> crowd;
  for (int i = 0; i < 40; ++i) crowd.push_back(Connect());
  EXPECT_TRUE(AwaitLine("turned away: this process may open 160 files only; allow it 320"));
}

TEST_F(ConnectionLimiterTest, WithoutAFileToAcceptThemConnectionsWaitAndThatIsTold) {
  const int client = socket(AF_INET, SOCK_STREAM, 0);
  ASSERT_GE(client, 0);
  is_out_of_files = true;
  ASSERT_TRUE(Dial(client));
  EXPECT_TRUE(AwaitLine("connections cannot be accepted, and wait: Too many open files; allow it"));
  close(client);
}

// The end of a connection that this process accepted from `client`; -1: it has not yet.
int AcceptedFrom(int client) {
  sockaddr_in own{};
  socklen_t size = sizeof own;
  if (getsockname(client, reinterpret_cast<sockaddr*>(&own), &size) != 0) return -1;
  for (int fd = 0; fd < 1000; ++fd) {
    sockaddr_in peer{};
    size = sizeof peer;
    if (getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
    if (peer.sin_family == AF_INET && peer.sin_port == own.sin_port) return fd;
  }
  return -1;
}

// Otherwise the system would go on sending for a quarter of an hour, and a stop wait for that.
TEST_F(ConnectionLimiterTest, WhoeverVanishedWithoutAWordIsGivenUpWithinSeconds) {
  const int client = socket(AF_INET, SOCK_STREAM, 0);
  ASSERT_TRUE(Dial(client));
  ASSERT_TRUE(Eventually([&] { return AcceptedFrom(client) >= 0; }));
  unsigned ms = 0;
  socklen_t size = sizeof ms;
  ASSERT_EQ(getsockopt(AcceptedFrom(client), IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, &size), 0);
  EXPECT_GT(ms, 0U);
  EXPECT_LE(ms, 20'000U);
  close(client);
}

TEST_F(ConnectionLimiterTest, WhatGrpcClosesDuringAStopIsOpenUntilTheClientClosesIt) {
  const int client = socket(AF_INET, SOCK_STREAM, 0);
  ASSERT_TRUE(Dial(client));
  char byte = 0;
  ASSERT_EQ(recv(client, &byte, 1, 0), 1);  // Of the server's settings.
  limiter().Close();
  const std::string not_http2(size_t{32} << 10U, 'x');
  ASSERT_GT(send(client, not_http2.data(), not_http2.size(), MSG_NOSIGNAL), 0);
  ssize_t received = 1;
  while (received > 0) received = recv(client, &byte, 1, 0);
  EXPECT_EQ(received, 0);
  EXPECT_EQ(send(client, &byte, 1, MSG_NOSIGNAL), 1);
  EXPECT_EQ(send(client, &byte, 1, MSG_NOSIGNAL), 1) << "the first byte was answered by a reset";
  EXPECT_TRUE(limiter().HasLiveConnection());
  close(client);
  EXPECT_TRUE(Eventually([&] { return !limiter().HasLiveConnection(); }));
}

}  // namespace
}  // namespace kvd::rpc
