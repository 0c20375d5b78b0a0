// Subscribers and publishers. The broker's timers run only when a test calls Tick().

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class PubSubTest : public Talking {
 protected:
  void Tick(Duration after) {
    backend_.Pass(after);
    commons_.server.broker.Tick();
    Settle();
  }

  // A client that may read what begins with "a/".
  Session& ConnectReader() {
    backend_.rules = {{"kvd://test/client/a", {config::Permission::kRead}, "a/"}};
    return Connect({.certified = security::Identity{config::IdentityRole::kClient, "a",
                                                    "kvd://test/client/a"}});
  }

  Session& subscriber_ = Connect();
};

TEST(MessageTest, OnlyWholeMessagesAreDecoded) {
  const std::vector<Message> messages = {{"c", "", true}};
  const std::string value = EncodeMessages(messages);
  EXPECT_EQ(value, std::string("\1\1\1\0\0\0c\0\0\0\0", 11));
  EXPECT_EQ(DecodeMessages(value), messages);
  for (size_t size = 2; size < value.size(); ++size)
    EXPECT_FALSE(DecodeMessages(value.substr(0, size)));
}

TEST_F(PubSubTest, EachKindOfSubscriptionGetsItsOwnMessagesInOrder) {
  EXPECT_EQ(Say(subscriber_, "SUBSCRIBE c\nPSUBSCRIBE c*\nSSUBSCRIBE c"),
            "*3 $9 subscribe $1 c :1 *3 $10 psubscribe $2 c* :2 *3 $10 ssubscribe $1 c :1");
  EXPECT_EQ(Say("PUBLISH c 1\nPUBLISH d 2\nSPUBLISH c 3"), ":2 :0 :1");
  EXPECT_EQ(Heard(subscriber_),
            "*3 $7 message $1 c $1 1 *4 $8 pmessage $2 c* $1 c $1 1 *3 $8 smessage $1 c $1 3");
}

TEST_F(PubSubTest, OnlyInResp3MayASubscriberSendAnyCommand) {
  EXPECT_THAT(Say("SUBSCRIBE c\nPING\nGET k"),
              HasSubstr("*2 $4 pong $0  -ERR Can't execute 'get'"));
  EXPECT_EQ(Say("UNSUBSCRIBE\nGET k"), "*3 $11 unsubscribe $1 c :0 $-1");
  EXPECT_THAT(Say("HELLO 3\nSUBSCRIBE c\nPUBLISH c m"), EndsWith(">3 $7 message $1 c $1 m :1"));
  EXPECT_EQ(Say("RESET\nPUBLISH c m"), "+RESET :0");
}

TEST_F(PubSubTest, SubscribeAndPublishAnswerOnlyAfterTheWatchHas) {
  for (const auto& [client, line] :
       {std::pair{&subscriber_, "SUBSCRIBE c"}, {&session_, "PUBLISH c m"}}) {
    backend_.holds_updates = true;
    EXPECT_EQ(Say(*client, line), "");
    backend_.holds_updates = false;
    Settle();
    EXPECT_THAT(Heard(*client), EndsWith(":1"));
  }
}

TEST_F(PubSubTest, SubscribeIsRefusedDuringAnOutage) {
  backend_.holds_updates = true;
  Say("SUBSCRIBE c");
  Tick(Broker::kTimeToCatchUp);
  EXPECT_THAT(Heard(session_), StartsWith("-CLUSTERDOWN"));
  EXPECT_EQ(Say("GET k"), "$-1");
}

TEST_F(PubSubTest, AChannelIsNoLongerThanAKey) {
  const std::string longest(backend_.in_effect.limits.max_key_bytes, 'c');
  EXPECT_EQ(Say("PUBLISH " + longest + " m"), ":0");
  for (const char* command : {"PUBLISH ", "SPUBLISH ", "SUBSCRIBE "}) {
    EXPECT_THAT(Say(command + longest + "c m"), HasSubstr("limits.max_key_bytes")) << command;
  }
}

TEST_F(PubSubTest, SlowScriptsShareOneCopyOfTheAudienceUntilItChanges) {
  Broker& broker = commons_.server.broker;
  const auto before = broker.FrozenAudience();
  EXPECT_TRUE(broker.FrozenAudience() == before);
  Say(subscriber_, "SUBSCRIBE c");
  EXPECT_TRUE(before->empty());
  EXPECT_EQ(broker.FrozenAudience()->size(), 1U);
}

TEST_F(PubSubTest, WatchThatEndsIsResumedWithoutAGap) {
  Say(subscriber_, "SUBSCRIBE c");
  backend_.EndWatches(Reason::kOverloaded);
  Say("PUBLISH c m");
  Tick(std::chrono::seconds(1));
  EXPECT_EQ(Heard(subscriber_), "*3 $7 message $1 c $1 m");
}

TEST_F(PubSubTest, WatchThatRestartsDropsTheSubscribers) {
  Say(subscriber_, "SUBSCRIBE c");
  backend_.RestartWatches();
  Settle();
  EXPECT_THAT(subscriber_.why_dropped(), HasSubstr("missed messages"));
}

