// The interface through which a node sends to peers and clients. The daemon implements it in gRPC.
#pragma once

#include <utility>
#include <vector>

#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/topology/messages.h"

namespace kvd::driver {

// Sends a node's messages. The methods are called on a shard's thread and never block. Only shard 0
// calls SetLinks(), SendHello() and SendUpdates().
class Transport {
 public:
  virtual ~Transport() = default;

  // Keeps connections to exactly the nodes in `links.targets`.
  virtual void SetLinks(node::LinkSet links) = 0;

  // Queues each frame for its peer, and sends the frames for one peer together. Node::OnNotSent()
  // reports forwarded operations that cannot be queued. Heartbeats that cannot be queued are
  // dropped silently, and so are replies to a peer that is not connected.
  virtual void Send(std::vector<std::pair<NodeId, node::Frame>> frames) = 0;

  // Sends the handshake RPC Hello. A response goes to Node::OnHelloAnswer(); failures are ignored.
  virtual void SendHello(topology::FoundingEffects::Hello hello) = 0;

  virtual void AnswerHello(topology::HelloId id, topology::HelloResponse response) = 0;
  virtual void AnswerCalls(std::vector<node::CallAnswer> answers) = 0;
  virtual void SendUpdates(std::vector<node::WatchUpdate> updates) = 0;
};

}  // namespace kvd::driver
