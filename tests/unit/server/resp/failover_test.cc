// How clients find a node that works: when a node takes them, and what it says as a Sentinel.

#include <array>
#include <set>

#include "server/resp/port/availability.h"
#include "server/resp/port/listeners.h"
#include "server/resp/session/sentinel.h"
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

TEST(AdvertiseTest, NoNodeIsNamedByAWildcardOrByTheLoopbackOfAnotherMachine) {
  topology::NodeCard self;
  self.peer_address = "10.0.0.1:7401";
  EXPECT_TRUE(CanAdvertise({"10.0.0.1", 6379}, self));
  EXPECT_FALSE(CanAdvertise({"0.0.0.0", 6379}, self));
  EXPECT_FALSE(CanAdvertise({"127.0.0.1", 6379}, self));
  self.peer_address = "127.0.0.1:7401";
  EXPECT_TRUE(CanAdvertise({"127.0.0.1", 6379}, self));
}

TEST(AdvertiseTest, ASentinelHasTheHostOfItsRedisPortUnlessPortsAreMapped) {
  const auto named = [](config::HostPort advertised) {
    const Listeners listeners({.redis = {"0.0.0.0", 6379},
                               .advertised = std::move(advertised),
                               .sentinel = config::HostPort{"0.0.0.0", 26379}});
    return listeners.Advertised({}).sentinel_only_address;
  };
  EXPECT_EQ(named({"n1", 6379}), (config::HostPort{"n1", 26379}));
  EXPECT_FALSE(named({"n1", 31000}).has_value());
}

TEST(AdvertiseTest, ASentinelThatKnowsNoAddressNamesItsRedisPortWhereTheClientHasArrived) {
  EXPECT_EQ(Listeners({.redis = {"0.0.0.0", 6379}}).AddressFor({"10.0.0.1", 26379}, true),
            (config::HostPort{"10.0.0.1", 6379}));
}

// The nodes a, b and c, with the numbers 0 to 2. Sessions are at c.
class SentinelTest : public Talking {
 protected:
  static std::string HostOf(int number) { return {static_cast<char>('a' + number)}; }

  MasterElection& ElectionAt(int number) {
    return number == 2 ? commons_.server.election : elections_.at(number);
  }

  node::ClusterView ViewAt(int number) {
    node::ClusterView view;
    view.self.name = HostOf(number);
    view.replication = 3;
    view.preference = preference_;
    for (int other = 0; other < 3; ++other) {
      node::NodeView& seen = view.nodes.emplace_back();
      seen.card.name = HostOf(other);
      seen.owned = owned_.at(other);
      const bool is_cut = cut_.contains(HostOf(number) + HostOf(other)) ||
                          cut_.contains(HostOf(other) + HostOf(number));
      seen.state = is_cut ? node::NodeState::kSuspect : node::NodeState::kUp;
      if (draining_ == seen.card.name) seen.state = node::NodeState::kDraining;
      seen.load.emplace().sentinel = ElectionAt(other).report();
    }
    return view;
  }

  void ObserveAt(int number) {
    MasterElection::Self self{.is_serving = true, .shares_master = shares_master_};
    if (number >= first_with_address_) self.address = config::HostPort{HostOf(number), 1};
    if (number > 0 && has_sentinel_ports_)
      self.sentinel_only_address = config::HostPort{HostOf(number), 2};
    for (const auto& from : ElectionAt(number).Observe(ViewAt(number), self, backend_.Now())) {
      announcers_ += HostOf(number);
      if (number == 2) AnnounceSwitch(from, commons_.server);
    }
    if (number == 2 && ElectionAt(2).has_lost_peer()) AnnounceLoss(commons_.server);
  }

