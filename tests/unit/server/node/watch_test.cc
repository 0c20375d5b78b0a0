// Watches: what a client is sent, what it costs the nodes, and when it is refused.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <tuple>
#include "common/event_log.h"
#include "server/node/watch/recent_events.h"
#include "server/node/watch/watch_token.h"
#include "server/node/watch/watches.h"
#include "tests/unit/server/node/appends.h"
#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::UnorderedElementsAre;

// A client's watch. It reads only when the test says so.
class WatchClient {
 public:
  WatchClient(World& world, NodeId node, const WatchRequest& request)
      : world_(world), node_(node), id_{++last_id} {
    world_.at(node_).OnWatch(id_, request, world_.now());
    world_.Settle();
  }

  // Reads until nothing comes. Events are "key=value", "key deleted", "key expired" or "restart",
  // with a leading "~" if they catch up. Long values are cut short.
  std::vector<std::string> Read() {
    std::vector<std::string> events;
    while (ReadOnce(events)) {
    }
    return events;
  }

  bool ReadOnce(std::vector<std::string>& events) {
    const std::vector<WatchUpdate> updates = world_.TakeUpdates(node_, id_);
    for (const WatchUpdate& update : updates) {
      for (const auto& page : update.pages) {
        for (const WatchEvent& event : page->events) {
          events.push_back(Show(event));
          version = event.version;
        }
      }
      (update.end ? end : last) = update;
      ++received;
    }
    if (updates.empty() || end) return false;
    world_.at(node_).OnWatchSent(id_, world_.now());
    world_.Settle();
    return true;
  }

  void Close() { world_.at(node_).OnWatchClosed(id_, world_.now()); }

  std::optional<WatchUpdate> last;
  std::optional<WatchUpdate> end;
  int received = 0;
  Version version = 0;  // Of the last event.

 private:
  static std::string Show(const WatchEvent& event) {
    if (event.kind == WatchEvent::Kind::kRestart) return "restart";
    const std::array<std::string, 3> rest = {"=" + std::string(event.value.view().substr(0, 8)),
                                             " deleted", " expired"};
    return (event.catching_up ? "~" : "") + event.key + rest.at(static_cast<size_t>(event.kind));
  }

  static inline uint64_t last_id = 0;
  World& world_;
  NodeId node_;
  WatchId id_;
};

// Four nodes, so that each lacks some partitions. Keys with the tag {t} share a partition.
class WatchTest : public ::testing::Test {
 protected:
  explicit WatchTest(const World::Options& options = {.nodes = 4}) : world_(options) {}

  void Write(Mutation mutation) {
    const CallId call = world_.Call(other_, Command{.mutation = std::move(mutation)});
    EXPECT_FALSE(world_.InTime(call).starts_with("NO_MAJORITY"));
  }
  void Set(const std::string& key, const std::string& value) { Write(Put{key, value}); }

  WatchClient Open(const std::string& prefix, const std::string& token = "") {
    return {world_, other_, {.query = {prefix}, .resume = token}};
  }

  // Reads the state, and returns the token behind it.
  std::string TokenOf(const std::string& prefix) {
    WatchClient watch = Open(prefix);
    (void)watch.Read();
    watch.Close();
    return watch.last->token;
  }

  // A token of the partition of {t}, in a cluster like `cluster`.
  std::string TokenAt(const topology::Topology& cluster, Index index, partition::Reign reign = {}) {
    const WatchCursor cursor{
        .partition = world_.PartitionOfKey("{t}"), .index = index, .reign = reign};
    const LanePtr lane = FirstLanes({}, {}, {cursor}, 1, /*confirm=*/true).front();
    return MakeToken(TokenHead({"{t}"}, cluster), std::array{lane.get()});
  }

  // "lost" or "unknown"; "same" if a strict watch goes on from the token.
  std::string HistoryOf(const std::string& token) {
    WatchClient watch(world_, other_, {.query = {"{t}"}, .resume = token, .strict = true});
    (void)watch.Read();
    watch.Close();
    if (!watch.end) return watch.last->strict && watch.last->caught_up ? "same" : "not served";
    EXPECT_EQ(watch.end->end->reason, Reason::kHistoryLost);
    return watch.end->end->metadata.at("history");
  }

  const LocalReplica& Owner() {
    const PartitionId partition = world_.PartitionOfKey("{t}");
    return *world_.at(*world_.ServerOf(partition)).replicas()->Get(partition);
  }

