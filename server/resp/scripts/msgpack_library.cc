// cmsgpack: MessagePack without its extension types.

#include <climits>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string_view>

#include "server/resp/scripts/binary_numbers.h"
#include "server/resp/scripts/libraries.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

// The tags of one type, each of which gives a number: a value or a length.
struct PackTags {
  // The tags from `first` to `last` are followed by the number. It has `size` bytes behind the
  // first, and twice as many behind each next.
  int first;
  int last;
  size_t size;
  NumberFormat format = NumberFormat::kUnsigned;

  // The tags from `zero + least` to `zero + most` contain the number.
  int zero = 0;
  int least = 0;
  int most = -1;
};
constexpr PackTags kUnsignedTags = {.first = 0xcc, .last = 0xcf, .size = 1, .most = 127};
constexpr PackTags kSignedTags = {.first = 0xd0,
                                  .last = 0xd3,
                                  .size = 1,
                                  .format = NumberFormat::kSigned,
                                  .zero = 0x100,
                                  .least = -32};
constexpr PackTags kFloatTags = {
    .first = 0xca, .last = 0xcb, .size = 4, .format = NumberFormat::kFloat};
constexpr PackTags kBinaryTags = {.first = 0xc4, .last = 0xc6, .size = 1};
constexpr PackTags kStringTags = {.first = 0xd9, .last = 0xdb, .size = 1, .zero = 0xa0, .most = 31};
constexpr PackTags kArrayTags = {.first = 0xdc, .last = 0xdd, .size = 2, .zero = 0x90, .most = 15};
constexpr PackTags kMapTags = {.first = 0xde, .last = 0xdf, .size = 2, .zero = 0x80, .most = 15};
constexpr char kNilTag = '\xc0';
constexpr char kFalseTag = '\xc2';
constexpr char kTrueTag = '\xc3';

bool FitsPacked(double number, NumberFormat format, size_t size) {
  if (format == NumberFormat::kFloat) return static_cast<float>(number) == number;
  const double values = std::ldexp(1, static_cast<int>(8 * size));
  return -values / 2 <= number && number < values;
}

// Takes the shortest form.
void PackHead(const PackTags& tags, double number, TextBuilder& out) {
  if (tags.least <= number && number <= tags.most) {
    return out.Append(static_cast<char>(tags.zero + static_cast<int>(number)));
  }
  int tag = tags.first;
  size_t size = tags.size;
  for (; tag < tags.last && !FitsPacked(number, tags.format, size); size *= 2) ++tag;
  out.Append(static_cast<char>(tag));
  PackNumber(number, tags.format, size, std::endian::big, out);
}

const PackTags& TagsOfNumber(double number) {
  if (number != std::floor(number) || number < -0x1p63 || number >= 0x1p63) return kFloatTags;
  return number < 0 ? kSignedTags : kUnsignedTags;
}

void PackValue(lua_State* lua, int depth, TextBuilder& out);

void PackTable(lua_State* lua, int depth, TextBuilder& out) {
  luaL_checkstack(lua, LUA_MINSTACK, "MessagePack");
  const TableShape shape = ShapeOfTable(lua);
  const auto entries = static_cast<double>(shape.entries);
  if (shape.has_only_indexes && shape.last_index == entries) {
    PackHead(kArrayTags, entries, out);
    for (int place = 1; place <= entries; ++place) {
      lua_rawgeti(lua, -1, place);
      PackValue(lua, depth, out);
    }
    return;
  }
  PackHead(kMapTags, entries, out);
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    lua_pushvalue(lua, -2);
    PackValue(lua, depth, out);
    PackValue(lua, depth, out);
  }
}

// Pops the value. As in Redis, functions and tables that are nested too deeply become nil.
void PackValue(lua_State* lua, int depth, TextBuilder& out) {
  constexpr int kMaxPackedDepth = 16;
  Sandbox::Step(lua);
  const int type = lua_type(lua, -1);
  if (type == LUA_TSTRING) {
    PackHead(kStringTags, static_cast<double>(lua_objlen(lua, -1)), out);
    out.Append(TextAt(lua, -1));
  } else if (type == LUA_TNUMBER) {
    PackHead(TagsOfNumber(lua_tonumber(lua, -1)), lua_tonumber(lua, -1), out);
  } else if (type == LUA_TBOOLEAN) {
    out.Append(lua_toboolean(lua, -1) != 0 ? kTrueTag : kFalseTag);
  } else if (type == LUA_TTABLE && depth < kMaxPackedDepth) {
    PackTable(lua, depth + 1, out);
  } else {
    out.Append(kNilTag);
  }
  lua_pop(lua, 1);
}

