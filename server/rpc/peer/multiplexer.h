// Decides what a link writes next, so that bulk data does not hold up the other messages.
//
// A large message can take seconds on a slow link. If heartbeats waited behind it, the peer would
// suspect this node, and Raft's timers would depose the leaders on both sides. Bulk data
// (bulk_sorter.h) therefore has a queue of its own. Its frames are encoded and cut into small
// *fragments*, of which only a few are in flight (fragment_window.h). Each travels in an ordinary
// frame, and the peer joins them again (fragment_assembler.h). The other messages pass between the
// fragments.
//
// A peer of 0.13.0 cannot join fragments, and gets all messages from one queue.
//
// Pure: the caller passes the time. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/clock.h"
#include "kvd/peer/v1/peer.pb.h"
#include "server/node/core/messages.h"
#include "server/rpc/peer/bulk_sorter.h"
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
  [[nodiscard]] std::vector<uint64_t> Add(node::Frame&& frame, Instant now);

  // Returns what may be written now.
  [[nodiscard]] Outgoing Take(Instant now);

  // Call with each frame of the peer. Returns true if Take() may have more to write than before.
  [[nodiscard]] bool OnRead(const ::kvd::peer::v1::Frame& frame, Instant now);

  // Whether bulk data has yet to be written, which may have to wait for a receipt.
  [[nodiscard]] bool HasBulk() const { return !encoded_.empty() || !bulk_.empty(); }

  // Whether forwarded operations have waited here through a pause of this node. Their clients may
  // have written newer values elsewhere. The peer may not have noticed the pause, because the
  // kernel went on sending. The link must then end, without a further call of Take().
  [[nodiscard]] bool HasOutdatedForwards(Instant now) const;

 private:
  static constexpr uint64_t kLargeMessageBytes = 32U << 10U;

  void NoteTime(Instant now);
  [[nodiscard]] bool MustBulkWait() const;
  void AddFragment(Instant now, Outgoing& out);

  BulkSorter sorter_{kLargeMessageBytes};
  FrameQueue ordinary_{FrameQueue::Options{}};
  FrameQueue bulk_{FrameQueue::Options{}};
  topology::Envelope envelope_;  // Of the latest frame.

  std::string encoded_;  // The frame from `bulk_` that is being sent. Empty if there is none.
  size_t encoded_sent_ = 0;
  FragmentWindow window_;

  // The time of the latest Add() or Take().
  Instant used_at_ = {};
  bool has_outdated_forwards_ = false;

  bool peer_reads_fragments_ = false;
  uint64_t fragments_received_ = 0;
  bool owes_receipt_ = false;
};

}  // namespace kvd::rpc
