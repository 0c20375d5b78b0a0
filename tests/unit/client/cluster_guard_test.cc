// Which cluster a client's requests go to, when addresses lead to more than one.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <thread>

#include "client/admin.h"
#include "client/client.h"
#include "client/pipeline.h"
#include "client/watch.h"
#include "common/features.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/balancer.h"
#include "tests/unit/client/fake_kvd.h"
#include "tests/unit/client/raw_server.h"

namespace kvd::client {
namespace {

using kvd::testing::Eventually;
using kvd::testing::kTimeout;

// Writes with either class.
class Writer {
 public:
  Writer(bool is_pipeline, Options options) {
    options.timeout = kTimeout;
    if (is_pipeline) {
      pipeline_.emplace(*Pipeline::Open(options));
    } else {
      client_.emplace(*Client::Open(options));
    }
  }

  Result<PutAnswer> Put(Duration timeout = kTimeout) {
    const WriteOptions options{.timeout = timeout};
    return client_ ? client_->Put("k", "v", options) : pipeline_->Put("k", "v", options).get();
  }

  // The endpoint that has served a put, or its error.
  std::string WrittenAt() {
    const auto put = Put();
    return put.ok() ? put->served.endpoint : put.error().message;
  }

  // Whether a put ends with `reason`. On a busy machine an attempt may just run out of time.
  bool IsRefusedWith(Reason reason) {
    return Eventually([&] {
      const auto put = Put(std::chrono::milliseconds(300));
      return !put.ok() && put.error().reason == reason;
    });
  }

 private:
  std::optional<Client> client_;
  std::optional<Pipeline> pipeline_;
};

class ClusterGuardTest : public ::testing::TestWithParam<bool> {
 protected:
  static Writer Open(Options options) { return {GetParam(), std::move(options)}; }

  [[nodiscard]] LearnedNodes Learned(const std::string& address) const {
    return {.cluster = "demo", .cluster_id = ours_.cluster_id(), .addresses = {address}};
  }

  FakeKvd ours_{{.cluster_id = 1}};
  FakeKvd namesake_{{.cluster_id = 2}};
  FakeKvd other_{{.cluster_id = 3, .cluster = "other"}};
  FakeKvd old_{{.feature_level = kLowestLevel - 1, .cluster_id = 1}};
};

INSTANTIATE_TEST_SUITE_P(, ClusterGuardTest, ::testing::Bool(),
                         [](const auto& each) { return each.param ? "Pipeline" : "Client"; });

TEST_P(ClusterGuardTest, APinnedClientSendsNothingToAnotherClusterAndNamesBoth) {
  const auto put = Open({.endpoints = {other_.address()}, .cluster_id = ours_.cluster_id()}).Put();
  ASSERT_FALSE(put.ok());
  EXPECT_EQ(put.error().kind, ErrorKind::kRefused);
  EXPECT_EQ(put.error().reason, Reason::kWrongCluster);
  EXPECT_EQ(put.error().metadata.at("expected"), ours_.cluster_id().ToString());
  EXPECT_EQ(put.error().metadata.at("actual"), other_.cluster_id().ToString());
  EXPECT_EQ(other_.calls(), 0);
}

TEST_P(ClusterGuardTest, APinnedClientPassesOverAnotherCluster) {
  Writer writer =
      Open({.endpoints = {other_.address(), ours_.address()}, .cluster_id = ours_.cluster_id()});
  EXPECT_EQ(writer.WrittenAt(), ours_.address());
  EXPECT_EQ(other_.calls(), 0);
}

TEST_P(ClusterGuardTest, APinnedClientSendsNothingToANodeWithoutACluster) {
  other_.SetWaitingFor("n2");
  Writer writer = Open({.endpoints = {other_.address()}, .cluster_id = ours_.cluster_id()});
  EXPECT_TRUE(writer.IsRefusedWith(Reason::kNodeJoining));
  other_.SetWaitingFor("");
  EXPECT_TRUE(writer.IsRefusedWith(Reason::kWrongCluster));
  EXPECT_EQ(other_.calls(), 0);
}

TEST_P(ClusterGuardTest, ANodeIsUsedOnceItsClusterIsFounded) {
  ours_.SetWaitingFor("n2");
  ours_.Refuse({.reason = Reason::kNodeJoining, .message = "not yet"});
  Writer writer = Open({.endpoints = {ours_.address(), "127.0.0.1:1"}});
  EXPECT_TRUE(writer.IsRefusedWith(Reason::kNodeJoining));
  ours_.SetWaitingFor("");
  ours_.RefuseNext(0, {.reason = Reason::kNodeJoining, .message = ""});
  EXPECT_TRUE(Eventually([&] { return writer.Put().ok(); }));
}

TEST_P(ClusterGuardTest, APinnedClientUnderLoadDoesNotFollowATunnelThatIsRepointed) {
  Balancer tunnel(ours_.address());
  Writer writer = Open({.endpoints = {tunnel.address()}, .cluster_id = ours_.cluster_id()});
  ours_.SetAddress("n1", tunnel.address());
  std::vector<std::jthread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&](const std::stop_token& stop) {
      while (!stop.stop_requested()) (void)writer.Put(std::chrono::milliseconds(200));
    });
  }
  for (int i = 0; i < 3; ++i) {
    tunnel.Repoint(ours_.address());
    ASSERT_TRUE(Eventually([&, before = ours_.calls()] { return ours_.calls() > before + 10; }));
    const int pings = namesake_.pings();
    tunnel.Repoint(namesake_.address());
    ASSERT_TRUE(Eventually([&] { return namesake_.pings() > pings || namesake_.calls() > 0; }));
  }
  EXPECT_TRUE(writer.IsRefusedWith(Reason::kWrongCluster));
  EXPECT_EQ(namesake_.calls(), 0);
}

