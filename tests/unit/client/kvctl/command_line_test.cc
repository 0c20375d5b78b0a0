#include "client/kvctl/cli/command_line.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iomanip>
#include <sstream>
#include "client/kvctl/cli/help.h"

namespace kvd::kvctl {
namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

CommandLine Parsed(const std::vector<std::string>& words) {
  const auto parsed = ParseCommandLine(words);
  EXPECT_TRUE(parsed.ok()) << parsed.status().message;
  return parsed.ok() ? *parsed : CommandLine{};
}

std::string Refused(const std::vector<std::string>& words) {
  const auto parsed = ParseCommandLine(words);
  EXPECT_EQ(parsed.exit_code(), ExitCode::kUsage);
  return parsed.ok() ? "" : parsed.status().message;
}

TEST(CommandLineTest, KeyNamesThePrivateKeyWhereItCannotBeAWatchedOne) {
  using Options = decltype(CommandLine::options);
  const Options both = {{"cert", "c"}, {"key", "private"}, {"watched-key", "k"}};
  EXPECT_EQ(Parsed({"--key", "private", "--cert", "c", "wait", "--key", "k"}).options, both);
  EXPECT_EQ(Parsed({"wait", "--key", "k", "--cert", "c", "--key", "private"}).options, both);
  EXPECT_EQ(Parsed({"wait", "--key", "private", "--ready"}).options,
            (Options{{"key", "private"}, {"ready", ""}}));
  EXPECT_EQ(Parsed({"watch", "a/", "--cert", "c", "--key", "private"}).options,
            (Options{{"cert", "c"}, {"key", "private"}}));
  EXPECT_EQ(Parsed({"--cert", "c", "watch", "--key", "k"}).options,
            (Options{{"cert", "c"}, {"watched-key", ""}}));
}

TEST(CommandLineTest, ArgumentsPassThroughUntouched) {
  EXPECT_THAT(Parsed({"put", "[a,b]", "++"}).arguments, ElementsAre("[a,b]", "++"));
  EXPECT_THAT(Parsed({"put", "get", "ring"}).arguments, ElementsAre("get", "ring"));
  EXPECT_THAT(Parsed({"put", "k", ""}).arguments, ElementsAre("k", ""));
  EXPECT_THAT(Parsed({"put", "k", "-"}).arguments, ElementsAre("k", "-"));
  EXPECT_THAT(Parsed({"del", "{x}", "\xff\n", "a=b"}).arguments,
              ElementsAre("{x}", "\xff\n", "a=b"));
}

TEST(CommandLineTest, AfterTwoDashesEverythingIsAnArgument) {
  EXPECT_THAT(Parsed({"put", "--", "-k", "--"}).arguments, ElementsAre("-k", "--"));
  EXPECT_THAT(Parsed({"put", "k", "--quiet", "--", "-5"}).arguments, ElementsAre("k", "-5"));
}

TEST(CommandLineTest, OptionsStandAnywhereInAnyForm) {
  for (const auto& words : std::vector<std::vector<std::string>>{
           {"-e", "a:1", "-qv", "get", "k", "-ojson"},
           {"get", "--endpoints=a:1", "-q", "-v", "k", "--output", "json"},
           {"get", "k", "-qvojson", "-ea:1"}}) {
    const CommandLine line = Parsed(words);
    EXPECT_EQ(line.command->name, "get");
    EXPECT_THAT(line.arguments, ElementsAre("k"));
    EXPECT_EQ(*line.Value("endpoints"), "a:1");
    EXPECT_EQ(*line.Value("output"), "json");
    EXPECT_TRUE(line.Has("quiet") && line.Has("verbose"));
  }
}

TEST(CommandLineTest, EndpointsAddUpAndOtherOptionsReplace) {
  EXPECT_EQ(*Parsed({"ring", "-e", "a:1", "-e", "b:1"}).Value("endpoints"), "a:1,b:1");
  EXPECT_EQ(*Parsed({"ring", "-t", "1s", "-t", "2s"}).Value("timeout"), "2s");
}

TEST(CommandLineTest, AliasesNameTheirCommand) {
  EXPECT_EQ(Parsed({"set", "k", "v"}).command->name, "put");
  EXPECT_EQ(Parsed({"rm", "k"}).command->name, "del");
  EXPECT_EQ(Parsed({"locate", "k"}).command->name, "ring");
  EXPECT_EQ(Parsed({"decommission", "n2"}).command->name, "leave");
}

TEST(CommandLineTest, MistakesAreNamedWithWhatWasProbablyMeant) {
  EXPECT_EQ(Refused({"gte", "k"}), "unknown command 'gte'; did you mean 'get'? See kvctl --help.");
  EXPECT_EQ(Refused({"frobnicate"}), "unknown command 'frobnicate'. See kvctl --help.");
  EXPECT_EQ(Refused({"get", "k", "--with-mata"}),
            "unknown option '--with-mata'; did you mean '--with-meta'?");
  EXPECT_THAT(Refused({"put", "k", "-5"}), HasSubstr("goes after --"));
  EXPECT_THAT(Refused({"subscribe"}), HasSubstr("did you mean 'watch'?"));
  EXPECT_THAT(Refused({"get", "k", "--out"}), HasSubstr("--out needs a value"));
  EXPECT_THAT(Refused({"get", "k", "--with-meta=yes"}), HasSubstr("takes no value"));
  EXPECT_THAT(Refused({}), HasSubstr("no command"));
}

TEST(CommandLineTest, WordsOfOtherStoresLeadToThoseOfThisOne) {
  EXPECT_EQ(Refused({"delete", "k"}),
            "unknown command 'delete'; did you mean 'del'? See kvctl --help.");
  EXPECT_THAT(Refused({"members"}), HasSubstr("'nodes'"));
  EXPECT_THAT(Refused({"member", "list"}), HasSubstr("'nodes'"));
  EXPECT_THAT(Refused({"member", "add"}), HasSubstr("'join'"));
  EXPECT_THAT(Refused({"SET", "k", "v"}), HasSubstr("'put'"));
  EXPECT_THAT(Refused({"health"}), HasSubstr("'status'"));
  EXPECT_THAT(Refused({"list"}), HasSubstr("'keys'"));
  EXPECT_EQ(Refused({"get", "k", "--json"}), "unknown option '--json'; did you mean '-o json'?");
  EXPECT_THAT(Refused({"get", "k", "--prefix"}), HasSubstr("kvctl scan"));
}

TEST(CommandLineTest, NumberOfArgumentsIsChecked) {
  EXPECT_THAT(Refused({"get"}), HasSubstr("an argument is missing: kvctl get KEY"));
  EXPECT_THAT(Refused({"incr", "a", "1", "2"}), HasSubstr("too many arguments"));
  EXPECT_THAT(Refused({"status", "x"}), HasSubstr("too many arguments: kvctl status"));
  EXPECT_TRUE(Parsed({"get", "--help"}).WantsHelp());
}

TEST(HelpTest, EveryPageFitsEightyColumnsAndHasAnExample) {
  std::vector<std::string> pages{GeneralHelp(), ShortHelp()};
  for (const CommandSpec& command : Commands()) {
    ASSERT_FALSE(command.examples.empty()) << command.name;
    EXPECT_THAT(pages[0], HasSubstr(std::string(command.examples.front())));
    EXPECT_NE(command.run, nullptr) << command.name;
    pages.push_back(CommandHelp(command));
  }
  for (const std::string& page : pages) {
    for (size_t at = 0; at < page.size();) {
      const size_t end = page.find('\n', at);
      EXPECT_LE(end - at, 80U) << page.substr(at, end - at);
      at = end + 1;
    }
  }
}

TEST(HelpTest, EveryExampleParses) {
  for (const CommandSpec& command : Commands()) {
    for (const std::string_view example : command.examples) {
      std::vector<std::string> words;
      std::string rest(example.substr(example.find("kvctl ") + 6));
      for (const char* end : {" &&", " |", " <"})
        rest.resize(std::min(rest.find(end), rest.size()));
      std::istringstream line(rest);
      for (std::string word; line >> std::quoted(word);) words.push_back(word);
      EXPECT_TRUE(ParseCommandLine(words).ok()) << example;
    }
  }
}

}  // namespace
}  // namespace kvd::kvctl
