// Saved clusters, in a folder of the test's own.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "client/kvctl/cli/cluster_traces.h"
#include "client/kvctl/cli/contexts.h"
#include "client/kvctl/cli/session.h"
#include "tests/support/authority.h"
#include "tests/support/files.h"
#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class RunContextTest : public RunWorld {
 protected:
  RunContextTest() {
    variables_["XDG_CONFIG_HOME"] = folder_;
    endpoints_ = "";
  }
  ~RunContextTest() override { std::filesystem::remove_all(folder_); }

  const std::string folder_ = ::testing::TempDir() + "contexts" + std::to_string(getpid());
};

TEST_F(RunContextTest, SavedClusterIsAskedOnceItIsUsed) {
  ASSERT_EQ(Do({"context", "add", "prod", "-e", node_.address()}), ExitCode::kDone);
  EXPECT_EQ(console_.err, "kvctl: saved; kvctl context use prod makes it the current one\n");
  EXPECT_EQ(Do({"--context", "prod", "ping"}), ExitCode::kDone) << console_.err;
  ASSERT_EQ(Do({"context", "use", "prod"}), ExitCode::kDone);
  EXPECT_EQ(Do({"ping"}), ExitCode::kDone) << console_.err;
  Do({"context", "list"});
  EXPECT_EQ(console_.out,
            "CURRENT  NAME  OPTIONS\n*        prod  --endpoints " + node_.address() + "\n");
  ASSERT_EQ(Do({"context", "rm", "prod"}), ExitCode::kDone);
  EXPECT_EQ(Do({"--context", "prod", "ping"}), ExitCode::kUsage);
  EXPECT_EQ(console_.err,
            "kvctl: --context: there is no context 'prod'; kvctl context list shows them\n");
}

TEST_F(RunContextTest, WhoSaysWhereTheClusterIsNeedsNoContext) {
  ASSERT_EQ(Do({"context", "add", "gone", "-e", "127.0.0.1:1"}), ExitCode::kDone);
  ASSERT_EQ(Do({"context", "use", "gone"}), ExitCode::kDone);
  EXPECT_EQ(Do({"ping"}), ExitCode::kUnreachable);
  EXPECT_EQ(Do({"-e", node_.address(), "ping"}), ExitCode::kDone);
  endpoints_ = node_.address();
  EXPECT_EQ(Do({"ping"}), ExitCode::kDone);
  // Unless it is named, too: then it stands in for the environment.
  EXPECT_EQ(Do({"--context", "gone", "ping"}), ExitCode::kUnreachable);
  EXPECT_EQ(Do({"--context", "gone", "-e", node_.address(), "ping"}), ExitCode::kDone);
}

TEST_F(RunContextTest, OptionsOfTlsOverrideOnlyTheirPartOfTheCurrentContext) {
  ASSERT_EQ(Do({"context", "add", "prod", "-e", node_.address()}), ExitCode::kDone);
  ASSERT_EQ(Do({"context", "use", "prod"}), ExitCode::kDone);
  EXPECT_THAT(Out({"--insecure", "ping"}), HasSubstr(node_.address()));
  ASSERT_EQ(Do({"context", "add", "prod", "-e", "a:1", "--cacert", "/saved.pem"}), ExitCode::kDone);
  EXPECT_THAT(Err(ExitCode::kUsage, {"--cert", "/c.pem", "--key", "/k.pem", "ping"}),
              HasSubstr("/saved.pem"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"--cacert", "/typed.pem", "ping"}), HasSubstr("/typed.pem"));
  variables_["KVCTL_CACERT"] = "/variable.pem";
  EXPECT_THAT(Err(ExitCode::kUsage, {"ping"}), HasSubstr("/variable.pem"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"--context", "prod", "ping"}), HasSubstr("/saved.pem"));
}

