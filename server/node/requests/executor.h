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

  // This node owns the partition of the request.
  virtual void Execute(Ticket ticket, Request& request) = 0;

  // A follower here serves a stale read.
  virtual void ExecuteStale(Ticket ticket, Request& request) { Execute(ticket, request); }

  // The replica of the partition is gone: requests that wait for it must be routed again.
  virtual void OnReplicaRemoved(PartitionId /*partition*/) {}
};

}  // namespace kvd::node
