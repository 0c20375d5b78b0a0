// The subcommands of CLIENT that describe or affect connections. A client sees only the connections
// of this node that have its own identity.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include "server/resp/session/client.h"

namespace kvd::resp {

[[nodiscard]] Reply ClientInfo(const ServerContext& context);
[[nodiscard]] Reply ClientList(const Words& words, const ServerContext& context);
[[nodiscard]] Reply ClientKill(const Words& words, const ServerContext& context);
[[nodiscard]] Reply ClientUnblock(const Words& words, const ServerContext& context);

}  // namespace kvd::resp
