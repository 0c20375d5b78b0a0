#include "client/kvctl/cli/settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>

namespace kvd::kvctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Variables = std::map<std::string, std::string, std::less<>>;

Result<Settings> Make(const std::vector<std::string>& words, const Variables& variables = {},
                      bool terminal = false) {
  const auto line = ParseCommandLine(words);
  const auto environment = [&](std::string_view name) -> std::optional<std::string> {
    const auto it = variables.find(name);
    return it == variables.end() ? std::nullopt : std::optional(it->second);
  };
  return MakeSettings(*line, {.environment = environment,
                              .in_is_terminal = terminal,
                              .out_is_terminal = terminal,
                              .err_is_terminal = terminal,
                              .host = "laptop"});
}

Settings Made(const std::vector<std::string>& words, const Variables& variables = {},
              bool terminal = false) {
  return *Make(words, variables, terminal);
}

std::string RefusedSettings(const std::vector<std::string>& words,
                            const Variables& variables = {}) {
  return Make(words, variables).status().message;
}

TEST(SettingsTest, DefaultsAreOneLocalNodeAndFiveSeconds) {
  const Settings settings = Made({"ring"});
  EXPECT_THAT(settings.client.endpoints, ElementsAre("127.0.0.1:7400"));
  EXPECT_EQ(settings.client.timeout, std::chrono::seconds(5));
  EXPECT_EQ(settings.output, Format::kText);
}

TEST(SettingsTest, DashIsStandardInputForAnOptionThatTakesAFile) {
  const auto line = ParseCommandLine({"ring", "--cacert", "-", "--cert", "c.pem"});
  const auto settings = MakeSettings(
      *line, {.environment = [](std::string_view) { return std::optional<std::string>(); },
              .input_file = [] { return StatusOr<std::string>("/kept/input"); }});
  EXPECT_EQ(settings->client.tls->ca_file, "/kept/input");
  EXPECT_EQ(settings->client.tls->cert_file, "c.pem");
}

TEST(SettingsTest, FlagBeatsEnvironmentBeatsClusterFileBeatsDefault) {
  const std::string file = ::testing::TempDir() + std::to_string(getpid()) + "kvctl_settings.yaml";
  std::ofstream(file) << "version: 1\ncluster: { name: demo }\nnodes:\n"
                         "  - { name: n1, address: \"127.0.0.1:7410\" }\n"
                         "  - { name: n2, address: \"127.0.0.1:7420\" }\n";
  const Variables variables{{"KVCTL_ENDPOINTS", "e:1,f:2"}};
  EXPECT_THAT(Made({"ring", "--cluster-file", file}).client.endpoints,
              ElementsAre("127.0.0.1:7410", "127.0.0.1:7420"));
  EXPECT_THAT(Made({"ring", "--cluster-file", file}, variables).client.endpoints,
              ElementsAre("e:1", "f:2"));
  EXPECT_THAT(Made({"ring", "-e", "g:3"}, variables).client.endpoints, ElementsAre("g:3"));
  std::remove(file.c_str());
  EXPECT_THAT(RefusedSettings({"ring", "--cluster-file", file}), HasSubstr("--cluster-file: "));
}

TEST(SettingsTest, MistakesNameTheFlagOrTheVariable) {
  EXPECT_THAT(RefusedSettings({"ring", "-t", "soon"}), HasSubstr("--timeout: 'soon'"));
  EXPECT_THAT(RefusedSettings({"ring"}, {{"KVCTL_TIMEOUT", "5"}}), HasSubstr("KVCTL_TIMEOUT: '5'"));
  EXPECT_THAT(RefusedSettings({"ring", "-o", "xml"}), HasSubstr("--output: 'xml'"));
  EXPECT_THAT(RefusedSettings({"ring", "--color", "pink"}), HasSubstr("--color: 'pink'"));
  EXPECT_THAT(RefusedSettings({"ring", "-e", ","}), HasSubstr("names no endpoint"));
}

TEST(SettingsTest, FormatsOfValuesAreForGetOnly) {
  EXPECT_EQ(Made({"get", "k", "-o", "hex"}).output, Format::kHex);
  EXPECT_THAT(RefusedSettings({"ring", "-o", "hex"}), HasSubstr("ring has no hex output"));
  EXPECT_EQ(Made({"ring"}, {{"KVCTL_OUTPUT", "hex"}}).output, Format::kText);
}

TEST(SettingsTest, ColourFollowsFlagThenVariablesThenStream) {
  EXPECT_FALSE(Made({"ring"}).out_colour);
  EXPECT_TRUE(Made({"ring"}, {}, true).out_colour);
  EXPECT_FALSE(Made({"ring"}, {{"NO_COLOR", "1"}}, true).out_colour);
  EXPECT_TRUE(Made({"ring"}, {{"NO_COLOR", ""}}, true).out_colour);
  EXPECT_FALSE(Made({"ring"}, {{"TERM", "dumb"}}, true).out_colour);
  EXPECT_TRUE(Made({"ring"}, {{"CLICOLOR_FORCE", "1"}}).out_colour);
  EXPECT_FALSE(Made({"ring"}, {{"CLICOLOR_FORCE", "0"}}).out_colour);
  EXPECT_TRUE(Made({"ring", "--color", "always"}, {{"NO_COLOR", "1"}}).out_colour);
  EXPECT_FALSE(Made({"ring", "--color=never"}, {}, true).out_colour);
}

TEST(SettingsTest, TimeThatWasGivenIsTold) {
  EXPECT_FALSE(Made({"ring"}).timeout_given);
  EXPECT_TRUE(Made({"ring", "-t", "5s"}).timeout_given);
  EXPECT_TRUE(Made({"ring"}, {{"KVCTL_TIMEOUT", "5s"}}).timeout_given);
}

TEST(SettingsTest, QuestionsNeedATerminalAndSomebodyWhoReads) {
  EXPECT_FALSE(Made({"rebalance"}).may_ask);
  EXPECT_TRUE(Made({"rebalance"}, {}, true).may_ask);
  EXPECT_FALSE(Made({"rebalance", "--no-input"}, {}, true).may_ask);
  EXPECT_FALSE(Made({"rebalance", "-o", "json"}, {}, true).may_ask);
  EXPECT_TRUE(Made({"rebalance", "--no-input"}, {}, true).on_terminal);
  EXPECT_TRUE(Made({"rebalance", "-y"}).yes);
}

TEST(SettingsTest, LinesAreRedrawnOnlyWhereTheyCanBe) {
  EXPECT_FALSE(Made({"jobs"}).animated);
  EXPECT_TRUE(Made({"jobs"}, {}, true).animated);
  EXPECT_TRUE(Made({"jobs"}, {{"NO_COLOR", "1"}}, true).animated);
  EXPECT_FALSE(Made({"jobs"}, {{"TERM", "dumb"}}, true).animated);
}

TEST(SettingsTest, WhoAsksIsCutToWhatJobsShow) {
  EXPECT_EQ(Made({"jobs"}, {{"USER", "alice"}}).asked_by, "alice@laptop");
  EXPECT_EQ(Made({"jobs"}).asked_by, "somebody@laptop");
  EXPECT_EQ(Made({"jobs"}, {{"USER", "a\xff"}}).asked_by, "a\\xff@laptop");
  const std::string umlauts = "\xc3\xbc";
  std::string user = "x";
  for (int i = 0; i < 100; ++i) user += umlauts;
  EXPECT_EQ(Made({"jobs"}, {{"USER", user}}).asked_by, user.substr(0, 127));
}

}  // namespace
}  // namespace kvd::kvctl
