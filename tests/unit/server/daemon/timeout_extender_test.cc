#include "server/daemon/process/timeout_extender.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <string>

#include "tests/support/eventually.h"
#include "tests/support/notify_socket.h"

namespace kvd::daemon {
namespace {

using kvd::testing::Eventually;
using ::testing::ContainerEq;

// Work is done between the first four looks, and none after.
TEST(TimeoutExtenderTest, TimeIsAskedForAgainAsLongAsTheWorkGetsOn) {
  const kvd::testing::NotifySocket socket;
  const ServiceManager manager(socket.name());
  std::atomic<uint64_t> looks = 0;
  const TimeoutExtender extender(
      manager, "reading the log", [&] { return std::min<uint64_t>(++looks, 4); },
      std::chrono::milliseconds(1));
  ASSERT_TRUE(Eventually([&] { return looks > 10; }));
  std::vector<std::string> said;
  while (socket.HasNext()) said.push_back(socket.Next());
  const std::string more = "EXTEND_TIMEOUT_USEC=4000\n";
  EXPECT_THAT(said, ContainerEq(std::vector<std::string>{"STATUS=reading the log\n" + more, more,
                                                         more, more}));
}

TEST(TimeoutExtenderTest, ComputingIsWork) {
  const uint64_t before = WorkOfProcess();
  EXPECT_TRUE(Eventually([&] {
    for (int i = 0; i < 10'000; ++i) (void)WorkOfProcess();
    return WorkOfProcess() > before;
  }));
}

}  // namespace
}  // namespace kvd::daemon
