#include <gtest/gtest.h>

#include <variant>

#include "server/rpc/codec/convert.h"
#include "tests/unit/server/rpc/frame_values.h"

namespace kvd::rpc {
namespace {

TEST(ConvertScanTest, AnEmptyRequestAsksForAThousandValues) {
  pb::ScanRequest request;
  const auto scan = std::get<node::Scan>(std::get<node::Operation>(FromProto(request)));
  EXPECT_EQ(scan.query, (node::ScanQuery{{}, 1000, 1U << 20U, node::ScanWant::kValues}));
  EXPECT_FALSE(scan.stale || scan.partition);
}

TEST(ConvertScanTest, TheDirectionIsTakenFromTheRequestAndNamedInTheResponse) {
  pb::ScanRequest request;
  request.set_reverse(true);
  const auto scan = std::get<node::Scan>(std::get<node::Operation>(FromProto(request)));
  node::Answer answer;
  answer.result = node::ScanPage{.direction = scan.query.direction};
  pb::ScanResponse response;
  ToProto(answer, response);
  EXPECT_TRUE(response.reverse());
}

TEST(ConvertScanTest, AnAtomicPageIsAskedForAndConfirmed) {
  pb::ScanRequest request;
  request.set_atomic(true);
  EXPECT_TRUE(std::get<node::Scan>(std::get<node::Operation>(FromProto(request))).atomic);
  node::Answer answer;
  answer.result = node::ScanPage{.is_atomic = true};
  pb::ScanResponse response;
  ToProto(answer, response);
  EXPECT_TRUE(response.atomic());
}

TEST(ConvertScanTest, ChoicesOfLaterVersionsAreRefused) {
  pb::ScanRequest request;
  request.set_want(static_cast<pb::ScanRequest::Want>(9));
  EXPECT_EQ(std::get<Refusal>(FromProto(request)).metadata.at("field"), "want");
  request.set_consistency(static_cast<pb::Consistency>(9));
  EXPECT_EQ(std::get<Refusal>(FromProto(request)).metadata.at("field"), "consistency");
}

TEST(ConvertScanTest, PartsAndPagesCrossALinkUnchanged) {
  const node::ScanPart part{{{kBytes, "z"}, 3, 4, node::ScanWant::kHeads, Direction::kReverse},
                            true,
                            {PartitionId{1}, PartitionId{5}},
                            {7, kHuge}};
  node::ScanPage page{{{kBytes, kBytes, kHuge, 3, 4, 5}, {"k"}}, 6, kBytes, part.partitions};
  page.is_atomic = true;
  page.applied = {8, kHuge};
  node::Frame frame;
  frame.envelope = SomeEnvelope();
  frame.forwards.emplace_back().operation = part;
  frame.replies.emplace_back().result = page;
  peer_pb::Frame wire = ToProto(frame);
  const node::Frame arrived = FromProto(wire).value();
  EXPECT_EQ(std::get<node::ScanPart>(arrived.forwards.at(0).operation), part);
  EXPECT_EQ(std::get<node::ScanPage>(arrived.replies.at(0).result), page);

  wire.mutable_forwards(0)->mutable_request()->mutable_scan();
  EXPECT_FALSE(FromProto(wire)) << "a whole scan is never forwarded";
}

}  // namespace
}  // namespace kvd::rpc
