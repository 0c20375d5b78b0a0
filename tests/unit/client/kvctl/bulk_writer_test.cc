// The keys {t}... share a partition of the fake node, and so a batch.

#include "client/kvctl/bulk/bulk_writer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using ::testing::HasSubstr;

class ScriptedOutages final : public OutageHandler {
 public:
  Result<Duration> AwaitTurn() override { return timeout; }
  Result<> OnWait(Duration /*waited*/) override { return Ok(); }
  void OnError(const client::Error& error, const std::string& /*key*/) override { on_error(error); }

  Duration timeout = std::chrono::seconds(60);
  std::function<void(const client::Error&)> on_error = [](const client::Error&) {};
};

class BulkWriterTest : public ::testing::Test {
 protected:
  BulkWriterTest() { EXPECT_TRUE(session_.Connect().ok()); }

  [[nodiscard]] Settings SettingsOfNode() const {
    Settings settings;
    settings.client.endpoints = {node_.address()};
    settings.client.timeout = Duration::zero();
    return settings;
  }

  static void PutLine(BulkWriter& writer, uint64_t line, std::string key, std::string value) {
    EXPECT_TRUE(writer
                    .Put({.key = std::move(key),
                          .value = std::move(value),
                          .line = line,
                          .next_line = line + 1})
                    .ok());
  }

  // The writer then knows the partitions, and sends nothing but writes.
  static void WarmUp(BulkWriter& writer) {
    for (const char* key : {"{t}a", "{t}b"}) PutLine(writer, 1, key, "");
    EXPECT_TRUE(writer.AwaitAll().ok());
  }

  [[nodiscard]] std::string ValueOf(const std::string& key) const {
    const auto got = session_.cluster().Get(key);
    return got->entry ? got->entry->value : "absent";
  }

  client::FakeKvd node_{{.key_tags = true}};
  MemoryConsole console_;
  Session session_{SettingsOfNode(), console_};
};

TEST_F(BulkWriterTest, AKeyThatOthersHaveWrittenKeepsNoOtherOfItsBatchFromBeingDeleted) {
  const Version a = session_.cluster().Put("{t}a", "old")->version;
  const Version b = session_.cluster().Put("{t}b", "old")->version;
  ASSERT_TRUE(session_.cluster().Put("{t}b", "new").ok());
  BulkWriter writer(session_, {.keeps_others = true});
  ASSERT_TRUE(writer.Delete("{t}a", client::KeyRoot{.version = a}).ok());
  ASSERT_TRUE(writer.Delete("{t}b", client::KeyRoot{.version = b}).ok());
  ASSERT_TRUE(writer.Delete("{t}gone", client::KeyRoot{.version = a}).ok());
  ASSERT_TRUE(writer.AwaitAll().ok());
  EXPECT_EQ(writer.totals().deleted, 1U);
  EXPECT_EQ(writer.totals().kept, 1U);
  EXPECT_EQ(ValueOf("{t}a"), "absent");
  EXPECT_EQ(ValueOf("{t}b"), "new");
}

TEST_F(BulkWriterTest, ADeletionIsSentAloneIfAFullDiskRefusesItsBatch) {
  BulkWriter writer(session_, {});
  WarmUp(writer);
  node_.RefuseNext(1, {.reason = Reason::kDiskFull, .message = "full"});
  ASSERT_TRUE(writer.Delete("{t}a").ok());
  PutLine(writer, 2, "{t}b", "v");
  EXPECT_TRUE(writer.AwaitAll().ok());
  EXPECT_EQ(ValueOf("{t}a"), "absent");
}

