// keys, scan, count, del --prefix and the completion of keys, against a fake node.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "client/client.h"
#include "client/kvctl/shell/line_reader.h"
#include "kvd/v1/kv.pb.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/balancer.h"
#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using ::testing::HasSubstr;

class RunRangeTest : public RunWorld {
 protected:
  RunRangeTest() {
    for (const char* key : {"b2", "a", "b1", "c", "b3"}) Out({"put", key, "v"});
  }

  [[nodiscard]] nlohmann::json ErrObject() const { return nlohmann::json::parse(console_.err); }
};

TEST_F(RunRangeTest, PrefixAndBoundsChooseKeysOverShortPages) {
  node_.ShortenPages(2);
  EXPECT_EQ(Out({"keys"}), "a\nb1\nb2\nb3\nc\n");
  EXPECT_EQ(Out({"scan", "b", "--from", "b2"}), "b2\tv\nb3\tv\n");
  EXPECT_EQ(Out({"scan", "--keys-only", "--to", "b2"}), "a\nb1\n");
  EXPECT_EQ(Out({"count", "b"}), "3\n");
  EXPECT_EQ(Out({"count", "-o", "json"}), "{\"count\":5}\n");
  EXPECT_EQ(Out({"keys", "b*"}), "");
  EXPECT_THAT(console_.err, HasSubstr("no pattern"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"scan", "--from", "c", "--to", "a"}), HasSubstr("swap"));
}

TEST_F(RunRangeTest, AKeyIsOneLineWhateverItsBytes) {
  Out({"put", "x\n", "\xff"});
  EXPECT_EQ(Out({"scan", "x"}), "x\\x0a\t\\xff\n");
  EXPECT_EQ(Out({"scan", "78", "--key-encoding", "hex", "-o", "hex"}), "780a\tff\n");
}

TEST_F(RunRangeTest, TheTokenOfALimitContinuesWithTheNextKey) {
  node_.ShortenPages(2);
  Out({"keys", "--limit", "3", "-o", "json"});
  const std::string token = ErrObject()["next"];
  EXPECT_EQ(Out({"keys", "--after", token}), "b3\nc\n");
  Err(ExitCode::kUsage, {"keys", "--after", "user:7"});
  Err(ExitCode::kUsage, {"keys", "--limit", "0"});
}

TEST_F(RunRangeTest, AScanThatFailsSaysWhereToContinue) {
  node_.ShortenPages(2);
  node_.AfterEachPage([&](const v1::ScanRequest&) {
    node_.RefuseNext(1, {.reason = Reason::kDataDamaged, .message = "bad disk"});
  });
  Err(ExitCode::kDamaged, {"keys", "--no-atomic", "-o", "json"});
  node_.AfterEachPage(nullptr);
  const std::string token = ErrObject()["error"]["next"];
  EXPECT_EQ(Out({"keys", "--after", token}), "b2\nb3\nc\n");
}

TEST_F(RunRangeTest, AClosedPipeIsNotWorthAMessage) {
  console_.closed = true;
  for (const char* command : {"scan", "export"}) {
    EXPECT_EQ(Do({command}), ExitCode::kError);
    EXPECT_EQ(console_.err, "");
  }
}

TEST_F(RunRangeTest, DeletingAPrefixNeedsConsent) {
  EXPECT_THAT(Err(ExitCode::kUsage, {"del", "--prefix", "b"}), HasSubstr("--yes"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"del", "--prefix", "", "--yes"}), HasSubstr("--confirm"));
  Err(ExitCode::kUsage, {"del", "--prefix", "", "--confirm", "another"});
  Err(ExitCode::kUsage, {"del", "--prefix", "b", "--if-value", "w", "--yes"});
  Err(ExitCode::kUsage, {"del", "a", "--prefix", "b", "--yes"});
  console_.terminal = true;
  console_.in = "\ny\n";
  Err(ExitCode::kError, {"del", "--prefix", "b"});
  EXPECT_THAT(
      Out({"del", "--prefix", "b"}),
      ::testing::ContainsRegex("cluster demo .*, prefix \"b\".*deletes 3 keys.*deleted 3 keys"));
  EXPECT_EQ(Out({"keys"}), "a\nc\n");
}