  // Ends the recording of recent changes, so that the next ones are only in the log.
  void LetRecordingEnd() { world_.Pass(3 * RecentEvents::kWatchedFor); }

  void TruncateLogs() {
    for (int i = 0; i < 2; ++i) {
      for (const NodeId node : world_.nodes()) world_.Flush(node);
    }
  }

  Counts CountsOf(NodeId node) { return world_.at(node).CountsAt(world_.now()); }

  // Counts the polls that nodes send each other from now on.
  void CountPolls(int& polls) {
    world_.SetFilter([&polls](World::Sent& sent) {
      for (const Forward& each : sent.frame.forwards) {
        polls += std::holds_alternative<WatchPoll>(each.operation) ? 1 : 0;
      }
      return true;
    });
  }

  World world_;
  const NodeId owner_ = *world_.ServerOf(world_.PartitionOfKey("{t}"));
  const NodeId other_ = owner_ == kN1 ? kN2 : kN1;
};

TEST_F(WatchTest, TheStateComesFirstAndThenEveryChangeOfThePrefix) {
  for (const char* key : {"a1", "a2", "b1"}) Set(key, "old");
  WatchClient watch = Open("a");
  EXPECT_THAT(watch.Read(), UnorderedElementsAre("~a1=old", "~a2=old"));
  EXPECT_TRUE(watch.last->caught_up);
  for (const char* value : {"1", "2"}) Set("a1", value);
  Set("b1", "new");
  Write(Delete{"a1"});
  EXPECT_THAT(watch.Read(), ElementsAre("a1=1", "a1=2", "a1 deleted"));
}

TEST_F(WatchTest, FromNowThereIsNoStateAndOneKeyIsNoPrefix) {
  Set("a", "old");
  WatchClient watch(world_, other_, {.query = {"a", /*is_prefix=*/false}, .from_now = true});
  EXPECT_THAT(watch.Read(), IsEmpty());
  Set("ab", "new");
  Set("a", "new");
  EXPECT_THAT(watch.Read(), ElementsAre("a=new"));
}

TEST_F(WatchTest, AWriteThatChangesNothingIsNoEventAndAnExpiryIsOne) {
  WatchClient watch = Open("a");
  Write(Put{"a", "v", 7});
  Write(Delete{"a"});
  Write(KeyWrite{.key = "a", .value = "v", .lifetime = {partition::Lifetime::Kind::kTtl, 1000}});
  world_.Pass(3s);
  EXPECT_THAT(watch.Read(), ElementsAre("a=v", "a expired"));
}

TEST_F(WatchTest, ABatchIsInOneUpdateHoweverLargeItIs) {
  WatchClient watch = Open("{t}");
  (void)watch.Read();
  const std::string large(1U << 20U, 'v');
  Write(Batch{{Put{"{t}a", large}, Put{"{t}b", large}, Put{"{t}c", large}}});
  std::vector<std::string> events;
  watch.ReadOnce(events);
  EXPECT_THAT(events, ElementsAre("{t}a=vvvvvvvv", "{t}b=vvvvvvvv", "{t}c=vvvvvvvv"));
}

TEST_F(WatchTest, ATokenGoesOnAtAnyNodeWithoutARepetition) {
  Set("a", "0");
  const std::string token = TokenOf("a");
  Set("a", "1");
  for (const NodeId node : world_.nodes()) {
    EXPECT_THAT(WatchClient(world_, node, {.query = {"a"}, .resume = token}).Read(),
                ElementsAre("a=1"));
  }
}

TEST_F(WatchTest, NoChangeIsMissedWhenTheOwnerDies) {
  WatchClient watch = Open("{t}");
  world_.Pass(1s);
  for (const char* value : {"1", "2", "3"}) Set("{t}", value);
  world_.Kill(owner_);
  Set("{t}", "4");
  EXPECT_THAT(watch.Read(), ElementsAre("{t}=1", "{t}=2", "{t}=3", "{t}=4"));
}

TEST_F(WatchTest, WhoIsBehindMemoryGetsTheNewestOfWhatChanged) {
  for (const char* key : {"{t}a", "{t}b", "{t}c"}) Set(key, "old");
  const std::string token = TokenOf("{t}");
  LetRecordingEnd();
  Set("{t}a", "1");
  Write(Delete{"{t}b"});
  Write(Put{"{t}c", "no", 99});
  Set("{t}a", "2");
  EXPECT_THAT(Open("{t}", token).Read(), ElementsAre("~{t}b deleted", "~{t}a=2"));
}

