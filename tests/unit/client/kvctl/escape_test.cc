#include "client/kvctl/term/escape.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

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

TEST(EscapeTest, ATerminalShowsWhatHasNoShape) {
  EXPECT_EQ(KeyOnTerminal("a b 李 é"), "a b 李 é");
  EXPECT_EQ(KeyOnTerminal("a\u200b "), R"(a\xe2\x80\x8b\x20)");
  EXPECT_EQ(KeyOnTerminal("e\u0301"), R"(e\xcc\x81)");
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
