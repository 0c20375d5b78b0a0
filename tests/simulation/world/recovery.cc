#include "tests/simulation/world/recovery.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "common/sabotage.h"

namespace kvd::simulation {
namespace {

void CountIncarnation(Disk& disk, Random& random) {
  const Incarnation& last = disk.incarnation();
  const Incarnation next{.counter = last.counter + 1, .nonce = random.Next()};
  const bool reuse = IsBroken(Rule::kReuseIncarnation) && last.counter > 0;
  disk.SetIncarnation(reuse ? last : next);
}

// What a store would be that does not write what is remembered of requests.
Status ForgetSessions(storage::Store& store) {
  KVD_ASSIGN_OR_RETURN(const auto partitions, store.Partitions());
  storage::StoreBatch batch;
  for (const PartitionId partition : partitions) {
    KVD_ASSIGN_OR_RETURN(const auto record,
                         store.Applied(partition, storage::Store::Tier::kLatest));
    const storage::Generation generation = record.value_or(storage::AppliedRecord()).generation;
    KVD_ASSIGN_OR_RETURN(
        const auto sessions,
        store.ScanSessions(partition, generation, 0, std::numeric_limits<size_t>::max()));
    for (const storage::StoredSession& session : sessions) {
      batch.Add(storage::StoreBatch::DeleteSession{partition, generation, session.client});
    }
  }
  return store.Write(std::move(batch));
}

// What a log would be that keeps no tombstones: whoever was removed is blank, and back.
void ForgetTombstones(node::Recovery& recovery) {
  for (const auto& tombstone : std::exchange(recovery.tombstones, {})) {
    const auto is_here = [&](const auto& each) { return each.partition == tombstone.first; };
    if (std::ranges::any_of(recovery.replicas, is_here)) continue;
    node::RecoveredReplica blank;
    blank.partition = tombstone.first;
    blank.id = tombstone.second;
    recovery.replicas.push_back(std::move(blank));
  }
}

}  // namespace

StatusOr<node::Recovery> RecoverFrom(Disk& disk, std::span<partition::StateMachines> machines,
                                     Random& random) {
  CountIncarnation(disk, random);
  if (IsBroken(Rule::kForgetSessions)) KVD_RETURN_IF_ERROR(ForgetSessions(disk.store()));
  auto outvoted = disk.Kept(storage::KeptRecord::kOutvoted);
  if (IsBroken(Rule::kForgetOutvoted)) outvoted.reset();
  KVD_ASSIGN_OR_RETURN(auto recovery,
                       node::Recover(disk.log(), machines, disk.topology(), outvoted));
  disk.NoteRecovered();
  if (IsBroken(Rule::kForgetTombstones)) ForgetTombstones(recovery);
  return recovery;
}

}  // namespace kvd::simulation
