#include <strings.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "server/resp/scripts/json.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

void AppendUtf8(uint32_t code, TextBuilder& out) {
  if (code < 0x80) return out.Append(static_cast<char>(code));
  uint32_t further = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out.Append(static_cast<char>(0xff80U >> further | code >> (6 * further)));
  while (further-- > 0) out.Append(static_cast<char>(0x80U | (code >> (6 * further)) % 64));
}

// Whether `text` begins like a number that strtod() takes, and JSON does not.
bool IsLenientNumber(const char* text) {
  if (*text == '+') return true;
  if (*text == '-') ++text;
  if (*text == '0') return absl::ascii_isdigit(text[1]) || absl::ascii_tolower(text[1]) == 'x';
  return strncasecmp(text, "inf", 3) == 0 || strncasecmp(text, "nan", 3) == 0;
}

// The text ends at its first zero byte. Every string of Lua is followed by one.
class JsonDecoder {
 public:
  JsonDecoder(lua_State* lua, const JsonSettings& settings)
      : lua_(lua), settings_(settings), text_(luaL_checkstring(lua, 1)), string_(lua) {}

  void PushDocument() {
    Advance();
    PushValue(0);
    Expect(Token::kEnd, "the end");
  }

 private:
  // The first six are in the order of kPunctuation.
  enum class Token : uint8_t {
    kBeginObject,
    kEndObject,
    kBeginArray,
    kEndArray,
    kColon,
    kComma,
    kString,
    kNumber,
    kTrue,
    kFalse,
    kNull,
    kEnd,
    kInvalid
  };
  static constexpr std::string_view kPunctuation = "{}[]:,";

