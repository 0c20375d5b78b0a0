// WAIT. A write that was answered is on a majority, so up to that number the reply comes at once.
// For more, the owners of the partitions that the connection has written count their replicas. They
// are asked again until there are enough, or the time is up. The reply is the lowest count, without
// the owner.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>

#include "server/resp/session/client.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

void WaitForReplicas(const Words& words, const ServerContext& context, Respond respond);

// Adds the partitions that `task` may have written to those of its client.
void NoteWritten(const Task& task, const ClusterFacts& cluster, Client& client);

// What WAIT can reach for a write of any key. Each silent node may have one of its replicas.
[[nodiscard]] uint32_t ReachableReplicas(const ServerContext& context);

}  // namespace kvd::resp
