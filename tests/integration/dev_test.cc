// kvd --dev: a cluster to try things on, gone without a trace when it is stopped. It listens on
// fixed ports, by default from 7400, which the tests move, or on ports that the kernel chooses.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "tests/integration/support/port_block.h"
#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/files.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

class DevTest : public ::testing::TestWithParam<int> {};

TEST_P(DevTest, ServesUntilInterruptedAndLeavesNothingBehind) {
  const int nodes = GetParam();
  const PortBlock ports(nodes);
  const TempFolder tmp;
  Process dev({.command = {KvdBinary(), "--dev", "--nodes", std::to_string(nodes), "--listen",
                           ports.first()},
               .environment = {"TMPDIR=" + tmp.path().string()}});
  for (int node = 1; node <= nodes; ++node) {
    const client::Client client = ClientAt(ports.address(node));
    EXPECT_TRUE(Eventually([&] { return client.Put("key", "value").ok(); })) << dev.err();
  }
  const Finished status = RunToEnd(KvctlCommand(
      {"-e", ports.address(nodes), "wait", "--ready", "--nodes", std::to_string(nodes)}));
  EXPECT_EQ(status.code, 0) << status;
  EXPECT_TRUE(
      Eventually([&] { return dev.out().find(ports.address(nodes)) != std::string::npos; }));
  EXPECT_FALSE(std::filesystem::is_empty(tmp.path()));

  dev.Signal(SIGINT);
  EXPECT_EQ(dev.Wait(kTimeout), 0) << dev.err();
  EXPECT_TRUE(std::filesystem::is_empty(tmp.path()));
}

TEST_P(DevTest, OnPortZeroItPrintsOnlyItsAddressesAndServesAtOnce) {
  const TempFolder tmp;
  Process dev({.command = {KvdBinary(), "--dev", "--nodes", std::to_string(GetParam()), "--listen",
                           "127.0.0.1:0", "--resp-listen", "127.0.0.1:0"},
               .environment = {"TMPDIR=" + tmp.path().string()}});
  ASSERT_TRUE(Eventually([&] { return dev.out().ends_with('\n'); })) << dev.err();
  const std::string line = dev.out();
  const std::string addresses =
      "127.0.0.1:[0-9]+(,127.0.0.1:[0-9]+){" + std::to_string(GetParam() - 1) + "}\n";
  ASSERT_THAT(line, ::testing::MatchesRegex(addresses));
  EXPECT_THAT(dev.err(), ::testing::ContainsRegex("redis " + addresses));
  const Finished put =
      RunToEnd(KvctlCommand({"-e", line.substr(0, line.size() - 1), "put", "key", "value"}));
  EXPECT_EQ(put.code, 0) << put;

  dev.Signal(SIGTERM);
  EXPECT_EQ(dev.Wait(kTimeout), 0) << dev.err();
  EXPECT_EQ(dev.out(), line);
  EXPECT_TRUE(std::filesystem::is_empty(tmp.path()));
}

INSTANTIATE_TEST_SUITE_P(Nodes, DevTest, ::testing::Values(1, 3),
                         [](const auto& nodes) { return std::to_string(nodes.param); });

TEST(DevTest, OnPortZeroSeveralRunInTheBackgroundAndEachIsStoppedByItsAddress) {
  const TempFolder tmp;
  const TempFolder home;
  const auto dev = [&](const std::string& address, const std::string& option) {
    return RunToEnd({.command = {KvdBinary(), "--dev", "--listen", address, option},
                     .environment = {"TMPDIR=" + tmp.path().string(),
                                     "XDG_STATE_HOME=" + home.path().string()}});
  };
  for (const Finished& started :
       {dev("127.0.0.1:0", "--background"), dev("127.0.0.1:0", "--background")}) {
    EXPECT_THAT(started.out, ::testing::MatchesRegex("127.0.0.1:[0-9]+\n")) << started;
    const std::string address = started.out.substr(0, started.out.find('\n'));
    EXPECT_THAT(started.err, HasSubstr("kvd --dev --listen " + address + " --stop"));
    EXPECT_EQ(RunToEnd(KvctlCommand({"-e", address, "put", "key", "v", "--if-absent"})).code, 0);
    EXPECT_THAT(dev(address, "--stop").out, HasSubstr("has stopped"));
  }
  EXPECT_TRUE(std::filesystem::is_empty(tmp.path()));
}

