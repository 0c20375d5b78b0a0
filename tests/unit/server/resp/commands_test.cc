// What is kvd's own about the commands. Redis' tests check the rest, see tests/redis.

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <sstream>
#include <string>
#include <variant>

#include "common/hash.h"
#include "common/reserved_keys.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

using CommandsTest = Talking;

TEST_F(CommandsTest, AStringIsAPlainValueAndALoneGetOrSetOneOperation) {
  EXPECT_EQ(Say("SET k v"), "+OK");
  EXPECT_EQ(Say("GET k"), "$1 v");
  EXPECT_EQ(backend_.keys.at("k").value, "v");
  EXPECT_THAT(backend_.served, ElementsAre("put", "get"));
}

TEST_F(CommandsTest, AChangeKeepsTheExpiryTimeAndAnOverwriteRemovesIt) {
  EXPECT_EQ(Say("SET k 1 EX 100\nPTTL k"), "+OK :100000");
  backend_.Pass(40s);
  EXPECT_EQ(Say("APPEND k 0"), ":2");
  EXPECT_EQ(Say("INCR k"), ":11");
  EXPECT_EQ(Say("RENAME k other"), "+OK");
  EXPECT_EQ(Say("TTL other"), ":60");
  EXPECT_EQ(Say("SET other v"), "+OK");
  EXPECT_EQ(Say("TTL other"), ":-1");
}

TEST_F(CommandsTest, ExpireKeepsAValueThatItHasNotRead) {
  Say("SET k value");
  EXPECT_EQ(Say("EXPIRE k 10"), ":1");
  EXPECT_EQ(Say("GET k"), "$5 value");
  EXPECT_EQ(Say("PEXPIREAT k 5\nEXISTS k"), ":1 :0");
  EXPECT_EQ(Say("SET k v EX 9999999999\nTTL k"), "+OK :3155760000");
}

TEST_F(CommandsTest, AHashIsOneValueThatNoStringCanPassFor) {
  EXPECT_EQ(Say("HSET h b 2 a 1"), ":2");
  EXPECT_EQ(Say("HGETALL h"), "*4 $1 a $1 1 $1 b $1 2");
  for (const char* command : {"GET h", "INCR h", "APPEND h x", "GETSET h x", "SETBIT h 1 1"}) {
    EXPECT_THAT(Say(command), StartsWith("-WRONGTYPE")) << command;
  }
  EXPECT_EQ(Say(R"(SET s "\xff\x00kvd:resp:hash")"), "+OK");
  EXPECT_THAT(Say(R"(APPEND s "\x01")"), HasSubstr("mark a hash"));
  EXPECT_EQ(Say("HDEL h a b\nEXISTS h"), ":2 :0");
}

TEST_F(CommandsTest, BitsAreCountedWithinARangeOfBytesOrBits) {
  Say(R"(SET k "\x0f\xf0")");
  EXPECT_EQ(Say("BITCOUNT k\nBITCOUNT k 1 -1\nBITCOUNT k 5 9 BIT"), ":8 :4 :5");
  EXPECT_EQ(Say("BITPOS k 1\nBITPOS k 0 4 -1 BIT\nBITPOS k 1 12 -1 BIT"), ":4 :12 :-1");
}

TEST_F(CommandsTest, ACommandThatFailsHalfWayChangesNothing) {
  backend_.in_effect.limits.max_value_bytes = 4;
  EXPECT_THAT(Say("MSET a 1 b 12345\nEXISTS a"), EndsWith("max_value_bytes) :0"));
  EXPECT_THAT(Say("SETRANGE a 9223372036854775807 x"), HasSubstr("maximum allowed size"));
  EXPECT_TRUE(backend_.keys.empty());
}

TEST_F(CommandsTest, WhatIsLackingIsNamedAndAbortsATransaction) {
  EXPECT_EQ(Say("GEOPOS p"), "-ERR unknown command 'GEOPOS': kvd has no geospatial indexes");
  EXPECT_THAT(Say("MULTI\nSET k v\ngeopos p a\nEXEC"),
              HasSubstr("no geospatial indexes -EXECABORT"));
  EXPECT_TRUE(backend_.keys.empty());
}