TEST_P(ClusterGuardTest, AnIdleConnectionIsCheckedAgainWhenItIsReplaced) {
  Balancer tunnel(ours_.address());
  Writer writer = Open({.endpoints = {tunnel.address()}, .cluster_id = ours_.cluster_id()});
  ours_.SetAddress("n1", tunnel.address());
  ASSERT_TRUE(writer.Put().ok());
  tunnel.Repoint(namesake_.address());
  EXPECT_TRUE(writer.IsRefusedWith(Reason::kWrongCluster));
  EXPECT_EQ(namesake_.calls(), 0);
}

TEST_P(ClusterGuardTest, ALearnedAddressIsUsedIfItLeadsToTheSameCluster) {
  const RawServer gone(RawServer::Behaviour::kRefuses);
  Writer writer = Open({.endpoints = {gone.address()}, .learned = Learned(ours_.address())});
  EXPECT_EQ(writer.WrittenAt(), ours_.address());
}

TEST_P(ClusterGuardTest, ALearnedAddressOfAnotherClusterIsUnreachable) {
  const RawServer gone(RawServer::Behaviour::kRefuses);
  Writer writer = Open({.endpoints = {gone.address()}, .learned = Learned(namesake_.address())});
  EXPECT_TRUE(Eventually([&] {
    const auto put = writer.Put(std::chrono::milliseconds(300));
    return !put.ok() && put.error().kind == ErrorKind::kUnreachable && namesake_.pings() > 0;
  }));
  EXPECT_EQ(namesake_.calls(), 0);
}

TEST_P(ClusterGuardTest, ASilentLearnedAddressDoesNotHideATunnelThatComesBack) {
  const Balancer tunnel(ours_.address(), /*lost_connections=*/6, Balancer::Lost::kClosed);
  const RawServer silent(RawServer::Behaviour::kNeverConnects);
  Writer writer = Open({.endpoints = {tunnel.address()}, .learned = Learned(silent.address())});
  EXPECT_EQ(writer.WrittenAt(), tunnel.address());
}

TEST_P(ClusterGuardTest, ALoneEndpointIsFollowedToAnotherCluster) {
  Balancer tunnel(ours_.address());
  ours_.SetAddress("n1", tunnel.address());
  Writer writer = Open({.endpoints = {tunnel.address()}});
  ASSERT_TRUE(writer.Put().ok());
  tunnel.Repoint(other_.address());
  EXPECT_TRUE(writer.Put().ok());
  EXPECT_EQ(other_.ids().size(), 1U);
}

