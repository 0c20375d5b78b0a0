// Commands on keys of any type, and those without keys that MULTI and scripts may call too.

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "server/resp/commands/arguments.h"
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
  return Reply::Status(std::string(keys.TypeNameOf(words[1])));
}

std::vector<std::string_view> KeysOfMemory(const Words& words) {
  if (words.size() < 3 || !Is(words[1], "usage")) return {};
  return {words[2]};
}

// The size is exact, so SAMPLES changes nothing.
Reply MemoryUsage(const Words& words, Workspace& keys) {
  if (!Is(words[1], "usage")) {
    return Reply::Error("ERR unknown subcommand " + Cited(words[1]) +
                        "; kvd has only MEMORY USAGE");
  }
  if (words.size() < 3) return WrongArity("memory|usage");
  if (words.size() > 3) {
    if (words.size() != 5 || !Is(words[3], "samples")) return SyntaxError();
    const auto samples = ToInteger(words[4]);
    if (!samples) return NotAnInteger();
    if (*samples < 0) return SyntaxError();
  }
  const auto bytes = keys.SizeOf(words[2]);
  return bytes ? Reply::Integer(*bytes) : Reply::Null();
}

struct CopyTarget {
  std::string_view key;
  uint32_t database = 0;
  bool replaces = false;
};

// Returns whether it has copied.
bool CopyKey(std::string_view from, const CopyTarget& to, Workspace& keys) {
  const uint32_t selected = keys.database();
  if (from == to.key && selected == to.database) {
    keys.Fail("ERR source and destination objects are the same");
  }
  if (!keys.Exists(from)) return false;
  keys.Select(to.database);
  const bool is_taken = !to.replaces && keys.Exists(to.key);
  keys.Select(selected);
  if (is_taken) return false;
  Value value = keys.CopyOf(from);
  const Expiry expiry = keys.ExpiryOf(from);
  keys.Select(to.database);
  keys.PutCopy(to.key, std::move(value), expiry);
  keys.Select(selected);
  return true;
}

Reply Rename(const Words& words, Workspace& keys) {
  if (!keys.Exists(words[1])) return NoSuchKey();
  if (words[1] == words[2]) return Reply::Ok();
  CopyKey(words[1], {.key = words[2], .database = keys.database(), .replaces = true}, keys);
  keys.Erase(words[1]);
  return Reply::Ok();
}

Reply RenameNx(const Words& words, Workspace& keys) {
  if (keys.Exists(words[1]) && keys.Exists(words[2])) return Reply::Integer(0);
  Reply renamed = Rename(words, keys);
  return renamed.is_error() ? renamed : Reply::Integer(1);
}

uint32_t ReadDatabase(std::string_view word, Workspace& keys) {
  const auto error = RefuseDatabase(word, keys.around().databases);
  if (error) keys.Fail(error->text);
  return error ? keys.database() : static_cast<uint32_t>(*ToInteger(word));
}

// With DB, the destination is no key of the selected database.
std::vector<std::string_view> KeysOfCopy(const Words& words) {
  if (words.size() > 4) return {words[1]};
  return {words[1], words[2]};
}

Reply Copy(const Words& words, Workspace& keys) {
  CopyTarget to{words[2], keys.database()};
  for (OptionReader options(words, 3); options.has_more();) {
    if (options.Take("replace")) {
      to.replaces = true;
    } else if (options.Take("db", 1)) {
      to.database = ReadDatabase(options.Next(), keys);
    } else {
      options.Finish(keys);
    }
  }
  return Reply::Integer(CopyKey(words[1], to, keys));
}

Reply MoveKey(const Words& words, Workspace& keys) {
  const bool moves = CopyKey(words[1], {words[1], ReadDatabase(words[2], keys)}, keys);
  if (moves) keys.Erase(words[1]);
  return Reply::Integer(moves);
}

Reply Select(const Words& words, Workspace& keys) {
  keys.Select(ReadDatabase(words[1], keys));
  return Reply::Ok();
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
  const uint64_t now = keys.time_in_micros();
  return Reply::Array(
      {Reply::Bulk(std::to_string(now / 1'000'000)), Reply::Bulk(std::to_string(now % 1'000'000))});
}

// READONLY allows reads at a replica, and every node serves reads anyway.
Reply AcceptReadMode(const Words& /*words*/, Workspace& /*keys*/) {
  return Reply::Ok();
}

constexpr std::array kKeyCommands = {
    Command{"del", -2, kAllKeys, kWritesByHeads | kCountsKeys, Del},
    Command{"unlink", -2, kAllKeys, kWritesByHeads | kCountsKeys, Del},
    Command{"exists", -2, kAllKeys, kReadsHeads | kCountsKeys, Exists},
    Command{"touch", -2, kAllKeys, kReadsHeads | kCountsKeys, Exists},
    Command{"type", 2, kOneKey, kReads, Type},
    Command{"memory", -2, kNoKey, kReads, MemoryUsage, nullptr, KeysOfMemory},
    Command{"rename", 3, kTwoKeys, kRewrites, Rename},
    Command{"renamenx", 3, kTwoKeys, kRewrites, RenameNx},
    Command{"copy", -3, kTwoKeys, kRewrites | kFindsKeys, Copy, nullptr, KeysOfCopy},
    Command{"move", 3, kOneKey, kRewrites | kFindsKeys, MoveKey},
    Command{"select", 2, kNoKey, kSelects, Select},
    Command{"echo", 2, kNoKey, kOfSentinel, Echo},
    Command{"ping", -1, kNoKey, kPings | kOfSentinel, Ping},
    Command{"time", 1, kNoKey, kTellsTime, Time},
    Command{"readonly", 1, kNoKey, {}, AcceptReadMode},
    Command{"readwrite", 1, kNoKey, {}, AcceptReadMode},
};

}  // namespace

std::span<const Command> KeyCommands() {
  return kKeyCommands;
}

}  // namespace kvd::resp
