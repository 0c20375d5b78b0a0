// Snapshots and range checks on the wire: what clients may send, and what nodes send each other.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "server/rpc/codec/convert.h"
#include "tests/support/mutations.h"
#include "tests/support/proto_text.h"
#include "tests/unit/server/rpc/frame_values.h"
#include "tests/unit/server/rpc/why_refused.h"

namespace kvd::rpc {
namespace {

using ::testing::HasSubstr;

class ConvertRangesTest : public ::testing::Test {
 protected:
  template <typename Request>
  static Request Parsed(const std::string& text) {
    Request request;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
    return request;
  }
  template <typename Request>
  static std::string Refused(const std::string& text) {
    auto request = Parsed<Request>(text);
    const Refusal refusal = WhyRefused(FromProto(request)).value_or(Refusal());
    return refusal.reason == Reason::kBadRequest ? refusal.message : "";
  }
  template <typename Request>
  static node::Operation Accepted(Request request) {
    return std::get<node::Operation>(FromProto(request));
  }
  static node::Frame FrameWith(node::Operation operation) {
    node::Frame frame;
    frame.envelope = SomeEnvelope();
    frame.forwards.push_back({.id = 1,
                              .remaining = std::chrono::seconds(1),
                              .partition = PartitionId{7},
                              .replica = {},
                              .operation = std::move(operation)});
    return frame;
  }