TEST_F(RunContextTest, MistakesSayWhatNext) {
  EXPECT_EQ(Do({"context", "add", "prod"}), ExitCode::kUsage);
  EXPECT_EQ(console_.err, "kvctl: context: where is it? kvctl context add prod -e HOST:PORT\n");
  EXPECT_EQ(Do({"context", "use"}), ExitCode::kUsage);
  EXPECT_EQ(Do({"context", "ad", "prod"}), ExitCode::kUsage);
  EXPECT_EQ(Do({"context", "use", "prod"}), ExitCode::kNotFound);
  std::filesystem::create_directories(folder_ + "/kvctl");
  std::ofstream(folder_ + "/kvctl/contexts.json") << "{\"contexts\":[]";
  EXPECT_EQ(Do({"context", "list"}), ExitCode::kError);
  EXPECT_THAT(console_.err, HasSubstr("contexts.json is not what kvctl wrote; correct it or "
                                      "remove it"));
  EXPECT_EQ(Do({"ping"}), ExitCode::kUsage);
  std::ofstream(folder_ + "/kvctl/contexts.json") << R"({"contexts":{"a":{"endpoints":7}}})";
  EXPECT_EQ(Do({"context", "list"}), ExitCode::kError);
}

TEST_F(RunContextTest, OnlyTextIsSaved) {
  EXPECT_EQ(Do({"context", "add", "\xff", "-e", "a:1"}), ExitCode::kUsage);
  EXPECT_EQ(console_.err,
            "kvctl: context: '\\xff' is not UTF-8, and cannot be saved; give it another name\n");
  EXPECT_EQ(Do({"context", "add", "prod", "-e", "a:1", "--cacert", "/\xff.pem"}), ExitCode::kUsage);
  EXPECT_THAT(console_.err, HasSubstr("'/\\xff.pem' is not UTF-8"));
  Do({"context", "list"});
  EXPECT_THAT(console_.out, StartsWith("no contexts"));
}

TEST_F(RunContextTest, FilesAreSavedAsSeenFromAnywhere) {
  ASSERT_EQ(Do({"context", "add", "prod", "-e", "a:1", "--cacert", "ca.pem"}), ExitCode::kDone);
  Do({"context", "list", "-o", "json"});
  EXPECT_THAT(console_.out, StartsWith(R"({"name":"prod","current":false,"cacert":"/)"));
  EXPECT_EQ(Do({"__complete", "--context", "p"}), ExitCode::kDone);
  EXPECT_EQ(console_.out, "prod\ta:1\n");
}

TEST_F(RunContextTest, ANewEndpointKeepsTheTlsFilesThatAreNotReplaced) {
  Out({"context", "add", "p", "-e", "a:1", "--cacert", "/ca", "--cert", "/c", "--key", "/k"});
  Out({"context", "add", "p", "-e", "b:1"});
  EXPECT_THAT(Out({"context", "list"}),
              HasSubstr("--cacert /ca --cert /c --endpoints b:1 --key /k\n"));
  Out({"context", "add", "p", "-e", "b:1", "--cert", "/c2", "--key", "/k2"});
  EXPECT_THAT(Out({"context", "list"}),
              HasSubstr("--cacert /ca --cert /c2 --endpoints b:1 --key /k2\n"));
  Out({"context", "add", "p", "-e", "b:1", "--insecure"});
  EXPECT_THAT(Out({"context", "list"}), HasSubstr("  --endpoints b:1 --insecure\n"));
}

TEST_F(RunContextTest, KeptTlsFilesAreUsedUntilTheContextIsRemoved) {
  Out({"context", "add", "p", "-e", "a:1", "--cacert", "/ca"});
  Out({"context", "add", "p", "-e", node_.address()});
  EXPECT_THAT(console_.err, HasSubstr("keeps --cacert /ca; to drop that, first run"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"--context", "p", "ping"}), HasSubstr("/ca"));
  Out({"context", "rm", "p"});
  Out({"context", "add", "p", "-e", node_.address()});
  Out({"--context", "p", "ping"});
}

