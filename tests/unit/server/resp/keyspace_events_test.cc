// Subscribers to the changes of keys. The broker's timers run only when a test calls Tick().

#include "server/resp/pubsub/keyspace_events.h"

#include "common/reserved_keys.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class KeyspaceEventsTest : public Talking {
 protected:
  void Tick(Duration after) {
    backend_.Pass(after);
    commons_.server.broker.Tick();
    Settle();
  }

  static std::string WatchedFor(const std::string& pattern) {
    const Topic topic{TopicKind::kPattern, pattern,
                      std::make_shared<const Glob>(Glob::Compile(pattern).value())};
    return KeyspaceEvents("KEA", 16).ScopeOf(topic).value_or(WatchScope{"nothing"}).key;
  }

  Session& subscriber_ = Connect();
};

TEST_F(KeyspaceEventsTest, PatternWatchesOnlyTheKeysThatCanMatch) {
  EXPECT_EQ(WatchedFor("__keyspace@0__:app/*/x"), "app/");
  EXPECT_EQ(WatchedFor("__keyspace@3__:app*"), KeyInDatabase(3, "app"));
  EXPECT_EQ(WatchedFor("__keyevent@12__:exp*"), DatabasePrefix(12));
  EXPECT_EQ(WatchedFor("__keyspace*:app*"), "");
  EXPECT_EQ(WatchedFor("__key*__:*"), "");
  EXPECT_EQ(WatchedFor("*"), "nothing");
  EXPECT_EQ(WatchedFor("__keyevent@*__:hset"), "nothing");
  EXPECT_EQ(WatchedFor("__keyspace@0__:" + std::string(kMessagePrefix) + "*"), "nothing");
}

TEST_F(KeyspaceEventsTest, FlagsChooseChannelsAndEvents) {
  const KeyspaceEvents events("Ex", 16);
  const std::string key = KeyInDatabase(2, "k");
  std::deque<Message> messages;
  events.AddMessages({.kind = node::WatchEvent::Kind::kDeleted, .key = key}, messages);
  events.AddMessages({.kind = node::WatchEvent::Kind::kExpired, .key = key}, messages);
  ASSERT_EQ(messages.size(), 1U);
  EXPECT_EQ(messages.front(), (Message{"__keyevent@2__:expired", "k", false, key}));
}

TEST_F(KeyspaceEventsTest, CollectionGivesSetUntilItIsEmptyAndOnlyInItsDatabase) {
  Say(subscriber_, "SUBSCRIBE __keyspace@1__:q");
  Say("RPUSH q a");
  Say("SELECT 1\nRPUSH q a");
  EXPECT_EQ(Heard(subscriber_), "*3 $7 message $16 __keyspace@1__:q $3 set");
  Say("LPOP q");
  EXPECT_EQ(Heard(subscriber_), "*3 $7 message $16 __keyspace@1__:q $3 del");
}

TEST_F(KeyspaceEventsTest, OverlappingWatchesGiveEachEventOnceAndNoneToOtherPatterns) {
  Session& by_event = Connect();
  Say(by_event, "SUBSCRIBE __keyevent@0__:set");
  Say(subscriber_, "PSUBSCRIBE __keyspace@0__:a* *");
  Say("SET a 1");
  EXPECT_EQ(Heard(by_event), "*3 $7 message $18 __keyevent@0__:set $1 a");
  EXPECT_EQ(Heard(subscriber_), "*4 $8 pmessage $17 __keyspace@0__:a* $16 __keyspace@0__:a $3 set");
}

TEST_F(KeyspaceEventsTest, ManyTopicsShareAWatchAndWatchesEndAfterTheirTopics) {
  Say(subscriber_, "SUBSCRIBE c" + Numbered("__keyspace@0__:k", 100));
  Tick(Broker::kIdleWatchLastsFor);
  EXPECT_EQ(backend_.open_watches(), Broker::kMaxScopes + 2);
  Say("SET k99 v");
  EXPECT_EQ(Heard(subscriber_), "*3 $7 message $18 __keyspace@0__:k99 $3 set");
  Say(subscriber_, "UNSUBSCRIBE" + Numbered("__keyspace@0__:k", 100));
  Tick(Broker::kIdleWatchLastsFor);
  EXPECT_EQ(backend_.open_watches(), 1U);
  EXPECT_EQ(subscriber_.why_dropped(), "");
}

TEST_F(KeyspaceEventsTest, SubscribeIsRefusedIfItsKeysCannotBeWatched) {
  Say(subscriber_, "SUBSCRIBE c");
  backend_.holds_updates = true;
  EXPECT_EQ(Say("SUBSCRIBE __keyevent@0__:del"), "");
  Tick(Broker::kTimeToCatchUp);
  EXPECT_THAT(Heard(session_), StartsWith("-CLUSTERDOWN"));
  EXPECT_EQ(subscriber_.why_dropped(), "");
}

TEST_F(KeyspaceEventsTest, WatchThatEndsIsResumedAndOneThatRestartsDropsItsSubscribers) {
  Say(subscriber_, "SUBSCRIBE __keyevent@0__:set");
  backend_.EndWatches(Reason::kOverloaded);
  Say("SET k v");
  Tick(std::chrono::seconds(1));
  EXPECT_THAT(Heard(subscriber_), EndsWith("$1 k"));
  backend_.RestartWatches();
  Settle();
  EXPECT_EQ(Heard(subscriber_), "");
  EXPECT_THAT(subscriber_.why_dropped(), HasSubstr("missed"));
}

