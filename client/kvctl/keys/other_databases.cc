#include "client/kvctl/keys/other_databases.h"

#include <fmt/format.h>

#include <optional>
#include <set>

#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/jobs/follow.h"
#include "common/reserved_keys.h"

namespace kvd::kvctl {
namespace {

// Each scan finds the first key from where the prefix would be, and so skips empty databases.
std::optional<uint32_t> FindLeftOutDatabase(Session& session, const CommandLine& line,
                                            const std::string& prefix) {
  if (!LeavesOutDatabases(line, prefix)) return std::nullopt;
  std::set<std::string> candidates;
  for (uint32_t database = 1; database < kMaxDatabases; ++database) {
    candidates.insert(KeyInDatabase(database, prefix));
  }
  for (auto next = candidates.begin(); next != candidates.end();) {
    const auto page = session.cluster().List(
        {.prefix = std::string(kReservedPrefix), .start = *next}, 1,
        {.timeout = PollTimeout(session), .want = client::Want::kKeys, .atomic = false});
    if (!page.ok() || page->entries.empty()) return std::nullopt;
    const std::string& key = page->entries.front().key;
    if (IsInOtherDatabase(key, prefix)) return DatabaseHolding(key);
    next = candidates.upper_bound(key);
  }
  return std::nullopt;
}

}  // namespace

Result<std::string> PrefixInDatabaseOf(const std::string& argument, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(std::string prefix, KeyOf(argument, line));
  if (!line.Has("db") || !kReservedPrefix.starts_with(prefix)) return prefix;
  return UsageFailure(
      fmt::format("{}: the prefix {} covers all databases, also with --db 0; give a longer prefix, "
                  "or leave out --db",
                  line.command->name, ShowKey(prefix)));
}

bool LeavesOutDatabases(const CommandLine& line, std::string_view prefix) {
  return !line.Has("db") && CoversOnlyDatabaseZero(prefix);
}

void WarnOfLeftOutDatabase(Session& session, std::string_view prefix, uint32_t database) {
  session.Warn("DATABASE_LEFT_OUT",
               fmt::format("database {0} has keys that begin with {1}, and they are left out; "
                           "--db {0} selects them, and --db 0 ends this warning",
                           database, ShowKey(prefix)));
}

void WarnIfDatabaseIsLeftOut(Session& session, const CommandLine& line, const std::string& prefix) {
  const auto database = FindLeftOutDatabase(session, line, prefix);
  if (database) WarnOfLeftOutDatabase(session, prefix, *database);
}

Result<> CheckNoDatabaseIsLeftOut(Session& session, const CommandLine& line,
                                  const std::string& prefix) {
  const auto database = FindLeftOutDatabase(session, line, prefix);
  if (!database) return Ok();
  return RefusalFor({"DATABASE_LEFT_OUT",
                     fmt::format("nothing was changed: database {0} has keys that begin with {1}, "
                                 "and they would be left out; run the command once with --db 0 and "
                                 "once with --db {0}, or without a prefix",
                                 *database, ShowKey(prefix)),
                     "add --db 0"});
}

void WarnIfPrefixBeginsOtherDatabases(Session& session, const std::string& prefix) {
  if (prefix.empty() || IsReservedKey(prefix) || CoversOnlyDatabaseZero(prefix)) return;
  const auto page = session.cluster().List(
      {.prefix = std::string(kReservedPrefix)}, 1,
      {.timeout = PollTimeout(session), .want = client::Want::kKeys, .atomic = false});
  if (!page.ok() || page->entries.empty()) return;
  session.Warn("DATABASE_LEFT_OUT",
               fmt::format("the stored names of databases 1 to 15 also begin with {}, and they are "
                           "left out; --db selects one",
                           ShowKey(prefix)));
}

bool IsInOtherDatabase(std::string_view key, std::string_view prefix) {
  return DatabaseHolding(key) != 0 && NameInDatabase(key).starts_with(prefix);
}

}  // namespace kvd::kvctl
