#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

#include "server/resp/codec/reply.h"
#include "server/resp/codec/request_parser.h"
#include "server/resp/commands/glob.h"

namespace kvd::resp {
namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::StartsWith;

// The requests in `bytes`, which arrive in pieces of that size. An error is the last one.
std::vector<Words> Parse(std::string_view bytes, size_t piece = 1000) {
  RequestParser parser;
  std::vector<Words> requests;
  for (size_t at = 0; at < bytes.size(); at += piece) {
    for (std::string_view input = bytes.substr(at, piece); !input.empty();) {
      const auto parsed = parser.Next(input, /*max_bytes=*/1000);
      if (std::holds_alternative<RequestParser::NeedsMore>(parsed)) continue;
      const auto* words = std::get_if<Words>(&parsed);
      const auto* malformed = std::get_if<RequestParser::Malformed>(&parsed);
      requests.push_back(words != nullptr ? *words : Words{malformed ? malformed->why : "HTTP"});
      if (words == nullptr) return requests;
    }
  }
  return requests;
}

TEST(RequestParserTest, RequestsMayArriveInAnyPieces) {
  const std::string bytes = "*2\r\n$4\r\na\r\n\0\r\n$0\r\n\r\n*0\r\n\r\nget  k\n*1\r\n$1\r\nx"s;
  for (size_t piece = 1; piece <= bytes.size(); ++piece) {
    EXPECT_THAT(Parse(bytes, piece), ElementsAre(Words{"a\r\n\0"s, ""}, Words{"get", "k"}));
  }
}

TEST(RequestParserTest, InlineWordsMayBeQuoted) {
  EXPECT_THAT(Parse(R"(a"b c" "\x41\n\"" 'it\'s \n' "")"
                    "\n"),
              ElementsAre(Words{"ab c", "A\n\"", "it's \\n", ""}));
  for (const char* line : {"\"open\n", "\"a\"b\n"}) {
    EXPECT_THAT(Parse(line), ElementsAre(Words{"unbalanced quotes in request"}));
  }
}

TEST(RequestParserTest, WrongAndHugeLengthsAreRefusedBeforeTheirBytesArrive) {
  const auto why = [](const std::string& bytes) { return Parse(bytes).at(0).at(0); };
  EXPECT_EQ(why("*x\r\n"), "invalid multibulk length");
  EXPECT_THAT(why("*9223372036854775807\r\n"), StartsWith("invalid multibulk length: a request"));
  EXPECT_EQ(why("*1\r\n$-1\r\n"), "invalid bulk length");
  EXPECT_THAT(why("*1\r\n$9223372036854775807\r\n"), StartsWith("invalid bulk length: a request"));
  EXPECT_THAT(why("*2\r\n$500\r\n" + std::string(500, 'v') + "\r\n$500\r\n"),
              StartsWith("invalid bulk length: a request"));
  EXPECT_EQ(why("*1\r\n*1\r\n"), "expected '$', got '*'");
  EXPECT_EQ(why("*1\r\n$1\r\nab\r\n"), "a bulk string is longer than its length says");
  EXPECT_THAT(why(std::string(1001, 'x')), StartsWith("too big inline request"));
}

TEST(RequestParserTest, NoLineOfAnHttpRequestIsACommand) {
  for (const char* line : {"POST / HTTP/1.1", "SET /k HTTP/1.0", "PRI * HTTP/2.0", "Host: a"}) {
    EXPECT_THAT(Parse(line + "\r\nFLUSHALL\r\n"s), ElementsAre(Words{"HTTP"}));
  }
}

std::string Encoded(const Reply& reply, Protocol protocol) {
  std::string out;
  Encode(reply, protocol, out);
  return out;
}

TEST(ReplyTest, MapsAndNullsDependOnTheProtocol) {
  const Reply map = Reply::Map({Reply::Bulk("k"), Reply::Null()});
  EXPECT_EQ(Encoded(map, Protocol::kResp2), "*2\r\n$1\r\nk\r\n$-1\r\n");
  EXPECT_EQ(Encoded(map, Protocol::kResp3), "%1\r\n$1\r\nk\r\n_\r\n");
}

TEST(ReplyTest, ALineCannotBeMadeIntoTwoReplies) {
  EXPECT_EQ(Encoded(Reply::Error("ERR a\r\n+OK"), Protocol::kResp2), "-ERR a  +OK\r\n");
}

TEST(GlobTest, MatchesStarsSetsAndEscapes) {
  const auto matches = [](std::string_view pattern, std::string_view text) {
    return Glob::Compile(pattern)->Matches(text);
  };
  EXPECT_TRUE(matches("h?l*o", "hello") && matches("h?l*o", "halo") && matches("**", ""));
  EXPECT_TRUE(matches("[c-a][^x]\\*", "by*") && matches("[\\]x]", "]"));
  EXPECT_FALSE(matches("h?l*o", "hellos") || matches("[a-c]", "d") || matches("[^x]", "x"));
  EXPECT_FALSE(matches("a\\*", "ab") || matches("ab", "abc") || matches("?", ""));
  EXPECT_EQ(Glob::Compile("user\\?:*:x")->prefix(), "user?:");
}

TEST(GlobTest, NeverBacktracks) {
  std::string pattern;
  for (int i = 0; i < 200; ++i) pattern += "*a";
  EXPECT_FALSE(Glob::Compile(pattern + "b")->Matches(std::string(4096, 'a')));
  EXPECT_FALSE(Glob::Compile(pattern + pattern));
}

}  // namespace
}  // namespace kvd::resp
