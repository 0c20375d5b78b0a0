#include "client/kvctl/cli/arguments.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <system_error>
#include <utility>

#include "client/formats/encoding.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "common/bytes.h"
#include "common/machine/user_path.h"
#include "common/reserved_keys.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr auto kExpiryOptions = std::to_array<std::string_view>(
    {"ttl", "set", "ttl-if-new", "expires-at", "keep-ttl", "clear"});

Failure BadOption(std::string_view option, const Status& status) {
  return UsageFailure(fmt::format("--{}: {}", option, Message(status)));
}

StatusOr<client::Expiry> ParseExpiry(std::string_view option, const std::string& text) {
  if (option == "clear") return client::Expiry{};
  if (option == "keep-ttl") return client::Expiry::Keep();
  if (option == "expires-at") {
    KVD_ASSIGN_OR_RETURN(const UnixMillis expires_at, ParseTimestamp(text));
    // A date has no unit to mistake, and any time in the past deletes the key.
    return client::Expiry::At(client::LooksLikeSeconds(expires_at) ? 1 : expires_at);
  }
  KVD_ASSIGN_OR_RETURN(const auto ttl, ParseTtl(text));
  return option == "ttl-if-new" ? client::Expiry::TtlIfNew(ttl) : client::Expiry::Ttl(ttl);
}

Result<> TakeExpiry(const CommandLine& line, client::WriteOptions& options) {
  std::string_view taken;
  for (const std::string_view option : kExpiryOptions) {
    const std::string* text = line.Value(option);
    if (text == nullptr) continue;
    if (!taken.empty()) {
      return UsageFailure(
          fmt::format("--{} and --{} both say when the key expires; give one", taken, option));
    }
    KVD_ASSIGN_OR_RETURN(options.expiry, FromOption(option, ParseExpiry(option, *text)));
    taken = option;
  }
  return Ok();
}

Result<> TakeConditions(const CommandLine& line, client::WriteOptions& options) {
  for (const std::string_view other : {"if-version", "if-exists", "if-value"}) {
    if (line.Has("if-absent") && line.Has(other)) {
      return UsageFailure(fmt::format("--if-absent and --{} are two conditions; give one", other));
    }
  }
  // Version 0 means absent.
  if (line.Has("if-absent")) options.if_version = 0;
  if (line.Has("if-exists")) options.if_exists = true;
  if (const std::string* value = line.Value("if-value")) options.if_value = *value;
  return TakeOption(line, "if-version", config::ParseNumber, options.if_version);
}

Result<> TakeIfEnd(const CommandLine& line, client::WriteOptions& options) {
  const std::string* text = line.Value("if-end");
  if (text == nullptr) return Ok();
  if (*text == "none") options.if_end = client::IfEnd::kNone;
  if (*text == "set") options.if_end = client::IfEnd::kSet;
  if (*text == "before") options.if_end = client::IfEnd::kBefore;
  if (*text == "after") options.if_end = client::IfEnd::kAfter;
  if (options.if_end != client::IfEnd::kAny) return Ok();
  return BadOption("if-end", config::Refused(*text, "is not one of none, set, before, after"));
}

Result<> TakeRequestId(const CommandLine& line, client::WriteOptions& options) {
  const std::string* text = line.Value("request-id");
  if (text == nullptr) return Ok();
  options.request_id = client::RequestId::Parse(*text);
  if (options.request_id) return Ok();
  return BadOption(
      "request-id",
      config::Refused(*text, "is no request id; it is CLIENT:SEQUENCE@BASE, as kvctl printed it"));
}

Result<> TakeRange(const CommandLine& line, const std::string* prefix, client::KeyRange& range) {
  if (prefix != nullptr && line.Has("prefix")) {
    return UsageFailure("PREFIX and --prefix are two prefixes; give one");
  }
  if (prefix == nullptr) prefix = line.Value("prefix");
  KVD_ASSIGN_OR_RETURN(range.prefix, DatabasePrefixOf(line));
  for (const auto& [text, bound] :
       {std::pair(prefix, &range.prefix), std::pair(line.Value("from"), &range.start),
        std::pair(line.Value("to"), &range.end)}) {
    if (text == nullptr || text->empty()) continue;
    KVD_ASSIGN_OR_RETURN(*bound, KeyOf(*text, line));
  }
  if (range.end.empty() || range.start <= range.end) return Ok();
  return UsageFailure(fmt::format("--from {} comes after --to {} in byte order; swap them",
                                  ShowKey(range.start), ShowKey(range.end)));
}

