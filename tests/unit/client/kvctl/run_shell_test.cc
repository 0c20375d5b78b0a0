// Scripts of kvctl shell against a fake node: what is a line, in which order lines are done, and
// what they write.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>

#include "client/client.h"
#include "client/kvctl/term/interrupt.h"
#include "tests/support/files.h"
#include "tests/unit/client/balancer.h"
#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using namespace std::string_literals;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class RunShellTest : public RunWorld {
 protected:
  ExitCode Shell(std::string script, std::vector<std::string> options = {}) {
    console_.in = std::move(script);
    options.insert(options.begin(), "shell");
    return Do(options);
  }

  std::string ValueOf(const std::string& key) {
    Do({"get", key});
    return console_.out;
  }
};

// The same script must do the same both ways.
class RunShellBothWaysTest : public RunShellTest,
                             public ::testing::WithParamInterface<std::vector<std::string>> {};

INSTANTIATE_TEST_SUITE_P(Ordered, RunShellBothWaysTest,
                         ::testing::Values(std::vector<std::string>{},
                                           std::vector<std::string>{"--unordered"}));

TEST_P(RunShellBothWaysTest, StaysInTheClusterThatItFirstReached) {
  const client::FakeKvd other({.cluster_id = 7, .cluster = "other"});
  client::Balancer tunnel(node_.address());
  endpoints_ = tunnel.address();
  console_.on_out = [&] {
    tunnel.Repoint(other.address());
    // The tunnel serves a new connection only after it has broken the old one.
    const auto probe = client::Client::Open({.endpoints = {tunnel.address()}});
    EXPECT_TRUE(probe->Ping().ok());
  };
  std::vector<std::string> options = GetParam();
  options.emplace_back("--keep-going");
  EXPECT_EQ(Shell("put a 1 --ttl 1h\nget a\ndel keep\nput b 2\n", options), ExitCode::kError);
  EXPECT_EQ(other.calls(), 0);
  EXPECT_THAT(console_.err, ::testing::ContainsRegex("line 4: .*start a new shell"));
}

TEST_F(RunShellTest, ALineMayNameAnotherCluster) {
  const client::FakeKvd other({.cluster_id = 7, .cluster = "other"});
  Shell(fmt::format("put a 1\nput a 2 -e {}\nget a\n", other.address()));
  EXPECT_EQ(console_.out, "OK\nOK\n1") << console_.err;
}

TEST_F(RunShellTest, ValuesAreWrittenAsTheyAreAndKeptApart) {
  ASSERT_EQ(Shell("put a one\nput b \"two words\"\nget a\n\n# nothing\nkvctl get b\n"),
            ExitCode::kDone);
  EXPECT_EQ(console_.out, "OK\nOK\none\ntwo words");
  EXPECT_THAT(console_.err, IsEmpty());
  Shell("get a\nput c three\nget a b\nget a -o raw\nget b -o raw");
  EXPECT_EQ(console_.out, "one\nOK\none\ntwo words\nonetwo words");
}

TEST_F(RunShellTest, ScriptsOfWindowsAreTaken) {
  ASSERT_EQ(Shell("\xEF\xBB\xBFput a one\r\nput b 'two\r'\r\n\r\nput c -\r\nthree\r\n"),
            ExitCode::kDone)
      << console_.err;
  EXPECT_EQ(ValueOf("a"), "one");
  EXPECT_EQ(ValueOf("b"), "two\r") << "what is between quotes is wanted";
  EXPECT_EQ(ValueOf("c"), "three\r\n") << "standard input keeps every byte";
}

TEST_F(RunShellTest, AScriptStopsAtItsFirstError) {
  Out({"put", "old", "1"});
  for (const auto& options : {std::vector<std::string>{}, {"--stop-on-error"}, {"--unordered"}}) {
    EXPECT_EQ(Shell("put a 1\nput '' 2\ndel old\n", options), ExitCode::kUsage);
    EXPECT_THAT(console_.err, ::testing::ContainsRegex("stopped after line 2; --keep-going"));
    EXPECT_EQ(Out({"keys"}), "a\nold\n");
  }
  EXPECT_EQ(Shell("del old", {"--keep-going", "--stop-on-error"}), ExitCode::kUsage);
}

TEST_F(RunShellTest, AScriptInLatin1StopsAtItsFirstSuchLine) {
  EXPECT_EQ(Shell("put a 1\nput city K\xf6ln\nput b 1\n", {"--keep-going"}), ExitCode::kUsage);
  EXPECT_THAT(console_.err, ::testing::ContainsRegex("line 2.*save the file as UTF-8"));
  EXPECT_EQ(Out({"keys"}), "a\n");
}

