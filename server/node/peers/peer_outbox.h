// The outgoing messages of a shard: one frame per peer, which collects messages until it is sent,
// and messages to the other shards of the node.
//
// A frame that holds only replies to Raft heartbeats waits for this node's next heartbeat, unless
// the peer asked for an immediate reply. This halves the number of frames.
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

  [[nodiscard]] Frame& FrameTo(NodeId peer) { return frames_[peer]; }

  // The pending membership messages for `node`. Those for this node go to its `shard`.
  [[nodiscard]] Membership& MembershipTo(NodeId node, uint32_t shard = kFirstShard);

  // Sends `note` to each other shard of this node.
  void TellShards(const auto& note) { effects_.shard_mail.SendToOthers(context_.shard, note); }

  // Logs an event that all shards observe. Only shard 0 writes the line.
  void LogOnce(LogLine line);

  // Sends replies to Raft heartbeats to `peer` without waiting for this node's next heartbeat.
  void AnswerSoon(NodeId peer) { answer_now_.insert(peer); }

  void Drop(NodeId peer) { frames_.erase(peer); }

  // Frames to a muted peer are discarded, as if the network had lost them.
  void SetMuted(NodeId peer, bool is_muted);

  // Discards the pending Raft messages of a group whose local replica was removed.
  void DropGroup(GroupId group);

  // Moves the frames that are due to Effects::frames.
  void Send();

  // The header of a frame to `peer`. REQUIRES: `peer` is a member, or is in Context::departed.
  [[nodiscard]] topology::Envelope EnvelopeTo(NodeId peer) const;

 private:
  [[nodiscard]] bool CanWait(NodeId peer, const Frame& frame) const;

  const Context& context_;
  Effects& effects_;
  std::map<NodeId, Frame> frames_;
  std::set<NodeId> answer_now_;
  std::set<NodeId> muted_;
};

}  // namespace kvd::node
