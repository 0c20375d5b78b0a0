// SENTINEL and its event +switch-master, by which a library that knows several nodes finds one that
// works. MasterElection decides which.
//
// Every node takes writes, but libraries that ask a Sentinel for a replica refuse a server that
// calls itself a master. They check by ROLE or by INFO without a section, so these two tell the
// role that the Sentinels give the node. HELLO and INFO REPLICATION say `master` at every node:
// there other libraries and balancers look whether they may write.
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
[[nodiscard]] Reply Role(const Words& words, const ServerContext& context);

[[nodiscard]] inline const char* ModeFor(const Client& client) {
  return client.sentinel_port ? "sentinel" : "standalone";
}

[[nodiscard]] bool PosesAsReplica(const ServerContext& context);
[[nodiscard]] config::HostPort MasterFor(const Client& client, const ServerState& server);

// The value of `master0` in a Sentinel's INFO.
[[nodiscard]] std::string MasterSummary(const ServerContext& context);

[[nodiscard]] Reply UnknownToSentinel(std::string_view command, const Client& client);

// Tells this node's subscribers to leave `from` for the master.
void AnnounceSwitch(const MasterElection::Address& from, ServerState& server);

// Makes StackExchange.Redis choose among the nodes again. It keeps a connection to each, takes all
// for masters, and uses the first that answers, whomever the Sentinels name. It leaves a silent one
// only if another closes its connection, as a promoted Redis does, or sends the library's own
// notice. Other clients are left alone, because this node goes on serving them.
void AnnounceLoss(ServerState& server);

// Whether libraries await a Sentinel's events on this channel or pattern.
[[nodiscard]] bool IsSentinelChannel(std::string_view name, const Settings& settings);

// Whether it is one of those that carry nothing that clients publish, because one client could
// send the others to a master of its choice.
[[nodiscard]] bool IsReservedChannel(std::string_view name, const Settings& settings);

}  // namespace kvd::resp
