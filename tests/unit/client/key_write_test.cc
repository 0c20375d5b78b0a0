// Expiry, conditions and many keys against a fake node. The rules are the same for a Client and a
// Pipeline.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/client.h"
#include "client/pipeline.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

class KeyWriteTest : public ::testing::TestWithParam<bool> {
 protected:
  Result<GetAnswer> Get(std::string_view key) {
    return GetParam() ? pipeline_.Get(key).get() : client_.Get(key);
  }
  Result<PutAnswer> Put(std::string_view key, std::string_view value, const WriteOptions& options) {
    return GetParam() ? pipeline_.Put(key, value, options).get() : client_.Put(key, value, options);
  }
  Result<DeleteAnswer> Delete(std::string_view key, const WriteOptions& options) {
    return GetParam() ? pipeline_.Delete(key, options).get() : client_.Delete(key, options);
  }
  Result<IncrementAnswer> Increment(std::string_view key, const WriteOptions& options) {
    return GetParam() ? pipeline_.Increment(key, 2, options).get()
                      : client_.Increment(key, 2, options);
  }
  Result<TouchAnswer> Touch(std::string_view key, const WriteOptions& options) {
    return GetParam() ? pipeline_.Touch(key, options).get() : client_.Touch(key, options);
  }
  Result<BatchAnswer> Batch(const std::vector<BatchItem>& items) {
    return GetParam() ? pipeline_.Batch(items).get() : client_.Batch(items);
  }

  template <typename T>
  static std::string Mistake(const Result<T>& result) {
    return !result.ok() && result.error().kind == ErrorKind::kBadRequest ? result.error().message
                                                                         : "none";
  }

  FakeKvd node_;
  const Options access_{
      .endpoints = {node_.address()}, .timeout = kvd::testing::kTimeout, .try_timeout = 0s};
  const Client client_ = *Client::Open(access_);
  Pipeline pipeline_ = *Pipeline::Open(access_);
};

INSTANTIATE_TEST_SUITE_P(Library, KeyWriteTest, ::testing::Bool(),
                         [](const auto& which) { return which.param ? "Pipeline" : "Client"; });

