#include "client/formats/words.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "common/random.h"
#include "tests/support/process.h"

namespace kvd::formats {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

WordRules RulesWith(Operators operators) {
  return {.max_words = 100,
          .home = "/users/u",
          .operators = [operators](const Words&) { return operators; },
          .classify_hash = [](const Words&) { return Hash::kComment; }};
}

Command Split(const std::string& text, Operators operators = Operators::kRefused) {
  Cursor in(SourceOf(text));
  return ReadCommand(in, RulesWith(operators)).value();
}

std::string FlawOfLine(const std::string& text, Operators operators = Operators::kRefused) {
  const Command command = Split(text, operators);
  return command.flaw ? command.flaw->ToString() : "";
}

TEST(WordsTest, WhatIsNotRefusedIsReadAsShReadsIt) {
  constexpr std::string_view kAlphabet = "ab   ''\"\"\\\\#$;&|<>(`~/\t\n";
  Random random(1);
  std::string script = "set -f; p() { printf '[%s]' \"$@\"; echo; }\n";
  std::string expected;
  for (int taken = 0; taken < 1000;) {
    std::string line = "p x ";
    for (uint64_t i = random.Below(12); i > 0; --i)
      line += kAlphabet[random.Below(kAlphabet.size())];
    line += "\n";
    Cursor in(SourceOf(line));
    const Command command = ReadCommand(in, RulesWith(Operators::kRefused)).value();
    if (command.flaw || in.Peek() != Cursor::kEnd) continue;
    ++taken;
    script += line;
    for (size_t i = 1; i < command.words.size(); ++i) expected += "[" + command.words[i] + "]";
    expected += "\n";
  }
  const auto sh =
      testing::RunToEnd({.command = {"sh"}, .environment = {"HOME=/users/u"}, .in = script});
  EXPECT_EQ(sh.err, "");
  EXPECT_EQ(sh.out, expected);
}

TEST(WordsTest, OperatorsAndExpansionsAreRefusedWithTheirColumn) {
  for (const char* rest :
       {";b", "&& b", "| b", ">b", "<<EOF", "(b)", "$B", "${b}", "$(b)", "`b`", "$1"}) {
    EXPECT_THAT(FlawOfLine(std::string("del ä ") + rest), StartsWith("line 1, column 7: ")) << rest;
  }
  EXPECT_THAT(FlawOfLine("del \"$B\""), HasSubstr("not expanded"));
  EXPECT_THAT(Split(R"(del '$B;' "\$5|" \; 5$)").words,
              ElementsAre("del", "$B;", "$5|", ";", "5$"));
}

TEST(WordsTest, OperatorsInsideWordsCanBeAllowed) {
  for (const std::string word : {"http://h/?a=1&b=2", "a;b", "f(x)", "<b>", "$5"}) {
    EXPECT_EQ(FlawOfLine("put k " + word, Operators::kInsideWords), "") << word;
  }
  for (const std::string word :
       {"1;", "&", "|x", "<file", ">file", ">", "$HOME", "-<<EOF", "2>log"}) {
    EXPECT_NE(FlawOfLine("put k " + word, Operators::kInsideWords), "") << word;
  }
}

TEST(WordsTest, ARefusedCommandIsReadToItsEnd) {
  Cursor in(SourceOf("put a; 'one\ndel b\n' \\\n c\nget d"));
  const WordRules rules = RulesWith(Operators::kRefused);
  EXPECT_TRUE(ReadCommand(in, rules).value().flaw);
  const Command next = ReadCommand(in, rules).value();
  EXPECT_THAT(next.words, ElementsAre("get", "d"));
  EXPECT_EQ(next.line, 5U);
}

TEST(WordsTest, TextWithoutEndIsGivenUp) {
  for (const std::string part : {"x", " ", "x ", "#", "''", "\\\n", "\r"}) {
    std::string chunk;
    while (chunk.size() < 10'000) chunk += part;
    Cursor in([&] { return chunk; });
    EXPECT_TRUE(ReadCommand(in, RulesWith(Operators::kRefused)).value().flaw.value().is_final);
  }
}

TEST(WordsTest, AnEscapedWordIsReadAsItself) {
  const std::string word = "~a b\t'\"\\;&|<>()$x`#";
  EXPECT_THAT(Split("get " + EscapeWord(word)).words, ElementsAre("get", word));
}

}  // namespace
}  // namespace kvd::formats
