// The requests of event logs, and the answers that the library does not believe. The conformance
// suite tests these calls against real nodes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "client/codec/decode.h"
#include "client/codec/op.h"
#include "client/event_log.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::Pair;

class EventRequestTest : public ::testing::Test {
 protected:
  static BatchItem Append(const std::string& log, const std::string& value, Expiry expiry = {}) {
    return {.key = log, .value = value, .expiry = expiry, .action = BatchItem::Action::kAppend};
  }

  template <typename Answer>
  Result<Answer> AnswerTo(const Result<Op>& op) {
    return Decode<Answer>(*op, Response{answer_, endpoint_}, /*accepts_parts=*/false);
  }

  // Whether a reader behind `after` that has asked for 3 events accepts such a page.
  bool AcceptsPage(std::optional<uint64_t> after, uint64_t first, int count, uint64_t last) {
    v1::ReadEventsResponse& page = *answer_.mutable_read_events();
    page.Clear();
    page.set_first(first);
    page.set_last(last);
    for (int i = 0; i < count; ++i) page.add_values("v");
    return AnswerTo<EventPage>(Op::ReadEvents("log", after, 3, 0, {})).ok();
  }

  v1::PipelineResponse::Answer answer_;
  const std::string endpoint_ = "n1";
};

TEST_F(EventRequestTest, TheAppendsToEachLogBecomeOneItemAtTheFront) {
  BatchItem conditional = Append("b", "3");
  conditional.if_version = 7;
  const auto op = Op::Transact({{"key", "v"}, Append("b", "1"), Append("a", ""), conditional}, {});
  const auto& items = op->request->transact().items();
  ASSERT_EQ(items.size(), 3);
  EXPECT_EQ(op->key(), "b");
  EXPECT_THAT(items[0].write().append().values(), ElementsAre("1", "3"));
  EXPECT_EQ(items[0].write().if_version(), 7U);
  EXPECT_THAT(items[1].write().append().values(), ElementsAre(""));
  EXPECT_EQ(items[2].key(), "key");

  answer_.mutable_transact()->set_written(true);
  answer_.mutable_transact()->add_positions(12);
  EXPECT_EQ(AnswerTo<TransactAnswer>(op).error().kind, ErrorKind::kOutcomeUnknown);
  answer_.mutable_transact()->add_positions(1);
  EXPECT_THAT(AnswerTo<TransactAnswer>(op)->positions, ElementsAre(Pair("a", 1), Pair("b", 12)));
}

TEST_F(EventRequestTest, BadAppendsAreNotSent) {
  BatchItem no_value = Append("a", "");
  no_value.value.reset();
  BatchItem first = Append("a", "1");
  BatchItem second = first;
  first.if_version = 1;
  second.if_version = 2;
  const std::vector<std::vector<BatchItem>> lists = {
      {Append("", "1")},
      {Append("a", "1"), no_value},
      {Append("a", "1", Expiry::Keep())},
      {Append("a", "1", Expiry::Ttl(1s)), Append("a", "2", Expiry::Ttl(2s))},
      {first, second},
      std::vector(kMaxBatchItems + 1, Append("a", "1"))};
  for (const auto& items : lists) {
    EXPECT_EQ(Op::Batch(items, {}).error().kind, ErrorKind::kBadRequest);
  }
}

TEST_F(EventRequestTest, APageMustContinueThePositionAndEndAtTheCounter) {
  EXPECT_TRUE(AcceptsPage(5, /*first=*/6, /*count=*/3, /*last=*/8));
  EXPECT_TRUE(AcceptsPage(5, 6, 0, 5));
  EXPECT_TRUE(AcceptsPage(std::nullopt, 7, 1, 8));
  EXPECT_FALSE(AcceptsPage(5, 7, 1, 8));
  EXPECT_FALSE(AcceptsPage(5, 6, 0, 8));
  EXPECT_FALSE(AcceptsPage(5, 6, 2, 6));
  EXPECT_FALSE(AcceptsPage(5, 6, 4, 20));
  EXPECT_FALSE(AcceptsPage(std::nullopt, 0, 1, 8));
}

TEST_F(EventRequestTest, OnlyLostHistoryHasANextPosition) {
  Error error{.kind = ErrorKind::kRefused, .reason = Reason::kHistoryLost};
  EXPECT_FALSE(NextPosition(error));
  error.metadata["next_position"] = "42";
  EXPECT_EQ(NextPosition(error), 42U);
}

// The fake node has no such methods.
TEST_F(EventRequestTest, ANodeWithoutEventLogsIsTooOld) {
  const FakeKvd node;
  const Client client = *Client::Open({.endpoints = {node.address()}, .timeout = 60s});
  EXPECT_EQ(EventIterator(client, "{t}").Next().error().reason, Reason::kNodeTooOld);
  EXPECT_EQ(EventFollower(client, "{t}").NextWithin(1h).error().reason, Reason::kNodeTooOld);
  EXPECT_EQ(client.Trim("{t}", 1).error().reason, Reason::kNodeTooOld);
}

}  // namespace
}  // namespace kvd::client
