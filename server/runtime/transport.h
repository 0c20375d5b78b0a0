// What the runtime needs of the network. This is the only interface between the threads that run
// the node and gRPC.
#pragma once

#include <utility>
#include <vector>

#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/topology/messages.h"

namespace kvd::runtime {

// Called by the thread that runs a round of a shard, which may be a thread of gRPC's; SetLinks()
// and SendHello() for the first shard only. Never blocks it. Reports come back through
// Runtime::Post().
class Transport {
 public:
  virtual ~Transport() = default;

  // Keeps a link with each of the targets and with nobody else.
  virtual void SetLinks(node::LinkSet links) = 0;

  // Queues each frame behind what is pending for its peer; those for one peer leave together. What
  // cannot be queued is reported with Node::OnNotSent(); a heartbeat is then lost, and a reply if
  // there is no link.
  virtual void Send(std::vector<std::pair<NodeId, node::Frame>> frames) = 0;

  // Sends a Hello. An answer is reported with Node::OnHelloAnswer(); a failure is not.
  virtual void SendHello(topology::FoundingEffects::Hello hello) = 0;

  virtual void AnswerHello(topology::HelloId id, topology::HelloResponse response) = 0;
  virtual void AnswerCalls(std::vector<node::CallAnswer> answers) = 0;
};

}  // namespace kvd::runtime
