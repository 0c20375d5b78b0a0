// The test accepts connections, and plays the gRPC that begins their handshakes.

#include "server/rpc/transport/handover.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <vector>

namespace kvd::rpc {
namespace {

class HandoverTest : public ::testing::Test {
 protected:
  security::OnHandshakeFailed From(const std::string& address) {
    return [this, address](const std::string& why) { told_.push_back(address + ": " + why); };
  }

  Handover handover_;
  std::vector<std::string> told_;
};

TEST_F(HandoverTest, AHandshakeThatBeginsOnAnotherThreadKnowsItsConnection) {
  std::vector<security::OnHandshakeFailed> taken(2);
  {
    std::vector<std::jthread> grpc;
    for (size_t i = 0; i < taken.size(); ++i) {
      handover_.Pass(
          From("host" + std::to_string(i)),
          [&] { grpc.emplace_back([&, i] { taken[i] = handover_.Take(); }); },
          [] { return false; });
    }
  }
  for (const auto& on_failed : taken) {
    ASSERT_TRUE(on_failed);
    on_failed("expired");
  }
  EXPECT_THAT(told_, ::testing::ElementsAre("host0: expired", "host1: expired"));
}

TEST_F(HandoverTest, AConnectionThatIsClosedIsNotWaitedForAndLeavesNothingToTheNext) {
  int asked = 0;
  handover_.Pass(
      From("gone"), [] {}, [&] { return ++asked > 0; });
  EXPECT_EQ(asked, 1);
  EXPECT_FALSE(handover_.Take());
}

}  // namespace
}  // namespace kvd::rpc
