// Watchers and mirrors of the C++ library, on nodes that fail, come and go.

#include "client/watch.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/lock.h"
#include "client/mirror.h"
#include "tests/integration/support/watching.h"
#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/http.h"

namespace kvd::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// The events up to the next update that has caught up, and has any if `needs_events` is set.
std::vector<client::WatchEvent> NextEvents(client::Watcher& watcher, bool needs_events = true) {
  std::vector<client::WatchEvent> events;
  const bool has_come = Eventually([&] {
    const auto update = watcher.Next();
    if (!update.ok()) return false;
    events.insert(events.end(), update->events.begin(), update->events.end());
    return update->caught_up && !(needs_events && events.empty());
  });
  EXPECT_TRUE(has_come);
  return events;
}

client::Error NextError(client::Watcher& watcher) {
  std::optional<client::Error> error;
  EXPECT_TRUE(Eventually([&] {
    const auto update = watcher.Next();
    if (!update.ok()) error = update.error();
    return error.has_value();
  }));
  return error.value_or(client::Error());
}

void RecoverFirstNode(Cluster& cluster) {
  const Finished recovered = RunToEnd({.command = {KvdBinary(), "recover", "--data-dir",
                                                   cluster.data_dir(1), "--accept-data-loss"}});
  ASSERT_EQ(recovered.code, 0) << recovered;
  cluster.Start(1);
  cluster.AwaitReady();
}

bool HasWatches(const Cluster& cluster, int count) {
  const std::string line = fmt::format("\nkvd_node_watches {}\n", count);
  return Eventually([&] {
    return HttpGet(cluster.http_address(1), "/metrics").body.find(line) != std::string::npos;
  });
}

TEST(WatchFaultsTest, NothingIsMissedWhileNodesAreKilledFreezeJoinAndLeave) {
  Cluster cluster({.nodes = 4, .founders = 3, .partitions = 16, .divided = true});
  KnownWrites writes(ClientOfAll(cluster));
  writes.Await(50);
  KeptWatch at_first(ClientOfAll(cluster, 1));
  KeptWatch at_second(ClientOfAll(cluster, 2), /*from_now=*/true);
  const auto mirror = client::Mirror::Open(ClientOfAll(cluster, 3), "w/");
  ASSERT_TRUE(mirror.ok()) << mirror.error().message;
  at_second.AwaitCaughtUp();
  const SecondCluster copy(cluster.address(1));

  cluster.Kill(1);
  writes.Await(200);
  cluster.Start(1);
  cluster.AwaitReady();
  cluster.Freeze(2);
  writes.Await(200);
  cluster.Thaw(2);
  cluster.Start(4);
  cluster.AwaitReady();
  EXPECT_TRUE(Eventually([&] { return cluster.Kvctl({"leave", "n3", "--yes"}).code == 0; }));
  EXPECT_EQ(cluster.AwaitEnd(3), 0);
  writes.Await(50);

  const TrueKeys& truth = writes.Stop();
  EXPECT_EQ(at_first.Judge(cluster.ClientOf(4), truth), "");
  EXPECT_EQ(at_second.Judge(cluster.ClientOf(1), truth), "");
  EXPECT_GT(at_first.Count(SeenEvent::Kind::kPut, /*catching_up=*/false), 100U);
  EXPECT_TRUE(EqualsAScan(*mirror, cluster.ClientOf(1)));
  EXPECT_TRUE(copy.EqualsAScan(cluster.ClientOf(1)));
}