int PackMessages(lua_State* lua) {
  const int count = lua_gettop(lua);
  luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
  TextBuilder out(lua);
  for (int index = 1; index <= count; ++index) {
    lua_pushvalue(lua, index);
    PackValue(lua, 0, out);
  }
  PushText(lua, out.text());
  return 1;
}

// Tables grow as their entries are read, so a length alone allocates nothing.
class MessageUnpacker {
 public:
  MessageUnpacker(lua_State* lua, std::string_view bytes) : lua_(lua), rest_(bytes) {}

  // Returns how many values it has pushed.
  int PushValues(lua_Integer most) {
    int count = 0;
    for (; count < most && !rest_.empty(); ++count) PushValue(0);
    return count;
  }

  [[nodiscard]] std::string_view rest() const { return rest_; }

 private:
  static constexpr int kMaxDepth = 1000;

  std::string_view Take(size_t size) {
    if (size > rest_.size()) Raise(lua_, "Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  // nullopt if `tag` is none of `tags`.
  std::optional<double> TakeHead(const PackTags& tags, uint8_t tag) {
    if (tags.zero + tags.least <= tag && tag <= tags.zero + tags.most) return tag - tags.zero;
    if (tag < tags.first || tag > tags.last) return std::nullopt;
    return UnpackNumber(Take(tags.size << (tag - tags.first)), tags.format, std::endian::big);
  }

  void PushValue(int depth) {
    Sandbox::Step(lua_);
    if (depth > kMaxDepth) Raise(lua_, "MessagePack is nested more than %d deep", kMaxDepth);
    luaL_checkstack(lua_, LUA_MINSTACK, "too many values at once; use unpack_one or unpack_limit");
    const char tag = Take(1).front();
    if (tag == kNilTag) return lua_pushnil(lua_);
    if (tag == kFalseTag || tag == kTrueTag) return lua_pushboolean(lua_, tag == kTrueTag ? 1 : 0);
    for (const PackTags* tags : {&kUnsignedTags, &kSignedTags, &kFloatTags}) {
      if (const auto number = TakeHead(*tags, tag)) return lua_pushnumber(lua_, *number);
    }
    for (const PackTags* tags : {&kStringTags, &kBinaryTags}) {
      if (const auto size = TakeHead(*tags, tag)) return PushText(lua_, Take(WrapToInteger(*size)));
    }
    if (const auto entries = TakeHead(kArrayTags, tag)) return PushArray(*entries, depth + 1);
    if (const auto entries = TakeHead(kMapTags, tag)) return PushMap(*entries, depth + 1);
    Raise(lua_, "Bad data format in input.");
  }

  void PushArray(double entries, int depth) {
    lua_newtable(lua_);
    for (int place = 1; place <= entries; ++place) {
      PushValue(depth);
      lua_rawseti(lua_, -2, place);
    }
  }

  void PushMap(double entries, int depth) {
    lua_newtable(lua_);
    for (int entry = 0; entry < entries; ++entry) {
      PushValue(depth);
      PushValue(depth);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* const lua_;
  std::string_view rest_;
};

int UnpackMessages(lua_State* lua) {
  return MessageUnpacker(lua, TextAt(lua, 1)).PushValues(INT_MAX);
}

// Returns the offset of the next value, or -1 at the end, and then the values.
int UnpackSomeMessages(lua_State* lua, lua_Integer most, lua_Integer offset) {
  const std::string_view bytes = TextAt(lua, 1);
  if (most == 0 && offset == 0) return UnpackMessages(lua);
  if (most < 0 || offset < 0 || offset > std::ssize(bytes)) {
    Raise(lua, "Invalid request to unpack with offset of %f and limit of %f.",
          static_cast<double>(offset), static_cast<double>(most));
  }
  MessageUnpacker unpacker(lua, bytes.substr(offset));
  const int count = unpacker.PushValues(most);
  lua_pushinteger(lua, unpacker.rest().empty() ? -1 : unpacker.rest().data() - bytes.data());
  lua_insert(lua, -count - 1);
  return count + 1;
}

int UnpackOneMessage(lua_State* lua) {
  return UnpackSomeMessages(lua, 1, luaL_optinteger(lua, 2, 0));
}

int UnpackMessagesUpTo(lua_State* lua) {
  return UnpackSomeMessages(lua, luaL_checkinteger(lua, 2), luaL_optinteger(lua, 3, 0));
}

}  // namespace

void OpenMessagePackLibrary(lua_State* lua) {
  SetFunctions(lua, "cmsgpack",
               {{"pack", PackMessages},
                {"unpack", UnpackMessages},
                {"unpack_one", UnpackOneMessage},
                {"unpack_limit", UnpackMessagesUpTo}});
}

}  // namespace kvd::resp