  // The master of each node, after some ticks without the links in `cut`.
  std::string MastersWithout(std::initializer_list<const char*> cut, int ticks = 20) {
    cut_ = std::set<std::string>(cut.begin(), cut.end());
    announcers_.clear();
    for (int tick = 0; tick < ticks; ++tick) {
      backend_.Pass(std::chrono::milliseconds(250));
      for (int number = 0; number < 3; ++number) ObserveAt(number);
    }
    std::string masters;
    for (int number = 0; number < 3; ++number) {
      const auto& address = ElectionAt(number).master().address;
      masters += address ? address->host : HostOf(number);
    }
    return masters;
  }

  Session& Listener(std::string_view command) {
    backend_.in_effect.resp.sentinel_name = "kvd";
    Session& client = Connect({.node_address = {"c", 1}});
    Say(client, command);
    return client;
  }

  std::array<MasterElection, 2> elections_;
  std::string draining_;
  std::set<std::string> cut_;
  std::string announcers_;
  bool has_sentinel_ports_ = true;
  bool shares_master_ = true;
  int first_with_address_ = 0;
  OwnerPreference preference_;
  std::array<uint32_t, 3> owned_{};
};

TEST_F(SentinelTest, LostMasterIsReplacedAndDoesNotTakeOverWhenItReturnsOrRestarts) {
  EXPECT_EQ(MastersWithout({}), "aaa");
  EXPECT_EQ(MastersWithout({"ab", "ac"}), "abb");
  EXPECT_EQ(announcers_, "bc");
  EXPECT_EQ(MastersWithout({}), "bbb");
  ElectionAt(0) = MasterElection();
  EXPECT_EQ(MastersWithout({}), "bbb");
  EXPECT_EQ(announcers_, "");
}

TEST_F(SentinelTest, UnderAPreferenceTheMasterFollowsTheOwners) {
  owned_ = {0, 0, 256};
  EXPECT_EQ(MastersWithout({}), "aaa");
  preference_ = {.zone = "east"};
  EXPECT_EQ(MastersWithout({}), "ccc");
  EXPECT_EQ(announcers_, "abc");
  owned_ = {0, 140, 116};
  EXPECT_EQ(MastersWithout({}), "ccc");
  preference_ = {};
  EXPECT_EQ(MastersWithout({}), "ccc");
}

TEST_F(SentinelTest, NodeWhoseLinksFailAndReturnOneByOneAttractsNobody) {
  MastersWithout({});
  MastersWithout({"ab"}, 2);
  EXPECT_EQ(announcers_, "");
  MastersWithout({"ab", "bc"});
  EXPECT_EQ(announcers_, "");
  MastersWithout({"ab"}, 8);
  EXPECT_EQ(announcers_, "");
  EXPECT_EQ(MastersWithout({}), "aaa");
}

TEST_F(SentinelTest, OneBrokenLinkMovesTheMasterOnlyOnce) {
  MastersWithout({});
  EXPECT_EQ(MastersWithout({"ab"}, 100), "abb");
  EXPECT_EQ(announcers_, "bc");
}

TEST_F(SentinelTest, NodeNamesOnlyThoseThatItHearsAndWhoseAddressItKnows) {
  Session& client = Listener("PING");
  first_with_address_ = 1;
  EXPECT_EQ(MastersWithout({}), "bbb");
  EXPECT_EQ(Say(client, "SENTINEL SENTINELS kvd"),
            "*1 *8 $4 name $1 b $2 ip $1 b $4 port $1 1 $5 flags $8 sentinel");
  MastersWithout({"bc"}, 1);
  EXPECT_EQ(Say(client, "SENTINEL SENTINELS kvd"), "*0");
  EXPECT_EQ(Say(client, "SENTINEL GET-MASTER-ADDR-BY-NAME kvd"), "*2 $1 c $1 1");
  MastersWithout({"ac", "bc"}, 1);
  EXPECT_EQ(Say(client, "SENTINEL GET-MASTER-ADDR-BY-NAME kvd"), "*-1");
  EXPECT_THAT(Say(client, "SENTINEL MASTERS"), HasSubstr("s_down"));
}

