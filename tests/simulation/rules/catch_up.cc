#include "tests/simulation/rules/catch_up.h"

#include <fmt/format.h>

#include "server/node/replicas/replicas.h"

namespace kvd::simulation {

void CatchUpRules::Stepped(const node::Node& node, const node::Effects& effects) {
  for (const auto& [peer, frame] : effects.frames) {
    for (const node::SnapshotChunk& chunk : frame.chunks) {
      const raft::Replica* leader = node.replicas()->Find(PartitionOf(chunk.group));
      if (leader == nullptr || !streams_.emplace(leader->self().node, chunk.stream).second)
        continue;
      CheckSnapshot(*leader, {chunk.to, peer});
    }
  }
  if (swarm_.log_budget != Swarm::kAmpleBytes) return;
  for (const LogLine& line : effects.log) {
    if (!line.message.starts_with("a snapshot must begin again: the log after it is gone"))
      continue;
    world_.Fail(FailureKind::kNoProgress, "writes have voided a transfer, though the log has room");
  }
}

void CatchUpRules::CheckSnapshot(const raft::Replica& leader, const raft::ReplicaDescriptor& to) {
  const GroupId group = leader.group();
  if (consensus_.IsSuperseded(leader)) return;  // Its successor may have fed the replica.
  const auto fail = [&](std::string_view though) {
    world_.Fail(FailureKind::kWrong,
                fmt::format("partition {}: replica {} is sent a snapshot, though {}",
                            PartitionOf(group).value, to.id.value, though));
  };
  const Index before_log = leader.first() - 1;
  if (consensus_.Holds(to, group, before_log, *leader.TermAt(before_log))) fail("the log would do");
  if (swarm_.log_budget == Swarm::kAmpleBytes &&
      swarm_.replicas.small_log_bytes == Swarm::kAmpleBytes && consensus_.IsAsFounded(group)) {
    fail("the log should have been retained");
  }
}

void SnapshotLimit::Stepped(World& world, const node::Effects& effects) {
  for (const auto& [peer, frame] : effects.frames) {
    for (const node::SnapshotChunk& chunk : frame.chunks) open_streams_[peer].insert(chunk.stream);
  }
  for (auto& [peer, streams] : open_streams_) {
    for (const partition::StreamId closed : effects.chunk_closes) streams.erase(closed.value);
    if (streams.size() <= 2) continue;
    world.Fail(FailureKind::kWrong, fmt::format("one node sends node {} {} snapshots at once",
                                                peer.value, streams.size()));
  }
}

}  // namespace kvd::simulation
