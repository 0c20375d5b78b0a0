// From the words of a command to the library's keys, ranges and options. Every failure is a usage
// error that names the option.
//
// Pure, but for ResolvePaths(). Threading: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "client/client.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/failure.h"

namespace kvd::kvctl {

// Passes every FILE and DIR of the line through machine::ResolveUserPath().
[[nodiscard]] std::optional<Failure> ResolvePaths(CommandLine& line, std::string_view home);

// The line is a put without its value.
[[nodiscard]] bool LacksValue(const CommandLine& line);

// The bytes of a KEY argument, decoded as --key-encoding says.
[[nodiscard]] std::variant<std::string, Failure> KeyOf(const std::string& argument,
                                                       const CommandLine& line);

// The same of all arguments.
[[nodiscard]] std::variant<std::vector<std::string>, Failure> KeysOf(const CommandLine& line);

// --consistency.
[[nodiscard]] std::variant<client::ReadOptions, Failure> ReadOptionsOf(
    const CommandLine& line, std::optional<Duration> timeout);

// Conditions, expiry and --request-id.
[[nodiscard]] std::variant<client::WriteOptions, Failure> WriteOptionsOf(
    const CommandLine& line, std::optional<Duration> timeout);

// An option sets, keeps or clears the end of the key.
[[nodiscard]] bool HasExpiryOption(const CommandLine& line);

struct RangeQuery {
  client::KeyRange range{};
  client::ScanOptions options{};
};

// --prefix, --from, --to, --after and --consistency. `prefix` is the argument PREFIX, or null.
[[nodiscard]] std::variant<RangeQuery, Failure> RangeQueryOf(const CommandLine& line,
                                                             client::Want want,
                                                             const std::string* prefix = nullptr);

// The value of an option that is 1 or more.
[[nodiscard]] std::variant<uint64_t, Failure> PositiveNumberOf(const CommandLine& line,
                                                               std::string_view option,
                                                               uint64_t by_default);

}  // namespace kvd::kvctl