// Whether the colon is that of HH:MM.
bool IsInTimeOfDay(std::string_view before, std::string_view after) {
  constexpr std::string_view kDigits = "0123456789";
  const size_t digits_after = std::min(after.find_first_not_of(kDigits), after.size());
  return digits_after == 2 && before.size() >= 2 &&
         before.find_first_not_of(kDigits, before.size() - 2) == std::string_view::npos;
}

// Whether `path` is a URL, or names another machine as scp and rclone do. Local names have colons
// too: in a time of day, and in a key after which a file is named. So NAME:REST counts only for the
// main file of a command.
bool LooksRemote(std::string_view path, bool is_main_file) {
  const size_t colon = path.find(':');
  if (colon == std::string_view::npos || colon > path.find('/')) return false;
  const std::string_view host = path.substr(0, colon);
  const std::string_view rest = path.substr(colon + 1);
  if (host.find('@') != std::string_view::npos) return true;
  if (IsInTimeOfDay(host, rest)) return false;
  return is_main_file || rest.find('/') != std::string_view::npos;
}

// Whether `path` is SCHEME://... or USER@HOST:/..., which nobody means as a local name.
// REQUIRES: LooksRemote(path).
bool IsClearlyRemote(std::string_view path) {
  const size_t colon = path.find(':');
  return path.substr(colon).starts_with(path.find('@') < colon ? ":/" : "://");
}

Result<> CheckIsLocal(const std::string& path, bool is_main_file,
                      std::vector<std::string>* warnings) {
  std::error_code ignored;
  if (!LooksRemote(path, is_main_file)) return Ok();
  if (!IsClearlyRemote(path) || std::filesystem::exists(path.substr(0, path.find('/')), ignored)) {
    if (warnings == nullptr) return Ok();
    warnings->push_back(fmt::format(
        "{} is a local path, and not on another machine or in a bucket; write {} if you mean that",
        config::InQuotes(path), config::InQuotes("./" + path)));
    return Ok();
  }
  return UsageFailure(fmt::format(
      "{} names another machine or a bucket, but kvctl uses only local files; name a local one, "
      "and copy it with rsync, rclone or restic (see manual/offsite.md). For a local name, write "
      "{}",
      config::InQuotes(path), config::InQuotes("./" + path)));
}

}  // namespace

Result<> ResolvePaths(CommandLine& line, std::string_view home,
                      std::vector<std::string>* warnings) {
  if (line.command == nullptr) return Ok();
  std::vector<std::string*> paths;
  for (const auto options : {GlobalOptions(), std::span(line.command->options)}) {
    for (const OptionSpec& option : options) {
      const auto given = line.options.find(option.name);
      const bool is_path = option.value == "FILE" || option.name == "undo-dir";
      if (is_path && given != line.options.end()) paths.push_back(&given->second);
    }
  }
  const bool ends_in_path = line.command->choices.ends_with("FILE") && !line.command->runs_command;
  if (ends_in_path && !line.arguments.empty()) paths.push_back(&line.arguments.back());
  for (std::string* path : paths) {
    // For "export user:" the command has better advice: that is meant as a prefix.
    const bool is_main_file = !line.arguments.empty() && path == &line.arguments.back() &&
                              !(line.command->name == "export" && path->ends_with(':'));
    KVD_RETURN_IF_ERROR(CheckIsLocal(*path, is_main_file, warnings));
    auto resolved = machine::ResolveUserPath(*path, home);
    if (!resolved.ok()) return UsageFailure(Message(resolved.status()));
    *path = *std::move(resolved);
  }
  return Ok();
}

bool LacksValue(const CommandLine& line) {
  if (line.Has("file") || line.Has("empty")) return false;
  const std::string_view name = line.command->name;
  const std::vector<std::string>& arguments = line.arguments;
  if (name == "events") return arguments.size() == 2 && arguments[0] == "append";
  return (name == "put" || name == "append") && arguments.size() < 2;
}