TEST(DevTest, APausedNodeDoesNotEndTheOthers) {
  const PortBlock ports(3);
  const TempFolder tmp;
  Process dev({.command = {KvdBinary(), "--dev", "--nodes", "3", "--listen", ports.first()},
               .environment = {"TMPDIR=" + tmp.path().string()}});
  ASSERT_TRUE(Eventually([&] {
    return RunToEnd(KvctlCommand({"-e", ports.first(), "wait", "--ready", "--nodes", "3"})).code ==
           0;
  })) << dev.err();
  const auto folder = std::filesystem::directory_iterator(tmp.path())->path();
  const pid_t last = std::stoi(ReadWholeFile(folder / "n3/LOCK").substr(std::strlen("pid ")));
  ASSERT_EQ(kill(last, SIGSTOP), 0);
  const client::Client client = ClientAt(ports.first());
  // Some of these keys need a new owner first.
  for (int key = 0; key < 10 && !HasFailure(); ++key) {
    EXPECT_TRUE(Eventually([&] { return client.Put(std::to_string(key), "v").ok(); }));
  }
  ASSERT_EQ(kill(last, SIGCONT), 0);
  dev.Signal(SIGINT);
  EXPECT_EQ(dev.Wait(kTimeout), 0) << dev.err();
}

TEST(DevTest, ATakenPortEndsItAndLeavesNothingBehind) {
  const PortBlock ports(1);
  const ReservedPort taken;
  taken.Listen();
  const TempFolder tmp;
  const Finished refused = RunToEnd({.command = {KvdBinary(), "--dev", "--listen", taken.address()},
                                     .environment = {"TMPDIR=" + tmp.path().string()}});
  EXPECT_EQ(refused.code, 69) << refused;
  EXPECT_EQ(refused.out, "");
  EXPECT_THAT(refused.err, HasSubstr("in use by pid " + std::to_string(getpid())));
  EXPECT_TRUE(std::filesystem::is_empty(tmp.path()));
}

TEST(DevTest, OneTakenPortOfSeveralIsNoInvitation) {
  PortBlock ports(3);
  ports.Take(2);
  const TempFolder tmp;
  const Finished refused =
      RunToEnd({.command = {KvdBinary(), "--dev", "--nodes", "3", "--listen", ports.first()},
                .environment = {"TMPDIR=" + tmp.path().string()}});
  EXPECT_EQ(refused.code, 69) << refused;
  EXPECT_EQ(refused.out, "");
  EXPECT_TRUE(std::filesystem::is_empty(tmp.path()));
}

// Where the first process of a namespace is gone, no other can be begun, nor LeakSanitizer's.
TEST(DevTest, ANodeThatCannotBeStartedIsAFault) {
  const TempFolder tmp;
  const PortBlock ports(1);
  const std::string begin = "\"$0\" --dev --listen " + ports.first();
  const Finished refused = RunToEnd(
      {.command = {"unshare", "--pid", "sh", "-c", "/bin/true; exec " + begin, KvdBinary()},
       .environment = {"TMPDIR=" + tmp.path().string(), "LSAN_OPTIONS=detect_leaks=0"}});
  if (const std::string& why = refused.err; why.starts_with("unshare: ")) GTEST_SKIP() << why;
  EXPECT_EQ(refused.code, 70) << refused;
  EXPECT_THAT(refused.err, HasSubstr("cannot start node n1"));
  EXPECT_TRUE(std::filesystem::is_empty(tmp.path()));
}

// What it says to try, it serves by then: the ports are bound before it speaks.
TEST(DevTest, WhatItSaysOnStdoutIsTrueAtOnce) {
  const PortBlock ports(1);
  const TempFolder tmp;
  const Process dev({.command = {KvdBinary(), "--dev", "--listen", ports.first()},
                     .environment = {"TMPDIR=" + tmp.path().string()}});
  ASSERT_TRUE(Eventually([&] { return dev.out().find("try: ") != std::string::npos; }));
  const Finished ping = RunToEnd(KvctlCommand({"-e", ports.first(), "ping"}));
  EXPECT_EQ(ping.code, 0) << ping;
}

}  // namespace
}  // namespace kvd::testing