// The first node lists the key. The deletion fails over to a node that has a later version.
TEST_F(RunRangeTest, AListingGoesOnAtAnotherNodeIfItsOnlyEndpointIsLost) {
  using client::FakeKvd;
  const auto store = FakeKvd::MakeStore();
  FakeKvd other({.node = "n2", .nodes = {"n1", "n2"}, .store = store});
  other.ShortenPages(1);
  for (const char* key : {"a", "b", "c", "d"}) Out({"-e", other.address(), "put", key, "v"});
  for (const char* command : {"keys", "export"}) {
    std::optional<FakeKvd> first(FakeKvd::Options{.nodes = {"n1", "n2"}, .store = store});
    first->ShortenPages(1);
    first->SetAddress("n2", other.address());
    endpoints_ = first->address();
    console_.on_out = [&] { first.reset(); };
    EXPECT_EQ(std::ranges::count(Out({command, "--no-atomic"}), '\n'), 4) << command;
    EXPECT_FALSE(first.has_value());
  }
}

TEST_F(RunRangeTest, AByteAndTheTextOfItsEscapeAreDifferentValuesInAScan) {
  Out({"put", "k1", "D:\xff"});
  Out({"put", "k2", R"(D:\xff)"});
  Out({"put", "k3", R"(D:\x)"});
  for (const bool terminal : {false, true}) {
    console_.terminal = terminal;
    EXPECT_EQ(Out({"scan", "k"}), "k1\tD:\\xff\nk2\tD:\\x5cxff\nk3\tD:\\x\n");
  }
}

TEST_F(RunRangeTest, CommandsOnManyKeysStayInTheClusterInWhichTheyBegan) {
  const client::FakeKvd other({.cluster_id = 1});
  client::Balancer tunnel(node_.address());
  for (const char* key : {"a", "b", "c"}) Out({"put", key, "v"});
  for (const char* node : {"n1", "n2"}) node_.SetAddress(node, tunnel.address());
  node_.ShortenPages(1);
  endpoints_ = tunnel.address();
  console_.terminal = true;
  console_.on_out = [&] { tunnel.Repoint(other.address()); };
  const std::vector<std::vector<std::string>> commands = {
      {"keys", "--no-atomic"}, {"export"}, {"del", "--prefix", "a"}};
  for (std::vector<std::string> words : commands) {
    words.insert(words.end(), {"--timeout", "1s"});
    // On a busy machine the time may be over before the other cluster has answered.
    EXPECT_TRUE(testing::Eventually([&] {
      tunnel.Repoint(node_.address());
      console_.in = "y\n";
      return Do(words) != ExitCode::kDone &&
             console_.err.find("leads to cluster") != std::string::npos;
    })) << console_.err;
    EXPECT_EQ(other.calls(), 0) << words[0];
  }
}

TEST_F(RunRangeTest, AListingThroughATunnelDoesNotGoOnAtALocalServer) {
  std::optional<client::FakeKvd> tunnel(client::FakeKvd::Options{.cluster_id = 1});
  tunnel->ShortenPages(1);
  tunnel->SetAddress("n1", node_.address());
  endpoints_ = tunnel->address();
  for (const char* key : {"a", "b", "c"}) Out({"put", key, "v"});
  console_.on_out = [&] { tunnel.reset(); };
  EXPECT_NE(Do({"keys", "--no-atomic", "--timeout", "2s"}), ExitCode::kDone);
  EXPECT_THAT(console_.out, ::testing::AnyOf("a\n", "a\nb\n"));
}

TEST_F(RunRangeTest, DeletingAPrefixKeepsWhatIsWrittenAfterItWasListed) {
  const auto writer = client::Client::Open({.endpoints = {node_.address()}, .timeout = {}});
  node_.AfterEachPage([&](const v1::ScanRequest&) { EXPECT_TRUE(writer->Put("a", "new").ok()); });
  EXPECT_EQ(Out({"del", "--prefix", "a", "--yes", "--no-atomic"}),
            "deleted 0 keys, kept 1 written meanwhile\n");
}

TEST_F(RunRangeTest, ASmallPrefixIsDeletedInOneTransaction) {
  EXPECT_EQ(Out({"del", "--prefix", "b", "--yes"}), "deleted 3 keys\n");
  EXPECT_THAT(node_.TakeSteps(), ::testing::ElementsAre("commit b1 b2 b3 range"));
}

TEST_F(RunRangeTest, DeletingAPrefixBesideASteadyWriterSaysThatKeysRemain) {
  const auto writer = client::Client::Open({.endpoints = {node_.address()}, .timeout = {}});
  std::atomic<int> pages = 0;
  node_.AfterEachPage([&](const v1::ScanRequest&) {
    EXPECT_TRUE(writer->Put("b-" + std::to_string(++pages), "v").ok());
  });
  EXPECT_EQ(Do({"del", "--prefix", "b", "--yes"}), ExitCode::kDegraded);
  EXPECT_THAT(console_.out, HasSubstr("kept 1 written meanwhile"));
  EXPECT_THAT(console_.err, HasSubstr("still has 1 key"));
  EXPECT_THAT(node_.TakeSnapshotSteps(), ::testing::IsEmpty());
}

