// Converts between JSON and the values of Lua, as the cjson of Redis does. null is a light
// userdata, and strings may have any bytes.
//
// Pure. Threading: confined to the owner of the interpreter.
#pragma once

#include <string_view>

struct lua_State;

namespace kvd::resp {

// What a script can set, under the names of cjson. A switch is 0 or 1.
struct JsonSettings {
  static constexpr int kMaxDepth = 1000;  // Whatever a script sets, because each level takes stack.
  static constexpr int kAsNull = 2;       // A third value of encode_invalid_numbers.

  int decode_invalid_numbers = 1;
  int decode_max_depth = kMaxDepth;
  int encode_invalid_numbers = 0;
  int encode_keep_buffer = 1;  // It has no effect.
  int encode_max_depth = kMaxDepth;
  int encode_number_precision = 14;

  // An array is sparse if its length is above both `sparse_safe` and `sparse_ratio` times its
  // entries. It is then refused, or converted to an object.
  int sparse_convert = 0;
  int sparse_ratio = 2;
  int sparse_safe = 10;
};

// The letters that may follow a backslash, but for u, and the bytes that they stand for.
inline constexpr std::string_view kJsonEscapes = "\"\\/bfnrt";
inline constexpr std::string_view kJsonEscaped = "\"\\/\b\f\n\r\t";

// Both push the conversion of the first argument, or raise an error.
void DecodeJson(lua_State* lua, const JsonSettings& settings);
void EncodeJson(lua_State* lua, const JsonSettings& settings);

}  // namespace kvd::resp