TEST_P(KeyWriteTest, ReadsTellTheEndThatAPutHasSet) {
  const Version version = Put("k", "v", {.expiry = Expiry::Ttl(30s)})->version;
  node_.AdvanceClock(10s);
  EXPECT_EQ(Get("k")->entry->version, version);
  EXPECT_EQ(Get("k")->expires.value().in, 20s);
  ASSERT_TRUE(Put("k", "w", {.expiry = Expiry::Keep()}).ok());
  EXPECT_EQ(client_.Exists("k")->expires.value().at, FakeKvd::kStartTime + 30'000);
  ASSERT_TRUE(Put("k", "x", {.expiry = Expiry::At(FakeKvd::kStartTime + 11'000)}).ok());
  EXPECT_EQ(Get("k")->expires.value().in, 1s);
  ASSERT_TRUE(Put("k", "y", {.expiry = Expiry::Ttl(kMaxTtl)}).ok());
  EXPECT_EQ(Get("k")->expires.value().in, kMaxTtl);
  ASSERT_TRUE(Put("k", "z", {}).ok());
  EXPECT_FALSE(Get("k")->expires);
}

TEST_P(KeyWriteTest, FailedConditionIsAnAnswerWithTheVersionFound) {
  EXPECT_EQ(Put("k", "1", {.if_exists = true})->actual_version, 0U);
  const Version version = Put("k", "1", {.if_exists = false})->version;
  EXPECT_EQ(Put("k", "2", {.if_exists = false})->actual_version, version);
  EXPECT_EQ(Increment("k", {.if_version = 0})->actual_version, version);
  EXPECT_EQ(Delete("k", {.if_value = ""})->actual_version, version);
  EXPECT_GT(Delete("k", {.if_value = "1"})->version, version);
}

TEST_P(KeyWriteTest, RepeatedIncrementCountsOnceAndKeepsTheFirstEnd) {
  node_.LoseAnswers(1);
  EXPECT_EQ(Increment("n", {.expiry = Expiry::TtlIfNew(60s)})->value, 2);
  node_.AdvanceClock(10s);
  EXPECT_EQ(Increment("n", {.expiry = Expiry::TtlIfNew(60s)})->value, 4);
  EXPECT_EQ(Get("n")->expires.value().in, 50s);
  EXPECT_EQ(node_.ids().size(), 3U);
}

TEST_P(KeyWriteTest, TouchChangesTheEndIfItsConditionHolds) {
  EXPECT_FALSE(Touch("k", {})->version);
  const Version version = Put("k", "v", {})->version;
  EXPECT_EQ(Touch("k", {.expiry = Expiry::Ttl(5s), .if_end = IfEnd::kSet})->actual_version,
            version);
  EXPECT_GT(Touch("k", {.expiry = Expiry::Ttl(5s), .if_end = IfEnd::kNone})->version, version);
  EXPECT_FALSE(Touch("k", {.expiry = Expiry::Ttl(9s), .if_end = IfEnd::kAfter})->version);
  EXPECT_FALSE(Touch("k", {.expiry = Expiry::Ttl(1s), .if_end = IfEnd::kBefore})->version);
  EXPECT_EQ(Get("k")->expires.value().in, 5s);
}

TEST_P(KeyWriteTest, BatchChecksTouchesAndWrites) {
  ASSERT_TRUE(Batch({{"a", "1"}, {"b", "2"}, {"c", "3"}}).ok());
  std::vector<BatchItem> items = {
      {.key = "a", .if_value = "0", .action = BatchItem::Action::kCheck},
      {.key = "b", .expiry = Expiry::Ttl(1s), .action = BatchItem::Action::kTouch},
      {.key = "c", .if_exists = true},
      {.key = "d", .value = "4", .expiry = Expiry::Ttl(2s)}};
  EXPECT_EQ(Batch(items)->failed_key, "a");
  items[0].if_value = "1";
  const Version version = Batch(items)->version;
  EXPECT_LT(Get("a")->entry.value().version, version);
  EXPECT_EQ(Get("b")->expires.value().in, 1s);
  EXPECT_FALSE(Get("c")->entry);
  EXPECT_EQ(Get("d")->expires.value().in, 2s);
}

TEST_P(KeyWriteTest, MistakesAreRefusedBeforeAnythingIsSent) {
  for (const std::chrono::milliseconds ttl : {0ms, -1ms, kMaxTtl + 1ms}) {
    EXPECT_THAT(Mistake(Put("k", "v", {.expiry = Expiry::Ttl(ttl)})),
                HasSubstr("1 ms to 100 years"));
    EXPECT_THAT(Mistake(Increment("k", {.expiry = Expiry::TtlIfNew(ttl)})),
                HasSubstr("the TTL is"));
  }
  EXPECT_THAT(Mistake(Put("k", "v", {.expiry = Expiry::At(0)})), HasSubstr("the end is 0"));
  EXPECT_THAT(Mistake(Put("k", "v", {.expiry = Expiry::At(FakeKvd::kStartTime / 1000)})),
              HasSubstr("looks like seconds"));
  EXPECT_THAT(Mistake(Put("k", "v", {.if_end = IfEnd::kSet})), HasSubstr("only a touch"));
  EXPECT_THAT(Mistake(Delete("k", {.if_value = std::string(4097, 'x')})), HasSubstr("4 KiB"));
  EXPECT_THAT(Mistake(Delete("k", {.expiry = Expiry::Ttl(1s)})), HasSubstr("takes no expiry"));
  EXPECT_THAT(Mistake(Touch("k", {.expiry = Expiry::Keep()})), HasSubstr("cannot keep"));
  EXPECT_THAT(Mistake(Touch("", {})), HasSubstr("the key is empty"));
  EXPECT_THAT(Mistake(Batch({{.key = "k", .action = BatchItem::Action::kCheck}})),
              HasSubstr("no condition"));
  EXPECT_THAT(Mistake(Batch({{.key = "k", .value = "v", .action = BatchItem::Action::kTouch}})),
              HasSubstr("takes no value"));
  EXPECT_EQ(node_.calls(), 0);
}

TEST_P(KeyWriteTest, ARequestThatIsUnknownToTheNodeFailsAsNodeTooOld) {
  node_.ActAsOldRelease();
  const auto page = GetParam() ? pipeline_.Scan({}).get() : client_.Scan({});
  for (const Error& error :
       {Put("k", "v", {.expiry = Expiry::Ttl(1s)}).error(),
        Batch({{.key = "k", .value = "v", .if_exists = false}}).error(), page.error()}) {
    EXPECT_EQ(error.kind, ErrorKind::kRefused);
    EXPECT_EQ(error.reason, Reason::kNodeTooOld);
    EXPECT_THAT(error.message, HasSubstr("upgrade kvd on every node"));
  }
  EXPECT_TRUE(Put("k", "1", {.if_version = 0})->written());
  EXPECT_EQ(Increment("k", {})->value, 3);
  EXPECT_TRUE(Delete("k", {})->version);
  EXPECT_TRUE(Batch({{"k", "v", 0}})->written());
}

TEST_P(KeyWriteTest, EachOfManyKeysHasItsOwnResult) {
  ASSERT_TRUE(Batch({{"a", "1"}, {"b", "2"}}).ok());
  const std::vector<std::string> keys = {"b", "absent", "", "a"};
  const auto got = GetParam() ? pipeline_.GetMany(keys) : client_.GetMany(keys);
  EXPECT_EQ(got.at(0)->entry.value().value, "2");
  EXPECT_FALSE(got.at(1)->entry);
  EXPECT_FALSE(got.at(2).ok());
  EXPECT_EQ(got.at(3)->entry.value().value, "1");
  const auto deleted = GetParam() ? pipeline_.DeleteMany(keys) : client_.DeleteMany(keys);
  EXPECT_TRUE(deleted.at(0)->version);
  EXPECT_FALSE(deleted.at(1)->version);
  EXPECT_FALSE(Get("a")->entry);
}

TEST_P(KeyWriteTest, BracesChooseTheOptionsOfAnIncrement) {
  EXPECT_EQ(client_.Increment("n", 1, {})->value, 1);
  EXPECT_EQ(pipeline_.Increment("n", 1, {.timeout = 1min}).get()->value, 2);
  EXPECT_FALSE(client_.Increment("n", 1, {.if_exists = false})->written());
}

}  // namespace
}  // namespace kvd::client
