#include "server/node/replicas/recovery.h"

#include <fmt/format.h>

#include <span>
#include <utility>

#include "server/node/core/shard.h"
#include "server/partition/recovery/load_replica.h"

namespace kvd::node {
namespace {

StatusOr<raft::Configuration> ReadInitial(const storage::GroupExtent& extent) {
  if (extent.replica == ReplicaId{}) return raft::Configuration{};
  auto initial = raft::DecodeConfiguration(extent.initial);
  if (initial.ok()) return initial;
  return Annotate(initial.status(), fmt::format("recover group {}", extent.group.value));
}

Status TopologyIsMissing() {
  return MakeStatus(StatusCode::kDataLoss,
                    "the log holds replicas, but the record of the topology is missing");
}

const partition::StateMachines& MachinesOf(PartitionId partition,
                                           std::span<const partition::StateMachines> shards) {
  return shards[ShardOf(partition, static_cast<uint32_t>(shards.size()))];
}

Status OpenShards(std::span<partition::StateMachines> shards,
                  std::span<const storage::GroupExtent> extents) {
  for (partition::StateMachines& machines : shards) {
    const auto is_foreign = [&](PartitionId id) { return &MachinesOf(id, shards) != &machines; };
    KVD_RETURN_IF_ERROR(machines.Open(extents, is_foreign));
  }
  return OkStatus();
}

StatusOr<OutvotedMarks> MarksThatApply(const std::string& record,
                                       std::span<const storage::GroupExtent> extents,
                                       std::span<const partition::StateMachines> shards) {
  const auto stored = DecodeOutvoted(record);
  if (!stored.ok()) return Annotate(stored.status(), "the file OUTVOTED");
  OutvotedMarks marks;
  for (const storage::GroupExtent& extent : extents) {
    const auto mark = stored->find(PartitionOf(extent.group));
    if (mark == stored->end()) continue;
    const Index snapshot_index =
        MachinesOf(mark->first, shards).applied(mark->first).snapshot_index;
    if (mark->second.AppliesTo(extent.replica, snapshot_index)) marks.insert(*mark);
  }
  return marks;
}

}  // namespace

StatusOr<Recovery> Recover(storage::Log& log, std::span<partition::StateMachines> shards,
                           const std::optional<std::string>& topology,
                           const std::optional<std::string>& outvoted) {
  KVD_ASSIGN_OR_RETURN(const auto extents, log.Groups());
  KVD_RETURN_IF_ERROR(OpenShards(shards, extents));
  Recovery recovery;
  if (topology) {
    auto decoded = topology::DecodeStoredTopology(*topology);
    if (!decoded.ok()) return Annotate(decoded.status(), "the topology kept here");
    recovery.topology = *std::move(decoded);
  }
  for (const storage::GroupExtent& extent : extents) {
    if (!recovery.topology) return TopologyIsMissing();
    const PartitionId partition = PartitionOf(extent.group);
    if (extent.removed != ReplicaId{}) {
      recovery.tombstones.emplace(partition, extent.removed);
      if (extent.replica == ReplicaId{}) continue;
    }
    const partition::StateMachines& machines = MachinesOf(partition, shards);
    storage::AppliedRecord applied = machines.applied(partition);
    // A replica that has applied nothing has no record in the store. It starts at the first index.
    if (applied.index == 0 && extent.first > 1) {
      applied.index = recovery.topology->FirstIndexOf(extent.group);
    }
    // Without its record, all that is known is that the entries before the log are committed.
    const partition::StateMachines::Halt* halt = machines.halt(partition);
    const bool is_record_lost = halt != nullptr && !halt->applied;
    if (is_record_lost) applied = {.index = extent.first - 1, .term = extent.previous_term};
    KVD_ASSIGN_OR_RETURN(const raft::Configuration initial, ReadInitial(extent));
    auto loaded = partition::LoadReplica(log, extent, applied, initial);
    if (!loaded.ok()) {
      return Annotate(loaded.status(), fmt::format("recover partition {}", partition.value));
    }
    if (loaded->reset) {
      KVD_RETURN_IF_ERROR(Annotate(log.Append(std::span(&*loaded->reset, 1)), "reset the log"));
    }
    loaded->restored.is_configuration_lost = is_record_lost;
    recovery.entries += loaded->entries;
    recovery.bytes += loaded->bytes;
    recovery.replicas.push_back({.partition = partition,
                                 .id = extent.replica,
                                 .initial = initial,
                                 .restored = std::move(loaded->restored),
                                 .keys = applied.size_estimate.total().keys,
                                 .bytes = applied.size().bytes,
                                 .log_bytes = log.BytesOf(extent.group),
                                 .time = applied.time,
                                 .transactions = machines.transactions(partition),
                                 .history = machines.history(partition),
                                 .damage = halt != nullptr ? halt->damage : OkStatus()});
  }
  if (outvoted) {
    KVD_ASSIGN_OR_RETURN(recovery.outvoted, MarksThatApply(*outvoted, extents, shards));
  }
  return recovery;
}

}  // namespace kvd::node