TEST_F(BulkWriterTest, ASequenceIsWrittenInItsOrderAlsoAfterARefusedBatch) {
  BulkWriter writer(session_, {});
  WarmUp(writer);
  node_.RefuseNext(1, {.reason = Reason::kDiskFull, .message = "full"});
  constexpr int kKeys = 40;
  for (int key = kKeys; key > 0; --key) {
    const formats::Record record =
        RecordOfKey("{t}" + std::to_string(key), std::string(20'000, 'v'), 0);
    ASSERT_TRUE(writer.PutInOrder("log", record).ok());
  }
  ASSERT_TRUE(writer.AwaitAll().ok());
  std::vector<Version> versions;
  for (int key = kKeys; key > 0; --key) {
    versions.push_back(session_.cluster().Get("{t}" + std::to_string(key))->entry.value().version);
  }
  EXPECT_TRUE(std::ranges::is_sorted(versions));
  EXPECT_EQ(versions[kKeys - 2], versions[kKeys - 1]) << "later writes go in batches again";
}

TEST_F(BulkWriterTest, ASequenceEndsAtAWriteThatFails) {
  BulkWriter writer(session_, {});
  WarmUp(writer);
  node_.RefuseNext(2, {.reason = Reason::kDiskFull, .message = "full"});
  for (const char* key : {"{t}1", "{t}2", "{t}3"}) {
    ASSERT_TRUE(writer.PutInOrder("log", RecordOfKey(key, "v", 0)).ok());
  }
  EXPECT_THAT(writer.AwaitAll().status().message, HasSubstr("{t}1"));
  EXPECT_EQ(ValueOf("{t}2"), "absent");
  EXPECT_EQ(ValueOf("{t}3"), "absent");
}

TEST_F(BulkWriterTest, ABatchOfUnknownOutcomeKeepsItsIdEvenAfterARefusal) {
  ScriptedOutages outages;
  BulkWriter writer(session_, {.outages = &outages});
  WarmUp(writer);
  const size_t earlier = node_.ids().size();
  outages.timeout = std::chrono::milliseconds(200);
  bool was_unknown = false;
  outages.on_error = [&](const client::Error& error) {
    if (error.kind != client::ErrorKind::kOutcomeUnknown || std::exchange(was_unknown, true))
      return;
    outages.timeout = std::chrono::seconds(60);
    node_.RefuseNext(1, {.reason = Reason::kDiskFull, .message = "full"});
    node_.Resume();
  };
  node_.Hang();
  for (const char* key : {"{t}a", "{t}b"}) PutLine(writer, 2, key, "v");
  ASSERT_TRUE(writer.AwaitAll().ok());
  EXPECT_TRUE(was_unknown);
  EXPECT_EQ(writer.totals().written, 4U);
  const auto ids = node_.ids();
  std::set<uint64_t> sequences;
  for (size_t at = earlier; at < ids.size(); ++at) sequences.insert(ids[at].sequence);
  EXPECT_EQ(sequences.size(), 1U);
}

TEST_F(BulkWriterTest, ADeletionThatMeetsItsOwnForgottenAttemptHasDeletedItsKey) {
  ScriptedOutages outages;
  BulkWriter writer(session_, {.keeps_others = true, .outages = &outages});
  WarmUp(writer);
  const Version old = session_.cluster().Put("{t}kept", "old")->version;
  ASSERT_TRUE(session_.cluster().Put("{t}kept", "new").ok());
  outages.timeout = std::chrono::milliseconds(200);
  outages.on_error = [&](const client::Error& error) {
    if (error.kind != client::ErrorKind::kOutcomeUnknown) return;
    outages.timeout = std::chrono::seconds(60);
    node_.RefuseNext(HasForgottenId(error) ? 0 : 100,
                     {.reason = Reason::kBaseTooOld, .message = "", .metadata = {{"base", "1"}}});
    node_.Resume();
  };
  node_.Hang();
  for (const char* key : {"{t}gone", "{t}kept"}) {
    ASSERT_TRUE(writer.Delete(key, client::KeyRoot{.version = old}).ok());
  }
  ASSERT_TRUE(writer.AwaitAll().ok());
  EXPECT_EQ(writer.totals().deleted, 1U);
  EXPECT_EQ(writer.totals().kept, 1U);
  EXPECT_EQ(ValueOf("{t}kept"), "new");
}

TEST_F(BulkWriterTest, EachLineOfAKeyIsWrittenInItsOrderAndSharesABatchWithOtherKeys) {
  BulkWriter writer(session_, {});
  uint64_t line = 1;
  for (int key = 0; key < 10; ++key) {
    for (const char* value : {"1", "2", "3"}) {
      PutLine(writer, line++, "{t}" + std::to_string(key), value);
    }
  }
  ASSERT_TRUE(writer.AwaitAll().ok());
  EXPECT_EQ(node_.ids().size(), 3U);
  EXPECT_EQ(writer.totals().written, 30U);
  EXPECT_EQ(writer.next_line(), 31U);
  EXPECT_EQ(ValueOf("{t}9"), "3");
}

TEST_F(BulkWriterTest, BeforeAPauseAllLinesOfAKeyAreSent) {
  BulkWriter writer(session_, {});
  for (uint64_t line = 1; line <= 20; ++line) PutLine(writer, line, "k", std::to_string(line));
  ASSERT_TRUE(writer.Flush().ok());
  EXPECT_GE(writer.totals().written, 19U);  // The last may be in flight.
}

TEST_F(BulkWriterTest, WithAConditionTheFirstLineOfAKeyWins) {
  BulkWriter writer(session_, {.keeps_others = true});
  for (const char* value : {"1", "2", "3"}) {
    ASSERT_TRUE(writer.Put({.key = "k", .value = value}, client::KeyRoot{}).ok());
  }
  ASSERT_TRUE(writer.AwaitAll().ok());
  EXPECT_EQ(writer.totals().written, 1U);
  EXPECT_EQ(writer.totals().kept, 2U);
  EXPECT_EQ(ValueOf("k"), "1");
}

TEST_F(BulkWriterTest, WhileConditionsFailNoMoreWritesComeTogetherThanAtFirst) {
  BulkWriter writer(session_, {.keeps_others = true});
  ASSERT_TRUE(session_.cluster().Put("exists", "v").ok());
  for (uint64_t line = 1; line <= 10'000; ++line) {
    const std::string key = line % 50 == 0 ? "exists" : "{t}" + std::to_string(line);
    ASSERT_TRUE(writer.Put({.key = key, .next_line = line + 1}, client::KeyRoot{}).ok());
    ASSERT_LT(line, writer.next_line() + 2200);
  }
  EXPECT_TRUE(writer.AwaitAll().ok());
}

TEST_F(BulkWriterTest, AfterALineThatFailsNoLaterLineOfItsKeyIsWritten) {
  BulkWriter writer(session_, {.first_line = 1});
  WarmUp(writer);
  node_.RefuseNext(1, {.reason = Reason::kValueTooLarge, .message = "too large"});
  for (uint64_t line = 2; line <= 4; ++line) PutLine(writer, line, "k", "v");
  const Result<> answered = writer.AwaitAll();
  ASSERT_EQ(answered.exit_code(), ExitCode::kLimit);
  EXPECT_THAT(answered.status().message, HasSubstr("line 2:"));
  EXPECT_EQ(writer.next_line(), 2U);
  EXPECT_EQ(ValueOf("k"), "absent");
}

// A write that waited inside a full pipeline would be sent after --timeout.
TEST_F(BulkWriterTest, WithATimeoutWritesWaitInTheWriterAndNotInThePipeline) {
  const size_t capacity = client::PipelineOptions{}.max_underway;
  Settings settings = SettingsOfNode();
  settings.client.timeout = std::chrono::seconds(1);
  settings.timeout_given = true;
  Session session(settings, console_);
  ASSERT_TRUE(session.Connect().ok());
  node_.RefuseNext(1, {.reason = Reason::kPermissionDenied, .message = "no ring, so no batches"});
  node_.Hang();
  BulkWriter writer(session, {});
  for (size_t i = 0; i <= 2 * capacity; ++i) (void)writer.Put({.key = std::to_string(i)}).ok();
  EXPECT_EQ(writer.AwaitAll().exit_code(), ExitCode::kDegraded);
  EXPECT_LE(writer.totals().unknown, capacity);
}

}  // namespace
}  // namespace kvd::kvctl
