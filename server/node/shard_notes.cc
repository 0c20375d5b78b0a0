// Passes each note of another shard to the component that it concerns.

#include <utility>
#include <variant>

#include "server/node/node_parts.h"

namespace kvd::node {
namespace {

struct NoteVisitor {
  void operator()(topology::Topology& topology) const {
    parts.founding.TakeOver(std::move(topology));
    parts.OnTopology(parts.context.now);
  }
  void operator()(topology::IncarnationTable& table) const {
    if (parts.membership.has_left()) return;
    parts.incarnations.TakeOver(std::move(table));
    parts.HearAgain(parts.context.now);
  }
  void operator()(const Membership& membership) const {
    if (parts.membership.has_left()) return;
    const NodeId self = parts.context.self;
    parts.OnMembership(self, parts.outbox.EnvelopeTo(self), membership, parts.context.now);
  }
  void operator()(DamageFound note) const { parts.damage.OnNote(note); }
  void operator()(const MarkChanged& note) const { parts.damage.OnNote(note); }
  void operator()(const MarksStored& note) const { parts.damage.OnNote(note); }
  void operator()(Stall cause) const { parts.stalls.OnStallOfOtherShard(cause); }
  void operator()(const Slowness& why) const { parts.slowness.OnVerdictOfOtherShard(why); }
  void operator()(CutInUse note) const { parts.cuts.Renew({&note.cut, 1}); }
  void operator()(SnapshotReleased note) const { parts.cuts.Drop({&note.id, 1}); }
  void operator()(const KnownLeaders& known) const { parts.renewal.OnLeaders(known); }
  void operator()(ScanOrder& order) const { parts.scans.gatherer.OnOrder(std::move(order)); }
  void operator()(ScanResult& result) const { parts.scans.gatherer.OnResult(std::move(result)); }
  void operator()(const ConfirmOrder& order) const { parts.scans.shard_confirmer.OnOrder(order); }
  void operator()(Confirmation& answer) const { parts.scans.confirmer.OnAnswer(std::move(answer)); }
  void operator()(Subrequest& request) const { parts.requests.OnSubrequest(std::move(request)); }
  void operator()(SubrequestResult& result) const { parts.subrequests.OnResult(std::move(result)); }
  void operator()(KeyLookup& lookup) const { parts.lookups.Begin(std::move(lookup)); }
  void operator()(KeyLookupResult& result) const { parts.reads.OnResult(std::move(result)); }
  void operator()(const TurnRequest& request) const { parts.turns.OnRequest(request); }
  void operator()(const TurnRelease& release) const { parts.turns.OnRelease(release); }
  void operator()(const TurnGrant& grant) const {
    if (grant.key.kind == TurnKey::Kind::kChunkAck) return parts.snapshot_receiver.OnTurn();
    parts.snapshots.OnTurn(grant.key);
  }

  NodeParts& parts;
};

}  // namespace

void NodeParts::OnShardMessage(ShardMessage message) {
  while (!message.empty()) {
    if (!peers && ShardRoutes::NeedsTopology(message.front())) {
      early_notes.splice(early_notes.end(), message, message.begin());
      continue;
    }
    std::visit(NoteVisitor{*this}, message.front());
    message.pop_front();
    if (peers) message.splice(message.begin(), early_notes);
  }
}

}  // namespace kvd::node