TEST_F(PubSubTest, WatchThatLagsDropsTheSubscribersAndFreesThePublishers) {
  Say(subscriber_, "SUBSCRIBE c");
  backend_.holds_updates = true;
  Say("PUBLISH c m");
  Tick(Broker::kMaxLag);
  EXPECT_THAT(subscriber_.why_dropped(), HasSubstr("30 s behind"));
  EXPECT_EQ(Heard(session_), ":1");
}

TEST_F(PubSubTest, WatchEndsSoonAfterItsLastSubscriber) {
  Say(subscriber_, "SUBSCRIBE c");
  Tick(Broker::kIdleWatchLastsFor);
  EXPECT_EQ(backend_.open_watches(), 1U);
  subscriber_.Close();
  Tick(Broker::kIdleWatchLastsFor);
  EXPECT_EQ(backend_.open_watches(), 0U);
}

TEST_F(PubSubTest, SubscriberThatDoesNotReadIsDropped) {
  for (size_t stars = 1; stars <= 40; ++stars)
    Say(subscriber_, "PSUBSCRIBE " + std::string(stars, '*'));
  EXPECT_EQ(Say("*3\r\n$7\r\nPUBLISH\r\n$1\r\nc\r\n$1000000\r\n" + std::string(1'000'000, 'm')),
            ":40");
  EXPECT_THAT(subscriber_.why_dropped(), HasSubstr("unread"));
  EXPECT_LT(subscriber_.unsent_bytes(), Session::kMaxUnsentBytes + (1U << 20U));
}

TEST_F(PubSubTest, RulesJudgeChannelsAndPatternsAlsoAfterSubscribing) {
  Session& reader = ConnectReader();
  Say(subscriber_, "SUBSCRIBE a/1 secret");
  for (const char* line : {"SUBSCRIBE a/1 secret", "PSUBSCRIBE a*", "PUBLISH a/1 m"}) {
    EXPECT_THAT(Say(reader, line), StartsWith("-NOPERM")) << line;
  }
  EXPECT_EQ(Say(reader, "PUBSUB CHANNELS\nPUBSUB NUMSUB secret"), "*1 $3 a/1 *2 $6 secret :0");
  EXPECT_THAT(Say(reader, "PSUBSCRIBE a/*"), EndsWith(":1"));
  backend_.rules.front().allow.clear();
  Say("PUBLISH a/1 m");
  EXPECT_EQ(Heard(reader), "");
  EXPECT_THAT(reader.why_dropped(), HasSubstr("lost the right"));
}

TEST_F(PubSubTest, EverybodyMayAwaitTheEventsOfASentinelAndNobodyCanForgeThem) {
  backend_.in_effect.resp.sentinel_name = "kvd";
  Session& reader = ConnectReader();
  EXPECT_THAT(Say(reader, "SUBSCRIBE +switch-master"), EndsWith(":1"));
  EXPECT_THAT(Say(reader, "SUBSCRIBE +reboot -tilt failover-end"), EndsWith(":4"));
  for (const char* line : {"SUBSCRIBE reboot", "SUBSCRIBE +4930123"}) {
    EXPECT_THAT(Say(reader, line), StartsWith("-NOPERM")) << line;
  }
  Say(subscriber_, "PSUBSCRIBE *");
  Say("PUBLISH +switch-master elsewhere");
  EXPECT_EQ(Heard(reader) + Heard(subscriber_), "");
}

TEST_F(PubSubTest, OtherChannelsOfASentinelCarryMessagesToThoseWhoMayReadThem) {
  backend_.in_effect.resp.sentinel_name = "kvd";
  Session& reader = ConnectReader();
  EXPECT_THAT(Say(reader, "SUBSCRIBE +reboot\nPSUBSCRIBE [-+]reboot"), EndsWith(":2"));
  Say(subscriber_, "SUBSCRIBE +reboot\nPSUBSCRIBE [-+]reboot");
  EXPECT_EQ(Say("PUBLISH +reboot 1"), ":2");
  EXPECT_EQ(Heard(subscriber_),
            "*3 $7 message $7 +reboot $1 1 *4 $8 pmessage $10 [-+]reboot $7 +reboot $1 1");
  EXPECT_EQ(Heard(reader), "");
  EXPECT_EQ(reader.why_dropped(), "");
}

TEST_F(PubSubTest, PubSubCountsTheSubscribersOfOtherNodesWhileTheseRenewThem) {
  Audience there;
  Roster roster(backend_, there);
  roster.SetNodes("n2", {"n1"});
  commons_.server.roster.SetNodes("n1", {"n2"});
  Say(subscriber_, "SUBSCRIBE c");
  there.Add(1, {.name = "c"});
  for (int i = 0; i < 3; ++i) {
    roster.Update();
    Tick(Duration::zero());
    Tick(Roster::kLastsFor / 2);
    EXPECT_EQ(Say("PUBSUB NUMSUB c"), "*2 $1 c :2");
  }
  Tick(Roster::kLastsFor);
  EXPECT_EQ(Say("PUBSUB NUMSUB c"), "*2 $1 c :1");
}

}  // namespace
}  // namespace kvd::resp
