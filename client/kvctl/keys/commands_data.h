// put, del, incr, ttl: writes of single keys.
//
// Threading: confined to the main thread.
#pragma once

#include <variant>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

// While a write may be on its way.
inline constexpr const char* kInterrupted =
    "kvctl: interrupted; the write may or may not be applied. Read the key to find out\n";

ExitCode Put(Session& session, const CommandLine& line);
ExitCode Del(Session& session, const CommandLine& line);
ExitCode Incr(Session& session, const CommandLine& line);
ExitCode Ttl(Session& session, const CommandLine& line);

// Reads the options of a write and opens session.Cluster(). An exit code: the failure is reported.
[[nodiscard]] std::variant<client::WriteOptions, ExitCode> PrepareWrite(Session& session,
                                                                        const CommandLine& line);

// Says what became of a put that had no condition, or whose condition held.
ExitCode ReportPut(Session& session, const std::string& key,
                   const client::Result<client::PutAnswer>& put, bool prints_version = false);

}  // namespace kvd::kvctl
