// del --prefix: deletes each key of a prefix at the version that a scan found, so that a value
// which is written in between stays.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

ExitCode DeletePrefix(Session& session, const CommandLine& line);

}  // namespace kvd::kvctl
