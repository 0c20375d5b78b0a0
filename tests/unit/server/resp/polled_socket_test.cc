// The test plays the port's thread, and the clients of connections over loopback. Each rule holds
// with and without a socket thread, and with and without TLS.

#include "server/resp/port/polled_socket.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/machine/listen.h"
#include "tests/support/authority.h"
#include "tests/support/eventually.h"
#include "tests/support/files.h"

namespace kvd::resp {
namespace {

using ::kvd::testing::Eventually;

security::Certificates IssueCertificates() {
  const kvd::testing::TempFolder folder;
  const kvd::testing::Authority authority(folder.path() / "tls");
  authority.Issue("node", "n1", "IP:127.0.0.1");
  return {.authorities = kvd::testing::ReadWholeFile(authority.ca()),
          .chain = kvd::testing::ReadWholeFile(authority.certificate("n1")),
          .key = kvd::testing::ReadWholeFile(authority.key("n1"))};
}

// Both ends of a connection.
struct SocketPair {
  ~SocketPair() {
    if (client >= 0) close(client);
  }

  void ClientSends(const std::string& bytes) const {
    const ssize_t sent = tls != nullptr
                             ? SSL_write(tls.get(), bytes.data(), static_cast<int>(bytes.size()))
                             : send(client, bytes.data(), bytes.size(), 0);
    EXPECT_EQ(sent, std::ssize(bytes));
  }

  // Returns all that has arrived so far.
  const std::string& ClientReads() {
    std::array<char, 4096> bytes{};
    while (true) {
      const ssize_t size = tls != nullptr ? SSL_read(tls.get(), bytes.data(), bytes.size())
                                          : recv(client, bytes.data(), bytes.size(), 0);
      ERR_clear_error();
      if (size <= 0) return replies;
      replies.append(bytes.data(), size);
    }
  }

  void ClientResets() {
    const linger at_once{.l_onoff = 1, .l_linger = 0};
    setsockopt(client, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    close(std::exchange(client, -1));
  }

  uint64_t id = 0;
  int client = -1;
  security::TlsConnection tls;
  std::unique_ptr<PolledSocket> server;
  std::string requests;
  std::string replies;
  bool has_ended = false;
};

class PolledSocketTest : public ::testing::TestWithParam<std::tuple<bool, bool>> {
 protected:
  PolledSocketTest() {
    std::signal(SIGPIPE, SIG_IGN);
    if (std::get<0>(GetParam())) {
      thread_ = std::make_unique<SocketThread>([this](const std::vector<uint64_t>& ids) {
        const absl::MutexLock lock(&mu_);
        due_.insert(ids.begin(), ids.end());
      });
    }
    if (!std::get<1>(GetParam())) return;
    static const security::Certificates certificates = IssueCertificates();
    tls_ = std::make_unique<security::TlsServer>(certificates, /*asks_clients=*/false);
  }

  ~PolledSocketTest() override {
    pairs_.clear();
    EXPECT_EQ(buffered_bytes(), 0U);
    close(listener_);
    close(epoll_);
  }