TEST_F(CommandsTest, ExecWithArgumentsDiscardsTheTransactionAndItsWatches) {
  EXPECT_THAT(Say("WATCH k\nMULTI\nSET k v\nEXEC now"), HasSubstr("+QUEUED -EXECABORT"));
  EXPECT_EQ(Say("SETNX k other"), ":1");
  EXPECT_EQ(Say("MULTI\nDEL k\nEXEC"), "+OK +QUEUED *1 :1");
}

TEST_F(CommandsTest, EachRowHasTheFlagsThatItsFunctionNeeds) {
  for (const Command& command : AllCommands()) {
    SCOPED_TRACE(command.name);
    EXPECT_EQ(FindCommand(command.name), &command);
    EXPECT_EQ(command.has(kWalks), std::holds_alternative<Command::OnAllKeys>(command.run));
    EXPECT_TRUE(command.has(kBarrier) || !command.has(kWalks));
    EXPECT_TRUE(command.has(kNoScript) || std::holds_alternative<Command::OnKeys>(command.run));
    EXPECT_TRUE(command.has(kNoMulti) || !std::holds_alternative<Command::OnServer>(command.run));
  }
}

TEST_F(CommandsTest, CommandInfoTellsTheKeysAndFlagsOfAnyCommand) {
  EXPECT_THAT(Say("COMMAND INFO watch"), HasSubstr("watch :-2 *1 +noscript :1 :-1 :1"));
  EXPECT_THAT(Say("COMMAND INFO FLUSHALL"), HasSubstr("*3 +write +noscript +no_multi :0 :0 :0"));
  EXPECT_THAT(Say("COMMAND INFO getset"), HasSubstr("getset :3 *1 +write :1 :1 :1"));
  EXPECT_THAT(Say("COMMAND INFO dbsize"), HasSubstr("*2 +readonly +noscript :0"));
}

TEST_F(CommandsTest, UnwatchEndsWatchingOnlyOutsideOfMulti) {
  EXPECT_EQ(Say("WATCH k\nSET k v\nMULTI\nUNWATCH\nEXEC"), "+OK +OK +OK +QUEUED *-1");
  EXPECT_EQ(Say("WATCH k\nSET k v\nUNWATCH\nMULTI\nUNWATCH\nEXEC"),
            "+OK +OK +OK +OK +QUEUED *1 +OK");
}