TEST_F(RunShellTest, AScriptThatKeepsGoingHasTheExitCodeOfItsFirstError) {
  EXPECT_EQ(Shell("get nosuch\nput a 1\nget a; get b\n", {"--keep-going"}), ExitCode::kNotFound);
  EXPECT_EQ(Shell("put a 'one\ntwo'\nnonsense\nget nosuch\nexit\nput b 1\n", {"--keep-going"}),
            ExitCode::kUsage);
  EXPECT_EQ(console_.err,
            "kvctl: line 3: unknown command 'nonsense'. See kvctl --help.\n"
            "kvctl: line 4: key \"nosuch\" not found\n");
  EXPECT_EQ(Do({"exists", "b"}), ExitCode::kNotFound);
  EXPECT_EQ(Shell("exit 3"), ExitCode::kNotFound);
}

TEST_F(RunShellTest, ExitWithoutAValidCodeIsAUsageErrorAndEndsTheScript) {
  EXPECT_EQ(Shell("exit abc\nput b 1\n"), ExitCode::kUsage);
  EXPECT_EQ(console_.err, "kvctl: line 1: exit: 'abc' is not 0 to 255\n");
  EXPECT_EQ(Do({"exists", "b"}), ExitCode::kNotFound);
  EXPECT_EQ(Shell("quit 256"), ExitCode::kUsage);
  EXPECT_EQ(Shell("get nosuch\nexit 0", {"--keep-going"}), ExitCode::kDone);
  EXPECT_EQ(Shell("exit # a comment"), ExitCode::kDone);
}

TEST_F(RunShellTest, NoKeyIsDeletedThatNoCommandNames) {
  Out({"put", "keep", "1"});
  for (const std::string& script :
       {"del old # keep"s, "del old #or keep"s, "del #or keep"s, "set -e\nget no\ndel keep"s,
        "del old; get keep"s, "del old;get keep"s, "del old && get keep"s, "del old > keep"s,
        "put k 'a\ndel keep\n'"s, "put k \"open\ndel keep\n"s, "put k - <<EOF\ndel keep\nEOF\n"s,
        "get a \\\ndel keep"s, "if exists x\nthen\ndel keep\nfi\n"s, "get $(\ndel keep\n)"s,
        "p\0u\0t\0\ndel keep"s}) {
    Shell(script, {"--keep-going"});
    EXPECT_EQ(Do({"exists", "keep"}), ExitCode::kDone) << script;
  }
}

TEST_F(RunShellTest, ALineThatCannotBeReadEndsTheScript) {
  EXPECT_EQ(Shell("put a 1\n# load\rput b 2\nput c 3\n"), ExitCode::kUsage);
  EXPECT_EQ(console_.err,
            "kvctl: line 2: has a carriage return inside; end lines with LF or CRLF. The rest of "
            "the script is not run\n");
  EXPECT_EQ(Out({"keys"}), "a\n");
}

TEST_F(RunShellTest, AHashIsAWordWhereTheCommandNeedsOne) {
  EXPECT_EQ(Shell("put colour #f00 #red, isn't it\nput #tag #1 --if-absent\nget #tag\nkeys #t"),
            ExitCode::kDone);
  EXPECT_EQ(console_.out, "OK\nOK\n#1\n#tag\n");
  EXPECT_EQ(ValueOf("colour"), "#f00");
  Shell("put url http://h/?a=1&b=2");
  EXPECT_EQ(ValueOf("url"), "http://h/?a=1&b=2");
}

TEST_F(RunShellTest, EvenABulkLoadEndsAtItsFirstError) {
  std::string script;
  for (int i = 0; i < 110; ++i) script += fmt::format("put k{} v\n", i);
  EXPECT_EQ(Shell(script + "put '' v\nput after v\nput last v\n"), ExitCode::kUsage);
  EXPECT_EQ(Do({"exists", "after"}), ExitCode::kNotFound);
}

TEST_F(RunShellTest, TheLastPutOfAGroupIsNotSentAfterAnError) {
  EXPECT_EQ(Shell("put '' v\nput a v\nput complete yes\n", {"--unordered"}), ExitCode::kUsage);
  EXPECT_THAT(console_.err, HasSubstr("line 1: the key is empty"));
  EXPECT_EQ(Out({"keys"}), "a\n");
}

TEST_F(RunShellTest, NoFolderIsNamedAfterWhatAShellWouldHaveExpanded) {
  const testing::TempFolder home;
  variables_["HOME"] = home.path();
  Shell("put a 1\nexport ~/one\nget a --out=~/two\nbackup create '$HOME/three'");
  for (const char* name : {"one", "two", "three"}) {
    EXPECT_TRUE(std::filesystem::exists(home.path() / name)) << name << console_.err;
  }
  EXPECT_THAT(Err(ExitCode::kUsage, {"backup", "create", "$UNSET/b"}),
              ::testing::HasSubstr("not expanded"));
}

