// Expiry, conditions and locks on real nodes, through the C++ library. A key that must stay has a
// TTL of an hour, and a key that must go is waited for.

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "client/admin.h"
#include "client/lock.h"
#include "client/pipeline.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using namespace std::chrono_literals;
using client::Expiry;

class ExpiryOnNodesTest : public ::testing::Test {
 protected:
  static constexpr int kKeyCount = 24;  // Every node owns some.

  void Begin(const std::vector<std::string>& environment_of_n1 = {}) {
    cluster_.Start(1, environment_of_n1);
    cluster_.Start(2);
    cluster_.Start(3);
    cluster_.AwaitReady();
    cluster_.AwaitPreferredOwners();
  }

  void PutKeys(const std::string& prefix, Expiry expiry) const {
    for (int i = 0; i < kKeyCount; ++i) {
      EXPECT_TRUE(client_.Put(prefix + std::to_string(i), "v", {.expiry = expiry})->written());
    }
  }

  // Of the keys of PutKeys() that exist.
  [[nodiscard]] std::vector<UnixMillis> EndsOf(const std::string& prefix) const {
    std::vector<std::string> keys;
    for (int i = 0; i < kKeyCount; ++i) keys.push_back(prefix + std::to_string(i));
    std::vector<UnixMillis> ends;
    for (const auto& get : client_.GetMany(keys)) {
      if (get->entry) ends.push_back(get->expires.value().at);
    }
    return ends;
  }

  void ExpectBriefKeysToExpire() const {
    PutKeys("brief", Expiry::Ttl(50ms));
    EXPECT_TRUE(Eventually([&] { return EndsOf("brief").empty(); }));
  }

  // Adds 1 to a counter of its own until it is stopped. The first increment sets the end.
  void CountUp(const std::string& key, const std::stop_token& stop) {
    const client::WriteOptions options{.expiry = Expiry::TtlIfNew(1h)};
    int64_t sum = 1;
    ASSERT_EQ(client_.Increment(key, 1, options)->value, sum);
    const UnixMillis end = client_.Get(key)->expires.value().at;
    for (; !stop.stop_requested(); ++steps_) {
      const auto added = sum % 2 == 0 ? client_.Increment(key, 1, options)
                                      : pipeline_.Increment(key, 1, options).get();
      ASSERT_TRUE(added.ok()) << added.error().message;
      ASSERT_EQ(added->value, ++sum);
    }
    EXPECT_EQ(client_.Get(key)->expires.value().at, end);
  }

  // Takes the lock again and again, and writes its token where the other holders do.
  void TakeTurns(const std::stop_token& stop) {
    for (; !stop.stop_requested(); ++steps_) {
      auto acquired = client::Lock::Acquire(client_, "lock", {.ttl = 1h, .wait = Duration::max()});
      client::Lock& lock = acquired->value();
      const client::Entry before = client_.Get("token")->entry.value();
      EXPECT_GT(lock.token(), std::stoull(before.value));
      EXPECT_TRUE(
          client_.Put("token", std::to_string(lock.token()), {.if_version = before.version})
              ->written());
      EXPECT_TRUE(*lock.Release());
    }
  }

  void AwaitSteps(int more) const {
    const int wanted = steps_ + more;
    EXPECT_TRUE(Eventually([&] { return steps_ >= wanted; }));
  }

  Cluster cluster_{{.nodes = 4, .founders = 3, .partitions = 16, .divided = true, .start = false}};
  const client::Options access_{
      .endpoints = {cluster_.address(1), cluster_.address(2), cluster_.address(3)},
      .timeout = kTimeout};
  const client::Client client_ = *client::Client::Open(access_);
  client::Pipeline pipeline_ = *client::Pipeline::Open(access_);
  std::atomic<int> steps_ = 0;
};

TEST_F(ExpiryOnNodesTest, EveryNodeSetsKeepsAndChangesEnds) {
  Begin();
  for (int node = 1; node <= 3; ++node) {
    const client::Client at = cluster_.ClientOf(node);
    ASSERT_TRUE(at.Put("k", "1", {.if_exists = false, .expiry = Expiry::Ttl(1h)})->written());
    const client::Expires first = at.Get("k")->expires.value();
    EXPECT_GT(first.in, 50min);
    EXPECT_LE(first.in, 1h);
    EXPECT_TRUE(at.Put("k", "2", {.expiry = Expiry::Keep()})->written());
    const Version version = at.Increment("k")->version;
    EXPECT_EQ(at.Touch("k", {.expiry = Expiry::Ttl(1s), .if_end = client::IfEnd::kBefore})
                  ->actual_version,
              version);
    EXPECT_EQ(at.Exists("k")->expires.value().at, first.at);
    EXPECT_GT(at.Touch("k", {.expiry = Expiry::Ttl(client::kMaxTtl)})->version, version);
    EXPECT_TRUE(at.Touch("k", {})->version);
    EXPECT_FALSE(at.Get("k")->expires);
    EXPECT_EQ(at.Get("k")->entry.value().value, "3");

    const auto sent_at = std::chrono::steady_clock::now();
    EXPECT_TRUE(at.Touch("k", {.expiry = Expiry::Ttl(1200ms)})->version);
    EXPECT_TRUE(Eventually([&] { return !at.Get("k")->entry; }));
    EXPECT_GT(std::chrono::steady_clock::now() - sent_at, 100ms);
    EXPECT_FALSE(at.Touch("k", {.expiry = Expiry::Ttl(1h)})->version) << "it does not come back";
  }
}