TEST_F(WatchTest, WhoIsBehindTheLogIsToldWhichPartitionsBeginAnew) {
  for (const char* key : {"x{t}a", "x{t}b"}) Set(key, "old");
  const std::string token = TokenOf("x");
  LetRecordingEnd();
  Write(Delete{"x{t}a"});
  TruncateLogs();
  EXPECT_THAT(Open("x", token).Read(), ElementsAre("restart", "~x{t}b=old"));
  EXPECT_EQ(CountsOf(other_).watch_restarts, 1U);
}

TEST_F(WatchTest, ASlowReaderOfTheStateArrivesThoughTheLogIsTruncatedBetweenItsSteps) {
  constexpr int kKeys = 12;
  for (int i = 0; i < kKeys; ++i) Set(fmt::format("{{t}}{:02}", i), std::string(200U << 10U, 'v'));
  WatchClient watch = Open("{t}");
  std::vector<std::string> events;
  int steps = 0;
  for (; watch.ReadOnce(events) && !watch.last->caught_up; ++steps) {
    Set("{t}00", std::to_string(steps));
    world_.Flush(owner_);
  }
  EXPECT_GT(steps, 3);
  EXPECT_TRUE(watch.last->caught_up);
  EXPECT_THAT(events, ::testing::Not(::testing::Contains("restart")));
  EXPECT_THAT(events, ::testing::Contains("~{t}11=vvvvvvvv"));
}

TEST_F(WatchTest, ATokenOfOtherKeysOrADamagedOneIsRefused) {
  const std::string token = TokenOf("a");
  for (const auto& [prefix, given, why] :
       {std::tuple("b", token, "of other keys"), std::tuple("a", token.substr(1), "damaged"),
        std::tuple("a", std::string("x"), "damaged")}) {
    WatchClient watch = Open(prefix, given);
    (void)watch.Read();
    EXPECT_EQ(watch.end->end->metadata.at("field"), "resume");
    EXPECT_THAT(watch.end->end->message, HasSubstr(why));
  }
}

TEST_F(WatchTest, ATokenOfAnotherClusterRestartsAllOrIsRefusedIfKeysLieElsewhere) {
  Set("{t}a", "v");
  topology::Topology other = world_.topology();
  other.cluster_id.bytes[0] ^= 1U;
  EXPECT_THAT(Open("{t}", TokenAt(other, 1)).Read(), ElementsAre("restart", "~{t}a=v"));
  EXPECT_EQ(HistoryOf(TokenAt(other, 1)), "lost");
  other.ring.resize(8);
  WatchClient watch = Open("{t}", TokenAt(other, 1));
  (void)watch.Read();
  EXPECT_THAT(watch.end->end->message, HasSubstr("another cluster"));
}

TEST_F(WatchTest, ATokenBeyondTheEndOfTheLogRestarts) {
  Set("{t}a", "v");
  const std::string token = TokenAt(world_.topology(), 1000);
  EXPECT_THAT(Open("{t}", token).Read(), ElementsAre("restart", "~{t}a=v"));
  EXPECT_EQ(HistoryOf(token), "lost");
}

TEST_F(WatchTest, ATokenOfAnotherReignRestartsOrIsRefusedIfStrict) {
  Set("{t}a", "v");
  const Index index = Owner().applied();
  const partition::Reign reign = Owner().history().At(index);
  EXPECT_EQ(HistoryOf(TokenAt(world_.topology(), index, reign)), "same");
  const std::string token = TokenAt(world_.topology(), index, {reign.term, reign.nonce + 1});
  EXPECT_THAT(Open("{t}", token).Read(), ElementsAre("restart", "~{t}a=v"));
  EXPECT_EQ(HistoryOf(token), "lost");
}

TEST_F(WatchTest, ATokenOfAnEarlierReleaseGoesOnAndGetsItsReign) {
  const std::string token = TokenAt(world_.topology(), Owner().applied());
  ASSERT_EQ(token.front(), '\x01');
  WatchClient watch = Open("{t}", token);
  EXPECT_THAT(watch.Read(), IsEmpty());
  const Index index = Owner().applied();
  EXPECT_EQ(watch.last->token, TokenAt(world_.topology(), index, Owner().history().At(index)));
  EXPECT_EQ(watch.last->token.front(), '\x02');
}

