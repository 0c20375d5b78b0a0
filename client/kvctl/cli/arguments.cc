#include "client/kvctl/cli/arguments.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "client/formats/encoding.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "common/machine/user_path.h"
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
    const auto end = ParseTimestamp(text);
    if (!end.ok()) return end.status();
    return client::Expiry::At(*end);
  }
  const auto ttl = ParseTtl(text);
  if (!ttl.ok()) return ttl.status();
  return option == "ttl-if-new" ? client::Expiry::TtlIfNew(*ttl) : client::Expiry::Ttl(*ttl);
}

std::optional<Failure> TakeExpiry(const CommandLine& line, client::WriteOptions& options) {
  std::string_view taken;
  for (const std::string_view option : kExpiryOptions) {
    const std::string* text = line.Value(option);
    if (text == nullptr) continue;
    if (!taken.empty()) {
      return UsageFailure(
          fmt::format("--{} and --{} both say when the key expires; give one", taken, option));
    }
    const auto expiry = ParseExpiry(option, *text);
    if (!expiry.ok()) return BadOption(option, expiry.status());
    options.expiry = *expiry;
    taken = option;
  }
  return std::nullopt;
}

std::optional<Failure> TakeConditions(const CommandLine& line, client::WriteOptions& options) {
  for (const std::string_view other : {"if-version", "if-exists", "if-value"}) {
    if (line.Has("if-absent") && line.Has(other)) {
      return UsageFailure(fmt::format("--if-absent and --{} are two conditions; give one", other));
    }
  }
  if (line.Has("if-absent")) options.if_version = 0;  // Nodes of every release understand this.
  if (line.Has("if-exists")) options.if_exists = true;
  if (const std::string* value = line.Value("if-value")) options.if_value = *value;
  if (const std::string* text = line.Value("if-version")) {
    const auto version = config::ParseNumber(*text);
    if (!version.ok()) return BadOption("if-version", version.status());
    options.if_version = *version;
  }
  return std::nullopt;
}

std::optional<Failure> TakeIfEnd(const CommandLine& line, client::WriteOptions& options) {
  const std::string* text = line.Value("if-end");
  if (text == nullptr) return std::nullopt;
  if (*text == "none") options.if_end = client::IfEnd::kNone;
  if (*text == "set") options.if_end = client::IfEnd::kSet;
  if (*text == "before") options.if_end = client::IfEnd::kBefore;
  if (*text == "after") options.if_end = client::IfEnd::kAfter;
  if (options.if_end != client::IfEnd::kAny) return std::nullopt;
  return BadOption("if-end", config::Refused(*text, "is not one of none, set, before, after"));
}

std::optional<Failure> TakeRequestId(const CommandLine& line, client::WriteOptions& options) {
  const std::string* text = line.Value("request-id");
  if (text == nullptr) return std::nullopt;
  options.request_id = client::RequestId::Parse(*text);
  if (options.request_id) return std::nullopt;
  return BadOption(
      "request-id",
      config::Refused(*text, "is no request id; it is CLIENT:SEQUENCE@BASE, as kvctl printed it"));
}

std::optional<Failure> TakeRange(const CommandLine& line, const std::string* prefix,
                                 client::KeyRange& range) {
  if (prefix != nullptr && line.Has("prefix")) {
    return UsageFailure("PREFIX and --prefix are two prefixes; give one");
  }
  if (prefix == nullptr) prefix = line.Value("prefix");
  for (const auto& [text, bound] :
       {std::pair(prefix, &range.prefix), std::pair(line.Value("from"), &range.start),
        std::pair(line.Value("to"), &range.end)}) {
    if (text == nullptr) continue;
    auto key = KeyOf(*text, line);
    if (auto* failure = std::get_if<Failure>(&key)) return std::move(*failure);
    *bound = std::get<std::string>(std::move(key));
  }
  if (range.end.empty() || range.start <= range.end) return std::nullopt;
  return UsageFailure(fmt::format("--from {} comes after --to {} in byte order; swap them",
                                  ShowKey(range.start), ShowKey(range.end)));
}

}  // namespace

