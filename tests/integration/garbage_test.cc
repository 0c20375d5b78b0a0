// Ports fed with what no client and no node would send. The nodes stay up, and serve.

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "tests/integration/support/logs.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

// A connection to close; -1 if there is none. `host`: of 127.0.0.0/8, where it is to come from.
int Connect(const std::string& address, uint32_t host = INADDR_LOOPBACK) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in from{};
  from.sin_family = AF_INET;
  from.sin_addr.s_addr = htonl(host);
  EXPECT_EQ(bind(fd, reinterpret_cast<const sockaddr*>(&from), sizeof from), 0);
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  at.sin_port = htons(static_cast<uint16_t>(std::stoi(address.substr(address.find(':') + 1))));
  if (connect(fd, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0) return fd;
  close(fd);
  return -1;
}

// Sends the bytes and hears what is answered, until the other side hangs up or is silent.
void Feed(const std::string& address, std::string_view bytes) {
  const int fd = Connect(address);
  ASSERT_GE(fd, 0) << address;
  while (!bytes.empty()) {
    const ssize_t sent = send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) break;  // Hung up on: what we are here for.
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  shutdown(fd, SHUT_WR);
  pollfd answer{.fd = fd, .events = POLLIN, .revents = 0};
  char chunk[4096];
  while (poll(&answer, 1, 1000) > 0 && recv(fd, chunk, sizeof chunk, 0) > 0) continue;
  close(fd);
}

std::string Noise(Random& random, size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.Below(256));
  return bytes;
}

std::string Frame(uint8_t type, uint8_t flags, uint32_t stream, const std::string& payload) {
  std::string frame;
  for (const int shift : {16, 8, 0}) frame += static_cast<char>(payload.size() >> shift);
  frame += static_cast<char>(type);
  frame += static_cast<char>(flags);
  for (const int shift : {24, 16, 8, 0}) frame += static_cast<char>(stream >> shift);
  return frame + payload;
}

std::string Literal(const std::string& name, const std::string& value) {
  return std::string(1, '\0') + static_cast<char>(name.size()) + name +
         static_cast<char>(value.size()) + value;
}

// A gRPC call of `method` with `message` as its only message, as HTTP/2 frames.
std::string Call(uint32_t stream, const std::string& method, const std::string& message) {
  const std::string headers = Literal(":method", "POST") + Literal(":scheme", "http") +
                              Literal(":path", method) + Literal(":authority", "kvd") +
                              Literal("content-type", "application/grpc") +
                              Literal("te", "trailers");
  std::string body(1, '\0');
  for (const int shift : {24, 16, 8, 0}) body += static_cast<char>(message.size() >> shift);
  return Frame(1, 4, stream, headers) + Frame(0, 1, stream, body + message);
}

const std::string kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(4, 0, 0, "");

