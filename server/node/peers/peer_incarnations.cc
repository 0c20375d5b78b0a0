#include "server/node/peers/peer_incarnations.h"

#include <fmt/format.h>

#include <utility>

#include "common/features.h"

namespace kvd::node {

void PeerIncarnations::Start(std::optional<topology::IncarnationTable> recorded) {
  incarnations_ =
      std::move(recorded).value_or(topology::IncarnationTable(context_.topology->cluster_id));
}

bool PeerIncarnations::Accept(NodeId peer, Frame& frame) {
  // A release below kLowestLevel does not refuse this node. It would execute forwarded writes and
  // apply entries whose formats it does not know, so it gets no frames until it is upgraded.
  outbox_.SetMuted(peer, frame.envelope.feature_level < kLowestLevel);
  if (IsTooOld(peer, frame.envelope)) return false;
  const Membership& said = frame.membership;
  if (said.superseded_by) OnSuperseded(peer, *said.superseded_by);
  if (said.forgotten) OnForgotten(peer, *said.forgotten);
  if (said.superseded_by || said.forgotten) return false;
  if (IsOfOlderDisk(peer, frame)) return false;
  // Check the reported log length only once. A frame that is held back comes through here again,
  // and by then newer reports could make its length look like a loss of writes.
  frame.log.reset();
  const topology::Envelope& envelope = frame.envelope;
  const auto heard = incarnations_->Hear(envelope.from, envelope.from_incarnation);
  if (heard == topology::IncarnationTable::Heard::kRemembered) return true;
  held_back_.emplace_back(peer, std::move(frame));
  if (context_.shard.is_first()) Store();
  return false;
}

// Whether the peer's release is below the cluster's feature level, as when an old binary is started
// on a member's directory. The peer learns why it is ignored when it calls Hello.
bool PeerIncarnations::IsTooOld(NodeId peer, const topology::Envelope& envelope) {
  const uint32_t needed = context_.topology->feature_level;
  if (envelope.feature_level >= needed) return false;
  // Do not log a frame that was merely delayed from before the peer's upgrade. Such a frame has the
  // incarnation that is already recorded, while a process started later has a new one.
  // Below kLowestLevel, that incarnation is a process that was not stopped for a cold start.
  const bool is_late = envelope.feature_level >= kLowestLevel &&
                       incarnations_->Find(envelope.from) == envelope.from_incarnation;
  if (!is_late && too_old_.insert(peer).second) {
    outbox_.LogOnce(
        {LogLevel::kError,
         "node",
         "peer is not heard, its kvd is too old for this cluster: start it with the release of the "
         "others; a peer that only has KVD_MAX_FEATURE_LEVEL set returns by itself",
         {{"peer", context_.NameOf(peer)}, {"level", envelope.feature_level}, {"needed", needed}}});
  }
  return true;
}

// Whether the frame comes from a rolled-back or copied disk. This is checked before the sender's
// run (incarnation) is recorded: recording a copy's run could shut out the original, still in use.
bool PeerIncarnations::IsOfOlderDisk(NodeId peer, const Frame& frame) {
  const Incarnation& incarnation = frame.envelope.from_incarnation;
  const auto latest = incarnations_->Find(frame.envelope.from);
  if (latest && topology::IsSuperseded(incarnation, *latest)) {
    outbox_.FrameTo(peer).membership.superseded_by = latest;
    LogOlderDisk(peer, {"boot", incarnation.counter}, {"heard_under", latest->counter});
    return true;
  }
  if (!frame.log) return false;
  const auto forgotten = heard_logs_.Hear(frame.envelope.from, incarnation, *frame.log);
  if (!forgotten) return false;
  outbox_.FrameTo(peer).membership.forgotten = forgotten;
  LogOlderDisk(peer, {"batches", forgotten->held}, {"heard_batches", forgotten->heard});
  return true;
}

void PeerIncarnations::LogOlderDisk(NodeId peer, LogField is, LogField was) {
  outbox_.LogOnce(
      {LogLevel::kError,
       "node",
       "peer frame dropped, the disk of the peer is older than what it has said: rolled "
       "back or copied",
       {{"peer", context_.NameOf(peer)}, std::move(is), std::move(was)}});
}

void PeerIncarnations::Store() {
  if (auto record = incarnations_->TakeRecord()) effects_.incarnations = std::move(record);
}

void PeerIncarnations::OnStored() {
  incarnations_->OnStored();
  Store();
  outbox_.TellShards(*incarnations_);
}

std::vector<std::pair<NodeId, Frame>> PeerIncarnations::TakeHeldBack() {
  return std::exchange(held_back_, {});
}

void PeerIncarnations::OnLinkDown(NodeId peer) {
  too_old_.erase(peer);
  std::erase_if(held_back_, [peer](const auto& each) { return each.first == peer; });
}

void PeerIncarnations::KeepOnly(const topology::Topology& topology) {
  incarnations_->KeepOnly(topology);
  heard_logs_.KeepOnly(topology);
}

void PeerIncarnations::OnSuperseded(NodeId peer, const Incarnation& latest) {
  const Incarnation& own = context_.incarnation;
  if (!topology::IsSuperseded(own, latest)) return;
  StopFor(fmt::format("{} heard it under incarnation {}, this is incarnation {}{}",
                      context_.NameOf(peer), latest.counter, own.counter,
                      own.counter == latest.counter ? " of another process" : ""));
}

// Stops this node if a peer reports that its log has lost writes. A report that names another
// incarnation is ignored: it is about another process, which runs on a copy of the same disk.
void PeerIncarnations::OnForgotten(NodeId peer, const ForgottenLog& forgotten) {
  if (forgotten.incarnation != context_.incarnation || forgotten.held >= forgotten.heard) return;
  StopFor(fmt::format("{} heard that its log held {} batches, under this incarnation it held {}",
                      context_.NameOf(peer), forgotten.heard, forgotten.held));
}

void PeerIncarnations::StopFor(const std::string& evidence) {
  effects_.condemned = fmt::format(
      "the disk of {0} is older than what {0} has said: {1}; it was rolled back, or is a copy. "
      "What is on it must not be used: start {0} with an empty data directory, to join again as a "
      "new node",
      context_.card.name, evidence);
}

}  // namespace kvd::node
