// What this shard of a node has to say to others: one frame for each peer, which gathers everything
// until it leaves, and messages to the other shards of the node.
//
// A frame that holds nothing but answers to heartbeats waits for the node's own next heartbeat,
// unless the peer asked for them at once: that halves the number of frames.
//
// Pure. Threading: confined to the node.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"

namespace kvd::node {

class PeerOutbox {
 public:
  PeerOutbox(const Context& context, Effects& effects) : context_(context), effects_(effects) {}

  // The frame that is being filled for `peer`.
  [[nodiscard]] Frame& FrameTo(NodeId peer) { return frames_[peer]; }

  // What is said of replicas and members: to another node, or to the first shard of this one.
  [[nodiscard]] Membership& MembershipTo(NodeId node);

  // Calls `fill` with the message to each other shard of this node.
  void TellShards(const std::function<void(ShardMessage&)>& fill);

  // Logs what all shards of the node see, once.
  void LogOnce(LogLine line);

  // `peer` waits for the answers to its heartbeats.
  void AnswerSoon(NodeId peer) { answer_now_.insert(peer); }

  // The link to `peer` is down: what was to be sent there is lost.
  void Drop(NodeId peer) { frames_.erase(peer); }

  // The replica of the group that was here is removed: nothing more is said for it.
  void DropGroup(GroupId group);

  // Moves the frames that are to leave to Effects::frames.
  void Send();

  // What a frame to `peer` begins with. REQUIRES: it is a member, or was one a moment ago.
  [[nodiscard]] topology::Envelope EnvelopeTo(NodeId peer) const;

 private:
  [[nodiscard]] bool CanWait(NodeId peer, const Frame& frame) const;

  const Context& context_;
  Effects& effects_;
  std::map<NodeId, Frame> frames_;
  std::set<NodeId> answer_now_;
};

}  // namespace kvd::node
