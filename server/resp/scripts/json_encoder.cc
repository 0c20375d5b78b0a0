#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <cmath>

#include "absl/strings/ascii.h"
#include "server/resp/scripts/json.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

class JsonEncoder {
 public:
  JsonEncoder(lua_State* lua, const JsonSettings& settings)
      : lua_(lua), settings_(settings), out_(lua) {}

  // Pops the value.
  void WriteValue(int depth) {
    Sandbox::Step(lua_);
    switch (lua_type(lua_, -1)) {
      case LUA_TNIL:
      case LUA_TLIGHTUSERDATA:
        out_.Append("null");
        break;
      case LUA_TBOOLEAN:
        out_.Append(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
        break;
      case LUA_TNUMBER:
        WriteNumber(-1);
        break;
      case LUA_TSTRING:
        WriteString(TextAt(lua_, -1));
        break;
      case LUA_TTABLE:
        WriteTable(depth + 1);
        break;
      default:
        Refuse(-1, "type not supported");
    }
    lua_pop(lua_, 1);
  }

  [[nodiscard]] std::string_view text() const { return out_.text(); }

 private:
  [[noreturn]] void Refuse(int index, const char* why) {
    Raise(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, index), why);
  }

  void WriteNumber(int index) {
    const double number = lua_tonumber(lua_, index);
    if (!std::isfinite(number)) {
      if (settings_.encode_invalid_numbers == 0) Refuse(index, "must not be NaN or Inf");
      if (settings_.encode_invalid_numbers == JsonSettings::kAsNull) return out_.Append("null");
      if (std::isnan(number)) return out_.Append("nan");
    }
    std::array<char, 32> digits = {};
    const auto written =
        std::to_chars(digits.data(), digits.data() + digits.size(), number,
                      std::chars_format::general, settings_.encode_number_precision);
    out_.Append({digits.data(), written.ptr});
  }

  void WriteString(std::string_view rest) {
    const auto needs_escape = [](char c) {
      return absl::ascii_iscntrl(c) || c == '"' || c == '\\' || c == '/';
    };
    out_.Append('"');
    while (true) {
      const size_t plain = std::ranges::find_if(rest, needs_escape) - rest.begin();
      out_.Append(rest.substr(0, plain));
      if (plain == rest.size()) break;
      WriteEscape(rest[plain]);
      rest.remove_prefix(plain + 1);
    }
    out_.Append('"');
  }

  void WriteEscape(char byte) {
    constexpr std::string_view kHex = "0123456789abcdef";
    out_.Append('\\');
    const size_t known = kJsonEscaped.find(byte);
    if (known != kJsonEscaped.npos) return out_.Append(kJsonEscapes[known]);
    out_.Append("u00");
    out_.Append(kHex[byte / 16]);
    out_.Append(kHex[byte % 16]);
  }

  void WriteTable(int depth) {
    if (depth > std::min(settings_.encode_max_depth, JsonSettings::kMaxDepth)) {
      Raise(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    luaL_checkstack(lua_, LUA_MINSTACK, "JSON");
    const TableShape shape = ShapeOfTable(lua_);
    // As in Redis, a key beyond an int is no index. Times in milliseconds are such keys.
    const bool is_array =
        shape.entries > 0 && shape.has_only_indexes && shape.last_index <= INT_MAX;
    if (!is_array) return WriteObject(depth);
    if (!IsSparse(shape)) return WriteArray(static_cast<int>(shape.last_index), depth);
    if (settings_.sparse_convert == 0) Refuse(-1, "excessively sparse array");
    WriteObject(depth);
  }

  [[nodiscard]] bool IsSparse(const TableShape& shape) const {
    if (shape.last_index >= INT_MAX) return true;
    return settings_.sparse_ratio > 0 && shape.last_index > settings_.sparse_safe &&
           shape.last_index > static_cast<double>(shape.entries) * settings_.sparse_ratio;
  }

  void WriteArray(int length, int depth) {
    for (int place = 1; place <= length; ++place) {
      out_.Append(place == 1 ? '[' : ',');
      lua_rawgeti(lua_, -1, place);
      WriteValue(depth);
    }
    out_.Append(']');
  }

  void WriteObject(int depth) {
    out_.Append('{');
    lua_pushnil(lua_);
    for (bool is_first = true; lua_next(lua_, -2) != 0; is_first = false) {
      if (!is_first) out_.Append(',');
      WriteKey(-2);
      out_.Append(':');
      WriteValue(depth);
    }
    out_.Append('}');
  }

  void WriteKey(int index) {
    if (lua_type(lua_, index) == LUA_TSTRING) return WriteString(TextAt(lua_, index));
    if (lua_type(lua_, index) != LUA_TNUMBER) Refuse(index, "table key must be a number or string");
    out_.Append('"');
    WriteNumber(index);
    out_.Append('"');
  }

  lua_State* const lua_;
  const JsonSettings& settings_;
  TextBuilder out_;
};

}  // namespace

void EncodeJson(lua_State* lua, const JsonSettings& settings) {
  JsonEncoder encoder(lua, settings);
  lua_pushvalue(lua, 1);
  encoder.WriteValue(0);
  PushText(lua, encoder.text());
}

}  // namespace kvd::resp
