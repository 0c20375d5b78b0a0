// Serves one kind of operation, once RequestRouter has routed a request to this node. An executor
// ends each request by RequestRouter::Finish(), or hands it back by Wait() or RouteElsewhere().
//
// Pure. Threading: confined to the node.
#pragma once

#include "common/types.h"
#include "server/node/core/request_table.h"

namespace kvd::node {

class Executor {
 public:
  virtual ~Executor() = default;

  // Serves a request for a partition that this node owns.
  virtual void Execute(Ticket ticket, Request& request) = 0;

  // Serves a stale read from a follower replica on this node.
  virtual void ExecuteStale(Ticket ticket, Request& request) { Execute(ticket, request); }

  // Called when the partition's local replica is removed or halts. Must reroute the requests that
  // await it.
  virtual void OnReplicaRemoved(PartitionId /*partition*/) {}
};

}  // namespace kvd::node
