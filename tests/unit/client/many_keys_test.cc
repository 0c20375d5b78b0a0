// PutMany(), and the passes of DeletePrefix(), against a fake node.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/codec/op.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

class ManyKeysTest : public ::testing::Test {
 protected:
  // All keys of this prefix are in one partition. They look like events, so none is held back.
  static constexpr char kPrefix[] = "{t}/";

  static std::string KeyAt(int number) {
    return kPrefix + std::string(15, '0') + std::to_string(10'000 + number);
  }

  void Fill(int count) {
    std::vector<std::pair<std::string, std::string>> entries;
    entries.reserve(static_cast<size_t>(count));
    for (int i = 0; i < count; ++i) entries.emplace_back(KeyAt(i), "v");
    for (const auto& result : client_.PutMany(entries)) ASSERT_TRUE(result.ok());
  }

  Result<uint64_t> DeleteInOnePass() { return client_.DeletePrefix(kPrefix, {.atomic = false}); }

  FakeKvd node_{{.key_tags = true}};
  const Options access_{
      .endpoints = {node_.address()}, .timeout = kvd::testing::kTimeout, .try_timeout = 0s};
  const Client client_ = *Client::Open(access_);
  const Client writer_ = *Client::Open(access_);
};

TEST_F(ManyKeysTest, EachEntryOfAPutHasItsOwnResult) {
  EXPECT_TRUE(client_.PutMany({}).empty());
  const auto results = client_.PutMany({{"b", "1"}, {"", "2"}, {"a", "3"}});
  ASSERT_EQ(results.size(), 3U);
  EXPECT_EQ(results[0]->version, client_.Get("b")->entry->version);
  EXPECT_EQ(results[1].error().kind, ErrorKind::kBadRequest);
  EXPECT_EQ(results[2]->version, client_.Get("a")->entry->version);
  EXPECT_EQ(client_.Get("a")->entry->value, "3");
}

TEST_F(ManyKeysTest, ARepeatedKeyIsWrittenOnceWithItsLastValue) {
  const auto results = client_.PutMany({{"a", "1"}, {"a", "2"}, {"b", "3"}, {"a", "4"}});
  ASSERT_EQ(results.size(), 4U);
  EXPECT_EQ(node_.ids().size(), 2U);
  const auto a = client_.Get("a")->entry.value();
  EXPECT_EQ(a.value, "4");
  for (const size_t i : {0U, 1U, 3U}) EXPECT_EQ(results[i]->version, a.version);
  EXPECT_EQ(results[2]->version, client_.Get("b")->entry->version);
}

TEST_F(ManyKeysTest, TheTtlOfAPutAppliesToEveryKey) {
  EXPECT_EQ(client_.PutMany({{"a", "1"}}, {.ttl = 0ms}).at(0).error().kind, ErrorKind::kBadRequest);
  (void)client_.PutMany({{"a", "1"}, {"b", "2"}}, {.ttl = 1min});
  EXPECT_TRUE(client_.Get("a")->entry && client_.Get("b")->entry);
  node_.AdvanceClock(2min);
  EXPECT_FALSE(client_.Get("a")->entry || client_.Get("b")->entry);
}

TEST_F(ManyKeysTest, APassDividesTheKeysOfAPartitionIntoFullBatches) {
  Fill(1002);
  const size_t writes = node_.ids().size();
  EXPECT_EQ(*DeleteInOnePass(), 1002U);
  EXPECT_EQ(node_.ids().size() - writes, 2U);
  EXPECT_EQ(*client_.Count(), 0U);
}

TEST_F(ManyKeysTest, APassCountsExactlyIfKeysChangeAfterItsScan) {
  Fill(5);
  node_.AfterEachPage([this](const v1::ScanRequest&) {
    EXPECT_TRUE(writer_.Put(KeyAt(1), "new").ok());
    EXPECT_TRUE(writer_.Delete(KeyAt(2)).ok());
  });
  EXPECT_EQ(*DeleteInOnePass(), 4U);
  EXPECT_FALSE(client_.Get(KeyAt(1))->entry);
}

TEST_F(ManyKeysTest, APassDeletesKeyByKeyIfTheRingIsRefused) {
  const FakeKvd node({.key_tags = true, .denies_ring = true});
  Options options = access_;
  options.endpoints = {node.address()};
  const Client client = *Client::Open(options);
  ASSERT_TRUE(client.Batch({{KeyAt(0), "v"}, {KeyAt(1), "v"}, {KeyAt(2), "v"}}).ok());
  const size_t writes = node.ids().size();
  EXPECT_EQ(*client.DeletePrefix(kPrefix, {.atomic = false}), 3U);
  EXPECT_EQ(node.ids().size() - writes, 3U);
}

TEST(OpTimeTest, OnlyATransactionWithARangeCheckGetsTheTimeOfAPage) {
  const BatchItem put{.key = "k", .value = "v"};
  const BatchItem check{.if_empty = KeyRange{.prefix = "r/"}};
  EXPECT_FALSE(Op::Transact({put}, {})->reads_much());
  EXPECT_TRUE(Op::Transact({check, put}, {})->reads_much());
  EXPECT_TRUE(Op::Transact({put}, {}, {"stamp"})->reads_much());
}

}  // namespace
}  // namespace kvd::client
