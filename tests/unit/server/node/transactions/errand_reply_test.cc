#include "server/node/core/errand_reply.h"

#include <gtest/gtest.h>

#include <variant>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

TEST(ErrandReplyTest, EachReplyTravelsAsReleasedNodesSendIt) {
  struct Row {
    Errand::Step step;
    ErrandReply reply;
    Result released;
  };
  const Refusal busy{.reason = Reason::kOverloaded, .message = "busy"};
  for (const auto& [step, reply, released] :
       std::vector<Row>{{partition::Prepare{}, Prepared{7}, Written{7}},
                        {partition::Prepare{}, Mismatch{"k", 3}, Mismatch{"k", 3}},
                        {partition::Prepare{}, busy, busy},
                        {partition::Finish{}, Finished{}, Written{}},
                        {Ask{}, TxnStatus(Pending{}), Absent{}},
                        {Ask{}, TxnStatus(Committed{7}), Written{7}},
                        {Ask{}, TxnStatus(Aborted{}), Written{0}},
                        {Ask{}, busy, busy},
                        {Hold{}, LockGranted{}, Held{}},
                        {partition::Mark{}, Broken{}, Absent{}},
                        {Release{}, Unbroken{}, Written{}},
                        {Resume{}, Broken{}, Absent{}}}) {
    EXPECT_EQ(Show(EncodeReply(reply)), Show(released));
    const ErrandReply decoded = DecodeReply(step, released);
    EXPECT_EQ(decoded.index(), reply.index()) << Show(released);
    EXPECT_EQ(Show(EncodeReply(decoded)), Show(released));
  }
}

TEST(ErrandReplyTest, EachPurposeUsesTheFieldsOfAGrantThatReleasedNodesUse) {
  struct Row {
    Errand::Step step;
    LockGranted::Reply reply;
    Held released;
  };
  const Grant grant{1, 2};
  const std::vector<Found> values{{"v", 3}};
  const std::vector<partition::Vote> votes{{PartitionId{4}, 5}};
  const std::vector<RangeDigest> digests{{6, 7}};
  const auto range_hold = [](HoldPurpose purpose) {
    return RangeHold{.age = {}, .purpose = purpose};
  };
  const std::vector<Row> rows{
      {Hold{},
       KeysRead{values, 8, kN2, true},
       {.grant = grant, .values = values, .bytes = 8, .owner = kN2, .is_contended = true}},
      {partition::Mark{}, MarkApplied{votes, 9}, {.grant = grant, .votes = votes, .stamp = 9}},
      {range_hold(HoldPurpose::kSnapshot), StateOpened{}, {.grant = grant}},
      {range_hold(HoldPurpose::kSnapshot), StateOpened{10}, {.grant = grant, .snapshot = 10}},
      {range_hold(HoldPurpose::kSnapshot),
       StateOpened{.applied = {11, 12}},
       {.grant = grant, .index = 11, .time = 12}},
      {RangeHold{.age = {}, .replicated_as = 10},
       StateOpened{.mark = 11},
       {.grant = grant, .index = 11}},
      {range_hold(HoldPurpose::kCheck),
       RangesDigested{digests},
       {.grant = grant, .digests = digests}},
      {range_hold(HoldPurpose::kMoment),
       AppliedPosition{11, 12},
       {.grant = grant, .index = 11, .time = 12}}};
  for (const auto& [step, reply, released] : rows) {
    SCOPED_TRACE(reply.index());
    EXPECT_EQ(std::get<Held>(EncodeReply(LockGranted{grant, reply})), released);
    const auto decoded = std::get<LockGranted>(DecodeReply(step, released));
    EXPECT_EQ(decoded.reply.index(), reply.index());
    EXPECT_EQ(std::get<Held>(EncodeReply(decoded)), released);
  }
}

TEST(ErrandReplyTest, TouchingTooMuchTravelsAsARefusalOfTheItems) {
  EXPECT_EQ(std::get<Refusal>(EncodeReply(Impossible{"items", "why"})).metadata.at("field"),
            "items");
  EXPECT_TRUE(std::holds_alternative<Impossible>(
      DecodeReply(partition::Prepare{}, BadRequest("items", "in any words"))));
}

}  // namespace
}  // namespace kvd::node
