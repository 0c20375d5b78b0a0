// GET, SET and the other commands on strings.

#include <array>
#include <string>
#include <utility>

#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/expiry.h"
#include "server/resp/commands/sliced_reply.h"
#include "server/resp/commands/string_value.h"

namespace kvd::resp {
namespace {

Reply Get(const Words& words, Workspace& keys) {
  return StringReply(words[1], keys);
}

struct SetOptions {
  std::optional<bool> if_exists;
  const std::string* if_value = nullptr;
  bool returns_old = false;
  bool keeps_expiry = false;
  std::optional<TimeUnit> unit;
  std::string_view time;
};

std::optional<SetOptions> ReadSetOptions(const Words& words) {
  SetOptions options;
  for (size_t at = 3; at < words.size(); ++at) {
    const std::string& word = words[at];
    const bool has_next = at + 1 < words.size();
    const bool has_expiry = options.unit || options.keeps_expiry;
    const bool has_condition = options.if_exists.has_value() || options.if_value != nullptr;
    if (const auto unit = UnitOf(word); unit && has_next && !has_expiry) {
      options.unit = unit;
      options.time = words[++at];
    } else if (Is(word, "keepttl") && !has_expiry) {
      options.keeps_expiry = true;
    } else if ((Is(word, "nx") || Is(word, "xx")) && !has_condition) {
      options.if_exists = Is(word, "xx");
    } else if (Is(word, "ifeq") && has_next && !has_condition) {
      options.if_value = &words[++at];
    } else if (Is(word, "get")) {
      options.returns_old = true;
    } else {
      return std::nullopt;
    }
  }
  return options;
}

Flags FlagsOfSet(const Words& words) {
  const SetOptions options = ReadSetOptions(words).value_or(SetOptions());
  if (options.returns_old || options.if_value != nullptr) return kRewrites;
  return options.if_exists.has_value() || options.keeps_expiry ? kWritesByHeads : kOverwrites;
}

bool HasValue(std::string_view key, std::string_view value, Workspace& keys) {
  const StringValue stored(key, keys);
  return stored.exists() && stored.size() == value.size() && stored.Read() == value;
}

Reply Set(const Words& words, Workspace& keys) {
  const std::string& key = words[1];
  const auto options = ReadSetOptions(words);
  if (!options) return SyntaxError();
  std::optional<Expiry> expiry = options->keeps_expiry ? std::nullopt : std::optional(Expiry());
  if (options->unit) {
    const auto read = ReadExpiry(options->time, *options->unit, "set", keys.around().now);
    if (const auto* error = std::get_if<Reply>(&read)) return *error;
    expiry = std::get<Expiry>(read);
  }
  Reply old = options->returns_old ? Get(words, keys) : Reply::Null();
  if (options->if_exists.has_value() && *options->if_exists != keys.Exists(key)) return old;
  if (options->if_value != nullptr && !HasValue(key, *options->if_value, keys)) return old;
  keys.PutString(key, words[2], expiry);
  return options->returns_old ? std::move(old) : Reply::Ok();
}

template <TimeUnit kUnit>
Reply SetEx(const Words& words, Workspace& keys) {
  const auto expiry = ReadExpiry(words[2], kUnit, words[0], keys.around().now);
  if (const auto* error = std::get_if<Reply>(&expiry)) return *error;
  keys.PutString(words[1], words[3], std::get<Expiry>(expiry));
  return Reply::Ok();
}

Reply MSet(const Words& words, Workspace& keys) {
  for (size_t at = 1; at < words.size(); at += 2)
    keys.PutString(words[at], words[at + 1], Expiry());
  return Reply::Ok();
}

Reply MSetNx(const Words& words, Workspace& keys) {
  for (size_t at = 1; at < words.size(); at += 2) {
    if (keys.Exists(words[at])) return Reply::Integer(0);
  }
  (void)MSet(words, keys);
  return Reply::Integer(1);
}

Reply MGet(const Words& words, Workspace& keys) {
  return SlicedReply(words.size() - 1, 0, keys, [&words](Ranks names, Workspace& in) {
    Reply values = Reply::Array();
    for (const std::string& key : std::span(words).subspan(1 + names.begin, names.size())) {
      const bool is_string = in.TypeNameOf(key) == "string";
      values.items.push_back(is_string ? StringReply(key, in) : Reply::Null());
    }
    return values;
  });
}

Reply GetSet(const Words& words, Workspace& keys) {
  Reply old = Get(words, keys);
  keys.PutString(words[1], words[2], Expiry());
  return old;
}

Reply GetDel(const Words& words, Workspace& keys) {
  Reply old = Get(words, keys);
  if (keys.Exists(words[1])) keys.Erase(words[1]);
  return old;
}

Reply GetEx(const Words& words, Workspace& keys) {
  std::variant<Expiry, Reply> expiry;
  if (const auto unit = words.size() == 4 ? UnitOf(words[2]) : std::nullopt) {
    expiry = ReadExpiry(words[3], *unit, "getex", keys.around().now);
  } else if (words.size() > 3 || (words.size() == 3 && !Is(words[2], "persist"))) {
    return SyntaxError();
  }
  if (const auto* error = std::get_if<Reply>(&expiry)) return *error;
  Reply value = Get(words, keys);
  const bool changes = words.size() == 4 || (words.size() == 3 && keys.ExpiryOf(words[1]).at != 0);
  if (changes && keys.Exists(words[1])) keys.SetExpiry(words[1], std::get<Expiry>(expiry));
  return value;
}

Reply DelIfEq(const Words& words, Workspace& keys) {
  const bool is_equal = HasValue(words[1], words.back(), keys);
  if (is_equal) keys.Erase(words[1]);
  return Reply::Integer(is_equal);
}

Reply DelEx(const Words& words, Workspace& keys) {
  if (words.size() == 4 && Is(words[2], "ifeq")) return DelIfEq(words, keys);
  const bool if_differs = words.size() == 4 && Is(words[2], "ifne");
  if (words.size() != 2 && !if_differs) return SyntaxError();
  const bool deletes = keys.Exists(words[1]) && !(if_differs && HasValue(words[1], words[3], keys));
  if (deletes) keys.Erase(words[1]);
  return Reply::Integer(deletes);
}

Reply Append(const Words& words, Workspace& keys) {
  StringValue value(words[1], keys);
  value.Write(value.size(), words[2]);
  return Reply::Integer(value.Store());
}

Reply StrLen(const Words& words, Workspace& keys) {
  return Reply::Integer(StringValue(words[1], keys).size());
}

Reply SetRange(const Words& words, Workspace& keys) {
  const auto offset = ToInteger(words[2]);
  if (!offset) return NotAnInteger();
  if (*offset < 0) return Reply::Error("ERR offset is out of range");
  StringValue value(words[1], keys);
  if (!words[3].empty()) value.Write(*offset, words[3]);
  return Reply::Integer(value.Store());
}

Reply GetRange(const Words& words, Workspace& keys) {
  const auto start = ToInteger(words[2]);
  const auto end = ToInteger(words[3]);
  if (!start || !end) return NotAnInteger();
  const StringValue value(words[1], keys);
  const auto [first, count] = Slice(*start, *end, std::ssize(value));
  return Reply::Bulk(value.Read(first, count));
}

constexpr KeyPlaces kPairs = {1, -1, 2};

constexpr std::array kStringCommands = {
    Command{"get", 2, kOneKey, kReads, Get},
    Command{"set", -3, kOneKey, kOverwrites, Set, FlagsOfSet},
    Command{"setnx", 3, kOneKey, kWritesByHeads, MSetNx},
    Command{"setex", 4, kOneKey, kOverwrites, SetEx<kSeconds>},
    Command{"psetex", 4, kOneKey, kOverwrites, SetEx<kMillis>},
    Command{"mget", -2, kAllKeys, kReads, MGet},
    Command{"mset", -3, kPairs, kOverwrites, MSet},
    Command{"msetnx", -3, kPairs, kWritesByHeads, MSetNx},
    Command{"getset", 3, kOneKey, kRewrites, GetSet},
    Command{"getdel", 2, kOneKey, kRewrites, GetDel},
    Command{"getex", -2, kOneKey, kRewrites, GetEx},
    Command{"delifeq", 3, kOneKey, kRewrites, DelIfEq},
    Command{"delex", -2, kOneKey, kRewrites, DelEx},
    Command{"append", 3, kOneKey, kRewrites, Append},
    Command{"strlen", 2, kOneKey, kReads, StrLen},
    Command{"setrange", 4, kOneKey, kRewrites, SetRange},
    Command{"getrange", 4, kOneKey, kReads, GetRange},
    Command{"substr", 4, kOneKey, kReads, GetRange},
};

}  // namespace

std::span<const Command> StringCommands() {
  return kStringCommands;
}

}  // namespace kvd::resp
