#include "client/kvctl/term/escape.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "client/kvctl/cli/render_entry.h"

namespace kvd::kvctl {
namespace {

TEST(EscapeTest, NoTwoKeysAreEscapedAlike) {
  std::vector<std::string> keys = {""};
  for (size_t i = 0; keys[i].size() < 6; ++i) {
    for (const char c : std::string("\\x0a\n")) keys.push_back(keys[i] + c);
  }
  std::set<std::string> escaped;
  for (const std::string& key : keys) escaped.insert(EscapedKey(key));
  EXPECT_EQ(escaped.size(), keys.size());
  EXPECT_EQ(EscapedKey(R"(C:\dir\x)"), R"(C:\dir\x)") << "other backslashes stay";
}

TEST(EscapeTest, NoTwoKeysLookAlikeInAMessage) {
  std::vector<std::string> keys = {""};
  for (size_t i = 0; keys[i].size() < 4; ++i) {
    for (const char c : std::string("\\nx0\n\x01\"' ")) keys.push_back(keys[i] + c);
  }
  std::set<std::string> shown;
  for (const std::string& key : keys) shown.insert(ShowKey(key));
  EXPECT_EQ(shown.size(), keys.size());
}

TEST(EscapeTest, ABackslashLeavesTheLettersOfAKeyReadableInAMessage) {
  EXPECT_EQ(ShowKey(R"(CORP\müller)"), R"("CORP\\müller")");
}

TEST(EscapeTest, ATerminalShowsWhatHasNoShape) {
  EXPECT_EQ(KeyOnTerminal("a b 李 é"), "a b 李 é");
  EXPECT_EQ(KeyOnTerminal("a\u200b "), R"(a\xe2\x80\x8b\x20)");
  EXPECT_EQ(KeyOnTerminal("e\u0301"), R"(e\xcc\x81)");
  for (const char* invisible : {"\u00a0", "\u115f", "\u1680", "\u2028", "\u2065", "\u3164",
                                "\ufe0f", "\uffa0", "\U000e0001", "\U000e0080"}) {
    EXPECT_TRUE(KeyOnTerminal(invisible).starts_with("\\x")) << KeyOnTerminal(invisible);
  }
  EXPECT_EQ(KeyOnTerminal("हिन्दी น้ำ"), "हिन्दी น้ำ") << "these scripts need their combining marks";
}

TEST(EscapeTest, ADecomposedCharacterDoesNotLookLikeTheComposedOne) {
  EXPECT_EQ(KeyOnTerminal("\u304c \ud558"), "\u304c \ud558");
  EXPECT_EQ(KeyOnTerminal("\u304b\u3099"), "\u304b\\xe3\\x82\\x99");
  EXPECT_EQ(KeyOnTerminal("\u1112\u1161"), "\u1112\\xe1\\x85\\xa1");
}

TEST(EscapeTest, TextKeepsItsLinesAndCannotOverwriteThem) {
  EXPECT_EQ(TextOnTerminal("a\tb\r\nc\n"), "a\tb\r\nc\n");
  EXPECT_EQ(TextOnTerminal("a\rb\x1b[2J\u009b"), R"(a\x0db\x1b[2J\xc2\x9b)");
}

TEST(EscapeTest, JsonMeansTheSameOnATerminal) {
  const nlohmann::json text = "\u009b2J\x7f ä";
  EXPECT_EQ(JsonOnTerminal(text.dump()), R"("\u009b2J\u007f ä")");
  EXPECT_EQ(nlohmann::json::parse(JsonOnTerminal(text.dump())), text);
}

}  // namespace
}  // namespace kvd::kvctl