Result<std::string> DatabasePrefixOf(const CommandLine& line) {
  const std::string* text = line.Value("db");
  if (text == nullptr) return std::string();
  const auto number = config::ParseNumber(*text);
  if (number.ok() && *number < kMaxDatabases) return DatabasePrefix(static_cast<uint32_t>(*number));
  return BadOption("db", config::Refused(*text, fmt::format("is not 0 to {}", kMaxDatabases - 1)));
}

Result<std::string> KeyOf(const std::string& argument, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const std::string prefix, DatabasePrefixOf(line));
  const std::string* encoding = line.Value("key-encoding");
  if (encoding == nullptr) return prefix + argument;
  if (*encoding != "hex" && *encoding != "base64") {
    return UsageFailure(
        fmt::format("--key-encoding: {} is not one of hex, base64", config::InQuotes(*encoding)));
  }
  auto key = *encoding == "hex" ? formats::FromHex(argument) : formats::FromBase64(argument);
  if (!key.ok()) return UsageFailure("key " + Message(key.status()));
  return prefix + *key;
}

Result<std::vector<std::string>> KeysOf(const CommandLine& line) {
  std::vector<std::string> keys;
  for (const std::string& argument : line.arguments) {
    KVD_ASSIGN_OR_RETURN(keys.emplace_back(), KeyOf(argument, line));
  }
  return keys;
}

Result<client::ReadOptions> ReadOptionsOf(const CommandLine& line,
                                          std::optional<Duration> timeout) {
  client::ReadOptions options{.timeout = timeout};
  if (line.Has("atomic") && line.Has("no-atomic")) {
    return UsageFailure("--atomic does not go with --no-atomic; give one of them");
  }
  if (line.Has("atomic") || line.Has("no-atomic")) options.atomic = line.Has("atomic");
  const std::string* how = line.Value("consistency");
  if (how == nullptr || *how == "linearizable") return options;
  if (*how != "stale") {
    return BadOption("consistency", config::Refused(*how, "is not one of linearizable, stale"));
  }
  if (options.atomic == true) {
    return UsageFailure("--atomic does not go with --consistency stale; give one of them");
  }
  options.consistency = client::Consistency::kStale;
  return options;
}

Result<client::WriteOptions> WriteOptionsOf(const CommandLine& line,
                                            std::optional<Duration> timeout) {
  client::WriteOptions options{.timeout = timeout};
  for (auto* take : {&TakeConditions, &TakeIfEnd, &TakeExpiry, &TakeRequestId}) {
    KVD_RETURN_IF_ERROR(take(line, options));
  }
  return options;
}

bool HasExpiryOption(const CommandLine& line) {
  return std::ranges::any_of(kExpiryOptions,
                             [&](std::string_view option) { return line.Has(option); });
}

Result<RangeQuery> RangeQueryOf(const CommandLine& line, client::Want want,
                                const std::string* prefix) {
  KVD_ASSIGN_OR_RETURN(const client::ReadOptions read, ReadOptionsOf(line, std::nullopt));
  RangeQuery query;
  query.options.consistency = read.consistency;
  query.options.atomic = read.atomic;
  query.options.want = want;
  query.options.reverse = line.Has("reverse");
  KVD_RETURN_IF_ERROR(TakeRange(line, prefix, query.range));
  if (const std::string* text = line.Value("after")) {
    auto token = formats::FromBase64(*text);
    if (!token.ok()) {
      return BadOption(
          "after", config::Refused(*text, "is no token of a scan; to begin at a key, use --from"));
    }
    query.options.after = *std::move(token);
  }
  return query;
}

Result<uint64_t> PositiveNumberOf(const CommandLine& line, std::string_view option,
                                  uint64_t by_default) {
  const std::string* text = line.Value(option);
  if (text == nullptr) return by_default;
  KVD_ASSIGN_OR_RETURN(const uint64_t number, FromOption(option, config::ParseNumber(*text)));
  if (number > 0) return number;
  return BadOption(option, config::Refused(*text, "is too small; give 1 or more"));
}

Result<> CheckWordsAreUtf8(const std::vector<std::string>& words) {
  const auto word = std::ranges::find_if_not(words, IsUtf8);
  if (word == words.end()) return Ok();
  return UsageFailure(
      fmt::format("{} is not UTF-8 text; save the file as UTF-8. For binary data, use "
                  "--key-encoding for keys, and put KEY --file FILE for values",
                  Quoted(*word)));
}

}  // namespace kvd::kvctl
