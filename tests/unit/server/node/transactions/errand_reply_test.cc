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
                        {Hold{}, Held{}, Held{}},
                        {partition::Mark{}, Broken{}, Absent{}},
                        {Release{}, Unbroken{}, Written{}},
                        {Resume{}, Broken{}, Absent{}}}) {
    EXPECT_EQ(Show(EncodeReply(reply)), Show(released));
    const ErrandReply decoded = DecodeReply(step, released);
    EXPECT_EQ(decoded.index(), reply.index()) << Show(released);
    EXPECT_EQ(Show(EncodeReply(decoded)), Show(released));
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
