#include "client/kvctl/cli/known_members.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class KnownMembersTest : public ::testing::Test {
 protected:
  void Learn(const std::vector<std::string>& addresses) {
    client::ClusterStatus status;
    status.cluster_id = id_;
    for (const std::string& address : addresses) status.nodes.emplace_back().address = address;
    const auto aliases = [](const std::string& endpoint) {
      return std::vector<std::string>(endpoint == "name-of-a:1" ? 1 : 0, "a:1");
    };
    known_ = ParseKnownMembers(KnownMembersJson(LearnMembers(known_, status, aliases))).value();
  }

  [[nodiscard]] client::Options Applied(bool insecure = true) const {
    return WithKnownMembers({.endpoints = known_.endpoints, .insecure = insecure}, known_);
  }

  Uuid id_ = Uuid::Parse("11111111-1111-4111-8111-111111111111").value();
  KnownMembers known_{.endpoints = {"a:1", "b:1"}};
};

TEST_F(KnownMembersTest, TheNameOfADepartedNodeIsFollowedOnceItLeadsElsewhere) {
  known_.endpoints = {"name-of-a:1"};
  Learn({"a:1"});
  Learn({"b:1"});
  const auto endpoints_if_it_resolves_to = [&](const std::string& address) {
    const auto aliases = [&](const std::string& name) { return std::vector{name, address}; };
    known_ = WithoutRepointedNames(known_, aliases);
    return Applied().endpoints;
  };
  EXPECT_THAT(endpoints_if_it_resolves_to("a:1"), ElementsAre("b:1"));
  EXPECT_THAT(endpoints_if_it_resolves_to("name-of-a:1"), ElementsAre("b:1"));  // No address.
  EXPECT_THAT(endpoints_if_it_resolves_to("standby:1"), ElementsAre("name-of-a:1"));
  EXPECT_FALSE(Applied().cluster_id);
}

TEST_F(KnownMembersTest, EndpointsGiveWayAsTheirNodesLeave) {
  Learn({"a:1", "b:1"});
  EXPECT_FALSE(Applied().learned);
  Learn({"b:1", "c:1"});
  EXPECT_THAT(Applied().endpoints, ElementsAre("b:1"));
  EXPECT_THAT(Applied().learned.value().addresses, ElementsAre("c:1", "a:1"));
  EXPECT_FALSE(Applied().cluster_id);
  Learn({"c:1", "d:1"});
  EXPECT_THAT(Applied().endpoints, ElementsAre("c:1", "d:1"));
  EXPECT_EQ(Applied().cluster_id, id_);
  Learn({"a:1", "d:1"});
  EXPECT_THAT(Applied().endpoints, ElementsAre("a:1"));
}

TEST_F(KnownMembersTest, ABalancerOrTunnelStaysTheOnlyWay) {
  known_.endpoints = {"balancer:1"};
  Learn({"a:1", "b:1"});
  EXPECT_THAT(Applied().endpoints, ElementsAre("balancer:1"));
  EXPECT_FALSE(Applied().learned);
}

TEST_F(KnownMembersTest, AHostNameStandsForItsNode) {
  known_.endpoints = {"name-of-a:1"};
  Learn({"a:1", "b:1"});
  EXPECT_THAT(Applied().learned.value().addresses, ElementsAre("b:1"));
}

TEST_F(KnownMembersTest, PlaintextDoesNotLeaveTheMachineWithoutPermission) {
  known_.endpoints = {"127.0.0.1:1"};
  Learn({"127.0.0.1:1"});
  Learn({"a:1", "no address"});
  EXPECT_THAT(Applied(/*insecure=*/false).endpoints, ElementsAre("127.0.0.1:1"));
  EXPECT_THAT(Applied().endpoints, ElementsAre("a:1"));
}

TEST_F(KnownMembersTest, OtherTextIsNotRead) {
  for (const char* text : {"", "[]", "7", "{}", R"({"endpoints":[7]})"}) {
    EXPECT_FALSE(ParseKnownMembers(text)) << text;
  }
}

// The context names only `first_`, whose cluster also has `node_`.
class ContextMembersTest : public RunWorld {
 protected:
  ContextMembersTest() {
    endpoints_ = "";
    first_->SetAddress("n1", node_.address());
    first_->EditStatus([this](const auto&, auto&) { ++questions_; });
    Out({"context", "add", "prod", "-e", first_->address()});
    Out({"context", "use", "prod"});
  }

  [[nodiscard]] std::filesystem::path StateFolder() const {
    return std::filesystem::path(default_home_.path()) / ".local/state/kvctl";
  }

  std::atomic<int> questions_ = 0;
  std::unique_ptr<client::FakeKvd> first_ = std::make_unique<client::FakeKvd>(
      client::FakeKvd::Options{.node = "n2", .nodes = {"n1", "n2"}});
};

TEST_F(ContextMembersTest, OnlyTheFirstCommandOnKeysAsks) {
  Out({"put", "k", "v"});
  for (int i = 0; i < 3; ++i) Out({"get", "k"});
  EXPECT_EQ(questions_, 1);
}

TEST_F(ContextMembersTest, EndpointsOnTheCommandLineMeanOnlyThoseNodes) {
  Out({"put", "k", "v"});
  const std::string address = first_->address();
  first_.reset();
  Out({"put", "k", "v"});
  EXPECT_EQ(Do({"--context", "prod", "-e", address, "get", "k"}), ExitCode::kUnreachable);
}

TEST_F(ContextMembersTest, AnotherClusterAtALearnedAddressGetsNothing) {
  const client::FakeKvd stranger({.cluster_id = 7});
  first_->SetAddress("n1", stranger.address());
  Out({"put", "k", "v"});
  first_.reset();
  EXPECT_NE(Do({"put", "k", "v", "--timeout", "300ms"}), ExitCode::kDone);
  EXPECT_EQ(stranger.calls(), 0);
}

TEST_F(ContextMembersTest, ADamagedFileIsWrittenAgainAndGoesWithItsContext) {
  Out({"put", "k", "v"});
  std::ofstream(std::filesystem::directory_iterator(StateFolder())->path()) << "{";
  Out({"get", "k"});
  EXPECT_EQ(questions_, 2);
  Out({"context", "rm", "prod"});
  EXPECT_TRUE(std::filesystem::is_empty(StateFolder()));
}

TEST_F(ContextMembersTest, AFolderThatCannotBeWrittenCostsNothing) {
  const std::string file = std::filesystem::path(default_home_.path()) / "file";
  std::ofstream(file) << "in the way";
  variables_["XDG_STATE_HOME"] = file;
  Out({"put", "k", "v"});
  EXPECT_EQ(console_.err, "");
  endpoints_ = first_->address();
  variables_["KVCTL_MEMBERS_FILE"] = file + "/members.json";
  Out({"get", "k"});
  EXPECT_THAT(console_.err, HasSubstr("the cluster's members are not saved in"));
  EXPECT_EQ(questions_, 0);
}

}  // namespace
}  // namespace kvd::kvctl
