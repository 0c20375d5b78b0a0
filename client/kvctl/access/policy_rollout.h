// The steps by which a changed access policy gets to all nodes.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>

#include "client/admin.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

// Connects, pins the session to its cluster, and asks a node.
Result<client::NodeAccess> FetchAccess(Session& session);

// Fails unless all nodes are up, and have the rules and users of `access`.
Result<> CheckFilesAgree(Session& session, const client::NodeAccess& access);

// Returns the revision of `policy`. A failure says whether the change may still take effect.
Result<uint32_t> CommitPolicy(Session& session, const config::AccessPolicy& policy,
                              uint32_t if_revision);

// Waits until every member enforces `revision` and has it on disk. When the time is up, fails and
// names the others.
Result<> AwaitEnforced(Session& session, uint32_t revision);

}  // namespace kvd::kvctl