std::vector<std::string> Garbage(Random& random) {
  std::vector<std::string> all = {
      "",
      "GET / HTTP/1.1\r\nHost: kvd\r\n\r\n",
      "POST /kvd.v1.KV/Put HTTP/1.1\r\nContent-Length: 999999999\r\n\r\nxxxx",
      std::string("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 11),
      kPreface,
      kPreface.substr(0, 20),
      kPreface + Frame(9, 0, 77, Noise(random, 100))};
  for (int i = 0; i < 6; ++i) {
    all.push_back(Noise(random, random.Between(1, 100'000)));
    all.push_back(kPreface + Noise(random, random.Between(1, 10'000)));
    std::string frames = kPreface;
    for (int f = 0; f < 20; ++f) {
      frames +=
          Frame(static_cast<uint8_t>(random.Below(11)), static_cast<uint8_t>(random.Below(64)),
                static_cast<uint32_t>(random.Below(8)), Noise(random, random.Below(200)));
    }
    all.push_back(frames);
  }
  for (const std::string method :
       {"/kvd.v1.KV/Put", "/kvd.v1.KV/Get", "/kvd.v1.KV/Delete", "/kvd.v1.Cluster/GetRing",
        "/kvd.peer.v1.Peer/Hello", "/kvd.peer.v1.Peer/Link", "/nobody/knows"}) {
    std::string calls = kPreface;
    for (uint32_t stream = 1; stream < 40; stream += 2) {
      calls += Call(stream, method, Noise(random, random.Below(300)));
    }
    all.push_back(calls);
    all.push_back(kPreface + Call(1, method, ""));
  }
  return all;
}

TEST(GarbageTest, PortsFedWithGarbageGoOnServing) {
  Cluster cluster;
  ASSERT_TRUE(cluster.ClientOf(1).Put("key", "value").ok());
  Random random(20261122);
  for (const std::string& bytes : Garbage(random)) {
    for (const std::string& address : {cluster.peer_address(2), cluster.address(2)}) {
      Feed(address, bytes);
      ASSERT_FALSE(HasFatalFailure());
    }
  }
  EXPECT_EQ(cluster.process(2).Wait(Duration::zero()), std::nullopt) << "n2 has ended";
  cluster.AwaitReady();
  for (int asked = 1; asked <= 3; ++asked) {
    const auto get = cluster.ClientOf(asked).Get("key");
    ASSERT_TRUE(get.ok()) << get.error().message;
    EXPECT_EQ(get->entry->value, "value");
    for (int i = 0; i < 20; ++i) {
      EXPECT_TRUE(cluster.ClientOf(asked).Put("key" + std::to_string(i), "value").ok());
    }
  }
  for (int node = 1; node <= 3; ++node) EXPECT_EQ(cluster.Stop(node), 0);
}

// How many calls the frames of a node end with RST_STREAM.
int CountResets(std::string_view frames) {
  constexpr size_t kHeaderBytes = 9;
  int resets = 0;
  while (frames.size() >= kHeaderBytes) {
    size_t length = 0;
    for (const char byte : frames.substr(0, 3)) length = length * 256 + static_cast<uint8_t>(byte);
    if (frames[3] == 3) ++resets;
    frames.remove_prefix(std::min(frames.size(), kHeaderBytes + length));
  }
  return resets;
}

// Twenty thousand answers that one connection asked for, and let nobody send, held 700 MB. An old
// gRPC hangs up, a current one refuses each call beyond the 1024 that the node allows.
TEST(GarbageTest, TooManyCallsOnOneConnectionAreRefused) {
  const Cluster cluster({.nodes = 1});
  const std::string no_window("\0\x04\0\0\0\0", 6);  // Of each call: nothing may be sent.
  const std::string greeting = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(4, 0, 0, no_window);
  std::string calls = Frame(4, 1, 0, "");  // Agrees to the node's limits.
  for (uint32_t stream = 1; stream < 4000; stream += 2) {
    calls += Call(stream, "/kvd.v1.Cluster/GetRing", "");
  }
  const int fd = Connect(cluster.address(1));
  ASSERT_GE(fd, 0);
  ASSERT_GT(send(fd, greeting.data(), greeting.size(), MSG_NOSIGNAL), 0);
  std::string chunk(1U << 16U, '\0');
  std::string frames;
  const auto receive = [&] {
    const ssize_t size = recv(fd, chunk.data(), chunk.size(), 0);
    if (size > 0) frames.append(chunk, 0, static_cast<size_t>(size));
    return size > 0;
  };
  ASSERT_TRUE(receive());                                     // They have been said.
  (void)!send(fd, calls.data(), calls.size(), MSG_NOSIGNAL);  // It may hang up before the end.
  pollfd heard{.fd = fd, .events = POLLIN, .revents = 0};
  EXPECT_TRUE(Eventually([&] {
    return poll(&heard, 1, 100) > 0 && (!receive() || CountResets(frames) >= 2000 - 1024);
  }));
  close(fd);
  EXPECT_TRUE(cluster.ClientOf(1).Put("key", "value").ok());
}

// A thousand connections took every file that a node could open: its log had none left, and it
// ended.
class CrowdTest : public ::testing::Test {
 protected:
  ~CrowdTest() override { Leave(); }

  // Waits for the node to hang up, or to send its settings as a server does first.
  static bool IsTurnedAway(int fd) {
    pollfd heard{.fd = fd, .events = POLLIN, .revents = 0};
    EXPECT_TRUE(Eventually([&] { return poll(&heard, 1, 100) > 0; }));
    char byte = 0;
    return recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) <= 0;
  }

  // Connects until a connection is turned away, a hundred times at most. Returns how many are in.
  [[nodiscard]] int Crowd(uint32_t host) {
    int admitted = 0;
    while (admitted < 100 && !IsTurnedAway(all_.emplace_back(Connect(cluster_.address(1), host)))) {
      ++admitted;
    }
    return admitted;
  }

  void Leave() {
    for (const int fd : std::exchange(all_, {})) close(fd);
  }

  const Cluster cluster_{
      {.nodes = 1,
       .settings = std::string(Cluster::kQuickStop) + "limits: { max_connections: 20 }\n"}};
  std::vector<int> all_;
};

TEST_F(CrowdTest, ConnectionsBeyondTheLimitAreTurnedAwayUntilSomebodyLeaves) {
  const client::Client early = cluster_.ClientOf(1);
  ASSERT_TRUE(early.Put("key", "value").ok());
  EXPECT_LE(Crowd(INADDR_LOOPBACK), 20);
  EXPECT_EQ(early.Get("key")->entry->value, "value");
  EXPECT_TRUE(Logs(cluster_, 1, "connections are turned away"));
  Leave();
  EXPECT_TRUE(Eventually([&] { return cluster_.ClientOf(1).Put("key", "again").ok(); }));
}

TEST_F(CrowdTest, OneAddressLeavesRoomForOthers) {
  EXPECT_GT(Crowd(INADDR_LOOPBACK), 10);
  const int other = Connect(cluster_.address(1), INADDR_LOOPBACK + 1);
  EXPECT_FALSE(IsTurnedAway(other));
  close(other);
}

// gRPC gives up a connection only when it has written what it is writing: here never.
TEST(GarbageTest, AStopDoesNotWaitForWhoReadsNothing) {
  Cluster cluster({.nodes = 1});
  ASSERT_TRUE(cluster.ClientOf(1).Put("large", std::string(1U << 20U, 'v')).ok());
  const std::string window("\x7f\xff\0\0", 4);  // As much as the node likes to send.
  std::string gets =
      kPreface + Frame(4, 0, 0, std::string("\0\4", 2) + window) + Frame(8, 0, 0, window);
  for (uint32_t stream = 1; stream < 100; stream += 2) {
    gets += Call(stream, "/kvd.v1.KV/Get", "\n\5large");
  }
  const int fd = Connect(cluster.address(1));
  ASSERT_GE(fd, 0);
  EXPECT_EQ(send(fd, gets.data(), gets.size(), MSG_NOSIGNAL), static_cast<ssize_t>(gets.size()));
  // The settings are acknowledged at once; the values fill all that the system takes for them.
  const auto is_full = [&] {
    int waiting = 0;
    return ioctl(fd, FIONREAD, &waiting) == 0 && waiting > 50'000;
  };
  EXPECT_TRUE(Eventually(is_full));
  EXPECT_EQ(cluster.Stop(1), 0);
  close(fd);
}

}  // namespace
}  // namespace kvd::testing
