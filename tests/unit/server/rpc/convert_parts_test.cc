// Parts in the messages of clients, and between nodes.

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

#include "server/partition/edit.h"
#include "server/rpc/codec/convert_frame.h"
#include "tests/unit/server/rpc/why_refused.h"

namespace kvd::rpc {
namespace {

class ConvertPartsTest : public ::testing::Test {
 protected:
  static Asked Parse(const std::string& text) {
    pb::PipelineRequest::Operation request;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
    return FromProto(request);
  }
  static Asked ParseWrite(const std::string& text) {
    return Parse("write { key: 'k' write { " + text + " } }");
  }
  static std::string Blamed(const Asked& asked) {
    return WhyRefused(asked).value_or(Refusal()).metadata["field"];
  }
};

TEST_F(ConvertPartsTest, APartWithoutAValueIsRemovedAndAnEmptyOneIsPut) {
  using Change = partition::PartChange::Kind;
  const Asked asked =
      ParseWrite("edit { value: 'v' draft: 9 parts { value: '' } parts { number: 4 } }");
  EXPECT_EQ(node::WritesOf(std::get<node::Operation>(asked)).front().value,
            partition::EncodeEdit({.base = partition::Edit::Base::kDraft,
                                   .draft = 9,
                                   .value = "v",
                                   .parts = {{0, Change::kPut}, {4, Change::kRemove}}}));
}

TEST_F(ConvertPartsTest, AMalformedEditOrDraftIsRefused) {
  EXPECT_EQ(Blamed(ParseWrite("edit { keep_parts: true } if_version: 3 keep_ttl: true")), "");
  EXPECT_EQ(Blamed(ParseWrite("edit { keep_parts: true }")), "if_version");
  EXPECT_EQ(Blamed(ParseWrite("edit { keep_parts: false }")), "keep_parts");
  EXPECT_EQ(Blamed(ParseWrite("edit { draft: 0 }")), "draft");
  EXPECT_EQ(Blamed(ParseWrite("draft { parts { number: 2 } parts { number: 2 } }")), "parts");
  EXPECT_EQ(Blamed(ParseWrite("draft {} ttl_ms: 5")), "action");
  EXPECT_EQ(Blamed(ParseWrite("draft {} if_exists: true")), "action");
  EXPECT_EQ(Blamed(Parse("batch { items { key: 'k' write { draft {} } } }")), "action");
}

TEST_F(ConvertPartsTest, RequestsReachTheOwnerUnchanged) {
  const node::ScanQuery parts{.view = node::BackupCut{2, 3, {4}},
                              .subject = node::PartsQuery{.since = 5, .from = 6}};
  for (const node::Operation& operation : std::vector<node::Operation>{
           std::get<node::Operation>(ParseWrite("draft { id: 3 parts { value: 'x' } }")),
           node::GetParts{"k", {7, 0}, true}, node::ScanPart{.query = parts}}) {
    peer_pb::Forward sent;
    Write(node::Forward{.partition = {}, .replica = {}, .operation = operation}, sent);
    EXPECT_TRUE(rpc::Read(sent).value().operation == operation) << operation.index();
  }
}

TEST_F(ConvertPartsTest, ResultsComeBackUnchanged) {
  const std::vector<Part> parts = {{0, ""}, {1}, {2, "x"}};
  for (const node::Result& result : std::vector<node::Result>{
           node::Found{.value = "v", .has_parts = true}, node::FoundParts{5, parts},
           node::ScanPage{.parts = partition::PartsPage{}},
           node::ScanPage{.entries = {{.key = "k", .has_parts = true}},
           .parts = partition::PartsPage{parts, true, 7, 8, 9}},
           node::WatchPage{.events = {{.has_parts = true}}, .cursors = {{PartitionId{1}}}}}) {
    peer_pb::ForwardReply sent;
    Write(node::ForwardReply{.result = result}, sent);
    EXPECT_TRUE(rpc::Read(sent).value().result == result) << result.index();
  }
}

}  // namespace
}  // namespace kvd::rpc
