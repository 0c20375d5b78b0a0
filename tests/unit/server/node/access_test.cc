// The access policy in the topology, and the fence against what an older one has allowed.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::StartsWith;

class AccessFenceTest : public ::testing::Test {
 protected:
  AccessFenceTest() { world_.Pass(1s); }

  CallId Set(const std::string& policy, uint32_t if_revision, uint32_t judged_at) {
    return world_.Call(kN2, Administer{SetAccess{if_revision, policy}, judged_at});
  }
  CallId PutJudgedAt(uint32_t revision, NodeId node, const std::string& key) {
    return world_.Call(node, Command{.mutation = Put{key, "v"}, .access_revision = revision});
  }
  uint32_t RevisionAt(NodeId node) { return world_.at(node).topology()->access.revision; }

  // n3 hears of the change, but does not get it.
  void ChangeWithoutN3() {
    world_.SetFilter([](World::Sent& sent) {
      if (sent.to == kN3) sent.frame.membership.topology.clear();
      return true;
    });
    ASSERT_EQ(world_.InTime(Set("p", 1, 1)), "written 2");
    world_.Pass(1s);
    ASSERT_EQ(RevisionAt(kN3), 1U);
  }

  World world_{3};
};

TEST_F(AccessFenceTest, OfTwoChangesAtOnceOneIsRefusedAndARetryChangesNothing) {
  const CallId first = Set("one", 1, 1);
  const CallId second = Set("two", 1, 1);
  EXPECT_EQ(world_.InTime(first), "written 2");
  EXPECT_THAT(world_.InTime(second), StartsWith("JOB_CONFLICT"));
  EXPECT_EQ(world_.InTime(Set("one", 1, 1)), "written 2");
  world_.PassUntil([&] { return world_.at(kN3).topology()->access.policy == "one"; });
}

TEST_F(AccessFenceTest, OnlyAnAdminByTheNewestPolicyChangesAnything) {
  EXPECT_THAT(world_.InTime(Set("p", 1, 0)), StartsWith("UNAUTHENTICATED"));
  ASSERT_EQ(world_.InTime(Set("p", 1, 1)), "written 2");
  EXPECT_THAT(world_.InTime(Set("q", 2, 1)), StartsWith("OVERLOADED"));
  const Administer leave{StartChange{LeaveNode{"n1", /*accept_fewer_copies=*/true}}, 1};
  EXPECT_THAT(world_.InTime(world_.Call(kN3, leave)), StartsWith("OVERLOADED"));
}

TEST_F(AccessFenceTest, AnOwnerRefusesWhatAnOlderPolicyHasAllowed) {
  ChangeWithoutN3();
  const std::string key = world_.KeyOf(kN1);
  EXPECT_THAT(world_.InTime(PutJudgedAt(1, kN3, key)), StartsWith("OVERLOADED: the access"));
  EXPECT_THAT(world_.InTime(PutJudgedAt(2, kN2, key)), StartsWith("written"));
  EXPECT_THAT(world_.InTime(PutJudgedAt(0, kN3, key)), StartsWith("written"));
}

TEST_F(AccessFenceTest, AnOwnerThatHasHeardOfANewerTopologyWaitsForIt) {
  ChangeWithoutN3();
  const CallId old = PutJudgedAt(1, kN3, world_.KeyOf(kN3));
  const CallId fresh = PutJudgedAt(2, kN1, world_.KeyOf(kN3, 1));
  world_.Pass(200ms);
  world_.SetFilter(nullptr);
  EXPECT_THAT(world_.InTime(old), StartsWith("OVERLOADED: the access"));
  EXPECT_THAT(world_.InTime(fresh), StartsWith("written"));
}

TEST_F(AccessFenceTest, ANodeConfirmsARevisionOnlyWhenItIsOnItsDisk) {
  const auto confirmed = [&] {
    return world_.at(kN1).ViewCluster(world_.now()).nodes[2].load->configured.access_revision;
  };
  world_.at(kN3).SetConfigured({.access_revision = 2});
  ChangeWithoutN3();
  EXPECT_EQ(confirmed(), 1U);
  world_.SetFilter(nullptr);
  world_.PassUntil([&] { return confirmed() == 2; });
}

}  // namespace
}  // namespace kvd::node
