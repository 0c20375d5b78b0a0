#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "server/rpc/codec/convert_frame.h"
#include "tests/unit/server/rpc/why_refused.h"

namespace kvd::rpc {
namespace {

class ConvertWriteTest : public ::testing::Test {
 protected:
  using Request = pb::PipelineRequest::Operation;

  static Request Parse(const std::string& text) {
    Request request;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
    return request;
  }
  static Request Alone(const std::string& write) {
    return Parse("write { key: 'k' write {" + write + "} }");
  }
  static Request InBatch(const std::string& write) {
    return Parse("batch { items { key: 'k' write {" + write + "} } }");
  }

  // Empty: it is not refused.
  static std::string RefusedField(Request request) {
    const auto refusal = WhyRefused(FromProto(request));
    return refusal ? refusal->metadata.at("field") : "";
  }
};

TEST_F(ConvertWriteTest, AWriteIsForwardedAsTheClientSentIt) {
  for (const Request& sent :
       {Alone("put { value: 'v' } ttl_ms: 5 if_exists: false"),
        Alone("put {} keep_ttl: true if_version: 0"), Alone("delete {} if_value: ''"),
        Alone("increment { by: -2 } ttl_if_new_ms: 7"),
        Alone("touch { if_end: IF_END_BEFORE } expires_at_ms: 9"),
        InBatch("check {} if_value: 'v' if_version: 3")}) {
    Request taken = sent;
    Request forwarded;
    Write(std::get<node::Command>(std::get<node::Operation>(FromProto(taken))), forwarded);
    EXPECT_EQ(forwarded.DebugString(), sent.DebugString());
  }
}

TEST_F(ConvertWriteTest, ATtlIsAMillisecondToACentury) {
  for (const std::string field : {"ttl_ms", "ttl_if_new_ms"}) {
    for (const char* ms : {"1", "3155760000000"}) {
      EXPECT_EQ(RefusedField(Alone("put {} " + field + ": " + ms)), "");
    }
    for (const char* ms : {"0", "-1", "3155760000001"}) {
      EXPECT_EQ(RefusedField(InBatch("put {} " + field + ": " + ms)), field);
    }
  }
  EXPECT_EQ(RefusedField(Alone("put {} expires_at_ms: 0")), "expires_at_ms");
  EXPECT_EQ(RefusedField(Alone("put {} expires_at_ms: 1800000000000000")), "expires_at_ms");
}

TEST_F(ConvertWriteTest, OnlyWhatMayBeOfALaterReleaseIsMarkedAsUnknown) {
  const auto is_marked = [](Request request) {
    return WhyRefused(FromProto(request)).value().metadata.contains("unknown_to_node");
  };
  for (const Request& later : {Parse(""), Alone(""), InBatch(""), Alone("touch { if_end: 9 }"),
                               Parse("batch { items { key: 'k' } }")}) {
    EXPECT_TRUE(is_marked(later)) << later.DebugString();
  }
  EXPECT_FALSE(is_marked(Alone("put {} ttl_ms: 0")));
}

TEST_F(ConvertWriteTest, WhatWouldHaveNoEffectIsRefusedAndNotIgnored) {
  EXPECT_EQ(RefusedField(Alone("")), "action");
  EXPECT_EQ(RefusedField(Alone("check {} if_exists: true")), "action");
  EXPECT_EQ(RefusedField(InBatch("check {}")), "action");
  EXPECT_EQ(RefusedField(Parse("read { keys: 'k' reservation: 'sixteen letters!' }")),
            "reservation");
  EXPECT_EQ(RefusedField(Alone("delete {} ttl_ms: 1")), "expiry");
  EXPECT_EQ(RefusedField(Alone("touch {} keep_ttl: true")), "expiry");
  EXPECT_EQ(RefusedField(Alone("touch { if_end: 9 }")), "if_end");
  EXPECT_EQ(RefusedField(Parse("batch { items { key: 'k' if_version: 1 write { put {} } } }")),
            "if_version");
}

TEST_F(ConvertWriteTest, AValueToCompareHasFourKibibytesAtMost) {
  EXPECT_EQ(RefusedField(Alone("put {} if_value: '" + std::string(4096, 'v') + "'")), "");
  EXPECT_EQ(RefusedField(Alone("put {} if_value: '" + std::string(4097, 'v') + "'")), "if_value");
}

}  // namespace
}  // namespace kvd::rpc
