// The states that this shard's replicas had at the Marks of cuts. They keep overwritten data on
// disk, so their number and lifetime are bounded as those of other snapshots (scan_snapshots.h).
// Whichever node is asked for a page of a cut has all nodes keep it for longer.
//
// Pure. Threading: confined to the node.
#pragma once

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
  static constexpr size_t kMaxKept = 2;

  KeptCuts(const Context& context, PeerOutbox& outbox, const std::optional<Peers>& peers)
      : context_(context), outbox_(outbox), peers_(peers) {}

  void Keep(PartitionId partition, const partition::CutState& state);

  // Drops the states of the partition from all cuts.
  void Forget(PartitionId partition);

  // nullptr if this shard does not have it.
  [[nodiscard]] std::shared_ptr<const storage::PartitionSnapshot> Find(
      PartitionId partition, const ScanSnapshot& name) const;

  // A client has asked this node for a page of the cut.
  void OnRead(uint64_t cut);

  // Another node or shard says that the cuts are being read.
  void Renew(std::span<const uint64_t> cuts);

  void Advance(bool is_disk_full);
  [[nodiscard]] Instant NextWakeAt() const;

 private:
  struct Kept {
    Instant taken;
    Instant until;
    bool is_read = false;  // A cut that has failed never is.
    std::map<PartitionId, std::shared_ptr<const storage::PartitionSnapshot>> states = {};
  };

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  std::map<uint64_t, Kept> kept_;
  std::map<uint64_t, Instant> told_;  // Until when the others need not be told of a cut again.
};

}  // namespace kvd::node
