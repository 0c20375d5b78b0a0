// kvctl lock with real commands: nothing of a command goes on without the lock.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "client/lock.h"
#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

class KvctlLockTest : public ::testing::Test {
 protected:
  // A child in a session of its own, which ignores SIGTERM and prints its pid.
  static constexpr const char* kStubbornChild =
      R"(setsid sh -c 'trap "" TERM; echo $$; exec sleep 200' & wait)";

  [[nodiscard]] Process::Options Locked(const std::string& script,
                                        const std::string& option = "--ttl=10s") const {
    return KvctlCommand(
        {"-e", cluster_.endpoints(), "lock", "job", option, "--", "sh", "-c", script});
  }

  [[nodiscard]] bool Hold(const std::string& script, const std::string& option = "--ttl=10s") {
    holder_.emplace(Locked(script, option));
    return Eventually([&] { return holder_->out().ends_with('\n'); });
  }

  [[nodiscard]] bool ChildIsGone() const {
    return !std::filesystem::exists("/proc/" + std::to_string(std::stoi(holder_->out())));
  }

  Cluster cluster_{{.nodes = 1, .partitions = 16}};
  std::optional<Process> holder_;
};

TEST_F(KvctlLockTest, TheCommandHasTheStreamsTheExitCodeAndARisingToken) {
  auto command = Locked("echo $KVCTL_LOCK_TOKEN; yes | head -0; cat >&2; exit 42");
  command.in = "input";
  command.environment.emplace_back("KVCTL_LOCK_TOKEN=0");
  const Finished first = RunToEnd(command);
  const Finished second = RunToEnd(command);
  ASSERT_EQ(first.code, 42) << first;
  ASSERT_EQ(second.code, 42) << second;
  EXPECT_EQ(first.err, "input");
  EXPECT_LT(std::stoull(first.out), std::stoull(second.out));
  EXPECT_EQ(cluster_.Kvctl({"lock", "job", "--", "/no/such/program"}).code, 127);
  EXPECT_EQ(cluster_.Kvctl({"exists", "job"}).code, 3);
}

TEST_F(KvctlLockTest, OthersAreRefusedOrWaitUntilASignalHasEndedTheHolder) {
  ASSERT_TRUE(Hold(std::string("trap 'exit 33' TERM; ") + kStubbornChild));
  Process waiter(Locked("test ! -e /proc/" + holder_->out(), "--wait"));
  const Finished refused = RunToEnd(Locked("echo ran"));
  EXPECT_EQ(refused.code, 4) << refused;
  EXPECT_EQ(refused.out, "");
  holder_->Signal(SIGTERM);
  EXPECT_EQ(holder_->Wait(kTimeout), 33) << holder_->err();
  EXPECT_EQ(waiter.Wait(kTimeout), 0) << waiter.err();
}

TEST_F(KvctlLockTest, ALostLockEndsTheChildrenAndStaysWithItsNewHolder) {
  ASSERT_TRUE(Hold(kStubbornChild, "--ttl=6s"));
  ASSERT_EQ(cluster_.Kvctl({"put", "job", "another"}).code, 0);
  EXPECT_EQ(holder_->Wait(kTimeout), 12);
  EXPECT_THAT(holder_->err(), HasSubstr("is lost"));
  EXPECT_TRUE(ChildIsGone());
  EXPECT_EQ(cluster_.Kvctl({"get", "job"}).out, "another");
}

TEST_F(KvctlLockTest, TheChildrenDoNotOutliveAKilledKvctl) {
  ASSERT_TRUE(Hold(kStubbornChild));
  holder_->Signal(SIGKILL);
  EXPECT_TRUE(Eventually([&] { return ChildIsGone(); }));
}

TEST_F(KvctlLockTest, TheChildrenDoNotGoOnWhileKvctlIsSuspended) {
  ASSERT_TRUE(Hold(kStubbornChild, "--ttl=6s"));
  holder_->Signal(SIGSTOP);
  EXPECT_TRUE(Eventually([&] { return ChildIsGone(); }));
  holder_->Signal(SIGCONT);
  EXPECT_EQ(holder_->Wait(kTimeout), 12);
}

// Half a TTL after the suspension the lock would long have another holder.
TEST_F(KvctlLockTest, ASuspensionAfterAMissedRenewalDoesNotOutlastTheLock) {
  const auto began = std::chrono::steady_clock::now();
  ASSERT_TRUE(Hold(kStubbornChild, "--ttl=8s"));
  cluster_.Kill(1);
  const auto has_passed = [&](int seconds) {
    return std::chrono::steady_clock::now() - began > std::chrono::seconds(seconds);
  };
  ASSERT_TRUE(Eventually([&] { return has_passed(7); }));
  holder_->Signal(SIGSTOP);
  cluster_.Start(1);
  cluster_.AwaitReady();
  const Finished next = RunToEnd(Locked("test ! -e /proc/" + holder_->out(), "--wait"));
  EXPECT_EQ(next.code, 0) << next;
}

TEST_F(KvctlLockTest, TheCommandDoesNotReadTheScriptOfAShell) {
  const Finished shell =
      cluster_.Kvctl({"shell"}, "lock job -- cat\n#" + std::string(70'000, ' ') + "\nincr n\n");
  EXPECT_EQ(shell.out, "1\n") << shell;
}

TEST_F(KvctlLockTest, AGuardedWriteNeedsTheLockAndItsVariable) {
  const std::string kvctl =
      "k() { '" + std::string(KvctlBinary()) + "' -q -e " + cluster_.endpoints();
  const Finished ran = RunToEnd(Locked(kvctl + R"( "$@"; printf '%s ' $?; }
      all() {
        k put p "$1" --if-lock-held
        k txn "put t $1" --if-lock-held
        k batch "put {job}b $1" --if-lock-held
      }
      all held
      (unset KVCTL_LOCK_GUARD; all unset)
      (KVCTL_LOCK_GUARD=:; all damaged)
      k put job another
      all lost)",
                                       "--ttl=1h"));
  EXPECT_EQ(ran.out, "0 0 0 2 2 2 2 2 2 0 12 12 12 ") << ran;
  EXPECT_EQ(cluster_.Kvctl({"get", "p", "t", "{job}b"}).out, "held\nheld\nheld\n");
}

TEST_F(KvctlLockTest, AWaiterDoesNotStarveBesideTheBusyThreadsOfOneClient) {
  const client::Client busy = cluster_.ClientOf(1);
  const auto take_turns = [&](const std::stop_token& stop) {
    while (!stop.stop_requested()) (void)client::Lock::Acquire(busy, "job", {.wait = kTimeout});
  };
  std::vector<std::jthread> threads(4);
  for (std::jthread& thread : threads) thread = std::jthread(take_turns);
  EXPECT_EQ(Process(Locked("true", "--wait")).Wait(kTimeout), 0);
}

TEST(KvctlLockFailoverTest, TheLockIsReleasedAtAnotherNodeIfTheOnlyEndpointIsLost) {
  Cluster cluster({.nodes = 3, .partitions = 16});
  const std::string kill = "kill -9 " + std::to_string(cluster.process(1).pid());
  const Finished locked = cluster.KvctlAt(1, {"lock", "job", "--ttl=5m", "--", "sh", "-c", kill});
  (void)cluster.AwaitEnd(1);
  EXPECT_EQ(locked.code, 0) << locked;
  EXPECT_EQ(cluster.KvctlAt(2, {"exists", "job"}).code, 3);
}

}  // namespace
}  // namespace kvd::testing
