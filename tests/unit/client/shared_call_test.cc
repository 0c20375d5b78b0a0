// Which blocking calls share the streams, and that they behave like unary calls there.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/eventually.h"
#include "tests/support/parked_call.h"
#include "tests/support/reserved_port.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

class SharedCallTest : public ::testing::Test {
 protected:
  // From now on every call has another beside it, and a stream is open.
  void Share() {
    testing::ParkedCall::AddHooks(options_);
    client_ = *Client::Open(options_);
    parked_.emplace(*client_);
    ASSERT_TRUE(testing::Eventually(
        [this] { return client_->Put("k", "v").ok() && node_.pipeline_messages() > 0; }));
  }

  FakeKvd node_{{.nodes = {"n1", "n2", "n3"}, .base = 1}};
  Options options_{.endpoints = {node_.address()}, .timeout = 60s, .try_timeout = 0s};
  std::optional<Client> client_;
  std::optional<testing::ParkedCall> parked_;
};

TEST_F(SharedCallTest, ALoneCallerOpensNoStream) {
  const Client client = *Client::Open(options_);
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(client.Get("k").ok());
  EXPECT_EQ(node_.pipeline_messages(), 0);
  EXPECT_EQ(node_.pings(), 1);
}

TEST_F(SharedCallTest, LargeWritesAndStaleReadsStayUnary) {
  Share();
  const int before = node_.pipeline_messages();
  EXPECT_TRUE(client_->Put("k", std::string(100'000, 'v')).ok());
  EXPECT_TRUE(client_->Scan({}, {.consistency = Consistency::kStale}).ok());
  EXPECT_TRUE(client_->Get("k", {.consistency = Consistency::kStale}).ok());
  EXPECT_EQ(node_.pipeline_messages(), before);
  EXPECT_TRUE(client_->Put("k", "v").ok());
  EXPECT_EQ(node_.pipeline_messages(), before + 1);
}

TEST_F(SharedCallTest, PagesShareTheStreamUntilOneIsLarge) {
  Share();
  ASSERT_TRUE(client_->Put("large", std::string(100'000, 'v')).ok());
  const int before = node_.pipeline_messages();
  EXPECT_EQ(client_->Scan({.prefix = "k"})->entries.size(), 1U);
  EXPECT_EQ(client_->Scan({})->entries.size(), 2U);
  EXPECT_EQ(node_.pipeline_messages(), before + 2);
  EXPECT_EQ(client_->Scan({})->entries.size(), 2U);
  EXPECT_EQ(node_.pipeline_messages(), before + 2);
}

TEST_F(SharedCallTest, ARetryCountsOnceAndIsReportedOnTheCallersThread) {
  std::vector<std::thread::id> threads;
  options_.on_attempt = [&](const AttemptInfo&) { threads.push_back(std::this_thread::get_id()); };
  Share();
  threads.clear();
  node_.LoseAnswers(1);
  EXPECT_EQ(client_->Increment("n")->value, 1);
  EXPECT_EQ(threads, std::vector(2, std::this_thread::get_id()));
}

TEST_F(SharedCallTest, ACallFromTheHookOnTheLibrarysThreadDoesNotWaitForThatThread) {
  options_.on_attempt = [&](const AttemptInfo& attempt) {
    if (attempt.operation == "delete") (void)client_->Increment("deletions");
  };
  Share();
  EXPECT_TRUE(client_->DeleteMany({"a"}).front().ok());
  EXPECT_EQ(client_->Get("deletions")->entry->value, "1");
}

TEST_F(SharedCallTest, BehindATunnelAllCallsStayInTheirCluster) {
  const FakeKvd other({.cluster_id = 7});
  const testing::ReservedPort nobody;
  node_.SetAddress("n2", other.address());
  node_.SetAddress("n3", nobody.address());
  Share();
  std::vector<std::jthread> callers(8);
  for (std::jthread& caller : callers) {
    caller = std::jthread([this] {
      for (int key = 0; key < 30; ++key) EXPECT_TRUE(client_->Increment(std::to_string(key)).ok());
    });
  }
  callers.clear();
  for (int key = 0; key < 30; ++key)
    EXPECT_EQ(client_->Get(std::to_string(key))->entry->value, "8");
  EXPECT_TRUE(testing::Eventually([&] { return other.pings() > 0; }));
  EXPECT_EQ(other.calls(), 0);
}

TEST_F(SharedCallTest, OnlyWritesGoStraightToADistantOwner) {
  FakeKvd distant({.node = "n2", .nodes = {"n1", "n2", "n3"}, .base = 1});
  distant.SlowDown(100ms);
  node_.SetAddress("n2", distant.address());
  Share();
  std::string key;
  const auto put_goes_there = [&] {
    return client_->Put(key, "v")->served.endpoint == distant.address();
  };
  ASSERT_TRUE(testing::Eventually([&] {
    key += 'k';
    return put_goes_there();
  }));
  EXPECT_TRUE(
      testing::Eventually([&] { return client_->Get(key)->served.endpoint == node_.address(); }));
  EXPECT_TRUE(testing::Eventually(put_goes_there));
}

TEST_F(SharedCallTest, AWriteWithoutAnAnswerEndsWithItsRequestId) {
  Share();
  ASSERT_TRUE(client_->Put("k", "v").ok());
  node_.Hang();
  const auto put = client_->Put("k", "w", {.timeout = 500ms});
  ASSERT_FALSE(put.ok());
  EXPECT_EQ(put.error().kind, ErrorKind::kOutcomeUnknown);
  EXPECT_TRUE(put.error().metadata.contains("request_id"));
}

}  // namespace
}  // namespace kvd::client