TEST_F(RunRangeTest, CommandsReadOneStateUnlessTheyAreToldNotTo) {
  node_.ShortenPages(2);
  for (const char* command : {"keys", "scan", "count", "export"}) {
    Out({command});
    EXPECT_THAT(node_.TakeSnapshotSteps(), ::testing::ElementsAre(::testing::_, "release"));
    Out({command, "--no-atomic"});
    Out({command, "--consistency=stale"});
    EXPECT_THAT(node_.TakeSnapshotSteps(), ::testing::IsEmpty()) << command;
    Err(ExitCode::kUsage, {command, "--atomic", "--no-atomic"});
  }
  Out({"du"});
  EXPECT_THAT(node_.TakeSnapshotSteps(), ::testing::IsEmpty());
  Out({"get", "a", "c"});
  Out({"get", "b1", "b2", "--no-atomic"});
  EXPECT_THAT(node_.TakeSteps(), ::testing::ElementsAre("read a c"));
}

TEST_F(RunRangeTest, ALostSnapshotFailsAnExportButNotACount) {
  node_.ShortenPages(1);
  console_.on_out = [&] { node_.LoseSnapshots(); };
  EXPECT_THAT(Err(ExitCode::kNotFound, {"export"}), HasSubstr("--no-atomic"));
  std::atomic<int> pages = 0;
  node_.AfterEachPage([&](const v1::ScanRequest&) {
    if (++pages == 20) node_.LoseSnapshots();
  });
  EXPECT_EQ(Out({"count"}), "5\n");
}

TEST_F(RunRangeTest, AResumedExportWarnsOfItsTwoStates) {
  const std::string file = default_home_.path() / "all.jsonl";
  node_.ShortenPages(1);
  std::atomic<int> pages = 0;
  node_.AfterEachPage([&](const v1::ScanRequest&) {
    if (++pages == 20) node_.LoseSnapshots();
  });
  EXPECT_THAT(Err(ExitCode::kNotFound, {"export", file}), HasSubstr("--resume"));
  Err(ExitCode::kUsage, {"export", file, "--resume", "--atomic"});
  EXPECT_THAT(Out({"export", file, "--resume"}), HasSubstr("5 keys"));
  EXPECT_THAT(console_.err, HasSubstr("a later moment"));
}

TEST_F(RunRangeTest, KeysAreCompletedUnlessAShellWouldInterpretThem) {
  Out({"put", "b$(date)", "v"});
  EXPECT_EQ(Out({"__complete", "get", "b"}), "b1\t\nb2\t\nb3\t\n");
  EXPECT_EQ(Out({"__complete", "put", "a", "b"}), "");
}

TEST_F(RunRangeTest, CompletionOfManyKeysSharesNoMoreThanAllKeysDo) {
  for (int i = 100; i < 160; ++i) Out({"put", "user:" + std::to_string(i), "v"});
  Out({"put", "usual", "v"});
  EXPECT_THAT(Out({"__complete", "get", "u"}), HasSubstr("user:149\tand more\nusual\t"));
}

TEST(TextToInsertTest, IsOneWordOfWholeCharacters) {
  EXPECT_EQ(TextToInsert({{"it's a", ""}}, "i"), R"(t\'s\ a )");
  EXPECT_EQ(TextToInsert({{"gr\xC3\xBCn", ""}, {"gr\xC3\xB6l", ""}}, "g"), "r");
}

// A list in the JSON of du, as "name=bytes/keys ".
std::string RankedByDu(const std::string& json, const char* list) {
  const auto report = nlohmann::json::parse(json);
  std::string text;
  for (const auto& row : report.at(list)) {
    text += row.at("key").get<std::string>() + "=" + row.at("bytes").dump() + "/" +
            row.at("count").dump() + " ";
  }
  return text;
}

TEST_F(RunRangeTest, DuRanksPrefixesAndKeysOverShortPages) {
  for (const char* key : {"u:1:a", "u:1:b:c", "u:2:a", "u:3"}) Out({"put", key, "12345"});
  Out({"put", "v/big", std::string(25, 'v')});
  node_.ShortenPages(2);
  EXPECT_EQ(RankedByDu(Out({"du", "-o", "json"}), "prefixes"),
            "u:=40/4 v/=30/1 u:1:=22/2 u:2:=10/1 ");
  EXPECT_EQ(RankedByDu(Out({"du", "--limit=2", "-o", "json"}), "keys"), "v/big=30/1 u:1:b:c=12/1 ");
  EXPECT_EQ(RankedByDu(Out({"du", "u:", "--depth=1", "-o", "json"}), "prefixes"),
            "u:1:=22/2 u:2:=10/1 ");
  EXPECT_THAT(Err(ExitCode::kUsage, {"du", "--rate=0"}), HasSubstr("1 or more"));
}