std::optional<Failure> ResolvePaths(CommandLine& line, std::string_view home) {
  if (line.command == nullptr) return std::nullopt;
  std::vector<std::string*> paths;
  for (const auto options : {GlobalOptions(), std::span(line.command->options)}) {
    for (const OptionSpec& option : options) {
      const auto given = line.options.find(option.name);
      if (option.value == "FILE" && given != line.options.end()) paths.push_back(&given->second);
    }
  }
  const bool ends_in_path = line.command->choices.ends_with("FILE") && !line.command->runs_command;
  if (ends_in_path && !line.arguments.empty()) paths.push_back(&line.arguments.back());
  for (std::string* path : paths) {
    auto resolved = machine::ResolveUserPath(*path, home);
    if (!resolved.ok()) return UsageFailure(Message(resolved.status()));
    *path = *std::move(resolved);
  }
  return std::nullopt;
}

bool LacksValue(const CommandLine& line) {
  return line.command->name == "put" && line.arguments.size() < 2 && !line.Has("file") &&
         !line.Has("empty");
}

std::variant<std::string, Failure> KeyOf(const std::string& argument, const CommandLine& line) {
  const std::string* encoding = line.Value("key-encoding");
  if (encoding == nullptr) return argument;
  if (*encoding != "hex" && *encoding != "base64") {
    return UsageFailure(
        fmt::format("--key-encoding: {} is not one of hex, base64", config::InQuotes(*encoding)));
  }
  auto key = *encoding == "hex" ? formats::FromHex(argument) : formats::FromBase64(argument);
  if (!key.ok()) return UsageFailure("key " + Message(key.status()));
  return *std::move(key);
}

std::variant<std::vector<std::string>, Failure> KeysOf(const CommandLine& line) {
  std::vector<std::string> keys;
  for (const std::string& argument : line.arguments) {
    auto key = KeyOf(argument, line);
    if (auto* failure = std::get_if<Failure>(&key)) return std::move(*failure);
    keys.push_back(std::get<std::string>(std::move(key)));
  }
  return keys;
}

std::variant<client::ReadOptions, Failure> ReadOptionsOf(const CommandLine& line,
                                                         std::optional<Duration> timeout) {
  client::ReadOptions options{.timeout = timeout};
  const std::string* how = line.Value("consistency");
  if (how == nullptr || *how == "linearizable") return options;
  if (*how != "stale") {
    return BadOption("consistency", config::Refused(*how, "is not one of linearizable, stale"));
  }
  options.consistency = client::Consistency::kStale;
  return options;
}

std::variant<client::WriteOptions, Failure> WriteOptionsOf(const CommandLine& line,
                                                           std::optional<Duration> timeout) {
  client::WriteOptions options{.timeout = timeout};
  for (auto* take : {&TakeConditions, &TakeIfEnd, &TakeExpiry, &TakeRequestId}) {
    if (auto failure = take(line, options)) return *std::move(failure);
  }
  return options;
}

bool HasExpiryOption(const CommandLine& line) {
  return std::ranges::any_of(kExpiryOptions,
                             [&](std::string_view option) { return line.Has(option); });
}

std::variant<RangeQuery, Failure> RangeQueryOf(const CommandLine& line, client::Want want,
                                               const std::string* prefix) {
  const auto read = ReadOptionsOf(line, std::nullopt);
  if (const auto* failure = std::get_if<Failure>(&read)) return *failure;
  RangeQuery query;
  query.options.consistency = std::get<client::ReadOptions>(read).consistency;
  query.options.want = want;
  if (auto failure = TakeRange(line, prefix, query.range)) return *std::move(failure);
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

std::variant<uint64_t, Failure> PositiveNumberOf(const CommandLine& line, std::string_view option,
                                                 uint64_t by_default) {
  const std::string* text = line.Value(option);
  if (text == nullptr) return by_default;
  const auto number = config::ParseNumber(*text);
  if (!number.ok()) return BadOption(option, number.status());
  if (*number == 0)
    return BadOption(option, config::Refused(*text, "is too small; give 1 or more"));
  return *number;
}

}  // namespace kvd::kvctl
