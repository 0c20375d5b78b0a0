// kvctl watch and kvctl wait --key, against real nodes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <vector>

#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

class KvctlWatchTest : public ::testing::Test {
 protected:
  // Without the time limit of KvctlCommand(), which would end a watch.
  static Process::Options At(const std::string& endpoints, std::vector<std::string> words) {
    words.insert(words.begin(), {KvctlBinary(), "-e", endpoints});
    return {.command = std::move(words)};
  }
  [[nodiscard]] Process::Options Command(std::vector<std::string> words) const {
    return At(cluster_.endpoints(), std::move(words));
  }

  // Runs a script of bash in which "$@" is kvctl.
  [[nodiscard]] Process::Options Script(const std::string& script) const {
    return {.command = {"bash", "-c", script, "bash", KvctlBinary(), "-e", cluster_.endpoints()}};
  }

  static bool Prints(const Process& process, const std::string& text) {
    return Eventually([&] { return process.out().find(text) != std::string::npos; });
  }
  static bool Says(const Process& process, const std::string& text) {
    return Eventually([&] { return process.err().find(text) != std::string::npos; });
  }

  // What a watch prints until it has caught up, and SIGTERM has ended it.
  static std::string UntilCaughtUp(const Process::Options& command) {
    Process watch(command);
    EXPECT_TRUE(Says(watch, "caught up")) << watch.err();
    watch.Signal(SIGTERM);
    EXPECT_EQ(watch.Wait(kTimeout), 143) << watch.err();
    return watch.out();
  }

  void Put(const std::string& key, const std::string& value) const {
    ASSERT_TRUE(cluster_.ClientOf(1).Put(key, value).ok());
  }
  void Delete(const std::string& key) const { ASSERT_TRUE(cluster_.ClientOf(1).Delete(key).ok()); }

  Cluster cluster_{{.nodes = 1, .partitions = 16}};
  const std::string token_ = cluster_.folder() / "token";
};

TEST_F(KvctlWatchTest, TheKeysOfThePrefixComeFirstAndThenTheirChanges) {
  Put("a/1", "two\nlines");
  Put("b/1", "other");
  Process watch(Command({"watch", "a/"}));
  ASSERT_TRUE(Says(watch, "caught up")) << watch.err();
  Delete("a/1");
  ASSERT_TRUE(Prints(watch, "deleted"));
  EXPECT_EQ(watch.out(), "put\ta/1\ttwo\\x0alines\ndeleted\ta/1\n");
}

TEST_F(KvctlWatchTest, OneKeyFromNowOnIsAnObjectPerLine) {
  Put("k", "old");
  Process watch(Command({"watch", "--key", "k", "--from-now", "-o", "json"}));
  ASSERT_TRUE(Prints(watch, "caught_up")) << watch.err();
  Put("k2", "longer");
  Put("k", "new");
  ASSERT_TRUE(Prints(watch, "new"));
  std::istringstream lines(watch.out());
  std::vector<std::string> values;
  for (std::string line; std::getline(lines, line);) {
    const auto event = nlohmann::json::parse(line);
    if (event["event"] != "caught_up") values.push_back(event["value"]);
  }
  EXPECT_EQ(values, std::vector<std::string>{"new"});
}

TEST_F(KvctlWatchTest, AResumedWatchPrintsOnlyWhatItHasMissed) {
  Put("a/seen", "1");
  Put("a/gone", "2");
  const auto watch = Command({"watch", "a/", "--resume", token_});
  EXPECT_THAT(UntilCaughtUp(watch), HasSubstr("put\ta/seen\t1\n"));
  Delete("a/gone");
  EXPECT_EQ(UntilCaughtUp(watch), "deleted\ta/gone\n");

  const Finished other = RunToEnd(Command({"watch", "b/", "--resume", token_}));
  EXPECT_EQ(other.code, 2) << other;
  EXPECT_THAT(other.err, HasSubstr("remove " + token_));
}

TEST_F(KvctlWatchTest, AFileThatIsForeignOrInUseIsLeftAlone) {
  WriteWholeFile(token_, "my notes\n");
  EXPECT_EQ(RunToEnd(Command({"watch", "--resume", token_})).code, 2);
  EXPECT_EQ(ReadWholeFile(token_), "my notes\n");

  std::filesystem::remove(token_);
  const Process first(Command({"watch", "--resume", token_}));
  ASSERT_TRUE(Says(first, "caught up")) << first.err();
  EXPECT_EQ(RunToEnd(Command({"watch", "--resume", token_})).code, 6);
}

