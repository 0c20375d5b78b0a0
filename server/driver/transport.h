// The network, as the effects of a node need it. gRPC implements this in the daemon.
#pragma once

#include <utility>
#include <vector>

#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/topology/messages.h"

namespace kvd::driver {

// Called by the thread that runs a round of a shard, and never blocks it. Only the first shard
// calls SetLinks() and SendHello().
class Transport {
 public:
  virtual ~Transport() = default;

  // Keeps a link with exactly these targets.
  virtual void SetLinks(node::LinkSet links) = 0;

  // Queues each frame for its peer, and sends the frames for one peer together. Forwards that
  // cannot be queued are reported with Node::OnNotSent(). Heartbeats, and replies without a link,
  // are dropped.
  virtual void Send(std::vector<std::pair<NodeId, node::Frame>> frames) = 0;

  // Sends a Hello. An answer is reported with Node::OnHelloAnswer(); a failure is not.
  virtual void SendHello(topology::FoundingEffects::Hello hello) = 0;

  virtual void AnswerHello(topology::HelloId id, topology::HelloResponse response) = 0;
  virtual void AnswerCalls(std::vector<node::CallAnswer> answers) = 0;
};

}  // namespace kvd::driver