TEST_F(RunShellTest, ANameThatLooksRemoteIsRefusedOnlyIfItCannotBeMeantAsLocal) {
  for (const char* remote : {"user@host:/path", "s3://bucket/kvd"}) {
    EXPECT_THAT(Err(ExitCode::kUsage, {"backup", "create", remote}),
                ::testing::HasSubstr("only local files"));
  }
  EXPECT_THAT(Err(ExitCode::kUsage, {"get", "k", "--out", "me@host:/tmp/k"}),
              ::testing::HasSubstr("./me@host:/tmp/k"));
  for (const char* ambiguous : {"user:.jsonl", "tenant:42/daily", "ann@example.org:cart",
                                "host:/path", "remote:", ":s3:bucket", "nas01:2222/kvd"}) {
    (void)Do({"backup", "list", ambiguous});
    EXPECT_THAT(console_.err, ::testing::HasSubstr("is a local path")) << ambiguous;
  }
  for (const char* local : {"./remote:bucket", "2030-01-31T02:00:00", "a/b:c"}) {
    (void)Do({"backup", "list", local});
    EXPECT_THAT(console_.err, ::testing::Not(::testing::HasSubstr("another machine"))) << local;
  }
}

TEST_F(RunShellTest, ValueOnStandardInputIsNeverTakenForCommands) {
  const std::string evil = "\nput a evil\n";
  ASSERT_EQ(Do({"put", "a", "good"}), ExitCode::kDone);
  EXPECT_EQ(Shell("put big -\n" + std::string(5U << 20U, 'x') + evil, {"--keep-going"}),
            ExitCode::kLimit);
  EXPECT_EQ(Shell("put '' -" + evil, {"--keep-going"}), ExitCode::kUsage);
  EXPECT_EQ(Shell("put b - --nonsense" + evil, {"--keep-going"}), ExitCode::kUsage);
  EXPECT_EQ(ValueOf("a"), "good");
}

TEST_F(RunShellTest, EachPutWaitsForTheOneBefore) {
  ASSERT_EQ(Shell("put data 2\nput current 2\nput log x\n"), ExitCode::kDone);
  ASSERT_THAT(node_.ids(), SizeIs(3));
  for (const auto& id : node_.ids()) EXPECT_EQ(id.done_below, id.sequence);
}

TEST_F(RunShellTest, KeepGoingSendsManyPutsTogetherAndTheLastWaitsForThem) {
  std::string script;
  for (int i = 0; i < 300; ++i) script += fmt::format("put k{} v{}\n", i, i);
  ASSERT_EQ(Shell(script, {"-q", "--keep-going"}), ExitCode::kDone) << console_.err;
  const auto ids = node_.ids();
  ASSERT_THAT(ids, SizeIs(300));
  const auto waited = [](const auto& id) { return id.done_below == id.sequence; };
  EXPECT_TRUE(std::all_of(ids.begin(), ids.begin() + 100, waited)) << "one after the other";
  EXPECT_FALSE(std::all_of(ids.begin() + 100, ids.end(), waited));
  EXPECT_TRUE(waited(ids.back()));
  EXPECT_EQ(ValueOf("k299"), "v299");
}

TEST_P(RunShellBothWaysTest, KeepGoingReportsAPutThatFailsAndDoesTheOthers) {
  std::vector<std::string> options = GetParam();
  options.emplace_back("--keep-going");
  EXPECT_EQ(Shell("put a 1\nput '' 2\nput b 3\nput a 4\n", options), ExitCode::kUsage);
  EXPECT_EQ(console_.out, "OK\nOK\nOK\n");
  EXPECT_EQ(console_.err, "kvctl: line 2: the key is empty; a key has at least 1 byte\n");
  EXPECT_EQ(ValueOf("a"), "4");
  EXPECT_EQ(ValueOf("b"), "3");
}

TEST_P(RunShellBothWaysTest, EveryLineGoesToTheContextOfItsMoment) {
  variables_["XDG_CONFIG_HOME"] = ::testing::TempDir() + "shell" + std::to_string(getpid());
  endpoints_ = "";
  const client::FakeKvd other;
  ASSERT_EQ(Do({"context", "add", "one", "-e", node_.address()}), ExitCode::kDone);
  ASSERT_EQ(Do({"context", "add", "two", "-e", other.address()}), ExitCode::kDone);
  EXPECT_EQ(Shell("context use one\nput a 1\nput b 1\ncontext use two\nput a 2\nput b 2\nput c 2\n",
                  GetParam()),
            ExitCode::kDone)
      << console_.err;
  EXPECT_THAT(node_.ids(), SizeIs(2));
  EXPECT_THAT(other.ids(), SizeIs(3));
  std::filesystem::remove_all(variables_["XDG_CONFIG_HOME"]);
}

using RunShellDeathTest = RunShellTest;

TEST_F(RunShellDeathTest, InterruptedScriptSaysHowFarItCame) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto run = [&] {
    HandleSignals();
    console_.on_err = [] { raise(SIGINT); };
    Shell("version\nnonsense\nversion\n");
  };
  EXPECT_EXIT(run(), ::testing::KilledBySignal(SIGINT), "^kvctl: interrupted in line 2\n$");
}

}  // namespace
}  // namespace kvd::kvctl
