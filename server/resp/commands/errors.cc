#include "server/resp/commands/errors.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "server/resp/commands/glob.h"

namespace kvd::resp {
namespace {

// What kvd lacks, and its commands between spaces.
constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kLacking = {{
    {"geospatial indexes", " geoadd geodist geohash geopos georadius geosearch geosearchstore "},
    {"expiry of single fields", " hexpire hexpireat hgetex hpersist hpexpire hpttl hsetex httl "},
    {"functions; use EVAL", " fcall fcall_ro function "},
}};

}  // namespace

Reply SyntaxError() {
  return Reply::Error("ERR syntax error");
}

Reply NotAnInteger() {
  return Reply::Error("ERR value is not an integer or out of range");
}

Reply NotAFloat() {
  return Reply::Error("ERR value is not a valid float");
}

Reply BadBitOffset() {
  return Reply::Error("ERR bit offset is not an integer or out of range");
}

Reply NoSuchKey() {
  return Reply::Error("ERR no such key");
}

Reply WrongType() {
  return Reply::Error("WRONGTYPE Operation against a key holding the wrong kind of value");
}

Reply InvalidCollection(std::string_view key, const Status& why) {
  return Reply::Error(
      fmt::format("WRONGTYPE the value of {} is no valid collection: {}; if another program has "
                  "overwritten it, restore or delete the key",
                  Cited(key), kvd::Message(why)));
}

Reply DamagedCollection(std::string_view key, std::string_view how) {
  return Reply::Error(fmt::format(
      "ERR the collection {} is damaged: {}; restore the key from a backup, or delete it",
      Cited(key), how));
}

std::optional<Reply> RefuseDatabase(std::string_view word, uint32_t databases) {
  const auto number = ToInteger(word);
  if (!number) return NotAnInteger();
  if (*number >= 0 && *number < databases) return std::nullopt;
  return Reply::Error(fmt::format(
      "ERR DB index is out of range: the highest is {} (resp.databases)", databases - 1));
}

Reply WrongArity(std::string_view command) {
  return Reply::Error(fmt::format("ERR wrong number of arguments for '{}' command", command));
}

Reply WrongDatabase() {
  return Reply::Error(
      "ERR this client has asked for a database that does not exist, so it may not flush "
      "another; change its configuration, or see resp.databases");
}

Refusal ClusterIsUnknown() {
  return {Reason::kNodeJoining, "the node is just learning its cluster; try again"};
}

Reply ExecAborted(const std::string& why) {
  return Reply::Error("EXECABORT Transaction discarded because of" + why);
}

Reply PatternTooLong() {
  return Reply::Error(fmt::format(
      "ERR the pattern is too long: {} bytes may follow its first wildcard", Glob::kMaxPlaces));
}

Reply UnknownCommand(std::string_view name, bool is_in_multi) {
  if (is_in_multi && (Is(name, "save") || Is(name, "shutdown"))) {
    return Reply::Error("ERR Command not allowed inside a transaction");  // As in Redis.
  }
  if (Is(name, "cluster") || Is(name, "asking")) {
    // Programs compare the whole text to learn that a server is no cluster, so add no advice.
    return Reply::Error("ERR This instance has cluster support disabled");
  }
  const std::string listed = absl::AsciiStrToLower(fmt::format(" {} ", name));
  for (const auto& [what, commands] : kLacking) {
    if (commands.find(listed) == std::string_view::npos) continue;
    return Reply::Error(fmt::format("ERR unknown command {}: kvd has no {}", Cited(name), what));
  }
  return Reply::Error(
      fmt::format("ERR unknown command {}; COMMAND LIST names those of kvd", Cited(name)));
}

bool FitsArity(const Words& words, int arity) {
  return arity < 0 ? std::ssize(words) >= -arity : std::ssize(words) == arity;
}

Reply WalkCancelled() {
  return Reply::Error("ERR the scan was cancelled, because its connection is closed");
}

std::string WithoutData(std::string_view error) {
  constexpr size_t kMostLogged = 200;
  const bool names_command =
      error.starts_with("ERR unknown command") || error.starts_with("ERR unknown subcommand");
  const size_t first = std::min(error.find(" '"), error.find('"'));
  if (names_command || first >= kMostLogged) return std::string(error.substr(0, kMostLogged));
  const size_t last = error.find_last_of("'\"");
  return fmt::format("{} ...{}", error.substr(0, first), error.substr(last + 1, kMostLogged));
}

}  // namespace kvd::resp
