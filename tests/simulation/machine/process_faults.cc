// The faults and sabotages that strike a Process: its disk, its threads, and the frames that it
// gets.

#include <fmt/format.h>

#include <array>
#include <utility>
#include <variant>

#include "common/features.h"
#include "common/sabotage.h"
#include "server/node/replicas/replicas.h"
#include "tests/simulation/machine/process.h"

namespace kvd::simulation {

void Process::StallDisk(Duration time) {
  writer_->Stall(time);
  stalled_until_ = around_.world.now() + time + around_.swarm.stall_pause;
}

node::Stall Process::HangAnyPart(Duration time) {
  Random& random = around_.world.random();
  const auto shard = static_cast<uint32_t>(random.Below(shards()));
  constexpr std::array kParts = {node::Stall::kApplier, node::Stall::kReader, node::Stall::kShard};
  return HangPart(shard, kParts.at(random.Below(shards() > 1 ? 3 : 2)), time);
}

node::Stall Process::HangPart(uint32_t shard, node::Stall part, Duration time) {
  Hangs& hangs = hangs_[shard];
  Hang& hang = part == node::Stall::kApplier  ? hangs.applier
               : part == node::Stall::kReader ? hangs.readers
                                              : hangs.loop;
  hang.LastFor(time);
  around_.world.Trace(name_, fmt::format("shard {} of {} hangs for {}: {}", shard, shards(),
                                         ForPeople(time), DescribeStall(part)));
  return part;
}

void Process::EndStalls() {
  writer_->EndStall();
  for (Hangs& hangs : hangs_) {
    for (Hang* hang : {&hangs.applier, &hangs.readers, &hangs.loop}) hang->LastFor({});
  }
}

void Process::OnFrame(NodeId peer, const node::Frame& frame) {
  const topology::Topology* topology = node().topology();
  if (options_.keeps_level && topology != nullptr && topology->feature_level > kLowestLevel) {
    around_.world.Fail(FailureKind::kWrong,
                       fmt::format("the cluster is at feature level {}, although {} runs the "
                                   "previous release or holds the upgrade open",
                                   topology->feature_level, name_));
  }
  if (frame.heartbeat) NoteRoundTrip(peer, *frame.heartbeat);
  const bool loses_errands = around_.stalled_owners.loses_errands();
  const bool delays =
      around_.swarm.late_errand_ppm != 0 && !frame.forwards.empty() && !around_.network.is_calm();
  if (!around_.swarm.is_sabotaged && !delays && !loses_errands) return PostFrame(peer, frame);
  if (IsBroken(Rule::kIgnoreReplicaIds)) return OnFrameForAnyone(peer, frame);
  node::Frame taken = frame;
  if (loses_errands) {
    std::erase_if(taken.forwards, [](const node::Forward& forward) {
      return std::holds_alternative<node::Errand>(forward.operation);
    });
  }
  if (delays) DelayErrands(peer, taken);
  if (IsBroken(Rule::kForwardOnce)) {
    for (node::Forward& forward : taken.forwards) forward.relay = false;
  }
  if (IsBroken(Rule::kForwardsLackRevision)) {
    for (node::Forward& forward : taken.forwards) {
      if (auto* write = std::get_if<node::Command>(&forward.operation)) write->access_revision = 0;
    }
  }
  if (IsBroken(Rule::kAssumeNeighbours) && taken.heartbeat) {
    taken.heartbeat->seen_ago.reset();
  }
  if (IsBroken(Rule::kReadyBeforeSnapshots) && taken.heartbeat) {
    taken.heartbeat->lag.snapshots = 0;
  }
  if (taken.heartbeat) TrustOwnClock(*taken.heartbeat);
  Abstain(taken);
  PostFrame(peer, taken);
}

// Measures as node::LinkMeter does, for which 3 ms above the shortest round trip mean a queue.
void Process::NoteRoundTrip(NodeId peer, const node::Heartbeat& heartbeat) {
  constexpr Duration kMargin = std::chrono::milliseconds(3);
  if (!heartbeat.speed || !heartbeat.shard.is_first() || !heartbeat.seen_ago) return;
  const Duration age = Now().time_since_epoch() - Duration(heartbeat.seen);
  if (heartbeat.seen == 0 || age < Duration::zero()) return;
  const Duration round_trip = std::max(age - *heartbeat.seen_ago, Duration::zero());
  const Duration least = options_.clock.At(2 * around_.swarm.distance) - options_.clock.At({});
  if (round_trip + kMargin < least) understated_peers_.insert(peer);
}

bool Process::AreAllRoundTripsUnderstated() const {
  const topology::Topology* topology = node().topology();
  return topology != nullptr && !understated_peers_.empty() &&
         understated_peers_.size() + 1 >= topology->members.size();
}

// Some errands arrive late, or now and once more later, as when one copy has gone by a relay.
void Process::DelayErrands(NodeId peer, node::Frame& frame) {
  World& world = around_.world;
  for (node::Forward& forward : std::exchange(frame.forwards, {})) {
    if (std::holds_alternative<node::Errand>(forward.operation) &&
        world.random().Chance(around_.swarm.late_errand_ppm)) {
      node::Frame late;
      late.envelope = frame.envelope;
      late.forwards = {forward};
      const bool stalls = around_.swarm.stalls_transactions && world.random().Below(4) == 0;
      const Duration longest = stalls ? std::chrono::seconds(2) : 10 * around_.swarm.delay_max;
      life_.After(world.Between(Duration::zero(), longest),
                  [this, peer, late, links = lost_links_[peer]] {
                    if (lost_links_[peer] == links) PostFrame(peer, late);
                  });
      if (world.random().Below(2) == 0) continue;
    }
    frame.forwards.push_back(std::move(forward));
  }
}

void Process::TrustOwnClock(node::Heartbeat& heartbeat) const {
  const UnixMillis own = around_.clocks.Of(name_);
  const Rule trusting = own > heartbeat.clock ? Rule::kTrustFastClock : Rule::kTrustSlowClock;
  if (IsBroken(trusting)) heartbeat.clock = own;
}

void Process::Abstain(node::Frame& frame) const {
  if (!IsBroken(Rule::kAbstainWhenStalled)) return;
  if (around_.world.now() >= stalled_until_) return;
  std::erase_if(frame.raft, [](const node::GroupMessage& message) {
    return std::holds_alternative<raft::VoteRequest>(message.message.body);
  });
}

// Whatever replica of the group is here takes it for its own.
void Process::OnFrameForAnyone(NodeId peer, node::Frame frame) {
  for (node::GroupMessage& each : frame.raft) {
    const node::Replicas* replicas = NodeOf(PartitionOf(each.group)).replicas();
    const raft::Replica* here =
        replicas == nullptr ? nullptr : replicas->Find(PartitionOf(each.group));
    if (here != nullptr) each.message.to = here->self().id;
  }
  PostFrame(peer, frame);
}

}  // namespace kvd::simulation
