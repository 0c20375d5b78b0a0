// Converts the arguments and options of a command to the keys, ranges and options of the client
// library. Every failure is a usage error that names the option.
//
// Pure, but for ResolvePaths(). Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/failure.h"
#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/result.h"
#include "common/status.h"

namespace kvd::kvctl {

inline constexpr OptionSpec kKeyEncoding{
    .name = "key-encoding", .value = "hex|base64", .text = "KEY is given in hex or base64"};
inline constexpr OptionSpec kRequestId{
    .name = "request-id", .value = "ID", .text = "safely retry a write that had exit code 7"};
inline constexpr OptionSpec kIfAbsent{.name = "if-absent",
                                      .text = "only if the key does not exist"};
inline constexpr OptionSpec kIfExists{.name = "if-exists", .text = "only if the key exists"};
inline constexpr OptionSpec kIfVersion{
    .name = "if-version", .value = "N", .text = "only if the key is at version N; 0: absent"};
inline constexpr OptionSpec kIfValue{
    .name = "if-value", .value = "TEXT", .text = "only if the key has this value"};
inline constexpr OptionSpec kIfEnd{.name = "if-end",
                                   .value = "HOW",
                                   .text = "test the expiry time: none set before after",
                                   .choices = "none|set|before|after"};
inline constexpr OptionSpec kTtl{
    .name = "ttl", .value = "TTL", .text = "the key expires after 500ms, 30s, 1h30m, 7d, 1y"};
inline constexpr OptionSpec kTtlIfNew{
    .name = "ttl-if-new", .value = "TTL", .text = "--ttl if the key is new, otherwise --keep-ttl"};
inline constexpr OptionSpec kKeepTtl{.name = "keep-ttl",
                                     .text = "the key keeps its current expiry time"};
inline constexpr OptionSpec kExpiresAt{
    .name = "expires-at", .value = "TIME", .text = "the key expires at 2030-01-31T12:00:00Z"};
inline constexpr OptionSpec kSetTtl{
    .name = "set", .value = "TTL", .text = "the key expires after 500ms, 30s, 1h30m, 7d, 1y"};
inline constexpr OptionSpec kClearTtl{.name = "clear", .text = "the key does not expire"};
inline constexpr OptionSpec kKeyPrefix{.name = "prefix",
                                       .value = "PREFIX",
                                       .text = "the keys that begin with PREFIX",
                                       .choices = "KEY",
                                       .once = true};
inline constexpr OptionSpec kFromKey{
    .name = "from", .value = "KEY", .text = "this key and later ones"};
inline constexpr OptionSpec kToKey{
    .name = "to", .value = "KEY", .text = "the keys before this one"};
inline constexpr OptionSpec kConsistency{.name = "consistency",
                                         .value = "HOW",
                                         .text = "linearizable, or stale: any replica answers",
                                         .choices = "linearizable|stale"};
inline constexpr OptionSpec kAtomicRead{.name = "atomic",
                                        .text = "fail unless all keys are from one instant"};
inline constexpr OptionSpec kNoAtomicRead{.name = "no-atomic",
                                          .text = "accept keys from different instants"};

template <typename T>
Result<T> FromOption(std::string_view option, StatusOr<T> parsed) {
  if (parsed.ok()) return *std::move(parsed);
  return UsageFailure("--" + std::string(option) + ": " + Message(parsed.status()));
}

// If `option` is given, sets `value` to what `parse` makes of its text.
template <typename Parse, typename T>
Result<> TakeOption(const CommandLine& line, std::string_view option, Parse parse, T& value) {
  const std::string* text = line.Value(option);
  if (text == nullptr) return Ok();
  KVD_ASSIGN_OR_RETURN(value, FromOption(option, parse(*text)));
  return Ok();
}

// Passes every FILE and DIR value of the command line through machine::ResolveUserPath(). Refuses
// a URL and USER@HOST:/PATH, unless they exist locally. Any other name that looks remote adds to
// `warnings`, if they are given.
Result<> ResolvePaths(CommandLine& line, std::string_view home,
                      std::vector<std::string>* warnings = nullptr);

// Whether the command line is a put or an append that has no value yet.
[[nodiscard]] bool LacksValue(const CommandLine& line);

// What the keys of the database of --db begin with; empty without that option.
Result<std::string> DatabasePrefixOf(const CommandLine& line);

// The bytes of a KEY argument, decoded as --key-encoding says, and with the prefix of --db.
Result<std::string> KeyOf(const std::string& argument, const CommandLine& line);

Result<std::vector<std::string>> KeysOf(const CommandLine& line);

Result<client::ReadOptions> ReadOptionsOf(const CommandLine& line, std::optional<Duration> timeout);

Result<client::WriteOptions> WriteOptionsOf(const CommandLine& line,
                                            std::optional<Duration> timeout);

// Whether an option sets, keeps or clears the expiry time of the key.
[[nodiscard]] bool HasExpiryOption(const CommandLine& line);

struct RangeQuery {
  client::KeyRange range{};
  client::ScanOptions options{};
};

// Parses --prefix, --from, --to, --after, --reverse, --consistency, --atomic and --no-atomic.
// `prefix`: the argument PREFIX, or null.
Result<RangeQuery> RangeQueryOf(const CommandLine& line, client::Want want,
                                const std::string* prefix = nullptr);

// Parses an option whose value must be 1 or more.
Result<uint64_t> PositiveNumberOf(const CommandLine& line, std::string_view option,
                                  uint64_t by_default);

// Checks a line of a script. A file in Latin-1 would otherwise write other keys and values than its
// author sees in it.
Result<> CheckWordsAreUtf8(const std::vector<std::string>& words);

}  // namespace kvd::kvctl
