#include "server/rpc/transport/lingering_close.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/machine/listen.h"
#include "tests/support/eventually.h"

namespace kvd::rpc {
namespace {

using kvd::testing::Eventually;

class LingeringCloseTest : public ::testing::Test {
 protected:
  LingeringCloseTest() {
    const int listener = machine::ListenOn("127.0.0.1", 0).at(0);
    sockaddr_in to{};
    socklen_t size = sizeof to;
    EXPECT_EQ(getsockname(listener, reinterpret_cast<sockaddr*>(&to), &size), 0);
    EXPECT_EQ(connect(client_, reinterpret_cast<sockaddr*>(&to), size), 0);
    EXPECT_TRUE(Eventually([&] { return (server_ = accept(listener, nullptr, nullptr)) >= 0; }));
    close(listener);
  }
  ~LingeringCloseTest() override { CloseClient(); }

  // Writes more than the client's buffer takes, and closes as gRPC does. Returns the bytes written.
  [[nodiscard]] ssize_t AnswerAndClose() {
    const ssize_t written = send(server_, buffer_.data(), buffer_.size(), MSG_DONTWAIT);
    shutdown(server_, SHUT_RDWR);
    close(server_);
    return written;
  }

  [[nodiscard]] ssize_t AcknowledgeAndRead() {
    EXPECT_EQ(send(client_, "x", 1, MSG_NOSIGNAL), 1);
    return recv(client_, buffer_.data(), buffer_.size(), MSG_WAITALL);
  }

  void CloseClient() { close(std::exchange(client_, -1)); }
  [[nodiscard]] ino_t server() const { return InodeOf(server_); }

 private:
  std::string buffer_ = std::string(size_t{8} << 20U, 'a');
  int client_ = socket(AF_INET, SOCK_STREAM, 0);
  int server_ = -1;
};

TEST_F(LingeringCloseTest, AClientThatSendsAfterTheCloseGetsTheWholeAnswer) {
  LingeringClose lingering({server()});
  const ssize_t written = AnswerAndClose();
  EXPECT_EQ(AcknowledgeAndRead(), written);
  EXPECT_EQ(lingering.Drain().size(), 1U);
  CloseClient();
  EXPECT_TRUE(Eventually([&] { return lingering.Drain().empty(); }));
}

TEST_F(LingeringCloseTest, OtherSocketsAreClosedAtOnce) {
  const LingeringClose lingering({server() + 1});
  const ssize_t written = AnswerAndClose();
  EXPECT_LT(AcknowledgeAndRead(), written);
}

TEST_F(LingeringCloseTest, NothingLingersBeyondItsOwner) {
  std::optional<LingeringClose> lingering(std::vector{server()});
  const ssize_t written = AnswerAndClose();
  lingering.reset();
  EXPECT_LT(AcknowledgeAndRead(), written);
}

}  // namespace
}  // namespace kvd::rpc
