#include "client/codec/translate.h"

#include <gmock/gmock.h>
#include <grpcpp/support/status.h>
#include <gtest/gtest.h>

#include "client/engine/errors.h"

#include "google/rpc/error_details.pb.h"
#include "google/rpc/status.pb.h"

namespace kvd::client {
namespace {

using ::testing::HasSubstr;

const SentCall kSentWrite{.writes = true, .endpoint = "n:1"};
const SentCall kSentRead{.writes = false, .endpoint = "n:1"};

grpc::Status RefusalBy(const std::string& domain, const std::string& reason) {
  google::rpc::ErrorInfo info;
  info.set_domain(domain);
  info.set_reason(reason);
  (*info.mutable_metadata())["limit"] = "1048576";
  google::rpc::RetryInfo retry;
  retry.mutable_retry_delay()->set_nanos(250'000'000);
  google::rpc::Status rich;
  (void)rich.add_details()->PackFrom(retry);
  (void)rich.add_details()->PackFrom(info);
  return {grpc::StatusCode::UNAVAILABLE, "no", rich.SerializeAsString()};
}

TEST(TranslateTest, OurErrorInfoIsBelieved) {
  const Error error = Translate(RefusalBy("kvd", "OVERLOADED"), kSentWrite);
  EXPECT_EQ(error.kind, ErrorKind::kRefused);
  EXPECT_EQ(error.reason, Reason::kOverloaded);
  EXPECT_EQ(error.message, "no");
  EXPECT_EQ(error.metadata.at("limit"), "1048576");
  EXPECT_EQ(error.retry_after, std::chrono::milliseconds(250));
}

TEST(TranslateTest, ErrorInfoOfOthersIsNot) {
  EXPECT_EQ(Translate(RefusalBy("proxy", "OVERLOADED"), kSentWrite).kind,
            ErrorKind::kOutcomeUnknown);
}

TEST(TranslateTest, ReasonOfANewerNodeStillMeansNothingWasApplied) {
  EXPECT_EQ(Translate(RefusalBy("kvd", "TOO_WINDY"), kSentWrite).kind, ErrorKind::kRefused);
}

TEST(TranslateTest, NodeThatDoesNotKnowIsAnUnknownOutcomeForWritesOnly) {
  EXPECT_EQ(Translate(RefusalBy("kvd", "OUTCOME_UNKNOWN"), kSentWrite).kind,
            ErrorKind::kOutcomeUnknown);
  EXPECT_EQ(Translate(RefusalBy("kvd", "OUTCOME_UNKNOWN"), kSentRead).kind, ErrorKind::kTimedOut);
}

TEST(TranslateTest, PortBetweenNodesIsToldAsThat) {
  const grpc::Status refused(grpc::StatusCode::UNIMPLEMENTED,
                             "this port is for the nodes of the cluster; clients have another");
  EXPECT_THAT(Translate(refused, kSentWrite).message, HasSubstr("n:1 is the port between nodes"));
  EXPECT_THAT(Translate({grpc::StatusCode::UNIMPLEMENTED, ""}, kSentWrite).message,
              HasSubstr("not kvd"));
}

TEST(TranslateTest, WhateverElseEndsAWriteLeavesItUnknown) {
  for (const auto code : {grpc::StatusCode::UNAVAILABLE, grpc::StatusCode::DEADLINE_EXCEEDED,
                          grpc::StatusCode::CANCELLED, grpc::StatusCode::UNKNOWN,
                          grpc::StatusCode::INTERNAL, grpc::StatusCode::RESOURCE_EXHAUSTED}) {
    const Error error = Translate({code, "Socket closed"}, kSentWrite);
    EXPECT_EQ(error.kind, ErrorKind::kOutcomeUnknown) << code;
    EXPECT_EQ(error.timed_out, code == grpc::StatusCode::DEADLINE_EXCEEDED);
  }
}

TEST(TranslateTest, AReadWhoseStreamIsResetMayBeRepeated) {
  for (const auto code : {grpc::StatusCode::INTERNAL, grpc::StatusCode::UNKNOWN})
    EXPECT_EQ(Translate({code, "whatever a proxy says"}, kSentRead).kind, ErrorKind::kUnreachable);
}

TEST(TranslateTest, AShedReadMayBeRepeatedButNotOneThatIsTooLarge) {
  const auto code = grpc::StatusCode::RESOURCE_EXHAUSTED;
  const Error shed = Translate({code, "Received RST_STREAM with error code 11"}, kSentRead);
  EXPECT_TRUE(WasShed(shed));
  EXPECT_TRUE(IsOutage(shed));
  const Error large = Translate({code, "Received message larger than max (9 vs. 5)"}, kSentRead);
  EXPECT_FALSE(WasShed(large));
  EXPECT_EQ(large.kind, ErrorKind::kFault);
}

TEST(TranslateTest, GarbledDetailsCountAsNone) {
  const grpc::Status garbled(grpc::StatusCode::UNAVAILABLE, "x", "\xff\xff garbage");
  EXPECT_EQ(Translate(garbled, kSentWrite).kind, ErrorKind::kOutcomeUnknown);
}

// A node that refused with OK, or asked to wait for longer than there is time, ended the client.
TEST(TranslateTest, NonsenseOfANodeIsNoAnswerAndNoHarm) {
  google::rpc::Status refusal;
  for (const int code : {0, -1, 17, 1 << 30}) {
    refusal.set_code(code);
    EXPECT_EQ(TranslateRefusal(refusal, kSentWrite).kind, ErrorKind::kOutcomeUnknown) << code;
  }
  google::rpc::RetryInfo retry;
  for (const auto& [seconds, hours] : {std::pair{int64_t{1} << 62, 1}, std::pair{int64_t{-5}, 0}}) {
    retry.mutable_retry_delay()->set_seconds(seconds);
    refusal.clear_details();
    (void)refusal.add_details()->PackFrom(retry);
    const grpc::Status status(grpc::StatusCode::UNAVAILABLE, "", refusal.SerializeAsString());
    EXPECT_EQ(Translate(status, kSentWrite).retry_after, std::nullopt);  // Nobody of ours said so.
    google::rpc::ErrorInfo info;
    info.set_domain("kvd");
    (void)refusal.add_details()->PackFrom(info);
    EXPECT_EQ(TranslateRefusal(refusal, kSentWrite).retry_after, std::chrono::hours(hours));
  }
}

TEST(TranslateTest, BrokenReadIsUnreachableALateOneTimedOut) {
  const Error broken = Translate({grpc::StatusCode::UNAVAILABLE, "Socket closed"}, kSentRead);
  EXPECT_EQ(broken.kind, ErrorKind::kUnreachable);
  EXPECT_THAT(broken.message, HasSubstr("n:1 broke off without an answer (Socket closed)"));
  const Error late = Translate({grpc::StatusCode::DEADLINE_EXCEEDED, ""}, kSentRead);
  EXPECT_EQ(late.kind, ErrorKind::kTimedOut);
  EXPECT_TRUE(late.timed_out);
}

TEST(TranslateTest, UnimplementedMeansNothingWasApplied) {
  EXPECT_EQ(Translate({grpc::StatusCode::UNIMPLEMENTED, ""}, kSentWrite).kind, ErrorKind::kFault);
}

}  // namespace
}  // namespace kvd::client