  SocketPair& Connect() {
    SocketPair& pair = pairs_.emplace_back();
    pair.id = pairs_.size();
    sockaddr_storage storage{};
    auto* address = reinterpret_cast<sockaddr*>(&storage);
    socklen_t size = sizeof storage;
    getsockname(listener_, address, &size);
    pair.client = socket(storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    EXPECT_EQ(connect(pair.client, address, size), 0);
    fcntl(pair.client, F_SETFL, O_NONBLOCK);
    int fd = -1;
    EXPECT_TRUE(Eventually([&] {
      fd = accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
      return fd >= 0;
    }));
    pair.server = std::make_unique<PolledSocket>(fd, tls_.get(), epoll_, pair.id);
    if (tls_ != nullptr) ShakeHands(pair);
    if (thread_ != nullptr) pair.server->ShareWith(*thread_);
    EXPECT_TRUE(pair.server->Await(EPOLLIN));
    return pair;
  }

  void ShakeHands(SocketPair& pair) {
    const std::unique_ptr<SSL_CTX, security::FreeTls> context(SSL_CTX_new(TLS_client_method()));
    pair.tls.reset(SSL_new(context.get()));
    SSL_set_fd(pair.tls.get(), pair.client);
    EXPECT_TRUE(Eventually([&] {
      const bool is_connected = SSL_connect(pair.tls.get()) == 1;
      (void)pair.server->Read(buffer_);
      return is_connected && pair.server->unshared().is_established();
    }));
  }

  // What the port's epoll reports now.
  [[nodiscard]] uint32_t EventsOf(const SocketPair& pair) const {
    std::array<epoll_event, 16> events{};
    const int ready = epoll_wait(epoll_, events.data(), events.size(), 0);
    for (int i = 0; i < ready; ++i) {
      if (events[i].data.u64 == pair.id) return pair.server->Translate(events[i].events);
    }
    return 0;
  }

  // Whether epoll or the socket thread asks the port to serve the connection.
  bool TakeDue(const SocketPair& pair) {
    const absl::MutexLock lock(&mu_);
    return due_.erase(pair.id) > 0 || EventsOf(pair) != 0;
  }

  // Serves the connection if it is due, and returns all that it has read so far.
  const std::string& Serve(SocketPair& pair) {
    if (!TakeDue(pair)) return pair.requests;
    const Socket::Moved read = pair.server->Read(buffer_);
    pair.requests.append(buffer_.data(), read.bytes);
    pair.has_ended = read.has_ended;
    EXPECT_TRUE(pair.server->Await(EPOLLIN));
    return pair.requests;
  }

  void Flush() {
    if (thread_ != nullptr) thread_->Flush();
  }

  [[nodiscard]] size_t buffered_bytes() const {
    return thread_ != nullptr ? thread_->buffered_bytes() : 0;
  }

  const int listener_ = machine::ListenOn("127.0.0.1", 0).at(0);
  const int epoll_ = epoll_create1(EPOLL_CLOEXEC);
  std::vector<char> buffer_ = std::vector<char>(Socket::kReadBytes);
  absl::Mutex mu_;
  std::set<uint64_t> due_;
  std::unique_ptr<security::TlsServer> tls_;
  std::unique_ptr<SocketThread> thread_;
  std::deque<SocketPair> pairs_;
};

TEST_P(PolledSocketTest, EachClientGetsItsOwnReplies) {
  for (int i = 0; i < 3; ++i) Connect();
  for (const char* word : {"first", "second"}) {
    for (SocketPair& pair : pairs_) pair.ClientSends(word + std::to_string(pair.id));
    for (SocketPair& pair : pairs_) {
      const std::string request = word + std::to_string(pair.id);
      ASSERT_TRUE(Eventually([&] { return Serve(pair).ends_with(request); }));
      EXPECT_EQ(pair.server->WriteSoon(request).bytes, request.size());
    }
    Flush();
    for (SocketPair& pair : pairs_) {
      ASSERT_TRUE(Eventually([&] { return pair.ClientReads() == pair.requests; }));
    }
  }
}

TEST_P(PolledSocketTest, InputStaysInTheKernelUntilItIsAwaited) {
  SocketPair& paused = Connect();
  SocketPair& other = Connect();
  ASSERT_TRUE(paused.server->Await(EPOLLRDHUP));
  paused.ClientSends("early");
  other.ClientSends("late");
  ASSERT_TRUE(Eventually([&] { return Serve(other) == "late"; }));
  EXPECT_FALSE(TakeDue(paused));
  EXPECT_EQ(buffered_bytes(), 0U);
  ASSERT_TRUE(paused.server->Await(EPOLLIN));
  EXPECT_TRUE(Eventually([&] { return Serve(paused) == "early"; }));
}

TEST_P(PolledSocketTest, AHalfCloseReachesThePortsEpollAndFollowsTheRequests) {
  SocketPair& pair = Connect();
  pair.ClientSends("one");
  ASSERT_TRUE(Eventually([&] { return TakeDue(pair); }));
  pair.ClientSends("two");
  shutdown(pair.client, SHUT_WR);
  ASSERT_TRUE(Eventually([&] { return EventsOf(pair) == EPOLLIN; }));
  ASSERT_TRUE(Eventually([&] {
    Serve(pair);
    return pair.has_ended;
  }));
  EXPECT_EQ(pair.requests, "onetwo");
  EXPECT_EQ(pair.server->WriteSoon("reply").bytes, 5U);
  ASSERT_TRUE(Eventually([&] { return pair.server->Linger(); }));
  EXPECT_EQ(pair.ClientReads(), "reply");
}

TEST_P(PolledSocketTest, AHangUpIsReportedWhileInputIsNotAwaited) {
  SocketPair& pair = Connect();
  ASSERT_TRUE(pair.server->Await(EPOLLRDHUP));
  shutdown(pair.client, SHUT_WR);
  EXPECT_TRUE(Eventually([&] { return EventsOf(pair) == EPOLLRDHUP; }));
}

TEST_P(PolledSocketTest, AWriteFollowsDeferredOutputAndNeedsNoFlush) {
  SocketPair& pair = Connect();
  EXPECT_EQ(pair.server->WriteSoon("one").bytes, 3U);
  EXPECT_EQ(pair.server->Write("two").bytes, 3U);
  EXPECT_TRUE(Eventually([&] { return pair.ClientReads() == "onetwo"; }));
}

TEST_P(PolledSocketTest, AWriteToABrokenConnectionCountsNoByte) {
  SocketPair& pair = Connect();
  (void)pair.server->WriteSoon("one");
  pair.ClientResets();
  ASSERT_TRUE(Eventually([&] { return (EventsOf(pair) & EPOLLHUP) != 0; }));
  const Socket::Moved written = pair.server->Write("job");
  EXPECT_TRUE(written.is_broken);
  EXPECT_EQ(written.bytes, 0U);
}

TEST_P(PolledSocketTest, ClosingSendsDeferredOutput) {
  for (int i = 0; i < 3; ++i) Connect();
  for (SocketPair& pair : pairs_) EXPECT_EQ(pair.server->WriteSoon("bye").bytes, 3U);
  pairs_.front().server.reset();
  Flush();
  for (SocketPair& pair : pairs_) pair.server.reset();
  Flush();
  for (SocketPair& pair : pairs_) {
    EXPECT_TRUE(Eventually([&] { return pair.ClientReads() == "bye"; }));
  }
}

TEST_P(PolledSocketTest, AClientThatDoesNotReadStopsTheWriterAndLosesNothing) {
  SocketPair& pair = Connect();
  std::string sent;
  for (size_t taken = 1; taken > 0;) {
    const std::string reply = std::to_string(sent.size()) + std::string(10'000, 'x');
    taken = pair.server->WriteSoon(reply).bytes;
    sent.append(reply, 0, taken);
    Flush();
    ASSERT_LE(buffered_bytes(), SharedSocket::kMaxDeferredBytes);
  }
  EXPECT_FALSE(pair.server->Linger());
  Serve(pair);
  EXPECT_TRUE(Eventually([&] {
    Serve(pair);
    return pair.ClientReads() == sent;
  }));
}

INSTANTIATE_TEST_SUITE_P(ThreadAndTls, PolledSocketTest,
                         ::testing::Combine(::testing::Bool(), ::testing::Bool()));

TEST(SharedSocketTest, AThreadWithFullBuffersLeavesTheSocketToThePort) {
  std::array<int, 2> ends{};
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
  Socket client(ends[0], nullptr);
  Socket server(ends[1], nullptr);
  const int epoll = epoll_create1(EPOLL_CLOEXEC);
  std::atomic<size_t> thread_bytes = SharedSocket::kMaxBytesPerThread;
  SharedSocket shared(server, 1, epoll, thread_bytes);
  std::vector<char> buffer(Socket::kReadBytes);

  EXPECT_TRUE(shared.Await(EPOLLIN).has_value());
  EXPECT_EQ(client.Write("ping").bytes, 4U);
  EXPECT_TRUE(shared.ReadAhead(buffer));
  EXPECT_FALSE(shared.Defer("pong"));
  EXPECT_EQ(thread_bytes.load(), SharedSocket::kMaxBytesPerThread);
  EXPECT_TRUE(shared.has_input());
  EXPECT_EQ(shared.Read(buffer).bytes, 4U);
  shared.Detach();
  close(epoll);
}

}  // namespace
}  // namespace kvd::resp
