// SENTINEL, by which a library that knows several nodes finds one that works. Every node serves
// every key, so each names itself as the master, and nothing has to be agreed.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <string_view>

#include "server/resp/codec/reply.h"
#include "server/resp/codec/words.h"
#include "server/resp/session/client.h"

namespace kvd::resp {

[[nodiscard]] Reply Sentinel(const Words& words, const ServerContext& context);

// Whether libraries await a Sentinel's events on this channel or pattern. Nothing may be delivered
// there, or one client could send the others to a master of its choice.
[[nodiscard]] bool IsSentinelChannel(std::string_view name, const Settings& settings);

}  // namespace kvd::resp