TEST_F(WatchTest, NeitherNewOwnersNorTruncatedLogsLoseHistory) {
  const std::string token = TokenOf("{t}");
  LetRecordingEnd();
  Set("{t}", "v");
  TruncateLogs();
  for (const NodeId node : world_.nodes()) world_.Restart(node);
  (void)world_.PassUntil([this] { return world_.IsServedAsDesired(); });
  EXPECT_EQ(HistoryOf(token), "same");
}

TEST_F(WatchTest, WhoCatchesUpGetsTheVersionAndKindOfTheRemoval) {
  Set("{t}", "first");
  const std::string token = TokenOf("{t}");
  LetRecordingEnd();
  Write(Delete{"{t}"});
  Set("{t}", "second");
  Write(Delete{"{t}"});
  const Version removal = Owner().applied();
  Write(Delete{"{t}"});
  WatchClient watch = Open("{t}", token);
  EXPECT_THAT(watch.Read(), ElementsAre("~{t} deleted"));
  EXPECT_EQ(watch.version, removal);
  watch.Close();
  Write(KeyWrite{.key = "{t}", .value = "v", .lifetime = {partition::Lifetime::Kind::kTtl, 1000}});
  LetRecordingEnd();
  EXPECT_THAT(Open("{t}", token).Read(), ElementsAre("~{t} expired"));
}

TEST_F(WatchTest, WhoCatchesUpGetsTheEventsThatAppendsHaveWritten) {
  const auto event = [](uint64_t position, const std::string& what) {
    return "~" + EventKey("{t}", position) + what;
  };
  Write(AppendOf("{t}", std::vector<std::string>(100, "seen")));
  const std::string token = TokenOf("{t}");
  LetRecordingEnd();
  Write(AppendOf("{t}", {"a", "b", "c"}));
  Write(AppendOf("{t}", {"d", "e"}));
  // These writes give old events higher versions than the new ones have, and make a gap.
  Set(EventKey("{t}", 100), "put");
  Set(EventKey("{t}", 102), "put");
  Write(Delete{EventKey("{t}", 104)});
  EXPECT_THAT(Open("{t}", token).Read(),
              ElementsAre(event(101, "=a"), event(103, "=c"), event(105, "=e"), "~{t}=105",
                          event(100, "=put"), event(102, "=put"), event(104, " deleted")));
}

TEST_F(WatchTest, AFollowerOfALogGetsNewEventsWithTheCounterButNoTrims) {
  Write(AppendOf("{t}", {"old"}));
  WatchClient watch(world_, other_,
                    {.query = {.key = "{t}", .is_prefix = false, .with_events = true}});
  EXPECT_THAT(watch.Read(), ElementsAre("~{t}=1"));
  Write(Delete{EventKey("{t}", 1)});
  Set("{t}/other", "v");
  Write(AppendOf("{t}", {"new"}));
  EXPECT_THAT(watch.Read(), ElementsAre("{t}=2", EventKey("{t}", 2) + "=new"));
}

TEST_F(WatchTest, AsOfStaysBeforeAWriteThatIsNotToldYet) {
  WatchClient watch(world_, other_, {.query = {"{t}"}, .progress = 100ms});
  (void)watch.Read();
  world_.HoldApplier(owner_);
  (void)world_.Put(owner_, "{t}", "v");
  const UnixMillis proposed = *world_.at(owner_).ClusterTime();
  (void)world_.PassUntil([&] { return watch.Read(), watch.received == 12; });
  EXPECT_LE(watch.last->as_of, proposed + 1);
  world_.ReleaseApplier(owner_);
  (void)world_.PassUntil([&] { return watch.Read(), watch.last->as_of > proposed + 1000; }, 1s);
}

TEST_F(WatchTest, AsOfStopsWhenTheOwnerIsCutOff) {
  WatchClient watch(world_, owner_, {.query = {"{t}"}, .progress = 100ms});
  world_.Pass(1s);
  world_.Isolate(owner_);
  const UnixMillis isolated = *world_.at(owner_).ClusterTime();
  (void)world_.PassUntil([&] { return watch.Read(), watch.end.has_value(); });
  EXPECT_THAT(watch.last->as_of,
              ::testing::AllOf(::testing::Ge(isolated - 500), ::testing::Le(isolated + 1)));
}