  const std::string put_ = "items { key: 'k' put {} }";
  const std::string empty_ = "items { range { empty { prefix: 'a' end: 'ax' } } }";
  const node::RangeCheck check_{{"a", "b"}, {{PartitionId{3}, {4, 5}}}, 7};
};

TEST_F(ConvertRangesTest, ChecksBehindTheKeysAreThoseOfTheTransaction) {
  auto request = Parsed<pb::TransactRequest>(put_ + empty_);
  request.add_items()->mutable_range()->set_unchanged(node::EncodeStamp(check_));
  const auto command = std::get<node::Command>(Accepted(request));
  EXPECT_EQ(command.mutation.writes.size(), 1U);
  EXPECT_EQ(command.ranges, (std::vector<node::RangeCheck>{{{"a", "ax"}}, check_}));
}

TEST_F(ConvertRangesTest, ChecksAloneAreARead) {
  EXPECT_EQ(std::get<node::RangeRead>(Accepted(Parsed<pb::TransactRequest>(empty_))),
            (node::RangeRead{node::HoldPurpose::kCheck, {{{"a", "ax"}}}}));
}

TEST_F(ConvertRangesTest, ACheckInABatchOrBeforeAKeyIsRefused) {
  EXPECT_THAT(Refused<pb::BatchRequest>(put_ + empty_), HasSubstr("item 1 checks a range"));
  EXPECT_THAT(Refused<pb::TransactRequest>(empty_ + put_ + empty_),
              HasSubstr("item 0 checks a range"));
}

TEST_F(ConvertRangesTest, AMalformedCheckIsRefused) {
  const auto refused = [&](const std::string& item) {
    return Refused<pb::TransactRequest>(put_ + "items {" + item + "}");
  };
  EXPECT_THAT(refused("range { empty { start: 'b' end: 'a' } }"), HasSubstr("upside down"));
  EXPECT_THAT(refused("range { empty { prefix: '" + std::string(4098, 'k') + "' } }"),
              HasSubstr("prefix"));
  EXPECT_THAT(refused("range { unchanged: '' }"), HasSubstr("stamp is damaged"));
  EXPECT_THAT(refused("range { unchanged: 'any other bytes' }"), HasSubstr("stamp is damaged"));
  EXPECT_THAT(refused("key: 'k' range { empty {} }"), HasSubstr("has no key and no version"));
  EXPECT_THAT(refused("if_version: 0 range { empty {} }"), HasSubstr("has no key and no version"));
  auto unknown = Parsed<pb::TransactRequest>(put_ + "items { range {} }");
  EXPECT_TRUE(WhyRefused(FromProto(unknown)));
}

TEST_F(ConvertRangesTest, OfTooManyRangesEnoughAreKeptToBeRefused) {
  pb::SnapshotRequest request;
  for (int i = 0; i < 1000; ++i) request.add_ranges();
  EXPECT_EQ(node::RangesOf(Accepted(request)).size(), node::kMaxRanges + 1);
}

TEST_F(ConvertRangesTest, AFailedCheckNamesTheStartOfItsRange) {
  const auto text_of = [](node::Result result) {
    node::Answer answer;
    answer.result = std::move(result);
    pb::TransactResponse response;
    ToProto(std::move(answer), response);
    response.clear_served();
    return testing::TextOf(response);
  };
  const std::string failed = R"(actual_version: 0 failed_key: "a" range_failed: true)";
  EXPECT_EQ(text_of(node::Mismatch{"a", partition::kRangeChanged}), failed);
  EXPECT_EQ(text_of(node::RangesRead{.failed_start = "a"}), failed);
  EXPECT_EQ(text_of(node::Mismatch{"a", 3}), R"(actual_version: 3 failed_key: "a")");
  EXPECT_EQ(text_of(node::RangesRead{}), "written: true");
}

TEST_F(ConvertRangesTest, ACallTakesASnapshotOrReleasesOne) {
  pb::SnapshotRequest release;
  release.set_release(node::EncodeSnapshotToken({5, 7, {{"a", "b"}}}));
  EXPECT_EQ(std::get<node::RangeRead>(Accepted(release)),
            (node::RangeRead{.ranges = {{{"a", "b"}, {}, 7}}, .release = 5}));
  EXPECT_THAT(Refused<pb::SnapshotRequest>("ranges {} release: 'x'"), HasSubstr("make two calls"));
  EXPECT_THAT(Refused<pb::SnapshotRequest>("release: 'x'"), HasSubstr("is damaged"));
  EXPECT_THAT(Refused<pb::SnapshotRequest>("ranges { start: 'b' end: 'a' }"),
              HasSubstr("upside down"));
  EXPECT_THAT(Refused<pb::ScanRequest>("snapshot: 'x'"), HasSubstr("is damaged"));
}

TEST_F(ConvertRangesTest, ACallAsksForAReplicatedSnapshotOrRenewsOne) {
  const auto take = Parsed<pb::SnapshotRequest>("ranges {} replicated: true");
  EXPECT_TRUE(std::get<node::RangeRead>(Accepted(take)).is_replicated);
  pb::SnapshotRequest renew;
  renew.set_renew(node::EncodeSnapshotToken({5, 7, {{"a", "b"}}, {0, 300}}));
  EXPECT_EQ(std::get<node::RangeRead>(Accepted(renew)),
            (node::RangeRead{.ranges = {{{"a", "b"}, {}, 7}}, .renew = 5}));
  for (const char* text : {"ranges {} renew: 'x'", "release: 'x' renew: 'x'"})
    EXPECT_THAT(Refused<pb::SnapshotRequest>(text), HasSubstr("make two calls"));
  EXPECT_THAT(Refused<pb::SnapshotRequest>("renew: 'x'"), HasSubstr("is damaged"));
}

TEST_F(ConvertRangesTest, AReadKeepsOnlyTheRangesThatItCanReserveOrRelease) {
  const std::string ranges = "ranges { prefix: 'a' } ranges { start: 'k' end: 'k' } ";
  const auto ranges_of = [&](const std::string& text) {
    return std::get<node::AtomicRead>(Accepted(Parsed<pb::ReadRequest>(ranges + text))).ranges;
  };
  EXPECT_EQ(ranges_of("reserve: true"), (std::vector<node::RangeCheck>{{{"a", "b"}}}));
  EXPECT_TRUE(ranges_of("").empty());
}

TEST_F(ConvertRangesTest, AnAppendNeedsAValueAndCannotKeepATtl) {
  EXPECT_THAT(Refused<pb::WriteRequest>("key: '{t}' write { append {} }"), HasSubstr("no value"));
  EXPECT_THAT(
      Refused<pb::WriteRequest>("key: '{t}' write { append { values: '' } keep_ttl: true }"),
      HasSubstr("an append takes"));
}

TEST_F(ConvertRangesTest, WhatNodesSendEachOtherArrivesAsItWasSent) {
  const node::Age age{5, 6};
  const PartitionId to{7};
  const std::vector<node::RangeHold::Range> ranges = {{{"a", "b"}, 1}, {{}, 10'001, true}};
  for (const node::Operation& operation : std::vector<node::Operation>{
           node::Command{.mutation = partition::Batch{{partition::Put{"k", "v"}}},
                         .is_transaction = true,
                         .ranges = {check_, {{"b", "a"}}, {{}, {{to, {1, 2, 3}}}, 7, true}}},
           node::ScanPart{{.range = {}, .limit = 1, .max_bytes = 2, .view = node::RangeSnapshot{3}},
                          false,
                          {to}},
           node::Errand{to, node::RangeHold{age, node::HoldPurpose::kSnapshot, ranges}},
           node::ScanPart{.query = {.limit = 1, .view = node::RangeSnapshot{3}},
           .partitions = {to},
           .marks = {4}},
           node::Errand{to, node::RangeHold{.age = age, .ranges = ranges, .replicated_as = 3}},
           node::Errand{to, node::RangeHold{age, node::HoldPurpose::kMoment, ranges}},
           node::Errand{to, node::RangeHold{age, node::HoldPurpose::kReservation, ranges}},
           node::Errand{to,
                        node::RangeHold{age, node::HoldPurpose::kCheck, ranges, {to, 8, 9}, true}},
           node::Errand{to, node::Release{age, {10, 11}, false, 12, true}}}) {
    node::Frame frame = FrameWith(operation);
    frame.released_snapshots = {13};
    frame.replies.push_back(
        {.id = 2,
         .result = node::Held{.index = 1, .time = 2, .digests = {{3, 4, 6}}, .snapshot = 5}});
    const auto arrived = FromProto(ToProto(frame));
    ASSERT_TRUE(arrived) << operation.index();
    EXPECT_EQ(arrived->forwards.at(0).operation, operation);
    EXPECT_EQ(arrived->replies.at(0).result, frame.replies.at(0).result);
    EXPECT_EQ(arrived->released_snapshots, frame.released_snapshots);
  }
}

TEST_F(ConvertRangesTest, AHoldThatNoNodeWouldSendDropsItsFrame) {
  using Ranges = std::vector<node::RangeHold::Range>;
  for (const Ranges& ranges : {Ranges(), Ranges(17, {{}, 1}), Ranges{{{"a", "a"}, 1}},
                               Ranges{{{"a", "b"}, 0}}, Ranges{{{"a", "b"}, 10'002}}}) {
    const node::Errand errand{PartitionId{7}, node::RangeHold{.age = {5, 6}, .ranges = ranges}};
    EXPECT_FALSE(FromProto(ToProto(FrameWith(errand))));
  }
}

}  // namespace
}  // namespace kvd::rpc