TEST_F(SentinelTest, NodesBesideTheMasterAreReplicasThatStillTakeWrites) {
  Session& client = Listener("PING");
  MastersWithout({});
  EXPECT_THAT(Say(client, "SENTINEL REPLICAS kvd"), ::testing::MatchesRegex(".2 .* b:1 .* c:1 .*"));
  EXPECT_EQ(Say(client, "ROLE"), "*5 $5 slave $1 a :1 $9 connected :0");
  EXPECT_THAT(Say(client, "INFO"), HasSubstr("role:slave master_host:a"));
  EXPECT_THAT(Say(client, "INFO replication"), HasSubstr("role:master"));
  EXPECT_EQ(Say(client, "SET k v"), "+OK");
}

TEST_F(SentinelTest, NamesNoMoreReplicasThanWaitCanReach) {
  Session& client = Listener("PING");
  MastersWithout({});
  backend_.replicas = 1;
  EXPECT_EQ(Say(client, "SENTINEL REPLICAS kvd"), "*0");
  backend_.replicas = 3;
  MastersWithout({"ab", "bc"});
  EXPECT_EQ(Say(client, "WAIT 2 0"), ":1");
}

TEST_F(SentinelTest, WithoutSentinelPortsOnlyLibrariesSeeAReplica) {
  has_sentinel_ports_ = false;
  Session& client = Listener("PING");
  MastersWithout({});
  EXPECT_THAT(Say(client, "INFO"), HasSubstr("role:master"));
  EXPECT_THAT(Say(client, "CLIENT SETINFO LIB-NAME ioredis\nINFO"), HasSubstr("role:slave"));
}

TEST_F(SentinelTest, ANodeIsNoReplicaWhileAnySentinelNamesItAsTheMaster) {
  MastersWithout({});
  EXPECT_TRUE(ElectionAt(1).is_replica());
  EXPECT_EQ(MastersWithout({"ac"}), "aab");
  EXPECT_FALSE(ElectionAt(1).is_replica());
}

TEST_F(SentinelTest, TheQuorumIsAMajorityOfTheNodes) {
  Session& client = Listener("PING");
  MastersWithout({"ac"});
  EXPECT_THAT(Say(client, "SENTINEL CKQUORUM kvd"), StartsWith("+OK 2 usable Sentinels."));
  MastersWithout({"ac", "bc"});
  EXPECT_THAT(Say(client, "SENTINEL CKQUORUM kvd"), StartsWith("-NOQUORUM 1 usable"));
}

TEST_F(SentinelTest, APortThatIsOnlyASentinelHasNoKeysNoMessagesAndNamesItsOwnKind) {
  Session& publisher = Listener("PING");
  MastersWithout({});
  Session& client = Connect({.node_address = {"c", 1}, .sentinel_port = 2});
  EXPECT_THAT(Say(client, "GET k"), HasSubstr("only a Sentinel; keys are served at c:1"));
  EXPECT_EQ(Say(client, "ROLE"), "*2 $8 sentinel *1 $3 kvd");
  EXPECT_THAT(Say(client, "INFO"),
              HasSubstr("name=kvd,status=ok,address=a:1,slaves=2,sentinels=2"));
  EXPECT_EQ(Say(client, "SENTINEL SENTINELS kvd"),
            "*1 *8 $4 name $1 b $2 ip $1 b $4 port $1 2 $5 flags $8 sentinel");
  Say(client, "PSUBSCRIBE * __key*");
  Say(publisher, "PUBLISH news 1\nSET k v");
  MastersWithout({"ab", "ac"});
  EXPECT_EQ(Heard(client), "*4 $8 pmessage $1 * $14 +switch-master $11 kvd a 1 b 1");
}

TEST_F(SentinelTest, SwitchReachesItsChannelAndPatterns) {
  MastersWithout({});
  Session& by_name = Listener("SUBSCRIBE +switch-master +sdown");
  Session& by_pattern = Listener("PSUBSCRIBE * other*");
  MastersWithout({"ab", "ac"});
  EXPECT_EQ(Heard(by_name), "*3 $7 message $14 +switch-master $11 kvd a 1 b 1");
  EXPECT_EQ(Heard(by_pattern), "*4 $8 pmessage $1 * $14 +switch-master $11 kvd a 1 b 1");
}

