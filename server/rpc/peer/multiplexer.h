// Decides what a link writes next, so that bulk data does not hold up the other messages.
//
// A large message can take seconds on a slow link. If heartbeats waited behind it, the peer would
// suspect this node, and Raft's timers would depose the leaders on both sides. Large messages,
// snapshots and the entries for replicas that catch up therefore have a queue of their own. Its
// frames are encoded and cut into small *fragments*, of which only a few are in flight
// (fragment_window.h). Each travels in an ordinary frame, and the peer joins them again
// (fragment_assembler.h). All other messages pass between the fragments, with two exceptions:
//
//   - A leader's messages for one group keep their order. Otherwise it would take the large append
//     for lost, and send it again. A copy of each periodic Raft heartbeat goes ahead, with the
//     round 0. That keeps the timers of both replicas quiet, but proves nothing about appends or
//     reads.
//   - Forwarded operations of one partition keep their order, except for gets. A write that has
//     timed out thus cannot replace a later one.
//
// A peer of 0.13.0 cannot join fragments, and gets all messages from one queue.
//
// Pure: the caller passes the time. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "kvd/peer/v1/peer.pb.h"
#include "server/node/core/messages.h"
#include "server/rpc/peer/fragment_window.h"
#include "server/rpc/peer/frame_queue.h"

namespace kvd::rpc {

class Multiplexer {
 public:
  // The contents of one write to the stream.
  struct Outgoing {
    std::optional<node::Frame> frame;  // Always set if there is a fragment.
    std::string fragment = {};
    bool is_last_fragment = false;
    uint64_t fragments_received = 0;  // The receipt for the peer's fragments; 0: there is no news.

    [[nodiscard]] bool empty() const { return !frame && fragments_received == 0; }
    void MoveTo(::kvd::peer::v1::Frame& out);
  };

  // Queues the contents of `frame`, like FrameQueue::Add(). Each of the two queues has its limits.
  [[nodiscard]] std::vector<uint64_t> Add(node::Frame&& frame);

  // Returns what may be written now.
  [[nodiscard]] Outgoing Take(Instant now);

  // Call with each frame of the peer. Returns true if Take() may have more to write than before.
  [[nodiscard]] bool OnRead(const ::kvd::peer::v1::Frame& frame, Instant now);

  // Whether bulk data has yet to be written, which may have to wait for a receipt.
  [[nodiscard]] bool HasBulk() const { return !encoded_.empty() || !bulk_.empty(); }

  // Whether forwarded operations wait in bulk data that has stood still for as long as a pause of a
  // node. Their clients may have written newer values elsewhere, and the peer guards against that
  // only for a moment after the pause. The link must then end, without a further call of Take().
  [[nodiscard]] bool HasOutdatedForwards(Instant now) const;

 private:
  [[nodiscard]] bool HasBulkIn(const node::Frame& frame) const;
  [[nodiscard]] bool IsBulk(const node::GroupMessage& message) const;
  [[nodiscard]] bool IsBulk(const node::Forward& forward) const;
  [[nodiscard]] node::Frame ExtractBulk(node::Frame& frame);
  [[nodiscard]] bool MustBulkWait() const;
  void AddFragment(Instant now, Outgoing& out);
  void ReleaseOrder();

  FrameQueue ordinary_{FrameQueue::Options{}};
  FrameQueue bulk_{FrameQueue::Options{}};
  topology::Envelope envelope_;  // Of the latest frame.

  std::string encoded_;  // The frame from `bulk_` that is being sent. Empty if there is none.
  size_t encoded_sent_ = 0;
  FragmentWindow window_;
  // When the bulk data last moved, or began to wait. nullopt if there is none.
  std::optional<Instant> bulk_moved_at_;

  // These have messages in `bulk_` or `encoded_`, which their later messages must not overtake.
  std::set<GroupId> ordered_groups_;
  std::set<PartitionId> ordered_partitions_;

  bool peer_reads_fragments_ = false;
  uint64_t fragments_received_ = 0;
  bool owes_receipt_ = false;
};

}  // namespace kvd::rpc
