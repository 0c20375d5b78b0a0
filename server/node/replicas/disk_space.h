// What a node does about full disks. While its own disk is full, it refuses puts and says so to its
// peers. To a peer whose disk is full, it does not send what is put into the groups that it leads,
// as long as a group has a majority without that peer.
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
#include "server/node/replicas/snapshots.h"
#include "server/topology/reports.h"

namespace kvd::node {

class DiskSpace {
 public:
  DiskSpace(const Context& context, PeerOutbox& outbox, const std::optional<Peers>& peers,
            std::optional<Replicas>& replicas, Snapshots& snapshots)
      : context_(context),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        snapshots_(snapshots) {}

  // `used_bytes`: by kvd's own files; `disk`: the whole that they are on. True if there was room
  // for puts before, and is none from now on.
  [[nodiscard]] bool OnMeasured(uint64_t used_bytes, const topology::Disk& disk, const Room& room);

  // As measured last.
  [[nodiscard]] uint64_t used_bytes() const { return used_bytes_; }
  [[nodiscard]] const topology::Disk& disk() const { return disk_; }
  [[nodiscard]] const Room& room() const { return room_; }

  // Whether the request is a write that this node's own disk does not take.
  [[nodiscard]] bool LacksRoomFor(const Request& request) const;

  // Refuses a write of a partition that is led here if it needs a disk that is full.
  [[nodiscard]] std::optional<Refusal> Refuse(const Request& request, Instant now) const;

  // Holds back what peers with full disks need not get, and sends the rest again. Call it when
  // heartbeats tell of disks, and when leaders change.
  void SpareFullDisks(Instant now);

 private:
  // How much a node takes of what is put into a partition: everything, what its group cannot do
  // without, or of that only what is not committed yet.
  enum class Takes : uint8_t { kAll, kNeeded, kNewest };

  [[nodiscard]] Takes TakesOf(PartitionId partition, NodeId peer) const;
  void HoldBack(const LocalReplica& leader, Instant now);

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;  // None before founding.
  std::optional<Replicas>& replicas_;  // Likewise.
  Snapshots& snapshots_;
  uint64_t used_bytes_ = 0;
  topology::Disk disk_;
  Room room_;
  bool spares_ = false;  // Some peer's disk was full when SpareFullDisks() was called last.
};

}  // namespace kvd::node
