#include "server/node/peers/peer_outbox.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/check.h"
#include "server/node/core/shard.h"

namespace kvd::node {

Membership& PeerOutbox::MembershipTo(NodeId node, uint32_t shard) {
  return node == context_.self ? effects_.shard_mail.MembershipTo(shard) : FrameTo(node).membership;
}

void PeerOutbox::LogOnce(LogLine line) {
  if (context_.shard.is_first()) effects_.log.push_back(std::move(line));
}

void PeerOutbox::SetMuted(NodeId peer, bool is_muted) {
  if (is_muted) {
    muted_.insert(peer);
  } else {
    muted_.erase(peer);
  }
}

void PeerOutbox::DropGroup(GroupId group) {
  for (auto& [peer, frame] : frames_) {
    std::erase_if(frame.raft, [group](const GroupMessage& each) { return each.group == group; });
  }
}

void PeerOutbox::Send() {
  for (auto at = frames_.begin(); at != frames_.end();) {
    auto& [peer, frame] = *at;
    // A Raft configuration may name nodes of a topology that this node does not have yet.
    const bool is_unknown =
        context_.topology->Find(peer) == nullptr && !context_.departed.contains(peer);
    if (is_unknown || muted_.contains(peer)) {
      at = frames_.erase(at);
      continue;
    }
    if (CanWait(peer, frame)) {
      ++at;
      continue;
    }
    frame.envelope = EnvelopeTo(peer);
    effects_.frames.reserve(frames_.size());
    effects_.frames.emplace_back(peer, std::move(frame));
    answer_now_.erase(peer);
    at = frames_.erase(at);
  }
}

bool PeerOutbox::CanWait(NodeId peer, const Frame& frame) const {
  if (!frame.HasOnlyRaft() || answer_now_.contains(peer)) return false;
  return std::ranges::all_of(frame.raft, [](const GroupMessage& message) {
    return std::holds_alternative<raft::BeatReply>(message.message.body);
  });
}

topology::Envelope PeerOutbox::EnvelopeTo(NodeId peer) const {
  const topology::Topology& topology = *context_.topology;
  const topology::Member* member = topology.Find(peer);
  const auto departed = context_.departed.find(peer);
  KVD_CHECK(member != nullptr || departed != context_.departed.end(), "frames go to members only");
  return {.cluster_id = topology.cluster_id,
          .from = context_.card.uuid,
          .from_incarnation = context_.incarnation,
          .to = member != nullptr ? member->card.uuid : departed->second.member.card.uuid,
          .epoch = topology.epoch,
          .feature_level = context_.card.feature_level};
}

}  // namespace kvd::node
