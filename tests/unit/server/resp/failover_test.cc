// How clients find a node that works: when a node takes them, and what it says as a Sentinel.

#include "server/resp/port/availability.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class AvailabilityTest : public ::testing::Test {
 protected:
  using State = Availability::State;

  State At(int ms, uint32_t owners) {
    view_.replicas = 4;
    view_.leaderless = view_.replicas - owners;
    availability_.Observe(view_, is_sentinel_, Instant(std::chrono::milliseconds(ms)));
    return availability_.state();
  }

  bool is_sentinel_ = false;
  Availability availability_{false};
  node::ClusterView view_;
};

TEST_F(AvailabilityTest, NodeIsCutOffAfterTenSecondsWithoutAnyOwner) {
  EXPECT_EQ(At(0, 0), State::kServing);
  EXPECT_EQ(At(9'000, 1), State::kServing);
  EXPECT_EQ(At(60'000, 0), State::kServing);
  EXPECT_EQ(At(69'999, 0), State::kServing);
  EXPECT_EQ(At(70'000, 0), State::kCutOff);
  EXPECT_EQ(At(70'001, 1), State::kServing);
}

TEST_F(AvailabilityTest, SentinelServesOnlyWhileItRunsAndWaitsTwoSeconds) {
  is_sentinel_ = true;
  availability_ = Availability(is_sentinel_);
  EXPECT_EQ(At(0, 0), State::kStarting);
  EXPECT_EQ(At(1, 4), State::kServing);
  EXPECT_EQ(At(1'000, 0), State::kServing);
  EXPECT_EQ(At(3'000, 0), State::kCutOff);
  view_.nodes.push_back({.card = view_.self, .state = node::NodeState::kDraining});
  EXPECT_EQ(At(4'000, 4), State::kStopping);
}

TEST_F(AvailabilityTest, OwnerThatHearsNoOtherReplicaIsCutOffBeforeItStepsDown) {
  view_.replication = 3;
  EXPECT_EQ(At(0, 1), State::kServing);
  EXPECT_EQ(At(10'000, 1), State::kCutOff);
}

using SentinelTest = Talking;

TEST_F(SentinelTest, NodeNamesItselfAsTheMasterOfItsName) {
  Session& client = Connect({.node_address = {"n1", 6379}});
  EXPECT_THAT(Say(client, "SENTINEL MASTERS"), HasSubstr("set resp.sentinel_name"));
  backend_.in_effect.resp.sentinel_name = "kvd";
  EXPECT_EQ(Say(client, "SENTINEL GET-MASTER-ADDR-BY-NAME kvd"), "*2 $2 n1 $4 6379");
  EXPECT_EQ(Say(client, "SENTINEL GET-MASTER-ADDR-BY-NAME other"), "*-1");
  EXPECT_EQ(Say(client, "SENTINEL REPLICAS kvd"), "*0");
  EXPECT_THAT(Say(client, "SENTINEL MASTER other"), StartsWith("-ERR No such master"));
  EXPECT_THAT(Say(client, "SENTINEL FAILOVER kvd"), StartsWith("-ERR unknown subcommand"));
  EXPECT_THAT(Say(client, "HELLO 3\r\nSENTINEL MASTERS"),
              HasSubstr("*1 %8 $4 name $3 kvd $2 ip $2 n1 $4 port $4 6379 $5 flags $6 master"));
}

}  // namespace
}  // namespace kvd::resp