TEST_F(ExpiryOnNodesTest, EveryNodeJudgesConditions) {
  Begin();
  for (int node = 1; node <= 3; ++node) {
    const client::Client at = cluster_.ClientOf(node);
    EXPECT_EQ(at.Increment("{u}a", 1, {.if_exists = true})->actual_version, 0U);
    const Version version = at.Put("{u}a", "mine")->version;
    std::vector<client::BatchItem> items = {
        {.key = "{u}b", .value = "v", .expiry = Expiry::Ttl(1h)},
        {.key = "{u}a", .if_value = "theirs", .action = client::BatchItem::Action::kCheck}};
    EXPECT_EQ(at.Batch(items)->failed_key, "{u}a");
    EXPECT_FALSE(at.Get("{u}b")->entry);
    items[1].if_value = "mine";
    EXPECT_TRUE(at.Batch(items)->written());
    EXPECT_TRUE(at.Get("{u}b")->expires);
    EXPECT_EQ(at.Delete("{u}a", {.if_value = "theirs"})->actual_version, version);
    EXPECT_TRUE(at.Delete("{u}a", {.if_value = "mine"})->version);
    EXPECT_TRUE(at.Put("{u}b", "v", {.expiry = Expiry::At(1)})->written());
    EXPECT_FALSE(at.Get("{u}b")->entry);
  }
}

TEST_F(ExpiryOnNodesTest, EndsSurviveTheRestartOfAllNodes) {
  Begin();
  PutKeys("lasting", Expiry::Ttl(1h));
  const std::vector<UnixMillis> ends = EndsOf("lasting");
  ASSERT_EQ(std::ssize(ends), kKeyCount);
  ExpectBriefKeysToExpire();
  PutKeys("soon", Expiry::Ttl(1s));
  EXPECT_EQ(cluster_.Stop(1), 0);
  cluster_.Kill(2);
  cluster_.Kill(3);
  cluster_.StartAll();
  cluster_.AwaitReady();
  EXPECT_TRUE(EndsOf("brief").empty());
  EXPECT_TRUE(Eventually([&] { return EndsOf("soon").empty(); }));
  EXPECT_EQ(EndsOf("lasting"), ends);
}

TEST_F(ExpiryOnNodesTest, CountersStayExactWhileNodesAreKilledAndOneJoins) {
  Begin();
  std::vector<std::jthread> counters;
  for (int i = 0; i < 6; ++i) {
    counters.emplace_back(
        [this, i](const std::stop_token& stop) { CountUp("n" + std::to_string(i), stop); });
  }
  for (const int node : {1, 2}) {
    AwaitSteps(60);
    if (node == 2) cluster_.Start(4);
    cluster_.Kill(node);
    AwaitSteps(60);
    cluster_.Start(node);
    cluster_.AwaitReady();
  }
  EXPECT_TRUE(Eventually([&] {
    const auto jobs = client::Admin(client_).ListJobs();
    return jobs.ok() && !jobs->empty() && jobs->front().state == client::JobState::kDone;
  }));
  AwaitSteps(60);
}

TEST_F(ExpiryOnNodesTest, LocksExcludeEachOtherAndTokensGrowAcrossAFailover) {
  Begin();
  ASSERT_TRUE(client_.Put("token", "0").ok());
  // What a holder leaves behind when it dies.
  const std::string owner =
      client_.Put("lock", "dead", {.expiry = Expiry::Ttl(200ms)})->served.owner;
  std::vector<std::jthread> holders;
  for (int i = 0; i < 3; ++i) {
    holders.emplace_back([this](const std::stop_token& stop) { TakeTurns(stop); });
  }
  AwaitSteps(20);
  cluster_.Kill(std::stoi(owner.substr(1)));
  AwaitSteps(20);
  for (std::jthread& holder : holders) holder.request_stop();
}

TEST_F(ExpiryOnNodesTest, NodeWhoseClockIsDaysAheadExpiresNothingEarly) {
  const std::string why = KVD_WHY_NO_FAKETIME;
  if (!why.empty()) GTEST_SKIP() << why;
  Begin({Preloading(KVD_FAKETIME), "FAKETIME=+3d", "FAKETIME_DONT_FAKE_MONOTONIC=1",
         "FAKETIME_FORCE_MONOTONIC_FIX=0"});
  ASSERT_TRUE(
      Eventually([&] { return cluster_.ClientOf(2).GetStatus()->nodes.at(0).clock_ahead > 71h; }));

  const auto end =
      static_cast<UnixMillis>((std::chrono::system_clock::now() + 1h).time_since_epoch() / 1ms);
  PutKeys("lasting", Expiry::At(end));
  ExpectBriefKeysToExpire();
  EXPECT_EQ(EndsOf("lasting"), std::vector(kKeyCount, end));

  // One right clock and the wrong one remain.
  cluster_.Kill(2);
  ExpectBriefKeysToExpire();
  EXPECT_EQ(EndsOf("lasting"), std::vector(kKeyCount, end));
}

}  // namespace
}  // namespace kvd::testing
