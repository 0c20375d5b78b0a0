// A client leaves a node that cannot serve, also if no single operation has the time for a retry.

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "client/pipeline.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/fake_kvd.h"
#include "tests/unit/client/raw_server.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

// The ring of `old_` names it as the owner of all keys. `new_` answers as the owner of all.
class LostNodeTest : public ::testing::Test {
 protected:
  LostNodeTest() {
    old_.SetAddress("n2", new_.address());
    EXPECT_TRUE(client_.Put("k", "v").ok());
    EXPECT_TRUE(pipeline_.Put("k", "v").get().ok());
  }

  void CutOffOldOwner() { old_.Refuse({.reason = Reason::kNoMajority, .message = "cut off"}); }

  void ExpectBriefWritesToSucceed(const Client& client, Pipeline& pipeline) {
    EXPECT_TRUE(testing::Eventually([&] { return client.Put("k", "v", brief_).ok(); }));
    EXPECT_TRUE(testing::Eventually([&] { return pipeline.Put("k", "v", brief_).get().ok(); }));
  }

  // n2 is a member that owns none of the 16 partitions.
  static std::vector<std::string> Members() {
    std::vector<std::string> members(16, "n1");
    members.emplace_back("n2");
    return members;
  }

  const WriteOptions brief_{.timeout = 45ms};
  const std::shared_ptr<FakeKvd::Store> store_ = FakeKvd::MakeStore();
  FakeKvd old_{{.node = "n1", .nodes = Members(), .store = store_}};
  FakeKvd new_{{.node = "n2", .nodes = {"n2"}, .store = store_}};
  const Options options_{.endpoints = {old_.address(), new_.address()},
                         .timeout = testing::kTimeout};
  const Client client_ = *Client::Open(options_);
  Pipeline pipeline_ = *Pipeline::Open(options_);
};

TEST_F(LostNodeTest, OneRefusalKeepsAPipelinesOtherKeysAwayFromTheNode) {
  CutOffOldOwner();
  ASSERT_TRUE(pipeline_.Get("k").get().ok());
  const int before = old_.calls();
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(pipeline_.Get(std::to_string(i)).get().ok());
  EXPECT_LE(old_.calls(), before + 1) << "only the ring may still have been asked for";
}

TEST_F(LostNodeTest, AnAnswerOfTheOwnerItselfCorrectsTheRoute) {
  EXPECT_TRUE(testing::Eventually([&] {
    old_.RefuseNext(1, {.reason = Reason::kOverloaded, .message = "ask another node"});
    return pipeline_.Get("k").get().ok() &&
           pipeline_.Get("k").get()->served.endpoint == new_.address();
  }));
}

TEST_F(LostNodeTest, BriefWritesLeaveANodeThatIsCutOff) {
  CutOffOldOwner();
  ExpectBriefWritesToSucceed(client_, pipeline_);
}

TEST_F(LostNodeTest, BriefWritesLeaveASilentNode) {
  old_.Hang();
  ExpectBriefWritesToSucceed(client_, pipeline_);
}

TEST_F(LostNodeTest, BriefWritesOfANewClientPassASilentFirstEndpoint) {
  const RawServer silent(RawServer::Behaviour::kNeverAnswers);
  const Options options{.endpoints = {silent.address(), new_.address()}};
  Pipeline pipeline = *Pipeline::Open(options);
  ExpectBriefWritesToSucceed(*Client::Open(options), pipeline);
}

TEST_F(LostNodeTest, BriefWritesFindTheNodeThatServesAfterAllHaveRefused) {
  CutOffOldOwner();
  ExpectBriefWritesToSucceed(client_, pipeline_);
  new_.Refuse({.reason = Reason::kNoMajority, .message = "cut off"});
  EXPECT_FALSE(pipeline_.Get("k", ReadOptions{.timeout = 100ms}).get().ok());
  old_.RefuseNext(0, {.reason = Reason::kNoMajority, .message = "ends the script"});
  ExpectBriefWritesToSucceed(client_, pipeline_);
}

}  // namespace
}  // namespace kvd::client
