#include "client/kvctl/shell/completion.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;
using ::testing::StartsWith;

std::vector<std::string> WordsAfter(const std::vector<std::string>& words) {
  std::vector<std::string> found;
  for (const Candidate& candidate : Complete(words).candidates) found.push_back(candidate.word);
  return found;
}

TEST(CompletionTest, FirstWordIsACommand) {
  EXPECT_THAT(WordsAfter({""}), SizeIs(Commands().size()));
  EXPECT_THAT(WordsAfter({"sta"}), ElementsAre("status"));
  EXPECT_EQ(Complete(std::vector<std::string>{"sta"}).candidates[0].text,
            FindCommand("status")->text);
  EXPECT_THAT(WordsAfter({"-e", "n1:7400", "-q", "sta"}), ElementsAre("status"));
  EXPECT_THAT(WordsAfter({"help", "sta"}), ElementsAre("status"));
  EXPECT_THAT(WordsAfter({"gte", ""}), IsEmpty());
}

TEST(CompletionTest, OptionsAreTheCommandsOwnAndThoseOfAll) {
  EXPECT_THAT(WordsAfter({"put", "--if"}), ElementsAre("--if-absent", "--if-exists", "--if-version",
                                                       "--if-value", "--if-lock-held"));
  EXPECT_THAT(WordsAfter({"put", "k", "--"}), AllOf(Contains("--file"), Contains("--endpoints")));
  EXPECT_THAT(WordsAfter({"--"}), AllOf(Not(Contains("--file")), Contains("--endpoints")));
  EXPECT_THAT(WordsAfter({"put", "--", "--if"}), IsEmpty());
}

TEST(CompletionTest, ValuesOfOptionsAreThoseItTakes) {
  EXPECT_THAT(WordsAfter({"get", "-o", "h"}), ElementsAre("hex"));
  EXPECT_THAT(WordsAfter({"get", "--output=h"}), ElementsAre("--output=hex"));
  EXPECT_THAT(WordsAfter({"get", "-qo", ""}), Contains("base64"));
  EXPECT_THAT(WordsAfter({"get", "--key-encoding", ""}), ElementsAre("hex", "base64"));
  EXPECT_THAT(WordsAfter({"--timeout", ""}), IsEmpty());
}

TEST(CompletionTest, KeysAndValuesAreNobodysToGuess) {
  EXPECT_THAT(WordsAfter({"put", ""}), IsEmpty());
  EXPECT_THAT(WordsAfter({"put", "k", "s"}), IsEmpty());
}

TEST(CompletionTest, WhereNothingElseCanFollowOptionsDo) {
  EXPECT_THAT(WordsAfter({"wait", ""}), Contains("--ready"));
  EXPECT_THAT(WordsAfter({"ring", "k", ""}), Contains("--key-encoding"));
}

TEST(CompletionTest, WhatOnlyOthersCanListIsNamed) {
  const auto wanted = [](const std::vector<std::string>& words) { return Complete(words).wanted; };
  EXPECT_EQ(wanted({"leave", "n"}), "NODE");
  EXPECT_EQ(wanted({"jobs", ""}), "JOB");
  EXPECT_EQ(wanted({"put", "k", "--file", ""}), "FILE");
  EXPECT_EQ(wanted({"put", "k", ""}), "");
  const ShellCompletion confirm = Complete(std::vector<std::string>{"remove", "n3", "--confirm=n"});
  EXPECT_EQ(confirm.wanted, "NODE");
  EXPECT_EQ(confirm.typed, "--confirm=");
  EXPECT_EQ(confirm.begun, "n");
}

TEST(CompletionTest, OnlyKnownShellsHaveAScript) {
  EXPECT_THAT(std::string(CompletionScript("zsh")), StartsWith("#compdef kvctl\n"));
  EXPECT_EQ(CompletionScript("tcsh"), "");
}

}  // namespace
}  // namespace kvd::kvctl
