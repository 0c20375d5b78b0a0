// struct: packs values by a format such as ">I4c0". Sizes are those of a 64-bit machine.

#include <algorithm>
#include <bit>
#include <charconv>
#include <optional>
#include <string_view>

#include "absl/strings/ascii.h"
#include "server/resp/scripts/binary_numbers.h"
#include "server/resp/scripts/libraries.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

struct StructField {
  enum class Kind : uint8_t { kNumber, kPadding, kChars, kZeroTerminated };

  Kind kind;
  size_t size = 0;  // 0: that of a text depends on the data.
  NumberFormat format = NumberFormat::kFloat;
};

// Reads the format, which is the first argument.
class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(luaL_checkstring(lua, 1)) {}

  std::optional<StructField> Next() {
    while (!rest_.empty()) {
      Sandbox::Step(lua_);
      const char letter = rest_.front();
      rest_.remove_prefix(1);
      if (letter == '<' || letter == '>') {
        order_ = letter == '<' ? std::endian::little : std::endian::big;
      } else if (letter == '!') {
        SetAlignment(TakeSize(8));
      } else if (letter != ' ') {
        return FieldOf(letter);
      }
    }
    return std::nullopt;
  }

  // The bytes that align `field` if it would begin at `offset`.
  [[nodiscard]] size_t GapBefore(const StructField& field, size_t offset) const {
    if (field.kind != StructField::Kind::kNumber || field.size == 0) return 0;
    const size_t unit = std::min(field.size, alignment_);
    return (unit - offset % unit) % unit;
  }

  [[nodiscard]] std::endian order() const { return order_; }

 private:
  StructField FieldOf(char letter) {
    using Kind = StructField::Kind;
    switch (letter) {
      case 'b':
      case 'B':
        return Integer(letter, 1);
      case 'h':
      case 'H':
        return Integer(letter, 2);
      case 'i':
      case 'I':
        return Integer(letter, TakeSize(4));
      case 'l':
      case 'L':
      case 'T':
        return Integer(letter, 8);
      case 'f':
        return {Kind::kNumber, sizeof(float)};
      case 'd':
        return {Kind::kNumber, sizeof(double)};
      case 'x':
        return {Kind::kPadding, 1};
      case 'c':
        return {Kind::kChars, static_cast<size_t>(TakeSize(1))};
      case 's':
        return {Kind::kZeroTerminated};
      default:
        Raise(lua_, "invalid format option '%c'", letter);
    }
  }

  StructField Integer(char letter, int size) {
    constexpr int kLargest = 32;
    if (size > kLargest) Raise(lua_, "integral size %d is larger than limit of %d", size, kLargest);
    return {StructField::Kind::kNumber, static_cast<size_t>(size),
            absl::ascii_islower(letter) ? NumberFormat::kSigned : NumberFormat::kUnsigned};
  }

  void SetAlignment(int bytes) {
    alignment_ = bytes;
    if (!std::has_single_bit(alignment_)) Raise(lua_, "alignment %d is not a power of 2", bytes);
  }

  int TakeSize(int otherwise) {
    if (rest_.empty() || !absl::ascii_isdigit(rest_.front())) return otherwise;
    int size = 0;
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), size);
    if (error != std::errc()) Raise(lua_, "integral size overflow");
    rest_.remove_prefix(end - rest_.data());
    return size;
  }

  lua_State* const lua_;
  std::string_view rest_;
  std::endian order_ = std::endian::little;
  size_t alignment_ = 1;
};

int PackStruct(lua_State* lua) {
  using Kind = StructField::Kind;
  StructFormat format(lua);
  lua_pushnil(lua);  // What a missing argument reads as.
  TextBuilder out(lua);
  int argument = 1;
  while (const auto field = format.Next()) {
    while (format.GapBefore(*field, out.text().size()) > 0) out.Append('\0');
    if (field->kind == Kind::kNumber) {
      PackNumber(luaL_checknumber(lua, ++argument), field->format, field->size, format.order(),
                 out);
    } else if (field->kind != Kind::kPadding) {
      const std::string_view text = TextAt(lua, ++argument);
      luaL_argcheck(lua, text.size() >= field->size, argument, "string too short");
      out.Append(field->size == 0 ? text : text.substr(0, field->size));
    }
    if (field->kind == Kind::kPadding || field->kind == Kind::kZeroTerminated) out.Append('\0');
  }
  PushText(lua, out.text());
  return 1;
}

constexpr int kUnpackArguments = 3;

// The bytes of `field` at the beginning of `data`. c0 pops its size from the results so far.
std::string_view BytesOfField(lua_State* lua, const StructField& field, std::string_view data) {
  if (field.kind == StructField::Kind::kZeroTerminated) {
    const size_t end = data.find('\0');
    if (end == data.npos) Raise(lua, "unfinished string in data");
    return data.substr(0, end);
  }
  auto size = static_cast<double>(field.size);
  if (field.kind == StructField::Kind::kChars && field.size == 0) {
    if (lua_gettop(lua) == kUnpackArguments || lua_isnumber(lua, -1) == 0) {
      Raise(lua, "format 'c0' needs a previous size");
    }
    size = lua_tonumber(lua, -1);
    lua_pop(lua, 1);
  }
  luaL_argcheck(lua, size >= 0 && size <= static_cast<double>(data.size()), 2,
                "data string too short");
  return data.substr(0, static_cast<size_t>(size));
}

// Returns the values, and then the place behind them.
int UnpackStruct(lua_State* lua) {
  using Kind = StructField::Kind;
  StructFormat format(lua);
  const std::string_view data = TextAt(lua, 2);
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, start > 0, 3, "offset must be 1 or greater");
  lua_settop(lua, kUnpackArguments);
  size_t at = start - 1;
  while (const auto field = format.Next()) {
    luaL_checkstack(lua, LUA_MINSTACK, "too many results");
    at += format.GapBefore(*field, at);
    luaL_argcheck(lua, at <= data.size(), 2, "data string too short");
    const std::string_view bytes = BytesOfField(lua, *field, data.substr(at));
    at += bytes.size() + (field->kind == Kind::kZeroTerminated ? 1 : 0);
    if (field->kind == Kind::kNumber) {
      lua_pushnumber(lua, UnpackNumber(bytes, field->format, format.order()));
    } else if (field->kind != Kind::kPadding) {
      PushText(lua, bytes);
    }
  }
  lua_pushnumber(lua, static_cast<double>(at + 1));
  return lua_gettop(lua) - kUnpackArguments;
}

int SizeOfStruct(lua_State* lua) {
  StructFormat format(lua);
  size_t size = 0;
  while (const auto field = format.Next()) {
    luaL_argcheck(lua, field->size > 0 || field->kind == StructField::Kind::kNumber, 1,
                  "the options 's' and 'c0' have no fixed size");
    size += format.GapBefore(*field, size) + field->size;
  }
  lua_pushnumber(lua, static_cast<double>(size));
  return 1;
}

}  // namespace

void OpenStructLibrary(lua_State* lua) {
  SetFunctions(lua, "struct",
               {{"pack", PackStruct}, {"unpack", UnpackStruct}, {"size", SizeOfStruct}});
}

}  // namespace kvd::resp
