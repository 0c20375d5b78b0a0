// What a service manager is told of kvd from its start to its end: systemd, as the test plays it.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/notify_socket.h"

namespace kvd::testing {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;

class ServiceTest : public ::testing::Test {
 protected:
  ServiceTest() { WriteWholeFile(journal_, ""); }

  std::unique_ptr<Process> Serve(int node) const {
    struct stat journal {};
    EXPECT_EQ(stat(journal_.c_str(), &journal), 0);
    std::vector<std::string> command = cluster_.Command(node);
    std::ranges::replace(command, "text", "auto");  // The format of its log.
    return std::make_unique<Process>(Process::Options{
        .command = std::move(command),
        .environment = {"NOTIFY_SOCKET=" + socket_.name(), "WATCHDOG_USEC=300000",
                        fmt::format("JOURNAL_STREAM={}:{}", journal.st_dev, journal.st_ino)},
        .log_file = journal_});
  }

  NotifySocket socket_;
  Cluster cluster_{{.nodes = 2, .partitions = 16, .start = false}};
  const std::string journal_ = (cluster_.folder() / "journal").string();
};

TEST_F(ServiceTest, LearnsThatANodeIsReadyLivesWaitsReloadsAndStops) {
  const auto node = Serve(1);
  EXPECT_THAT(socket_.Next(), ContainsRegex("STATUS=reading the log\nEXTEND_TIMEOUT_USEC=[0-9]+"));
  EXPECT_EQ(socket_.Next(), "READY=1\nSTATUS=started\n") << "also while it has yet to be founded";
  EXPECT_THAT(socket_.NextWith("STATUS="), HasSubstr("STATUS=waiting for n2"));
  EXPECT_THAT(socket_.NextWith("WATCHDOG="), HasSubstr("WATCHDOG=1\n"));
  cluster_.Start(2);
  EXPECT_THAT(socket_.NextWith("STATUS=serving"), HasSubstr("WATCHDOG=1\n"));
  EXPECT_EQ(cluster_.ClientOf(1).GetStatus()->nodes.at(0).load.value().started_by, "systemd");

  node->Signal(SIGHUP);
  EXPECT_THAT(socket_.NextWith("RELOADING=1"), ContainsRegex("MONOTONIC_USEC=[0-9]+\n"));
  EXPECT_EQ(socket_.NextWith("READY=1"), "READY=1\n");

  node->Signal(SIGTERM);
  EXPECT_THAT(socket_.NextWith("STOPPING=1"), HasSubstr("STATUS=draining\nEXTEND_TIMEOUT_USEC="));
  EXPECT_THAT(socket_.NextWith("STATUS=closing"), HasSubstr("\nEXTEND_TIMEOUT_USEC="));
  EXPECT_EQ(node->Wait(kTimeout), 0);
}

TEST_F(ServiceTest, DoesNotWaitForTheStartOfANodeThatIsToStop) {
  const auto once = Serve(1);
  EXPECT_THAT(socket_.NextWith("READY=1"), HasSubstr("STATUS=started"));
  once->Signal(SIGTERM);
  EXPECT_EQ(once->Wait(kTimeout), 0);

  // A start that takes as long as it likes: this file is read when somebody writes to it.
  ASSERT_EQ(mkfifo((cluster_.data_dir(1) / "OUTVOTED").c_str(), 0600), 0);
  const auto node = Serve(1);
  EXPECT_THAT(socket_.NextWith("STATUS=reading the log"), HasSubstr("EXTEND_TIMEOUT_USEC="));
  node->Signal(SIGTERM);
  EXPECT_EQ(node->Wait(kTimeout), 0);
}

TEST_F(ServiceTest, KeepsTheTimesOfItsJournalAndALogFileHasItsOwn) {
  const auto serve_once = [this] {
    const auto node = Serve(1);
    EXPECT_THAT(socket_.NextWith("READY=1"), HasSubstr("STATUS=started"));
    node->Signal(SIGTERM);
    EXPECT_EQ(node->Wait(kTimeout), 0);
  };
  serve_once();
  EXPECT_THAT(ReadWholeFile(journal_), HasSubstr("\n<6>n1 daemon  "));
  const std::string file = (cluster_.folder() / "kvd.log").string();
  WriteWholeFile(cluster_.file(),
                 cluster_.FileText(Cluster::kQuickStop + ("log: { file: '" + file + "' }\n")));
  serve_once();
  EXPECT_THAT(ReadWholeFile(file), ContainsRegex("^\\{\"ts\":\"20"));
}

TEST_F(ServiceTest, IsNotToldThatANodeIsReadyWhichCannotStart) {
  WriteWholeFile(cluster_.data_dir(1), "no directory");
  EXPECT_EQ(Serve(1)->Wait(kTimeout), 73);
  EXPECT_FALSE(socket_.HasNext());
}

}  // namespace
}  // namespace kvd::testing
