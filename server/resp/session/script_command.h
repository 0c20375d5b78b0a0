// SCRIPT and its subcommands.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include "server/resp/commands/command.h"
#include "server/resp/session/client.h"

namespace kvd::resp {

// `words` must live until `respond` is called.
void ScriptCommand(const Words& words, const ServerContext& context, Respond respond);

}  // namespace kvd::resp
