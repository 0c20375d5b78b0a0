// A prefix without --db covers only database 0 of the Redis port. Commands that save or copy a
// prefix refuse or warn if it has keys in the other databases.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

// As KeyOf(), but refuses a prefix that covers other databases in spite of --db 0.
Result<std::string> PrefixInDatabaseOf(const std::string& argument, const CommandLine& line);

// Whether `prefix` covers only database 0, and the user has not asked for that.
[[nodiscard]] bool LeavesOutDatabases(const CommandLine& line, std::string_view prefix);

// Whether `key` is of a database from 1 on, where its name begins with `prefix`.
[[nodiscard]] bool IsInOtherDatabase(std::string_view key, std::string_view prefix);

void WarnOfLeftOutDatabase(Session& session, std::string_view prefix, uint32_t database);

// Looks for such keys in the cluster, and warns of the first database that has some. Says nothing
// if it cannot look, as without the right to read them. REQUIRES: the session is connected.
void WarnIfDatabaseIsLeftOut(Session& session, const CommandLine& line, const std::string& prefix);

// Refuses a backup or a new copy if another database has such keys. REQUIRES: the session is
// connected.
Result<> CheckNoDatabaseIsLeftOut(Session& session, const CommandLine& line,
                                  const std::string& prefix);

// Warns if the cluster has keys that begin with `prefix` only by their stored names, which a
// command that changes keys leaves out (common/database_prefix.h). REQUIRES: the session is
// connected.
void WarnIfPrefixBeginsOtherDatabases(Session& session, const std::string& prefix);

}  // namespace kvd::kvctl