TEST_F(CommandsTest, AtomicCommandsRefuseTooManyKeysAndCountingOnesTakeThem) {
  for (int i = 0; i < 2500; i += 2) backend_.Put("k" + std::to_string(i), "v");
  EXPECT_THAT(Say("MGET" + Numbered("k", 1001)), StartsWith("*1001 "));
  EXPECT_THAT(Say(AsArray("MGET" + Numbered("k", 16'001))), HasSubstr("the limit is 16000"));
  EXPECT_EQ(Say(AsArray("EXISTS" + Numbered("k", 16'001)) + "\r\nPING"), ":1250 +PONG");
  EXPECT_EQ(Say(AsArray("DEL" + Numbered("k", 16'001))), ":1250");
}

TEST_F(CommandsTest, TheDefaultUserLogsInWithAnyPasswordOnlyWhereNoneIsNeeded) {
  EXPECT_EQ(Say("AUTH default x\nSET k v"), "+OK +OK");
  EXPECT_THAT(Say("HELLO 3 AUTH default x"), StartsWith("%7"));
  for (const char* line : {"AUTH x", "AUTH other x"}) EXPECT_THAT(Say(line), StartsWith("-ERR"));
  EXPECT_THAT(Say(Connect({.needs_identity = true}), "AUTH default x"), StartsWith("-ERR"));
  backend_.in_effect.resp.users.emplace_back().name = "billing";
  EXPECT_THAT(Say("AUTH default x"), StartsWith("-WRONGPASS"));
}

TEST_F(CommandsTest, AReplyCannotBeBlownUp) {
  backend_.Put("big", std::string(1'000'000, 'v'));
  std::string again;
  std::string in_multi = "MULTI\nSET k v";
  for (int i = 0; i < 100; ++i) again += " big";
  for (int i = 0; i < 100; ++i) in_multi += "\nGET big";
  EXPECT_THAT(Say("MULTI\nSET k v\nMGET" + again + "\nEXEC"),
              HasSubstr("+QUEUED -ERR this would read and write more than 64 MiB"));
  EXPECT_THAT(Say(in_multi + "\nEXEC"), HasSubstr("+QUEUED -ERR this would read"));
  EXPECT_THAT(Say("HSET h f v\nHRANDFIELD h -1000000000"), HasSubstr("more than 64 MiB"));
  EXPECT_FALSE(backend_.keys.contains("k"));
}

TEST_F(CommandsTest, ManyCommandsOnPartsOfOneStringDoNotEachCostTheString) {
  backend_.in_effect.resp.script_time = std::chrono::seconds(60);
  backend_.Put("s", std::string(1'000'000, '\0'));
  std::string in_multi = "MULTI";
  for (int i = 0; i < 200; ++i) {
    in_multi += fmt::format("\nSETBIT s {0} 1\nGETBIT s {0}\nAPPEND s a\nSTRLEN s", 999 * i);
  }
  EXPECT_THAT(Say(in_multi + "\nEXEC"), EndsWith(" :0 :1 :1000200 :1000200"));
  EXPECT_EQ(Say(R"(EVAL "for i = 0, 9999 do redis.call('setbit', 's', 8e6 - 1 - i, 1) end" 0)"),
            Say("GET none"));
  EXPECT_EQ(Say("BITCOUNT s 0 999999"), ":10200");
}

TEST_F(CommandsTest, ChangesOfPartsOfAStringReachNeitherItsCopyNorAnEarlierState) {
  const std::string changes = "redis.call('append', 's', 'x') redis.call('append', 's', 'y') ";
  const std::string too_long = "redis.call('setrange', 't', 999999, 'z') redis.call('del', 't') ";
  backend_.in_effect.resp.script_time = std::chrono::seconds(60);
  Say("MULTI\nAPPEND s a\nAPPEND s b\nCOPY s copy\nAPPEND s c\nAPPEND s d\nEXEC");
  EXPECT_EQ(Say("MGET s copy"), "*2 $4 abcd $2 ab");
  EXPECT_THAT(Say("APPEND s e\nEVAL \"" + changes + "while true do " + too_long + "end\" 0\nGET s"),
              ::testing::ContainsRegex("more than 64 MiB.* .5 abcde$"));
}

TEST_F(CommandsTest, ARefusedChangeOfAPartLosesNoString) {
  backend_.Put("s", "old");
  const std::string mark = R"(SETRANGE s 0 "\xff\x00kvd:resp:hash\x01")";
  EXPECT_THAT(Say("MULTI\nAPPEND s er\n" + mark + "\nEXEC"), HasSubstr("may not begin with"));
  EXPECT_EQ(Say("GET s"), "$5 older");

  // Only the last of its fields completes the mark.
  const std::string fields =
      "BITFIELD s SET i64 0 -71939437806063003 SET i64 64 8318212731739269121";
  EXPECT_THAT(Say("MULTI\nAPPEND s !\n" + fields + "\nEXEC"), HasSubstr("may not begin with"));
  EXPECT_THAT(Say("GET s"), HasSubstr(" older"));
}

class WalksTest : public Talking {
 protected:
  WalksTest() {
    backend_.max_atomic_keys = 1000;
    for (int i = 0; i < kKeys; ++i) backend_.Put("k" + std::to_string(i), "v");
  }

  // Scans to the end. `between` is called after each page.
  std::multiset<std::string> ScanAll(const std::string& options,
                                     const std::function<void()>& between) {
    std::multiset<std::string> keys;
    std::string cursor = "0";
    do {
      std::istringstream reply(Say("SCAN " + cursor + options));
      std::string head;
      reply >> head >> head >> cursor >> head;
      EXPECT_LT(std::stoull(cursor), uint64_t{1} << 53U);
      for (std::string key; reply >> head >> key;) keys.insert(key);
      between();
    } while (cursor != "0" && keys.size() < 4 * backend_.keys.size());
    EXPECT_EQ(cursor, "0") << "the scan does not end";
    return keys;
  }

  // Adds `count` keys to the partition that is read first.
  void FillFirstPartition(const std::string& prefix, size_t count) {
    const size_t until = backend_.keys.size() + count;
    for (int i = 0; backend_.keys.size() < until; ++i) {
      const std::string key = prefix + std::to_string(i);
      if (Hash64(key) % FakeBackend::kPartitions == 0) backend_.Put(key, "v");
    }
  }

  // Sends `lines`, and returns after the cluster has served `pages` operations.
  void BeginWalk(Session& session, std::string_view lines, size_t pages) {
    backend_.served.clear();
    Send(session, lines);
    while (backend_.served.size() < pages) ASSERT_TRUE(backend_.Step());
  }

  static constexpr int kKeys = 2500;
};

TEST_F(WalksTest, AScanReturnsEachKeyOnce) {
  EXPECT_EQ(ScanAll("", [] {}).size(), size_t{kKeys});
  EXPECT_THAT(ScanAll(" MATCH *249?", [] {}), ::testing::SizeIs(10));
}

TEST_F(WalksTest, AScanEndsAndMissesNothingIfEachCallReachesAnotherNode) {
  const auto keys = ScanAll("", [this] { commons_.cursors = {}; });
  EXPECT_EQ(std::set(keys.begin(), keys.end()).size(), size_t{kKeys});
}

TEST_F(WalksTest, AScanThroughSeveralNodesKeepsItsPlaceInALargePartition) {
  FillFirstPartition("large", 12'000);
  const size_t all = backend_.keys.size();
  EXPECT_EQ(ScanAll(" COUNT 1000", [] {}).size(), all);
  EXPECT_EQ(backend_.keys.size(), all) << "a scan at one node writes nothing";
  backend_.before = [asked =
                         0](const node::Operation& operation) mutable -> std::optional<Refusal> {
    if (std::holds_alternative<node::Scan>(operation) || ++asked % 2 == 0) return std::nullopt;
    return Refusal{Reason::kOverloaded, "each first attempt at a place is refused"};
  };
  int calls = 0;
  const auto keys = ScanAll("", [&] {
    if (++calls < 20) commons_.cursors = {};
  });
  EXPECT_LT(calls, 20);
  EXPECT_EQ(std::set(keys.begin(), keys.end()).size(), all);
  EXPECT_LT(keys.size(), all + 1000);
  EXPECT_EQ(backend_.keys.size(), all + 2);
  for (const auto& [key, stored] : backend_.keys) {
    EXPECT_EQ(IsMessageKey(key), Roster::IsKey(key) && stored.expires_at != 0);
  }
}

TEST_F(WalksTest, AScanWhosePlaceCannotBeStoredEndsItsPartition) {
  FillFirstPartition("large", 7000);
  backend_.before = [](const node::Operation& operation) -> std::optional<Refusal> {
    if (std::holds_alternative<node::Scan>(operation)) return std::nullopt;
    return Refusal{Reason::kNoMajority, "no"};
  };
  const auto keys = ScanAll("", [this] { commons_.cursors = {}; });
  EXPECT_EQ(std::set(keys.begin(), keys.end()).size(), backend_.keys.size());
  EXPECT_FALSE(backend_.logged.empty());
}

TEST_F(WalksTest, AWalkEndsWithItsConnection) {
  FillFirstPartition("large", 5000);
  for (const char* lines : {"DBSIZE", "KEYS *x", "SCAN 0 COUNT 9999", "MULTI\nDBSIZE\nEXEC"}) {
    Session& leaver = Connect();
    BeginWalk(leaver, lines, 2);
    leaver.Close();
    Settle();
    std::erase(backend_.served, "drop");
    EXPECT_LE(backend_.served.size(), 3U) << lines;
    EXPECT_TRUE(backend_.range_snapshots.empty()) << lines;
    EXPECT_EQ(commons_.walk_memory.bytes() + commons_.running_bytes, 0U) << lines;
  }
}

TEST_F(WalksTest, ATransactionThatWritesOutlivesItsConnection) {
  BeginWalk(session_, "MULTI\nDBSIZE\nSET new v\nEXEC", 2);
  session_.Close();
  Settle();
  EXPECT_TRUE(backend_.keys.contains("new"));
}

TEST_F(WalksTest, AClientThatHasOnlyEndedItsSendingGetsItsCount) {
  BeginWalk(session_, "DBSIZE", 2);
  backend_.Pass(std::chrono::seconds(10));
  session_.OnClientLeft();
  Settle();
  EXPECT_EQ(Heard(session_), ":2500");
}

TEST_F(WalksTest, CountsShareOneScanThatOutlivesItsFirstCaller) {
  uint32_t pages = 0;
  backend_.before = [&](const node::Operation& operation) -> std::optional<Refusal> {
    const auto* scan = std::get_if<node::Scan>(&operation);
    if (scan != nullptr && scan->partition) ++pages;
    return std::nullopt;
  };
  Say("DBSIZE");
  const uint32_t alone = std::exchange(pages, 0);
  BeginWalk(session_, "DBSIZE", 1);
  for (int i = 0; i < 20; ++i) Send(Connect(), "DBSIZE");
  while (pages < 2) ASSERT_TRUE(backend_.Step());
  session_.Close();
  Settle();
  EXPECT_LE(pages, 2 * alone);
  for (size_t i = 1; i < sessions_.size(); ++i) EXPECT_EQ(Heard(*sessions_[i]), ":2500");
}

TEST_F(WalksTest, ACountThatJoinsAnotherSeesAllEarlierWrites) {
  FillFirstPartition("large", 12'000);
  for (size_t pages = 1; pages <= 6; ++pages) {
    BeginWalk(session_, "DBSIZE", pages);
    FillFirstPartition("early", 1);
    EXPECT_EQ(Say(Connect(), "DBSIZE"), ":" + std::to_string(backend_.keys.size()));
  }
}

TEST_F(WalksTest, EachCallerOfASharedCountNeedsTheRightUntilItsEnd) {
  const security::Identity bob{config::IdentityRole::kClient, "bob", "kvd://test/client/bob"};
  Session& limited = Connect({.certified = bob, .needs_identity = true});
  Send(limited, "DBSIZE");
  BeginWalk(session_, "DBSIZE", 5);
  backend_.rules = {{bob.uri, {config::Permission::kRead}, "k1"}};
  Settle();
  EXPECT_THAT(Heard(limited), StartsWith("-NOPERM"));
  EXPECT_EQ(Heard(session_), ":2500");
}

TEST_F(WalksTest, KeysAndDbsizeOfAShortRangeTakeOnePage) {
  backend_.max_atomic_keys = node::kMaxScanLimit;
  EXPECT_EQ(Say("DBSIZE"), ":2500");
  EXPECT_THAT(backend_.served, ElementsAre("scan"));
  backend_.served.clear();
  EXPECT_THAT(Say("KEYS *"), StartsWith("*2500 "));
  EXPECT_THAT(backend_.served, ElementsAre("scan"));
}

// A transaction renames a key before each operation, from one end of the range to the other.
class WalksBesideRenamesTest : public WalksTest {
 protected:
  WalksBesideRenamesTest() {
    FillFirstPartition("large", 12'000);
    backend_.before = [this](const node::Operation& operation) -> std::optional<Refusal> {
      backend_.keys.erase(backend_.keys.begin());
      backend_.Put("z" + std::to_string(++renames_), "v");
      const auto* scan = std::get_if<node::Scan>(&operation);
      const bool is_later_page = scan != nullptr && scan->query.range.start > "large";
      if (is_later_page && losses_ > 0) {
        --losses_;
        backend_.range_snapshots.clear();
      }
      return std::nullopt;
    };
  }

  int renames_ = 0;
  int losses_ = 0;  // How many more snapshots are lost after their first page.
};

TEST_F(WalksBesideRenamesTest, KeysAndDbsizeOfALongRangeShowOneState) {
  EXPECT_THAT(Say("KEYS *").substr(0, 7), "*14500 ");
  EXPECT_EQ(Say("DBSIZE"), ":14500");
  EXPECT_THAT(Say("MULTI\nDBSIZE\nEXEC"), EndsWith(":14500"));
  EXPECT_TRUE(backend_.range_snapshots.empty());
}

TEST_F(WalksBesideRenamesTest, AWalkThatLosesItsSnapshotBeginsAgainAFewTimes) {
  losses_ = 2;
  EXPECT_THAT(Say("KEYS *").substr(0, 7), "*14500 ");
  EXPECT_EQ(std::exchange(losses_, 2), 0);
  EXPECT_EQ(Say("DBSIZE"), ":14500");
  EXPECT_EQ(std::exchange(losses_, 100), 0);
  EXPECT_THAT(Say("KEYS *"), StartsWith("-"));
  EXPECT_THAT(Say("DBSIZE"), StartsWith("-"));
  EXPECT_TRUE(backend_.range_snapshots.empty());
}

TEST_F(WalksTest, ASnapshotThatMeetsTooManyWritersIsAskedForAgainAFewTimes) {
  int refusals = 0;
  backend_.before = [&](const node::Operation& operation) -> std::optional<Refusal> {
    const auto* read = std::get_if<node::RangeRead>(&operation);
    if (read == nullptr || read->release != 0 || refusals == 0) return std::nullopt;
    --refusals;
    return Refusal{Reason::kOverloaded, "the keys change all the time"};
  };
  refusals = 3;
  EXPECT_THAT(Say("KEYS *").substr(0, 6), "*2500 ");
  EXPECT_EQ(std::exchange(refusals, 3), 0);
  EXPECT_EQ(Say("DBSIZE"), ":2500");
  EXPECT_EQ(std::exchange(refusals, 4), 0);
  EXPECT_THAT(Say("DBSIZE"), StartsWith("-"));
  EXPECT_TRUE(backend_.range_snapshots.empty());
}

TEST_F(WalksTest, KeysAndDbsizeTakeNoSnapshotBelowFeatureLevel11) {
  backend_.has_atomic_pages = false;
  EXPECT_EQ(Say("DBSIZE"), ":2500");
  EXPECT_THAT(Say("KEYS *"), StartsWith("*2500 "));
  EXPECT_THAT(backend_.served, ::testing::Each("scan"));
}

TEST_F(WalksTest, AllKeysAreCountedListedAndFlushedInTheirPlaceOfAPipeline) {
  EXPECT_EQ(Say("SET new v\nDBSIZE\nKEYS n*\nFLUSHALL\nSET last v\nDBSIZE"),
            "+OK :2501 *1 $3 new +OK +OK :1");
}

TEST_F(WalksTest, QueuedDbsizeAndKeysSeeTheTransactionsEarlierWritesOnly) {
  EXPECT_THAT(Say("MULTI\nDBSIZE\nMSET new v k1 v\nDBSIZE\nDEL k1 k2 absent\nDBSIZE\nEXEC"),
              EndsWith("*5 :2500 +OK :2501 :2 :2499"));
  EXPECT_THAT(Say("MULTI\nKEYS n*\nMSET now v other v\nKEYS n*\nDEL new\nKEYS n*\nEXEC"),
              EndsWith("*5 *1 $3 new +OK *2 $3 new $3 now :1 *1 $3 now"));
}

TEST_F(WalksTest, ATransactionWithAWalkStillWritesAtOnceAndObeysWatch) {
  EXPECT_THAT(Say("MULTI\nSET a 1\nKEYS a\nSET b 2\nEXEC"), EndsWith("*3 +OK *1 $1 a +OK"));
  EXPECT_THAT(backend_.served, ElementsAre("scan", "read", "transact"));
  EXPECT_THAT(Say("WATCH a\nDEL a\nMULTI\nDBSIZE\nEXEC"), EndsWith("*-1"));
}

TEST_F(WalksTest, ATransactionWhoseWalkFailsWritesNothing) {
  EXPECT_THAT(Say("MULTI\nSET a 1\nKEYS " + std::string(300, '?') + "\nEXEC"),
              HasSubstr("-EXECABORT Transaction discarded because of: ERR the pattern"));
  EXPECT_THAT(Say("MULTI\nSET a 1\nFLUSHALL\nEXEC"), HasSubstr("outside of MULTI -EXECABORT"));
  backend_.before = [](const node::Operation& operation) -> std::optional<Refusal> {
    if (!std::holds_alternative<node::Scan>(operation)) return std::nullopt;
    return Refusal{Reason::kNoMajority, "no"};
  };
  EXPECT_THAT(Say("MULTI\nSET a 1\nDBSIZE\nEXEC"), EndsWith("-CLUSTERDOWN no (NO_MAJORITY)"));
  EXPECT_EQ(backend_.keys.size(), size_t{kKeys});
}

TEST_F(WalksTest, TheWalksOfATransactionShareOneLimit) {
  for (int i = 0; i < 500; ++i) backend_.Put(std::string(4000, 'x') + std::to_string(i), "v");
  std::string multi = "MULTI";
  for (int i = 0; i < 40; ++i) multi += "\nKEYS x*";
  EXPECT_THAT(Say(multi + "\nEXEC"), EndsWith("take more than 64 MiB; use SCAN"));
}

TEST_F(WalksTest, AFlushThatStopsHalfWayIsNoErrorThatClientsRepeat) {
  backend_.before = [](const node::Operation& operation) -> std::optional<Refusal> {
    if (std::ranges::count(WritesOf(operation), "k7", &node::KeyWrite::key) == 0)
      return std::nullopt;
    return Refusal{Reason::kNoMajority, "no majority"};
  };
  EXPECT_THAT(Say("FLUSHDB"), StartsWith("-ERR only a part of the keys was deleted"));
}

class FlushTest : public WalksTest {
 protected:
  // Begins a flush. Then a key is written that it is deleting, and two that it has not seen yet.
  void FlushBesideWrites(bool client_leaves) {
    backend_.before = [=, this, is_first = true](const node::Operation& operation) mutable {
      if (WritesOf(operation).empty() || !std::exchange(is_first, false)) return std::nullopt;
      if (client_leaves) session_.OnClientLeft();
      for (const char* key : {"k1", "k999", "new"}) backend_.Put(key, "newer");
      return std::nullopt;
    };
    EXPECT_EQ(Say("FLUSHDB"), "+OK");
  }
};

TEST_F(FlushTest, WhileItsClientWaitsItAlsoDeletesKeysThatChange) {
  FlushBesideWrites(/*client_leaves=*/false);
  EXPECT_THAT(backend_.keys, ::testing::IsEmpty());
}

TEST_F(FlushTest, OnceItsClientHasLeftItSparesNewerWrites) {
  FlushBesideWrites(/*client_leaves=*/true);
  EXPECT_EQ(Say(Connect(), "KEYS *"), "*3 $2 k1 $4 k999 $3 new");
}

TEST_F(FlushTest, AClientMayCloseItsSideAfterTheCommand) {
  Send(session_, "FLUSHALL");
  session_.OnClientLeft();
  Settle();
  EXPECT_EQ(Heard(session_), "+OK");
  EXPECT_THAT(backend_.keys, ::testing::IsEmpty());
}

TEST_F(FlushTest, ItDeletesNothingIfItsClientGaveUpBeforeItBegan) {
  Send(session_, "FLUSHALL");
  backend_.Pass(std::chrono::seconds(2));
  session_.OnClientLeft();
  backend_.Put("new", "v");
  Settle();
  EXPECT_THAT(Heard(session_), HasSubstr("no key was deleted"));
  EXPECT_EQ(backend_.keys.size(), size_t{kKeys + 1});
}

class DatabaseTest : public Talking {
 protected:
  DatabaseTest() {
    backend_.in_effect.resp.databases = 1;
    backend_.Put("k", "kept");
  }

  bool IsKept() { return Say(Connect(), "GET k") == "$4 kept"; }
};

TEST_F(DatabaseTest, AfterARefusedSelectAConnectionWritesButCannotFlush) {
  EXPECT_THAT(Say("SELECT 1"), StartsWith("-ERR DB index is out of range"));
  for (const char* flush : {"FLUSHDB", "FLUSHALL ASYNC"}) {
    EXPECT_THAT(Say(flush), HasSubstr("may not flush")) << flush;
  }
  EXPECT_EQ(Say("SET new v\nGET k"), "+OK $4 kept");
}

TEST_F(DatabaseTest, SelectZeroAndResetEndTheRefusal) {
  EXPECT_THAT(Say("SELECT 1\nSELECT 0\nFLUSHDB"), EndsWith("+OK +OK"));
  EXPECT_THAT(Say("SELECT one\nRESET\nFLUSHDB"), EndsWith("+RESET +OK"));
}

TEST_F(DatabaseTest, NeitherATransactionNorAScriptHidesTheRefusal) {
  EXPECT_THAT(Say("MULTI\nSELECT 1\nDISCARD\nFLUSHDB"), HasSubstr("may not flush"));
  EXPECT_THAT(Say("MULTI\nSELECT 0\nDISCARD\nFLUSHDB"), HasSubstr("may not flush"));
  EXPECT_THAT(Say("EVAL \"return redis.call('flushdb')\" 0"), StartsWith("-ERR"));
  EXPECT_TRUE(IsKept());
}

}  // namespace
}  // namespace kvd::resp
