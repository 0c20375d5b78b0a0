// Decides which messages of a link are bulk data, and which must stay behind it (multiplexer.h).
//
// Large messages, snapshots and the entries for replicas that catch up are bulk data. All other
// messages may pass it, with two exceptions:
//
//   - A leader's messages for one group keep their order. Otherwise it would take the large append
//     for lost, and send it again. A copy of each periodic Raft heartbeat goes ahead, with the
//     round 0. That keeps the timers of both replicas quiet, but proves nothing about appends or
//     reads.
//   - Forwarded operations of one partition keep their order, except for gets. A write that has
//     timed out thus cannot replace a later one.
//
// The simulator reorders its messages with this code too, so it must not depend on gRPC.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <set>

#include "common/types.h"
#include "server/node/core/messages.h"

namespace kvd::rpc {

class BulkSorter {
 public:
  // A message with more data than `large_bytes` is bulk data.
  explicit BulkSorter(uint64_t large_bytes) : large_bytes_(large_bytes) {}

  [[nodiscard]] bool HasBulkIn(const node::Frame& frame) const;
  [[nodiscard]] bool IsBulk(const node::GroupMessage& message) const;
  [[nodiscard]] bool IsBulk(const node::Forward& forward) const;
  [[nodiscard]] bool IsBulk(const node::ForwardReply& reply) const;

  // Moves the bulk data, and the messages that must stay behind it, from `frame` to the result.
  [[nodiscard]] node::Frame ExtractBulk(node::Frame& frame);

  // When extracted messages have been written, call ReleaseOrder(), and then KeepOrderOf() with
  // those that still wait. The other groups and partitions may then pass bulk data again.
  void ReleaseOrder();
  void KeepOrderOf(const auto& raft, const auto& forwards) {
    for (const node::GroupMessage& message : raft) ordered_groups_.insert(message.group);
    for (const node::Forward& forward : forwards) ordered_partitions_.insert(forward.partition);
  }

  // Whether forwarded operations are among the extracted messages that still wait.
  [[nodiscard]] bool has_forwards() const { return !ordered_partitions_.empty(); }

 private:
  uint64_t large_bytes_;

  // These have extracted messages, which their later messages must not overtake.
  std::set<GroupId> ordered_groups_;
  std::set<PartitionId> ordered_partitions_;
};

// Adds the messages of `bulk` to `frame`, with which the last of its bytes arrived. The envelope
// and the state of the log stay those of `frame`, because they must never go back.
void JoinBulk(node::Frame&& bulk, node::Frame& frame);

}  // namespace kvd::rpc