TEST_F(RunContextTest, AClusterWithoutTlsNamesTheContextThatHasTheTlsFiles) {
  const testing::TempFolder certificates;
  const testing::Authority authority(certificates.path() / "ca");
  Out({"context", "add", "p", "-e", node_.address(), "--cacert", authority.ca()});
  EXPECT_THAT(Err(ExitCode::kUnreachable, {"--context", "p", "ping"}),
              HasSubstr("run kvctl context rm p, and add it again"));
}

TEST_F(RunContextTest, TheFieldKeptOfAStoredContextIsIgnored) {
  std::filesystem::create_directories(folder_ + "/kvctl");
  testing::WriteWholeFile(
      folder_ + "/kvctl/contexts.json",
      R"({"contexts":{"p":{"cacert":"/ca","endpoints":"a:1","kept":"--cacert "}},"current":"p"})");
  EXPECT_THAT(Out({"context", "list"}), HasSubstr("  --cacert /ca --endpoints a:1\n"));
}

TEST_F(RunContextTest, ARelativeXdgFolderCountsForContextsButNotForState) {
  const auto with = [](const std::string& folder) -> Variables {
    return [=](std::string_view name) { return name == "HOME" ? "/ann" : folder; };
  };
  EXPECT_EQ(ContextsFile(with("here")), "here/kvctl/contexts.json");
  EXPECT_EQ(ContextsFile(with("")), "/ann/.config/kvctl/contexts.json");
  EXPECT_EQ(HistoryFile(with("~/state")), "/ann/.local/state/kvctl/history");
  EXPECT_EQ(HistoryFile(with("/state")), "/state/kvctl/history");
}

TEST_F(RunContextTest, ASavedContextOrTheLogOfANodeIsATraceOfACluster) {
  variables_["XDG_STATE_HOME"] = folder_;
  const auto has_traces = [&] {
    return HasTracesOfCluster([&](std::string_view name) {
      return variables_.contains(name) ? std::optional(folder_) : std::nullopt;
    });
  };
  const bool is_installed = has_traces();
  std::filesystem::create_directories(folder_ + "/kvd");
  std::ofstream(folder_ + "/kvd/dev-7400.log") << "\n";
  EXPECT_EQ(has_traces(), is_installed);
  Out({"context", "add", "prod", "-e", "a:1"});
  EXPECT_TRUE(has_traces());
  Out({"context", "rm", "prod"});
  std::ofstream(folder_ + "/kvd/n1-7400.log") << "\n";
  EXPECT_TRUE(has_traces());
}

TEST_F(RunContextTest, TheClusterFileOfKvdIsNamedUnlessTheUserHasNamedTheCluster) {
  const auto advice = [&](const std::vector<std::string>& words) {
    const auto environment = [](std::string_view name) {
      return name == "KVD_CONFIG" ? std::optional<std::string>("my.yaml") : std::nullopt;
    };
    console_.err.clear();
    Session(*MakeSettings(*ParseCommandLine(words), {.environment = environment}), console_)
        .Report(Failure{ExitCode::kUnreachable, "UNREACHABLE", "no endpoint answered"});
    return console_.err;
  };
  EXPECT_THAT(advice({"ring"}), HasSubstr("--cluster-file my.yaml"));
  EXPECT_THAT(advice({"ring", "-e", "a:1"}), ::testing::Not(HasSubstr("my.yaml")));
}

TEST_F(RunContextTest, OnlyWhoKnowsOfNoClusterIsAdvisedToStartAnEmptyOne) {
  for (const bool knows : {false, true}) {
    console_.err.clear();
    Settings settings;
    settings.knows_of_cluster = knows;
    Session(settings, console_)
        .Report(FromError({.kind = client::ErrorKind::kUnreachable,
                           .metadata = {{client::kConnectionRefused, "true"}}}));
    EXPECT_THAT(console_.err, HasSubstr(knows ? "Start the nodes that are down" : "kvd --dev"));
  }
}

}  // namespace
}  // namespace kvd::kvctl
