// The states that this shard's replicas had at the Marks of cuts, and under the holds of snapshots.
// They keep overwritten data on disk, so their number and lifetime are bounded. Cuts and snapshots
// are counted apart, so that no snapshot displaces a backup. Whichever node is asked for a page has
// all nodes keep its states for longer.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/partition/reads/scan_page.h"
#include "server/partition/state_machines.h"

namespace kvd::node {

class KeptCuts {
 public:
  using State = std::shared_ptr<const storage::PartitionSnapshot>;

  static constexpr size_t kMaxKept = 2;
  static constexpr size_t kMaxSnapshots = 64;
  static constexpr Duration kMaxSnapshotAge = std::chrono::minutes(10);

  KeptCuts(const Context& context, PeerOutbox& outbox, const std::optional<Peers>& peers)
      : context_(context), outbox_(outbox), peers_(peers) {}

  void Keep(PartitionId partition, const partition::CutState& state);

  // Returns false if there is no room for another snapshot.
  [[nodiscard]] bool KeepOfSnapshot(uint64_t id, PartitionId partition, State state);
  [[nodiscard]] bool HasRoomForSnapshot() const { return snapshots_.size() < kMaxSnapshots; }
  [[nodiscard]] State FindOfSnapshot(uint64_t id, PartitionId partition) const;

  // Release() has all nodes drop a snapshot, and Drop() only this shard.
  void Release(uint64_t id);
  void Drop(std::span<const uint64_t> ids);

  // Drops the states of the partition from all cuts and snapshots.
  void Forget(PartitionId partition);

  // nullptr if this shard does not have it.
  [[nodiscard]] std::shared_ptr<const storage::PartitionSnapshot> Find(PartitionId partition,
                                                                       const BackupCut& name) const;

  // A client has asked this node for a page of the cut or snapshot.
  void OnRead(uint64_t cut);

  // Another node or shard says that the cuts or snapshots are being read.
  void Renew(std::span<const uint64_t> cuts);

  void Advance(bool is_disk_full);
  [[nodiscard]] Instant NextWakeAt() const;

 private:
  struct Kept {
    Instant taken;
    Instant until;
    Duration max_age;
    bool is_read = false;  // A cut that has failed never is.
    std::map<PartitionId, State> states = {};
  };

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  std::map<uint64_t, Kept> kept_;
  std::map<uint64_t, Kept> snapshots_;
  std::map<uint64_t, Instant> told_;  // Until when the others need not be told of a cut again.
};

}  // namespace kvd::node