TEST_F(KvctlWatchTest, ACommandGetsTheEventAsDataAndNeverAsText) {
  const std::string key = "$(echo run); 'x'";
  const std::string value = std::string(1, '\0') + std::string(500'000, 'v');
  Put(key, value);
  const std::string out = UntilCaughtUp(
      Command({"watch", "--exec", R"(echo "$KVCTL_WATCH_EVENT $KVCTL_WATCH_KEY"; cat)"}));
  EXPECT_TRUE(out == "put " + key + "\n" + value) << out.substr(0, 100);
}

TEST_F(KvctlWatchTest, AFailingCommandEndsTheWatchAndItsEventIsRepeated) {
  Put("k", "v");
  const Finished failed = RunToEnd(Command({"watch", "--resume", token_, "--exec", "exit 42"}));
  EXPECT_EQ(failed.code, 42) << failed;
  EXPECT_EQ(UntilCaughtUp(Command({"watch", "--resume", token_, "--exec", "cat"})), "v");
}

TEST_F(KvctlWatchTest, RunsThatEndWithinTheFirstStateGetFurtherAndMissNoDeletion) {
  for (const char* key : {"a", "b", "c"}) Put(key, "v");
  const std::string once = R"(mkdir ')" + token_ + R"(.once' && echo "$KVCTL_WATCH_KEY")";
  std::vector<std::string> handled;
  for (int run = 0; run < 2; ++run) {
    const Finished ended = RunToEnd(Command({"watch", "--resume", token_, "--exec", once}));
    ASSERT_EQ(ended.code, 1) << ended;
    handled.push_back(ended.out.substr(0, 1));
    std::filesystem::remove(token_ + ".once");
  }
  EXPECT_NE(handled[0], handled[1]);
  Delete(handled[0]);
  const std::string out = UntilCaughtUp(Command(
      {"watch", "--resume", token_, "--exec", R"(echo "$KVCTL_WATCH_EVENT $KVCTL_WATCH_KEY")"}));
  EXPECT_THAT(out, HasSubstr("deleted " + handled[0]));
  EXPECT_EQ(out.size(), std::string("put x\ndeleted x\n").size()) << out;
}

TEST_F(KvctlWatchTest, ARunThatEndsAtAFullPipeGetsFurther) {
  for (int i = 0; i < 200; ++i) Put("{tag}" + std::to_string(i), std::string(1000, 'v'));
  const Finished first = RunToEnd(Script("token='" + token_ + R"('
      { "$@" watch --resume "$token" --timeout 2s; touch "$token.ended"; } |
        { until [ -e "$token.ended" ]; do sleep 0.05; done; cat; })"));
  const std::string rest = UntilCaughtUp(Command({"watch", "--resume", token_}));
  EXPECT_EQ(std::ranges::count(first.out + rest, '\n'), 200) << first.err;
}

// The token of another cluster restarts all partitions, as a long absence does.
TEST_F(KvctlWatchTest, ACommandGetsARestartOnlyIfItAsksForIt) {
  const std::string tell = R"sh(echo "$KVCTL_WATCH_EVENT $KVCTL_WATCH_KEY $(cat)")sh";
  Put("k", "v");
  EXPECT_EQ(UntilCaughtUp(Command({"watch", "--resume", token_, "--exec", tell})), "put k v\n");
  const std::string saved = ReadWholeFile(token_);
  const Cluster other({.nodes = 1, .partitions = 16});
  ASSERT_TRUE(other.ClientOf(1).Put("new", "w").ok());
  const auto resume = [&](const std::string& file, std::vector<std::string> words) {
    WriteWholeFile(token_, file);
    words.insert(words.begin(), {"watch", "--resume", token_, "--exec", tell});
    return At(other.endpoints(), std::move(words));
  };
  {
    const Process elsewhere(resume(saved, {}));
    ASSERT_TRUE(Says(elsewhere, "caught up")) << elsewhere.err();
    EXPECT_EQ(elsewhere.out(), "put new w\n");
    EXPECT_THAT(elsewhere.err(), HasSubstr("which lacks 1 key"));
  }
  EXPECT_THAT(UntilCaughtUp(resume(saved, {"--restarts"})), HasSubstr("restart"));

  const std::string without_names = saved.substr(0, saved.find('\n') + 1);
  const Finished unaware = RunToEnd(resume(without_names, {}));
  EXPECT_EQ(unaware.code, 10) << unaware;
  EXPECT_THAT(unaware.err, HasSubstr("--restarts"));
  EXPECT_EQ(unaware.out, "");
}

TEST_F(KvctlWatchTest, AfterALongAbsenceEveryDeletionIsPrintedOrTheWatchFails) {
  const Cluster small(
      {.nodes = 1,
       .partitions = 16,
       .settings = std::string(Cluster::kQuickStop) + "storage: { write_buffer: 1MiB }\n"});
  const auto client = small.ClientOf(1);
  for (const char* key : {"{t}/gone", "{t}/kept"}) ASSERT_TRUE(client.Put(key, "v").ok());
  UntilCaughtUp(At(small.endpoints(), {"watch", "{t}/", "--resume", token_}));
  const std::string saved = ReadWholeFile(token_);
  ASSERT_TRUE(client.Delete("{t}/gone").ok());
  // This is more than a node keeps in memory, and than many flushes.
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(client.Put("{t}x", std::string(500'000, 'v')).ok());
  const auto resume = [&](const std::string& file, std::vector<std::string> words) {
    WriteWholeFile(token_, file);
    words.insert(words.begin(), {"watch", "{t}/", "--resume", token_});
    return At(small.endpoints(), std::move(words));
  };
  ASSERT_THAT(UntilCaughtUp(resume(saved, {"--restarts"})), HasSubstr("restart"));
  EXPECT_EQ(UntilCaughtUp(resume(saved, {})), "deleted\t{t}/gone\n");

  const Finished unaware = RunToEnd(resume(saved.substr(0, saved.find('\n') + 1), {}));
  EXPECT_EQ(unaware.code, 10) << unaware;
  EXPECT_THAT(unaware.err, HasSubstr("cannot tell which keys were deleted"));
}

TEST_F(KvctlWatchTest, ACommandFromNowOnKnowsTheNamesOfTheKeysThatExist) {
  for (const char* key : {"a/1", "a/2", "b"}) Put(key, "v");
  const std::vector<std::string> watch = {"watch", "a/",     "--from-now", "--resume",
                                          token_,  "--exec", "echo ran"};
  EXPECT_EQ(UntilCaughtUp(Command(watch)), "");
  const Cluster other({.nodes = 1, .partitions = 16});
  const Process elsewhere(At(other.endpoints(), watch));
  ASSERT_TRUE(Says(elsewhere, "caught up")) << elsewhere.err();
  EXPECT_THAT(elsewhere.err(), HasSubstr("which lacks 2 keys"));
}

TEST_F(KvctlWatchTest, ASignalEndsTheWatchEvenIfTheCommandSurvivesIt) {
  Put("k", "v");
  Process watch(
      Command({"watch", "--exec", "trap 'exit 0' TERM; echo began; while :; do sleep 0.05; done"}));
  ASSERT_TRUE(Prints(watch, "began")) << watch.err();
  watch.Signal(SIGTERM);
  EXPECT_EQ(watch.Wait(kTimeout), 143) << watch.err();
}

TEST_F(KvctlWatchTest, AReaderThatLeavesEndsTheWatchWithoutAnotherEvent) {
  Put("k", "v");
  const Finished head = RunToEnd(Script(R"("$@" -q watch | head -1)"));
  EXPECT_EQ(head.code, 0) << head;
  EXPECT_EQ(head.out, "put\tk\tv\n");
  EXPECT_EQ(head.err, "");
}

TEST_F(KvctlWatchTest, AReaderThatDoesNotReadCannotHoldOffASignal) {
  Put("k", std::string(500'000, 'v'));
  const std::string pipe = cluster_.folder() / "pipe";
  const Finished ended = RunToEnd(Script("mkfifo " + pipe + "; exec 3<>" + pipe + R"(
      "$@" watch >&3 & read -r -N 1 <&3; kill $!; wait $!)"));
  EXPECT_EQ(ended.code, 143) << ended;
}

TEST_F(KvctlWatchTest, AnOutageIsReportedAndOutlived) {
  cluster_.Kill(1);
  const Process watch(Command({"watch"}));
  Process wait(Command({"wait", "--key", "k"}));
  ASSERT_TRUE(Says(watch, "waiting for the cluster")) << watch.err();
  EXPECT_EQ(RunToEnd(Command({"watch", "--timeout", "200ms"})).code, 12);
  cluster_.Start(1);
  cluster_.AwaitReady();
  Put("k", "v");
  EXPECT_TRUE(Prints(watch, "put\tk\tv\n"));
  EXPECT_TRUE(Says(watch, "the cluster is back"));
  EXPECT_EQ(wait.Wait(kTimeout), 0) << wait.err();
}

TEST_F(KvctlWatchTest, WaitReturnsOnlyForTheStateThatItNames) {
  Put("k", "starting");
  EXPECT_EQ(RunToEnd(Command({"wait", "--key", "k"})).code, 0);
  EXPECT_EQ(RunToEnd(Command({"wait", "--key", "other", "--absent"})).code, 0);
  Process live(Command({"wait", "--key", "k", "--value", "live"}));
  Process gone(Command({"wait", "--key", "k", "--absent"}));
  const Finished late = RunToEnd(Command({"wait", "--key", "k", "--value", "live", "-t", "500ms"}));
  EXPECT_EQ(late.code, 12) << late;

  Put("k", "live");
  EXPECT_EQ(live.Wait(kTimeout), 0) << live.err();
  EXPECT_EQ(gone.Wait({}), std::nullopt);
  Delete("k");
  EXPECT_EQ(gone.Wait(kTimeout), 0) << gone.err();
}

}  // namespace
}  // namespace kvd::testing