  [[noreturn]] void Refuse(const char* expected) const {
    constexpr std::array kNames = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END",
                                   "T_COLON",     "T_COMMA",   "T_STRING",    "T_NUMBER",
                                   "T_BOOLEAN",   "T_BOOLEAN", "T_NULL",      "T_END"};
    Raise(lua_, "Expected %s but found %s at character %d", expected,
          token_ == Token::kInvalid ? flaw_ : kNames[static_cast<size_t>(token_)], column());
  }

  [[nodiscard]] int column() const { return static_cast<int>(token_at_ - text_) + 1; }

  bool Accept(Token token) {
    if (token_ != token) return false;
    Advance();
    return true;
  }

  void Expect(Token token, const char* name) {
    if (!Accept(token)) Refuse(name);
  }

  void PushValue(int depth) {
    Sandbox::Step(lua_);
    switch (token_) {
      case Token::kBeginObject:
        return PushObject(depth + 1);
      case Token::kBeginArray:
        return PushArray(depth + 1);
      case Token::kString:
        PushText(lua_, string_.text());
        break;
      case Token::kNumber:
        lua_pushnumber(lua_, number_);
        break;
      case Token::kTrue:
      case Token::kFalse:
        lua_pushboolean(lua_, token_ == Token::kTrue ? 1 : 0);
        break;
      case Token::kNull:
        lua_pushlightuserdata(lua_, nullptr);
        break;
      default:
        Refuse("value");
    }
    Advance();
  }

  void BeginTable(int depth) {
    if (depth > std::min(settings_.decode_max_depth, JsonSettings::kMaxDepth)) {
      Raise(lua_, "Found too many nested data structures (%d) at character %d", depth, column());
    }
    luaL_checkstack(lua_, LUA_MINSTACK, "JSON");
    lua_newtable(lua_);
    Advance();
  }

  void PushObject(int depth) {
    BeginTable(depth);
    if (Accept(Token::kEndObject)) return;
    do {
      if (token_ != Token::kString) Refuse("object key string");
      PushValue(depth);
      Expect(Token::kColon, "colon");
      PushValue(depth);
      lua_rawset(lua_, -3);
    } while (Accept(Token::kComma));
    Expect(Token::kEndObject, "comma or object end");
  }

  void PushArray(int depth) {
    BeginTable(depth);
    if (Accept(Token::kEndArray)) return;
    int place = 0;
    do {
      PushValue(depth);
      lua_rawseti(lua_, -2, ++place);
    } while (Accept(Token::kComma));
    Expect(Token::kEndArray, "comma or array end");
  }

  void Advance() {
    at_ += std::strspn(at_, " \t\r\n");
    token_at_ = at_;
    token_ = ReadToken();
  }

  Token Invalid(const char* flaw, const char* at) {
    flaw_ = flaw;
    token_at_ = at;
    return Token::kInvalid;
  }

  bool Skip(std::string_view word) {
    if (std::strncmp(at_, word.data(), word.size()) != 0) return false;
    at_ += word.size();
    return true;
  }

  Token ReadToken() {
    if (*at_ == '\0') return Token::kEnd;
    if (const size_t index = kPunctuation.find(*at_); index != kPunctuation.npos) {
      ++at_;
      return static_cast<Token>(index);
    }
    if (Skip("\"")) return ReadString();
    if (*at_ == '-' || absl::ascii_isdigit(*at_)) return ReadNumber();
    if (Skip("true")) return Token::kTrue;
    if (Skip("false")) return Token::kFalse;
    if (Skip("null")) return Token::kNull;
    return IsLenientNumber(at_) ? ReadNumber() : Invalid("invalid token", at_);
  }

  Token ReadNumber() {
    char* end = nullptr;
    number_ = std::strtod(at_, &end);
    if (end == at_ || (settings_.decode_invalid_numbers == 0 && IsLenientNumber(at_))) {
      return Invalid("invalid number", at_);
    }
    at_ = end;
    return Token::kNumber;
  }

  Token ReadString() {
    string_.Clear();
    while (true) {
      const char* stop = at_ + std::strcspn(at_, "\"\\");
      string_.Append({std::exchange(at_, stop), stop});
      if (Skip("\"")) return Token::kString;
      if (*stop == '\0') return Invalid("unexpected end of string", stop);
      if (stop[1] == 'u') {
        const auto code = ReadCodePoint();
        if (!code) return Invalid("invalid unicode escape code", stop);
        AppendUtf8(*code, string_);
      } else {
        const size_t known = kJsonEscapes.find(stop[1]);
        if (known == kJsonEscapes.npos) return Invalid("invalid escape code", stop);
        string_.Append(kJsonEscaped[known]);
        at_ += 2;
      }
    }
  }

  // One \uXXXX, or a surrogate pair.
  std::optional<uint32_t> ReadCodePoint() {
    constexpr uint32_t kHigh = 0xd800;
    constexpr uint32_t kLow = 0xdc00;
    constexpr uint32_t kEach = 0x400;
    const auto first = ReadCodeUnit();
    if (!first || *first < kHigh || *first >= kLow + kEach) return first;
    const uint32_t second = ReadCodeUnit().value_or(0);
    if (*first >= kLow || second < kLow || second >= kLow + kEach) return std::nullopt;
    return 0x10000 + (*first - kHigh) * kEach + (second - kLow);
  }

  std::optional<uint32_t> ReadCodeUnit() {
    constexpr int kLength = 4;
    if (!Skip("\\u")) return std::nullopt;
    uint32_t unit = 0;
    const char* end = std::from_chars(at_, at_ + strnlen(at_, kLength), unit, 16).ptr;
    if (end - at_ != kLength) return std::nullopt;
    at_ = end;
    return unit;
  }

  lua_State* const lua_;
  const JsonSettings& settings_;
  const char* const text_;
  const char* at_ = text_;

  // The token before `at_`, and its value.
  Token token_ = Token::kEnd;
  const char* token_at_ = text_;
  TextBuilder string_;
  double number_ = 0;
  const char* flaw_ = "";
};

}  // namespace

void DecodeJson(lua_State* lua, const JsonSettings& settings) {
  JsonDecoder(lua, settings).PushDocument();
}

}  // namespace kvd::resp