TEST_F(KeyspaceEventsTest, SubscriberThatDoesNotReadIsDropped) {
  Say(subscriber_, "SUBSCRIBE __keyevent@0__:set");
  const std::string key(4000, 'k');
  for (int i = 0; i < 9000; ++i) {
    backend_.Put(key, "v");
    Settle();
  }
  EXPECT_THAT(subscriber_.why_dropped(), HasSubstr("unread"));
  EXPECT_LT(subscriber_.unsent_bytes(), Session::kMaxUnsentBytes + 2 * key.size());
}

TEST_F(KeyspaceEventsTest, SubscriberHearsOnlyOfKeysThatItMayRead) {
  backend_.rules = {{"kvd://test/client/a", {config::Permission::kRead}, "a/"}};
  Session& reader = Connect(
      {.certified = security::Identity{config::IdentityRole::kClient, "a", "kvd://test/client/a"}});
  for (const char* line : {"SUBSCRIBE __keyspace@0__:a", "PSUBSCRIBE __keyspace@0__:b*",
                           "SUBSCRIBE __keyevent@1__:set", "SUBSCRIBE __keyring"}) {
    EXPECT_THAT(Say(reader, line), StartsWith("-NOPERM")) << line;
  }
  EXPECT_EQ(Say(reader, "CONFIG SET notify-keyspace-events KEA"), "+OK");
  Say(reader, "SUBSCRIBE __keyevent@0__:set");
  Say("MSET a/1 v secret v\nPUBLISH __keyevent@0__:set secret");
  EXPECT_EQ(Heard(reader), "*3 $7 message $18 __keyevent@0__:set $3 a/1");
  EXPECT_EQ(reader.why_dropped(), "");
  backend_.rules.front().allow.clear();
  Say("SET a/1 w");
  EXPECT_EQ(Heard(reader), "");
  EXPECT_THAT(reader.why_dropped(), HasSubstr("lost the right"));
}

TEST_F(KeyspaceEventsTest, SubscriptionThatCanGetNoEventIsLoggedAndStillGetsMessages) {
  backend_.in_effect.resp.keyspace_events = "KEx";
  Say(subscriber_, "SUBSCRIBE news __keyevent@0__:expired");
  EXPECT_TRUE(backend_.logged.empty());
  for (const char* line :
       {"SUBSCRIBE __keyevent@0__:evicted", "SUBSCRIBE __keyevent@0__:del",
        "SUBSCRIBE __keyspace@16__:k", "SSUBSCRIBE __keyspace@0__:k", "PSUBSCRIBE *keyspace@*"}) {
    backend_.logged.clear();
    Say(subscriber_, line);
    ASSERT_EQ(backend_.logged.size(), 1U) << line;
    EXPECT_THAT(backend_.logged.front().message, HasSubstr("never get a keyspace event"));
  }
  Say("PUBLISH __keyevent@0__:del k");
  EXPECT_THAT(Heard(subscriber_), EndsWith("$1 k"));
}

TEST_F(KeyspaceEventsTest, SubscriptionToAnEventThatKvdNeverSendsIsRefusedAsAWhole) {
  for (const char* line : {"SUBSCRIBE __keyevent@0__:lpush", "PSUBSCRIBE __keyevent@*__:h*",
                           "SUBSCRIBE news __keyevent@0__:set __keyevent@3__:rename_to"}) {
    EXPECT_THAT(Say(subscriber_, line), StartsWith("-ERR kvd never sends an event on")) << line;
  }
  EXPECT_EQ(Say("PUBLISH news k"), ":0");
  for (const std::string pattern :
       {"__keyevent@*", "__keyevent@*:del", "__keyevent@*__:e*", "__key*:hset", "__keyspace*:a*"}) {
    EXPECT_THAT(Say(subscriber_, "PSUBSCRIBE " + pattern), StartsWith("*3 $10 psubscribe"));
  }
}

TEST_F(KeyspaceEventsTest, ConfigSetSucceedsOnlyForEventsThatAreSent) {
  EXPECT_EQ(Say("CONFIG SET notify-keyspace-events KEA"), "+OK");
  EXPECT_TRUE(backend_.logged.empty());
  EXPECT_EQ(Say("CONFIG SET notify-keyspace-events Egx"), "+OK");
  EXPECT_EQ(backend_.logged.size(), 1U);
  EXPECT_EQ(Say("CONFIG GET notify-*"), "*2 $22 notify-keyspace-events $3 AKE");
  EXPECT_THAT(Say("CONFIG SET notify-keyspace-events all"), HasSubstr("is no value"));
  backend_.in_effect.resp.keyspace_events = "Ex";
  for (const char* flags : {"Egx", "Kx"}) {
    EXPECT_THAT(Say(std::string("CONFIG SET notify-keyspace-events ") + flags),
                StartsWith("-ERR resp.keyspace_events is 'Ex'"));
  }
}

}  // namespace
}  // namespace kvd::resp
