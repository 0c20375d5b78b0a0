// Commands on keys of any type, and those without keys that MULTI and scripts may call too.

#include <array>
#include <string>

#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"

namespace kvd::resp {
namespace {

Reply Del(const Words& words, Workspace& keys) {
  int64_t deleted = 0;
  for (const std::string& key : std::span(words).subspan(1)) {
    if (!keys.Exists(key)) continue;
    keys.Erase(key);
    ++deleted;
  }
  return Reply::Integer(deleted);
}

Reply Exists(const Words& words, Workspace& keys) {
  int64_t found = 0;
  for (const std::string& key : std::span(words).subspan(1)) found += keys.Exists(key) ? 1 : 0;
  return Reply::Integer(found);
}

Reply Type(const Words& words, Workspace& keys) {
  const std::string* value = keys.Find(words[1]);
  return Reply::Status(value == nullptr ? "none" : std::string(TypeOf(*value)));
}

void CopyKey(std::string_view from, std::string_view to, Workspace& keys) {
  if (const std::string* value = keys.Find(from)) keys.Put(to, *value, keys.ExpiryOf(from));
}

Reply Rename(const Words& words, Workspace& keys) {
  if (!keys.Exists(words[1])) return Reply::Error("ERR no such key");
  if (words[1] == words[2]) return Reply::Ok();
  CopyKey(words[1], words[2], keys);
  keys.Erase(words[1]);
  return Reply::Ok();
}

Reply RenameNx(const Words& words, Workspace& keys) {
  if (keys.Exists(words[1]) && keys.Exists(words[2])) return Reply::Integer(0);
  Reply renamed = Rename(words, keys);
  return renamed.is_error() ? renamed : Reply::Integer(1);
}

std::optional<Reply> RefuseDatabase(std::string_view word) {
  if (ToInteger(word) == 0) return std::nullopt;
  if (!ToInteger(word)) return NotAnInteger();
  return Reply::Error("ERR DB index is out of range: kvd has only database 0; use key prefixes");
}

Reply Copy(const Words& words, Workspace& keys) {
  bool replaces = false;
  for (size_t at = 3; at < words.size(); ++at) {
    if (Is(words[at], "replace")) {
      replaces = true;
    } else if (!Is(words[at], "db") || ++at == words.size()) {
      return SyntaxError();
    } else if (const auto error = RefuseDatabase(words[at])) {
      return *error;
    }
  }
  if (words[1] == words[2]) return Reply::Error("ERR source and destination objects are the same");
  if (!keys.Exists(words[1]) || (!replaces && keys.Exists(words[2]))) return Reply::Integer(0);
  CopyKey(words[1], words[2], keys);
  return Reply::Integer(1);
}

Reply Select(const Words& words, Workspace& /*keys*/) {
  return RefuseDatabase(words[1]).value_or(Reply::Ok());
}

Reply Echo(const Words& words, Workspace& keys) {
  keys.Spend(words[1].size());
  return Reply::Bulk(words[1]);
}

Reply Ping(const Words& words, Workspace& keys) {
  if (words.size() > 2) return WrongArity("ping");
  return words.size() == 2 ? Echo(words, keys) : Reply::Status("PONG");
}

Reply Time(const Words& /*words*/, Workspace& keys) {
  const UnixMillis now = keys.around().now;
  return Reply::Array(
      {Reply::Bulk(std::to_string(now / 1000)), Reply::Bulk(std::to_string(now % 1000 * 1000))});
}

constexpr std::array kKeyCommands = {
    Command{"del", -2, kAllKeys, kWritesByHeads | kCountsKeys, Del},
    Command{"unlink", -2, kAllKeys, kWritesByHeads | kCountsKeys, Del},
    Command{"exists", -2, kAllKeys, kReadsHeads | kCountsKeys, Exists},
    Command{"touch", -2, kAllKeys, kReadsHeads | kCountsKeys, Exists},
    Command{"type", 2, kOneKey, kReads, Type},
    Command{"rename", 3, kTwoKeys, kRewrites, Rename},
    Command{"renamenx", 3, kTwoKeys, kRewrites, RenameNx},
    Command{"copy", -3, kTwoKeys, kRewrites, Copy},
    Command{"select", 2, kNoKey, kSelects, Select},
    Command{"echo", 2, kNoKey, {}, Echo},
    Command{"ping", -1, kNoKey, {}, Ping},
    Command{"time", 1, kNoKey, {}, Time},
};

}  // namespace

std::span<const Command> KeyCommands() {
  return kKeyCommands;
}

}  // namespace kvd::resp
