// What the child of a fork() can do with the library.

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "client/lock.h"
#include "client/pipeline.h"
#include "client/scan.h"
#include "client/session.h"
#include "client/snapshot.h"
#include "client/watch.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/fake_kvd.h"
#include "tests/unit/client/raw_server.h"

namespace kvd::client {
namespace {

// False also if the child hangs.
bool HoldsInChild(const std::function<bool()>& holds) {
  const pid_t child = fork();
  if (child == 0) {
    alarm(30);
    _exit(holds() ? 0 : 1);
  }
  int status = 0;
  return waitpid(child, &status, 0) == child && status == 0;
}

bool NamesTheFork(const auto& result) {
  return !result.ok() && result.error().kind == ErrorKind::kBadRequest &&
         result.error().message.find("fork") != std::string::npos;
}

TEST(ForkTest, AChildIsRefusedAtOnceAndLeavesItsParentsLockAlone) {
  const FakeKvd node;
  const Options options{.endpoints = {node.address()}, .timeout = testing::kTimeout};
  std::optional<Client> client = *Client::Open(options);
  std::optional<Pipeline> pipeline = *Pipeline::Open(options);
  std::optional<Lock> lock = *Lock::Acquire(*client, "lock", {.ttl = std::chrono::hours(1)});
  std::optional<Session> session = *Session::Open(*client);
  ASSERT_TRUE(lock && pipeline->Put("k", "v").get().ok());

  EXPECT_TRUE(HoldsInChild([&] { return NamesTheFork(client->Put("k", "w")); }));
  EXPECT_TRUE(HoldsInChild([&] { return NamesTheFork(client->GetRing()); }));
  EXPECT_TRUE(HoldsInChild([&] { return NamesTheFork(pipeline->Get("k").get()); }));
  EXPECT_TRUE(HoldsInChild([&] { return NamesTheFork(Client::Open(options)); }));
  EXPECT_TRUE(HoldsInChild([&] { return NamesTheFork(ScanIterator(*client, {}).Next()); }));
  EXPECT_TRUE(HoldsInChild([&] { return NamesTheFork(Watcher(*client, {"k"}).Next()); }));
  EXPECT_TRUE(HoldsInChild([&] { return NamesTheFork(Lock::Acquire(*client, "lock")); }));
  EXPECT_TRUE(HoldsInChild([&] { return NamesTheFork(client->Snapshot({{.prefix = "k"}})); }));
  EXPECT_TRUE(HoldsInChild([&] { return NamesTheFork(session->Put("k", "w")); }));
  EXPECT_TRUE(HoldsInChild([&] {
    const bool is_held = lock->held();
    lock.reset();
    session.reset();
    pipeline.reset();
    client.reset();
    return !is_held;
  }));

  EXPECT_EQ(client->Get("k")->entry->value, "v");
  EXPECT_TRUE(*lock->Release());
}

// This style runs the statement in a new process, in which no other test has started gRPC.
TEST(ForkDeathTest, AClientThatHasMadeNoCallWorksInAChild) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const RawServer silent(RawServer::Behaviour::kNeverAnswers);
  const Client client =
      *Client::Open({.endpoints = {silent.address()}, .timeout = std::chrono::milliseconds(200)});
  const auto times_out = [&] { return client.Get("k").error().kind == ErrorKind::kUnreachable; };
  EXPECT_EXIT(_exit(HoldsInChild(times_out) ? 0 : 1), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace kvd::client