// As after kvd recover without the node that the client has used.
TEST_P(ClusterGuardTest, ANewIdOfTheSameNameIsFollowedOnceTheOldOneIsGone) {
  auto lost = std::make_unique<FakeKvd>(FakeKvd::Options{.cluster_id = 4});
  Writer writer = Open({.endpoints = {lost->address(), namesake_.address()}});
  ASSERT_TRUE(writer.Put().ok());
  lost.reset();
  EXPECT_EQ(writer.WrittenAt(), namesake_.address());
}

TEST_P(ClusterGuardTest, EndpointsOfTwoClustersAreNotMixedWhenOneIsDown) {
  auto lost = std::make_unique<FakeKvd>(FakeKvd::Options{.cluster_id = 4});
  Writer writer = Open({.endpoints = {lost->address(), other_.address()}, .try_timeout = kTimeout});
  ASSERT_EQ(writer.WrittenAt(), lost->address());
  lost.reset();
  EXPECT_TRUE(writer.IsRefusedWith(Reason::kWrongCluster));
  EXPECT_EQ(other_.calls(), 0);
}

TEST_P(ClusterGuardTest, EndpointsOfTwoClustersOfOneNameAreNotMixedWhileBothAnswer) {
  Writer writer =
      Open({.endpoints = {ours_.address(), namesake_.address()}, .try_timeout = kTimeout});
  ASSERT_EQ(writer.WrittenAt(), ours_.address());
  ours_.Refuse({.reason = Reason::kNoMajority, .message = "no majority"});
  EXPECT_TRUE(Eventually(
      [&] { return !writer.Put(std::chrono::milliseconds(300)).ok() && namesake_.pings() > 1; }));
  EXPECT_EQ(namesake_.calls(), 0);
}

// A put without a time limit ends only if the client does not wait for an upgrade.
constexpr Duration kNoTimeLimit = Duration::zero();

TEST_P(ClusterGuardTest, ANodeBelowTheLowestLevelIsRefusedAndGetsNoRequest) {
  Writer writer = Open({.endpoints = {old_.address()}});
  for (int i = 0; i < 2; ++i) {
    const Error error = writer.Put(kNoTimeLimit).error();
    EXPECT_EQ(error.kind, ErrorKind::kRefused);
    EXPECT_EQ(error.reason, Reason::kNodeTooOld);
    EXPECT_THAT(error.message, ::testing::StartsWith(old_.address() + " runs kvd"));
    EXPECT_THAT(error.message, ::testing::HasSubstr("upgrade every node to 0.13.0"));
  }
  EXPECT_EQ(old_.calls(), 0);
}

TEST_P(ClusterGuardTest, AnOldNodeIsRefusedBeforeItsClusterIsFounded) {
  old_.SetWaitingFor("n2");
  EXPECT_EQ(Open({.endpoints = {old_.address()}}).Put(kNoTimeLimit).error().reason,
            Reason::kNodeTooOld);
  EXPECT_EQ(old_.calls(), 0);
}

TEST_P(ClusterGuardTest, AnOldClusterIsRefusedWithoutWaitingForItsOtherNodes) {
  const RawServer gone(RawServer::Behaviour::kRefuses);
  Writer writer =
      Open({.endpoints = {old_.address(), gone.address()}, .learned = Learned(gone.address())});
  EXPECT_EQ(writer.Put(kNoTimeLimit).error().reason, Reason::kNodeTooOld);
}

TEST_P(ClusterGuardTest, AnOldNodeIsRefusedAtALearnedAddress) {
  const RawServer gone(RawServer::Behaviour::kRefuses);
  Writer writer = Open({.endpoints = {gone.address()}, .learned = Learned(old_.address())});
  EXPECT_EQ(writer.Put(kNoTimeLimit).error().reason, Reason::kNodeTooOld);
  EXPECT_EQ(old_.calls(), 0);
}

TEST_P(ClusterGuardTest, ANodeThatHasMissedTheUpgradeIsPassedOver) {
  Writer writer = Open({.endpoints = {old_.address(), ours_.address()}});
  EXPECT_TRUE(Eventually([&] { return writer.WrittenAt() == ours_.address(); }));
  EXPECT_EQ(old_.calls(), 0);
}

TEST_P(ClusterGuardTest, ANodeIsUsedOnceItHasReachedTheLowestLevel) {
  Writer writer = Open({.endpoints = {old_.address()}});
  EXPECT_EQ(writer.Put(kNoTimeLimit).error().reason, Reason::kNodeTooOld);
  old_.SetFeatureLevel(kLowestLevel);
  EXPECT_TRUE(Eventually([&] { return writer.Put().ok(); }));
}