TEST_F(WatchTest, ANodeThatIsCutOffSaysSoWithinSeconds) {
  for (const NodeId node : {owner_, other_}) {
    WatchClient watch(world_, node, {.query = {"{t}"}});
    (void)watch.Read();
    world_.Isolate(node);
    EXPECT_LE(world_.PassUntil([&] { return watch.Read(), watch.end.has_value(); }), Duration(4s));
    EXPECT_EQ(watch.end->end->reason, Reason::kNoMajority);
    world_.Heal();
    world_.Pass(5s);
  }
}

TEST_F(WatchTest, AnIdleWatchIsToldOfProgressAndKeepsNoNodeFromStopping) {
  WatchClient watch(world_, other_, {.query = {"a"}, .progress = 1s});
  (void)watch.Read();
  const UnixMillis began = watch.last->as_of;
  watch.received = 0;
  (void)world_.PassUntil([&] { return watch.Read(), watch.received == 10; }, 11s);
  EXPECT_GE(watch.last->as_of, began + 8000);
  EXPECT_TRUE(world_.at(other_).IsIdle());
}

TEST_F(WatchTest, WatchersOfOnePrefixShareTheirPollsAndOtherKeysCostNone) {
  std::vector<WatchClient> watches;
  watches.reserve(50);
  for (int i = 0; i < 50; ++i) (void)watches.emplace_back(Open("{t}a")).Read();
  int polls = 0;
  CountPolls(polls);
  Set("{t}b", "v");
  EXPECT_EQ(polls, 0);
  Set("{t}a", "v");
  for (WatchClient& watch : watches) EXPECT_THAT(watch.Read(), ElementsAre("{t}a=v"));
  EXPECT_EQ(polls, 1);
}

TEST_F(WatchTest, AfterOwnersHaveChangedThereIsOnePollForEachAgain) {
  WatchClient watch(world_, other_, {.query = {"a"}, .progress = 1s});
  const auto read_for = [&](Duration time) {
    for (const Instant until = world_.now() + time; world_.now() < until; world_.Pass(100ms))
      (void)watch.Read();
  };
  world_.Kill(owner_);
  read_for(3s);
  world_.Restart(owner_);
  read_for(25s);
  ASSERT_TRUE(world_.IsServedAsDesired());
  int polls = 0;
  CountPolls(polls);
  read_for(5s);
  EXPECT_THAT(polls, ::testing::AllOf(::testing::Ge(4 * 3), ::testing::Le(6 * 3)));
}

TEST_F(WatchTest, NothingIsRecordedWithoutWatchers) {
  Set("{t}", "v");
  EXPECT_EQ(CountsOf(owner_).watch_recent_bytes, 0U);
  (void)TokenOf("{t}");
  Set("{t}", "v");
  EXPECT_GT(CountsOf(owner_).watch_recent_bytes, 0U);
  LetRecordingEnd();
  EXPECT_EQ(CountsOf(owner_).watch_recent_bytes, 0U);
}

