// Handles full disks. While the local disk is full, the node refuses puts and reports this to its
// peers. A local leader stops replicating to a peer whose disk is full, as long as the group has a
// majority without that peer.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <optional>

#include "common/refusal.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/replicas.h"
#include "server/topology/reports.h"

namespace kvd::node {

class DiskSpace {
 public:
  DiskSpace(const Context& context, PeerOutbox& outbox, const std::optional<Peers>& peers,
            std::optional<Replicas>& replicas)
      : context_(context), outbox_(outbox), peers_(peers), replicas_(replicas) {}

  // Records a measurement. `used_bytes` counts kvd's files, `disk` the entire disk. Returns true if
  // the disk has just become full.
  [[nodiscard]] bool OnMeasured(uint64_t used_bytes, const topology::Disk& disk,
                                const Headroom& headroom);

  [[nodiscard]] uint64_t used_bytes() const { return used_bytes_; }
  [[nodiscard]] const topology::Disk& disk() const { return disk_; }
  [[nodiscard]] const Headroom& headroom() const { return headroom_; }

  [[nodiscard]] bool LacksSpaceFor(const Request& request) const;
  [[nodiscard]] bool LacksSpaceFor(const SnapshotChunk& chunk) const;

  // Refuses a write to a partition led here if committing it needs a node whose disk is full.
  [[nodiscard]] std::optional<Refusal> Refuse(const Request& request, Instant now) const;

  // Pauses replication to peers whose disks are full, and resumes it to the others. Call it when
  // heartbeats report disk space, and when leaders change.
  void SpareFullDisks();
  [[nodiscard]] bool has_full_peer() const { return spares_; }

 private:
  // What a leader may send to a peer, given the peer's free space. kAll: everything. kNeeded:
  // entries only while the group has no majority without the peer. kNewest: like kNeeded, but only
  // if the peer already has all committed entries.
  enum class Takes : uint8_t { kAll, kNeeded, kNewest };

  [[nodiscard]] Takes TakesOf(PartitionId partition, NodeId peer) const;
  void HoldBack(const LocalReplica& leader);

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  uint64_t used_bytes_ = 0;
  topology::Disk disk_;
  Headroom headroom_;
  bool spares_ = false;  // Some peer's disk was full at the last SpareFullDisks().
};

}  // namespace kvd::node
