// SENTINEL and its event +switch-master, by which a library that knows several nodes finds one that
// works. MasterElection decides which.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <string_view>

#include "server/resp/codec/reply.h"
#include "server/resp/codec/words.h"
#include "server/resp/session/client.h"
#include "server/resp/session/master_election.h"

namespace kvd::resp {

[[nodiscard]] Reply Sentinel(const Words& words, const ServerContext& context);

// Tells this node's subscribers to leave `from` for the master.
void AnnounceSwitch(const MasterElection::Address& from, ServerState& server);

// Whether libraries await a Sentinel's events on this channel or pattern.
[[nodiscard]] bool IsSentinelChannel(std::string_view name, const Settings& settings);

// Whether it is one of those that carry nothing that clients publish, because one client could
// send the others to a master of its choice.
[[nodiscard]] bool IsReservedChannel(std::string_view name, const Settings& settings);

}  // namespace kvd::resp
