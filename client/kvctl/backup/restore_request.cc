#include "client/kvctl/backup/restore_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/ttl.h"
#include "common/reserved_keys.h"

namespace kvd::kvctl {
namespace {

Result<> CheckRestoreOptions(const CommandLine& line) {
  constexpr auto kExclusive =
      std::to_array<std::pair<std::string_view, std::string_view>>({{"before", "backup"},
                                                                    {"into", "overwrite"},
                                                                    {"into", "exact"},
                                                                    {"plan", "dry-run"},
                                                                    {"access", "without-access"},
                                                                    {"skip-damaged", "exact"}});
  for (const auto& [one, other] : kExclusive) {
    if (!line.Has(one) || !line.Has(other)) continue;
    return UsageFailure(
        fmt::format("restore: --{} does not go with --{}; give one of them", one, other));
  }
  for (const char* option : {"exact", "into", "access"}) {
    if (!line.Has("plan") || !line.Has(option)) continue;
    return UsageFailure(fmt::format("restore: --plan does not check --{}; use --dry-run", option));
  }
  for (const char* option : {"before", "dry-run", "exact", "into", "skip-damaged"}) {
    if (line.arguments[0] != "-" || !line.Has(option)) continue;
    return UsageFailure(fmt::format(
        "restore: --{} goes with a folder; a pipe has one backup, and is read only once", option));
  }
  return Ok();
}

// Returns the time in the name of a backup, "000007-20300131T020000Z", whose number is optional.
std::optional<UnixMillis> TimeInBackupName(const std::string& name) {
  const std::string text = name.substr(name.find('-') + 1);
  // Abseil accepts fields with one digit, so it would misread a name that lacks a character.
  if (text.size() != 16 || !text.ends_with('Z')) return std::nullopt;
  absl::Time time;
  if (!absl::ParseTime("%E4Y%m%dT%H%M%SZ", text, &time, nullptr) || time <= absl::UnixEpoch()) {
    return std::nullopt;
  }
  return static_cast<UnixMillis>(absl::ToUnixMillis(time));
}

StatusOr<UnixMillis> ParsePastTime(const std::string& text, UnixMillis now) {
  if (text.ends_with(" ago")) {
    KVD_ASSIGN_OR_RETURN(const auto age, ParseAge(text.substr(0, text.rfind(' '))));
    return now - std::min(now, static_cast<UnixMillis>(age.count()));
  }
  if (const auto time = TimeInBackupName(text)) return *time;
  return ParseTimestamp(text);
}

// A time in the future is mostly of the wrong zone, and would choose a backup of the mistake.
Result<UnixMillis> RestoreTimeOf(const std::string& text, UnixMillis now) {
  const auto time = ParsePastTime(text, now);
  if (!time.ok()) {
    return UsageFailure(
        fmt::format("--before: {}; give the date, the time and the zone, or '10min ago'",
                    Message(time.status())));
  }
  if (*time <= now) return *time;
  return UsageFailure(fmt::format("--before: {} is in the future, as it is now {}; check the zone",
                                  FormatTimestamp(*time), FormatTimestamp(now)));
}

Result<std::string> RestoreIntoOf(const CommandLine& line, const std::string& database) {
  KVD_ASSIGN_OR_RETURN(std::string into, KeyOf(*line.Value("into"), line));
  into.erase(0, database.size());
  if (into.empty()) return UsageFailure("--into is empty; name a new prefix, such as restored:");
  if (CoversOnlyDatabaseZero(into)) return into;
  return UsageFailure(fmt::format(
      "--into: the Redis port keeps {} for its databases; name another prefix", kReservedPrefix));
}

}  // namespace

Result<RestoreRequest> RestoreRequestOf(const CommandLine& line, UnixMillis now) {
  KVD_RETURN_IF_ERROR(CheckRestoreOptions(line));
  KVD_ASSIGN_OR_RETURN(const std::string database, DatabasePrefixOf(line));
  RestoreRequest request{
      .scope = {.prefix = database, .only_database_zero = line.Has("db") && database.empty()},
      .overwrites = line.Has("overwrite") || line.Has("exact"),
      .is_exact = line.Has("exact"),
      .is_dry_run = line.Has("dry-run"),
      .skips_damaged = line.Has("skip-damaged")};
  if (line.Has("prefix")) {
    KVD_ASSIGN_OR_RETURN(request.scope.prefix, KeyOf(*line.Value("prefix"), line));
  }
  request.has_empty_prefix = request.scope.prefix == database;
  if (line.Has("into")) {
    KVD_ASSIGN_OR_RETURN(request.scope.into, RestoreIntoOf(line, database));
  }
  if (line.Has("before")) {
    KVD_ASSIGN_OR_RETURN(request.before, RestoreTimeOf(*line.Value("before"), now));
  }
  return request;
}

}  // namespace kvd::kvctl