// StackExchange.Redis stayed with a silent master for minutes, because no node told it anything.
TEST_F(SentinelTest, EachLostNodeIsAnnouncedOnceOnTheChannelOfStackExchangeRedis) {
  Session& plain = Listener("SUBSCRIBE __Booksleeve_MasterChanged");
  Session& prefixed = Listener("SUBSCRIBE app:__Booksleeve_MasterChanged");
  Session& other = Listener("PSUBSCRIBE _*");
  MastersWithout({});
  EXPECT_EQ(Heard(plain), "");
  for (const char* which : {"the master", "another node"}) {
    EXPECT_EQ(MastersWithout({"ab", "ac"}), "abb");
    MastersWithout({});
    EXPECT_EQ(Heard(plain), "*3 $7 message $26 __Booksleeve_MasterChanged $1 *") << which;
    EXPECT_THAT(Heard(prefixed), HasSubstr("app:__Booksleeve_MasterChanged")) << which;
  }
  EXPECT_EQ(Heard(other), "");
}

TEST_F(SentinelTest, ANodeThatStopsInOrderIsNotAnnouncedAsLost) {
  Session& listener = Listener("SUBSCRIBE __Booksleeve_MasterChanged");
  MastersWithout({});
  draining_ = "b";
  MastersWithout({});
  draining_.clear();
  MastersWithout({"ab", "bc"});
  EXPECT_EQ(Heard(listener), "");
}

TEST_F(SentinelTest, OnlyALossClosesConnectionsAndOnlySpareOnesOfStackExchangeRedisInResp3) {
  const std::string greeting = "HELLO 3\nCLIENT SETINFO LIB-NAME SE.Redis\nGET tie-break";
  Session& spare = Listener(greeting);
  Session& in_use = Listener(greeting);
  const std::array others = {&in_use, &Listener(greeting + "\nSUBSCRIBE news"),
                             &Listener(greeting + "\nBLPOP jobs 0"), &Listener("HELLO 3"),
                             &Listener("CLIENT SETINFO LIB-NAME SE.Redis")};
  MastersWithout({});
  owned_ = {0, 0, 256};
  preference_ = {.zone = "east"};
  EXPECT_EQ(MastersWithout({}), "ccc");
  EXPECT_FALSE(spare.is_over());
  for (int tick = 0; tick < 10; ++tick) {
    Say(in_use, "GET k");
    MastersWithout({"ab", "ac"}, 1);
  }
  EXPECT_TRUE(spare.is_over());
  for (const Session* other : others) EXPECT_TRUE(other->wants_input());
}

TEST_F(SentinelTest, WithoutASharedMasterEachNodeOffersItselfForALostOne) {
  shares_master_ = false;
  first_with_address_ = 1;
  Session& client = Listener("SUBSCRIBE +switch-master");
  EXPECT_EQ(MastersWithout({}), "abc");
  MastersWithout({"ab", "bc"});
  EXPECT_EQ(Heard(client), "*3 $7 message $14 +switch-master $11 kvd b 1 c 1");
  MastersWithout({});
  EXPECT_EQ(announcers_, "");
  MastersWithout({"ab", "ac"});
  EXPECT_EQ(Heard(client), "*3 $7 message $14 +switch-master $11 kvd c 1 c 1");
}

TEST_F(SentinelTest, WithoutASharedMasterANodeThatHearsNobodyStillNamesItself) {
  shares_master_ = false;
  Session& client = Listener("PING");
  MastersWithout({"ac", "bc"}, 1);
  EXPECT_EQ(Say(client, "SENTINEL GET-MASTER-ADDR-BY-NAME kvd"), "*2 $1 c $1 1");
}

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
              HasSubstr("*1 %9 $4 name $3 kvd $2 ip $2 n1 $4 port $4 6379 $5 flags $6 master"));
}

}  // namespace
}  // namespace kvd::resp