TEST_F(RunRangeTest, DuCountsLevelsWithinADatabase) {
  Out({"put", "--db", "1", "a.b.c", "v"});
  EXPECT_EQ(RankedByDu(Out({"du", "--depth=1", "--separators=.", "-o", "json"}), "prefixes"),
            "kvd-025eb52877d4:1:=25/1 kvd-025eb52877d4:1:a.=25/1 ");
}

TEST_F(RunRangeTest, DuIsNoFasterThanItsRate) {
  // A page has the keys of one second, so the fifth key waits that long.
  const auto began = std::chrono::steady_clock::now();
  EXPECT_THAT(Out({"du", "--rate=4"}), HasSubstr(" in 5 keys\n"));
  EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::seconds(1));
}

TEST_F(RunRangeTest, DuEscapesKeys) {
  Out({"put", "x\x1b[2J", "v"});
  EXPECT_THAT(Out({"du", "x"}), ::testing::AllOf(HasSubstr(" in 1 key\n"), HasSubstr("x\\x1")));
}

TEST_F(RunRangeTest, ASecondPrefixIsRefused) {
  for (const char* command : {"keys", "scan", "count", "export", "del"}) {
    EXPECT_THAT(Err(ExitCode::kUsage, {command, "--prefix", "a", "--prefix=b"}),
                HasSubstr("twice"));
  }
}

TEST_F(RunRangeTest, DeletingAPatternGivesAHint) {
  Out({"del", "--prefix", "u:*", "--yes"});
  EXPECT_THAT(console_.err, HasSubstr("no pattern"));
}

class RunTextTest : public RunWorld {};

TEST_F(RunTextTest, ATerminalGetsNoControlSequenceAndAPipeEveryByte) {
  const std::string value = "\x1b[2J\u009b2J";
  Out({"put", "k" + value, value});
  EXPECT_EQ(Out({"get", "k" + value}), value);
  console_.terminal = true;
  for (const std::string command : {"get", "scan", "keys", "ring"}) {
    for (const std::string format : {"text", "json", "table"}) {
      const std::string out = Out({command, "k" + value, "-o", format});
      EXPECT_EQ(out.find_first_of("\x1b\x9b"), std::string::npos) << command << format;
    }
  }
  EXPECT_EQ(Out({"export", "--format", "csv"}).find_first_of("\x1b\x9b"), std::string::npos);
  EXPECT_EQ(Out({"export"}).find_first_of("\x1b\x9b"), std::string::npos);
}

TEST_F(RunTextTest, NoLineOfAValuePassesForAField) {
  Out({"put", "k", "a\nversion    999"});
  EXPECT_THAT(Out({"get", "k", "--with-meta"}),
              HasSubstr("a\n           version    999\nversion "));
}

TEST_F(RunTextTest, KeysForXargsAreExactOrRefused) {
  using namespace std::string_literals;
  Out({"put", "a\n\xff", "1"});
  EXPECT_EQ(Out({"keys", "-0"}), "a\n\xff\0"s);
  Out({"put", "b\0keep"s, "1"});
  EXPECT_THAT(Err(ExitCode::kError, {"keys", "-0"}), HasSubstr("NUL"));
  EXPECT_EQ(console_.out, "a\n\xff\0"s);
}

TEST_F(RunTextTest, TheFailedKeyInJsonIsTheKey) {
  EXPECT_THAT(Err(ExitCode::kNotWritten, {"batch", "check 'a\tb' --if-exists", "-o", "json"}),
              HasSubstr(R"("failed_key":"a\tb")"));
  EXPECT_THAT(Err(ExitCode::kNotWritten, {"batch", "check \xff --if-exists", "-o", "json"}),
              HasSubstr(R"("encoding":"base64","failed_key":"/w==")"));
}

TEST_F(RunTextTest, MessagesBreakBetweenWordsOnATerminal) {
  console_.err_terminal = true;
  Do({"export", "a.xlsx", "--color", "never"});
  EXPECT_LE(console_.err.find('\n'), console_.err_columns());
  EXPECT_THAT(console_.err, HasSubstr("\n  "));
}

}  // namespace
}  // namespace kvd::kvctl