TEST(ClusterGuardOfOldNodesTest, WatchesAndOtherCallsAreRefusedToo) {
  FakeKvd old({.feature_level = kLowestLevel - 1});
  const Client client = *Client::Open({.endpoints = {old.address()}, .timeout = kNoTimeLimit});
  EXPECT_EQ(Watcher(client, {.prefix = "a"}).Next().error().reason, Reason::kNodeTooOld);
  EXPECT_EQ(client.WaitReady().error().reason, Reason::kNodeTooOld);
  EXPECT_EQ(client.GetStatus().error().reason, Reason::kNodeTooOld);
  EXPECT_EQ(Admin(client).StartReplicas({.replicas = 3}).error().reason, Reason::kNodeTooOld);
  EXPECT_EQ(old.watches(), 0);
  EXPECT_EQ(old.calls(), 0);
  EXPECT_TRUE(old.admin().asked().empty());
}

TEST(ClusterGuardOfPipelinesTest, AnOwnersAddressOfAnotherClusterIsNotUsed) {
  FakeKvd far({.cluster_id = 1});
  const FakeKvd local({.cluster_id = 2});
  far.SetAddress("n1", local.address());
  Writer writer(/*is_pipeline=*/true, {.endpoints = {far.address()}});
  EXPECT_TRUE(Eventually([&] {
    EXPECT_EQ(writer.WrittenAt(), far.address());
    return local.pings() > 1 || local.calls() > 0;
  }));
  EXPECT_EQ(local.calls(), 0);
}

TEST(ClusterGuardOfPipelinesTest, AnOwnersAddressThatIsSilentDelaysNothing) {
  FakeKvd far;
  const RawServer silent(RawServer::Behaviour::kNeverAnswers);
  far.SetAddress("n1", silent.address());
  // Without a limit for attempts, an operation that waited for the owner would time out.
  Writer writer(/*is_pipeline=*/true, {.endpoints = {far.address()}, .try_timeout = {}});
  const auto began = std::chrono::steady_clock::now();
  for (int i = 0; i < 20; ++i) ASSERT_EQ(writer.WrittenAt(), far.address());
  EXPECT_LT(std::chrono::steady_clock::now() - began, kTimeout);
}

TEST(ClusterGuardOfWatchesTest, APinnedWatchIsRefusedAtAnotherCluster) {
  const FakeKvd ours({.cluster_id = 1});
  const FakeKvd other({.cluster_id = 2});
  const auto client = Client::Open(
      {.endpoints = {other.address()}, .timeout = kTimeout, .cluster_id = ours.cluster_id()});
  const auto update = Watcher(*client, {.prefix = "a"}).Next();
  ASSERT_FALSE(update.ok());
  EXPECT_EQ(update.error().reason, Reason::kWrongCluster);
  EXPECT_EQ(other.watches(), 0);
}

TEST(ClusterGuardOfWatchesTest, AWatchWaitsInsteadOfUsingALearnedAddressOfAnotherCluster) {
  const RawServer gone(RawServer::Behaviour::kRefuses);
  const FakeKvd other;
  const auto client =
      Client::Open({.endpoints = {gone.address()},
                    .timeout = kTimeout,
                    .learned = LearnedNodes{.cluster = "demo", .addresses = {other.address()}}});
  Watcher watcher(*client, {.prefix = "a"});
  EXPECT_TRUE(Eventually([&] {
    EXPECT_TRUE(watcher.NextWithin(std::chrono::milliseconds(20)).ok());
    return other.pings() > 1;
  }));
  EXPECT_EQ(other.watches(), 0);
}

TEST(ClusterGuardCostTest, AConnectionIsAskedOnce) {
  const FakeKvd node({.base = 9});
  const Client client =
      *Client::Open({.endpoints = {node.address()}, .timeout = kTimeout, .try_timeout = kTimeout});
  ASSERT_TRUE(client.Get("k").ok());
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(client.Put("k", "v").ok());
  EXPECT_EQ(node.pings(), 1) << "the same Ping gives the base of the request ids";
}

}  // namespace
}  // namespace kvd::client