TEST(WatchTest, AReaderThatSleptPastTheLogIsToldToRestart) {
  Cluster cluster(
      {.nodes = 1,
       .partitions = 16,
       .settings = std::string(Cluster::kQuickStop) + "storage: { write_buffer: 1MiB }\n"});
  const auto client = cluster.ClientOf(1);
  KnownWrites writes(ClientOfAll(cluster));
  writes.Await(50);
  KeptWatch watch(client);
  watch.AwaitCaughtUp();
  watch.Stop();
  SecondCluster copy(cluster.address(1));
  copy.process().Signal(SIGSTOP);
  std::mutex awake;
  const auto mirror = client::Mirror::Open(
      client, "w/", {.on_change = [&](const auto&...) { const std::lock_guard wait(awake); }});
  ASSERT_TRUE(mirror.ok());
  std::unique_lock asleep(awake);
  writes.Await(50);
  const TrueKeys& truth = writes.Stop();
  // More than a node keeps in memory, and than many flushes.
  const auto flood = [&](const std::string& key) {
    for (int i = 0; i < 100; ++i) ASSERT_TRUE(client.Put(key, std::string(500'000, 'v')).ok());
  };
  flood("other");
  EXPECT_EQ(watch.Judge(client, truth), "");
  EXPECT_GT(watch.Count(SeenEvent::Kind::kRestart, /*catching_up=*/true), 0U);

  // The other two are still connected, so first their buffers have to be full.
  flood("w/large");
  for (const auto& [key, history] : truth) ASSERT_TRUE(client.Delete(key).ok());
  flood("w/large");
  asleep.unlock();
  copy.process().Signal(SIGCONT);
  EXPECT_TRUE(EqualsAScan(*mirror, client));
  EXPECT_TRUE(copy.EqualsAScan(client));
}

TEST(WatchTest, AMirrorForgetsWhatARecoveryHasLostAndASecondClusterOnlyWhenToldTo) {
  Cluster cluster({.partitions = 16});
  ASSERT_TRUE(cluster.ClientOf(1).Put("w/kept", "1").ok());
  const auto mirror = client::Mirror::Open(ClientOfAll(cluster), "w/");
  ASSERT_TRUE(mirror.ok());
  SecondCluster copy(cluster.endpoints());
  cluster.Kill(1);
  ASSERT_TRUE(cluster.ClientOf(2).Put("w/lost", "2").ok());
  ASSERT_TRUE(copy.EqualsAScan(cluster.ClientOf(2)));
  ASSERT_TRUE(Eventually([&] { return mirror->Get("w/lost").has_value(); }));
  cluster.Kill(2);
  cluster.Kill(3);
  EXPECT_TRUE(mirror->Get("w/lost")) << "an outage leaves the last state";
  ASSERT_NO_FATAL_FAILURE(RecoverFirstNode(cluster));
  ASSERT_TRUE(cluster.ClientOf(1).Put("w/new", "3").ok());
  EXPECT_TRUE(EqualsAScan(*mirror, cluster.ClientOf(1)));
  EXPECT_FALSE(mirror->Get("w/lost"));
  EXPECT_TRUE(copy.process().Wait(kTimeout));
  EXPECT_THAT(copy.process().err(), HasSubstr("copying has stopped"));
  copy.SetUp();
  EXPECT_TRUE(copy.EqualsAScan(cluster.ClientOf(1)));
}

// Of two nodes, the survivor has all that was acknowledged.
TEST(WatchFaultsTest, AWatchResumesAfterARecovery) {
  Cluster cluster({.nodes = 2, .partitions = 16});
  KnownWrites writes(ClientOfAll(cluster));
  KeptWatch watch(ClientOfAll(cluster));
  writes.Await(50);
  watch.AwaitCaughtUp();
  watch.Stop();
  writes.Await(50);
  const TrueKeys& truth = writes.Stop();
  for (const int node : {1, 2}) cluster.Kill(node);
  ASSERT_NO_FATAL_FAILURE(RecoverFirstNode(cluster));
  EXPECT_EQ(watch.Judge(cluster.ClientOf(1), truth), "");
  EXPECT_GT(watch.Count(SeenEvent::Kind::kRestart, /*catching_up=*/true), 0U);
}

TEST(WatchTest, AWatchNoticesThatTheClusterWentBackInTime) {
  Cluster cluster({.nodes = 1, .partitions = 16});
  const auto put = [&](const std::string& key, const std::string& value, int times) {
    for (int i = 0; i < times; ++i) ASSERT_TRUE(cluster.ClientOf(1).Put(key, value).ok());
  };
  const auto restart = [&](const auto& meanwhile) {
    ASSERT_EQ(cluster.Stop(1), 0);
    meanwhile();
    cluster.Start(1);
    cluster.AwaitReady();
  };
  const std::filesystem::path copy = cluster.folder() / "copy";
  put("mode", "good", 1);
  restart([&] {
    std::filesystem::copy(cluster.data_dir(1), copy, std::filesystem::copy_options::recursive);
  });
  put("mode", "bad", 3);
  const client::WatchedKeys mode{.key = "mode"};
  const std::string token = client::Watcher(cluster.ClientOf(1), mode).Next()->token;
  restart([&] {
    std::filesystem::remove_all(cluster.data_dir(1));
    std::filesystem::rename(copy, cluster.data_dir(1));
  });
  put("{mode}other", "v", 8);

  client::Watcher strict(cluster.ClientOf(1), mode, {.resume = token, .strict = true});
  EXPECT_EQ(strict.Next().error().reason, Reason::kHistoryLost);
  client::Watcher watcher(cluster.ClientOf(1), mode, {.resume = token, .restarts = true});
  const auto events = NextEvents(watcher);
  ASSERT_EQ(events.size(), 2U);
  EXPECT_EQ(events[0].kind, client::WatchEvent::Kind::kRestart);
  EXPECT_EQ(events[1].value, "good");
}

TEST(WatchFaultsTest, ANodeWithoutAMajorityAndASilentOneAreReportedAndTheWatchGoesOn) {
  Cluster cluster({.partitions = 16});
  client::Watcher watcher(cluster.ClientOf(1), {.key = "k"}, {.timeout = 1s});
  (void)NextEvents(watcher, /*needs_events=*/false);
  for (const int node : {2, 3}) cluster.Freeze(node);
  EXPECT_TRUE(Eventually([&] { return NextError(watcher).reason == Reason::kNoMajority; }));
  for (const int node : {2, 3}) cluster.Thaw(node);
  ASSERT_TRUE(
      Eventually([&] { return cluster.ClientOf(2).Put("k", "1", {.if_exists = false}).ok(); }));
  EXPECT_EQ(NextEvents(watcher).at(0).value, "1");

  for (const int node : {1, 2, 3}) cluster.Freeze(node);  // The watcher has learned them all.
  EXPECT_TRUE(client::IsOutage(NextError(watcher)));
  for (const int node : {1, 2, 3}) cluster.Thaw(node);
  ASSERT_TRUE(
      Eventually([&] { return cluster.ClientOf(2).Put("k", "2", {.if_value = "1"}).ok(); }));
  EXPECT_EQ(NextEvents(watcher).at(0).value, "2");
}

TEST(WatchTest, TheLargestBatchComesWholeThroughAnyNode) {
  Cluster cluster(
      {.partitions = 16,
       .settings = std::string(Cluster::kQuickStop) + "limits: { max_value_bytes: 4MiB }\n"});
  const auto client = cluster.ClientOf(1);
  ASSERT_TRUE(client.Put("{t}old", std::string(client::kMaxValueBytes, 'o')).ok());
  std::vector<client::Watcher> watchers;
  for (const int node : {1, 2}) {
    watchers.emplace_back(cluster.ClientOf(node), client::WatchedKeys{.prefix = "{t}"});
    EXPECT_EQ(NextEvents(watchers.back()).at(0).value.size(), client::kMaxValueBytes);
  }
  const client::BatchItem touch{.key = "{t}old",
                                .expiry = client::Expiry::Ttl(1h),
                                .action = client::BatchItem::Action::kTouch};
  ASSERT_TRUE(
      client.Batch({touch, {"{t}new", std::string(client::kMaxValueBytes - 100, 'n')}}).ok());
  for (client::Watcher& watcher : watchers) {
    const auto events = NextEvents(watcher);
    ASSERT_EQ(events.size(), 2U);
    EXPECT_NE(events[0].expires_at_ms, 0U);
    EXPECT_EQ(events[1].value.size(), client::kMaxValueBytes - 100);
  }
}

TEST(WatchTest, BadRequestsAndOneWatchTooManyAreRefusedAndWatchesDoNotHoldUpAStop) {
  Cluster cluster({.nodes = 1,
                   .partitions = 16,
                   .settings = std::string(Cluster::kQuickStop) + "limits: { max_watches: 1 }\n",
                   .http = true});
  const auto client = cluster.ClientOf(1);
  const auto error_of = [&](const client::WatchedKeys& keys, const client::WatchOptions& options) {
    client::Watcher watcher(client, keys, options);
    return NextError(watcher);
  };
  EXPECT_EQ(error_of({.key = ""}, {}).kind, client::ErrorKind::kBadRequest);
  EXPECT_EQ(error_of({.key = std::string(5000, 'k')}, {}).reason, Reason::kKeyTooLarge);
  EXPECT_EQ(error_of({.prefix = "a"}, {.resume = "nonsense"}).metadata.at("field"), "resume");

  client::Watcher first(client, {.prefix = "a"});
  EXPECT_THAT(NextEvents(first, /*needs_events=*/false), IsEmpty());
  EXPECT_TRUE(HasWatches(cluster, 1));
  EXPECT_TRUE(Eventually(
      [&] { return error_of({.prefix = "b"}, {.timeout = 1ms}).reason == Reason::kOverloaded; }));
  EXPECT_EQ(cluster.Stop(1), 0);
}

TEST(WatchTest, ALockIsAwaitedByAWatch) {
  Cluster cluster({.nodes = 1, .partitions = 16, .http = true});
  const auto client = cluster.ClientOf(1);
  auto held = client::Lock::Acquire(client, "lock", {.ttl = 1h});
  ASSERT_TRUE(held.ok() && *held);
  auto waiter = std::async(std::launch::async, [&] {
    const auto lock = client::Lock::Acquire(client, "lock", {.ttl = 1h, .wait = kTimeout});
    return lock.ok() && *lock ? (*lock)->token() : 0;
  });
  EXPECT_TRUE(HasWatches(cluster, 1));
  EXPECT_THAT(HttpGet(cluster.http_address(1), "/metrics").body,
              HasSubstr("{op=\"get\",reason=\"OK\"} 0\n"));
  ASSERT_TRUE((*held)->Release().ok());
  EXPECT_GT(waiter.get(), (*held)->token());
  EXPECT_TRUE(HasWatches(cluster, 0));
}

}  // namespace
}  // namespace kvd::testing
