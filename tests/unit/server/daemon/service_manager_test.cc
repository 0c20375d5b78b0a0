// What a service manager hears, at a socket of the test's own.

#include "server/daemon/process/service_manager.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <string>

#include "server/daemon/process/started_by.h"
#include "tests/support/notify_socket.h"

namespace kvd::daemon {
namespace {

using namespace std::chrono_literals;
using kvd::testing::NotifySocket;
using ::testing::HasSubstr;

TEST(ServiceManagerTest, HearsWhatIsSaidInOneMessageAtAPathOrAnAbstractName) {
  for (const auto kind : {NotifySocket::Kind::kFile, NotifySocket::Kind::kAbstract}) {
    const NotifySocket socket(kind);
    const ServiceManager manager(socket.name());
    EXPECT_TRUE(manager.Say({{"READY", "1"}, {"STATUS", "serving"}}).ok());
    EXPECT_EQ(socket.Next(), "READY=1\nSTATUS=serving\n");
  }
}

TEST(ServiceManagerTest, AValueCannotBeginAnotherField) {
  const NotifySocket socket;
  EXPECT_TRUE(ServiceManager(socket.name()).Say({{"STATUS", "refused\nMAINPID=1"}}).ok());
  EXPECT_EQ(socket.Next(), "STATUS=refused MAINPID=1\n");
}

TEST(ServiceManagerTest, WhereThereIsNoneNothingIsSaidAndNothingFails) {
  const ServiceManager nobody("");
  EXPECT_FALSE(nobody.listens());
  EXPECT_TRUE(nobody.Say({{"READY", "1"}}).ok());
}

TEST(ServiceManagerTest, OneThatCannotBeReachedIsNamed) {
  const std::string gone = "/nowhere/notify";
  EXPECT_EQ(Message(ServiceManager(gone).Say({{"READY", "1"}})),
            "NOTIFY_SOCKET /nowhere/notify: No such file or directory");
  EXPECT_THAT(Message(ServiceManager("vsock:2:1234").Say({{"READY", "1"}})), HasSubstr("no path"));
  EXPECT_THAT(Message(ServiceManager("/" + std::string(200, 'x')).Say({{"READY", "1"}})),
              HasSubstr("too long"));
}

class EnvironmentTest : public ::testing::Test {
 protected:
  EnvironmentTest() { Clear(); }
  ~EnvironmentTest() override { Clear(); }

  static void Clear() {
    for (const char* name : {"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"}) unsetenv(name);
  }
};

TEST_F(EnvironmentTest, NamesTheSocketAndHowOftenWatchdogNotificationsAreWanted) {
  EXPECT_FALSE(ServiceManager::FromEnvironment().listens());
  setenv("NOTIFY_SOCKET", "@manager", 1);
  EXPECT_TRUE(ServiceManager::FromEnvironment().listens());
  EXPECT_EQ(ServiceManager::FromEnvironment().watchdog(), std::nullopt);
  setenv("WATCHDOG_USEC", "30000000", 1);
  EXPECT_EQ(ServiceManager::FromEnvironment().watchdog(), 30s);
  setenv("WATCHDOG_PID", fmt::to_string(getpid()).c_str(), 1);
  EXPECT_EQ(ServiceManager::FromEnvironment().watchdog(), 30s);
}

TEST_F(EnvironmentTest, AWatchdogOfAnotherProcessOrOfNoTimeIsNone) {
  setenv("WATCHDOG_USEC", "30000000", 1);
  setenv("WATCHDOG_PID", fmt::to_string(getppid()).c_str(), 1);
  EXPECT_EQ(ServiceManager::FromEnvironment().watchdog(), std::nullopt);
  unsetenv("WATCHDOG_PID");
  for (const char* wrong : {"0", "-5", "soon", "30s", ""}) {
    setenv("WATCHDOG_USEC", wrong, 1);
    EXPECT_EQ(ServiceManager::FromEnvironment().watchdog(), std::nullopt) << wrong;
  }
}

TEST(StartedByTest, AContainerCountsOnlyIfItRunsTheNodeItself) {
  EXPECT_EQ(StartedBy({.in_background = true, .is_systemd_unit = true}), "background");
  EXPECT_EQ(StartedBy({.is_systemd_unit = true, .is_in_container = true, .is_top_process = true}),
            "systemd");
  EXPECT_EQ(StartedBy({.is_in_pod = true, .is_in_container = true, .is_top_process = true}),
            "kubernetes");
  EXPECT_EQ(StartedBy({.is_in_container = true, .is_top_process = true}), "container");
  EXPECT_EQ(StartedBy({.is_in_pod = true, .is_in_container = true}), "shell");
  EXPECT_EQ(StartedBy({.is_in_container = true, .is_top_process = true, .has_terminal = true}),
            "shell");
  EXPECT_EQ(StartedBy({.is_top_process = true}), "shell");
}

}  // namespace
}  // namespace kvd::daemon