class WatchLimitsTest : public WatchTest {
 protected:
  WatchLimitsTest()
      : WatchTest({.limits = {.max_inflight_bytes = 4U << 20U, .max_watches = 20},
                   .recent_event_bytes = 10'000}) {}
};

TEST_F(WatchLimitsTest, OneWatchTooManyIsRefusedUntilAnotherIsClosed) {
  WatchClient first = Open("a");
  for (int i = 1; i < 20; ++i) (void)Open("a");
  WatchClient refused = Open("a");
  (void)refused.Read();
  EXPECT_EQ(refused.end->end->reason, Reason::kOverloaded);
  EXPECT_THAT(refused.end->end->message, HasSubstr("limits.max_watches"));
  first.Close();
  EXPECT_FALSE(TokenOf("a").empty());
}

TEST_F(WatchLimitsTest, AWatcherThatDoesNotReadFillsNoMemoryAndGetsTheNewestLater) {
  WatchClient watch = Open("{t}");
  (void)watch.Read();
  for (int i = 0; i < 300; ++i) Set("{t}", std::to_string(i));
  EXPECT_LT(CountsOf(other_).watch_unread_bytes, 1000U);
  EXPECT_LE(CountsOf(owner_).watch_recent_bytes, 10'000U);
  EXPECT_THAT(watch.Read(), ElementsAre("{t}=0", "{t}=1", "~{t}=299"));
}

TEST_F(WatchLimitsTest, TheOldestEventsOfAllShardsAreDroppedFirst) {
  WatchClient watch = Open("{t}");
  (void)watch.Read();
  world_.at(owner_).SetUsageOfOtherShards({.recorded_event_bytes = 50'000});
  for (int i = 0; i < 30; ++i) Set("{t}", std::string(400, 'v'));
  EXPECT_GT(world_.at(owner_).usage().recorded_event_bytes, 12'000U);
  EXPECT_GT(CountsOf(owner_).watch_recent_bytes, 9000U);
  world_.at(owner_).SetUsageOfOtherShards({.recorded_event_bytes = 57'000});
  EXPECT_GT(CountsOf(owner_).watch_recent_bytes, 2000U);
  EXPECT_LE(CountsOf(owner_).watch_recent_bytes, 3000U);
}

TEST_F(WatchLimitsTest, WhoHoldsLargeValuesUnreadIsEndedSoThatOthersGetThem) {
  Set("{t}", std::string(600U << 10U, 'v'));
  WatchClient deaf = Open("{t}");
  (void)Open("{t}");
  WatchClient small = Open("a");
  WatchClient large = Open("{t}");
  Set("a", "v");
  EXPECT_THAT(small.Read(), ElementsAre("a=v"));
  EXPECT_THAT(large.Read(), IsEmpty());
  world_.Pass(Watches::kUnreadFor + 1s);
  (void)deaf.Read();
  EXPECT_EQ(deaf.end->end->reason, Reason::kOverloaded);
  deaf.Close();
  world_.Settle();
  EXPECT_THAT(large.Read(), SizeIs(1));
}

TEST_F(WatchTest, OnlyAWatchOfMessagesSeesThem) {
  const std::string prefix(kMessagePrefix);
  Set(prefix + "1", "a");
  WatchClient messages = Open(prefix);
  EXPECT_THAT(messages.Read(), ElementsAre("~" + prefix + "1=a"));
  WatchClient all = Open("");
  EXPECT_THAT(all.Read(), IsEmpty());
  Set(prefix + "2", "b");
  EXPECT_THAT(messages.Read(), ElementsAre(prefix + "2=b"));
  EXPECT_THAT(all.Read(), IsEmpty());
}

TEST_F(WatchTest, TheEventsOfLargePatchesComeInPiecesAndOnceFromEveryToken) {
  const std::string value(1U << 20U, 'v');
  Mutation patches;
  std::vector<std::string> expected;
  for (int i = 0; i < 10; ++i) {
    const std::string key = fmt::format("{{t}}{}", i);
    const CallId put = world_.Put(other_, key, value);
    world_.Await(put);
    patches.writes.push_back(PatchOf(key, world_.VersionOf(put), value.size(), 1, "p"));
    expected.push_back("~" + key + "=pvvvvvvv");
  }
  WatchClient watch = Open("{t}");
  (void)watch.Read();
  Write(patches);
  std::vector<std::string> first;
  ASSERT_TRUE(watch.ReadOnce(first));
  EXPECT_EQ(first, std::vector(expected.begin(), expected.begin() + 8));
  EXPECT_THAT(Open("{t}", watch.last->token).Read(), ElementsAre(expected[8], expected[9]));
  EXPECT_THAT(watch.Read(), ElementsAre(expected[8], expected[9]));
  Set("{t}0", "small");
  EXPECT_THAT(watch.Read(), ElementsAre("{t}0=small"));
}

TEST_F(WatchTest, ThePortHasItsOwnLimitOfWatches) {
  world_.at(other_).SetLimits({.max_watches = 1});
  const auto opens = [this](WatchId id) {
    world_.at(other_).OnWatch(id, {.query = {"{t}"}}, world_.now());
    world_.Settle();
    return !world_.TakeUpdates(other_, id).at(0).end;
  };
  EXPECT_TRUE(opens(kFirstPortWatch));
  EXPECT_FALSE(opens(WatchId{kFirstPortWatch.value + 1}));
  EXPECT_TRUE(opens(WatchId{1}));
  world_.at(other_).OnWatchClosed(kFirstPortWatch, world_.now());
  EXPECT_TRUE(opens(WatchId{kFirstPortWatch.value + 2}));
}

}  // namespace
}  // namespace kvd::node
