// Decides when a link reads its next frame.
//
// A busy link reads on at once, so that all frames that have arrived share one round of the node.
// With one frame per round, each small frame would cause further small frames, and batches would
// not grow with the load. A quiet link waits for the node, because gRPC sends an extra packet for
// flow control if a read begins before the reply is written.
//
// A link always counts as busy if one of its nodes has several shards. Those of this node would all
// wait for the one that got the last frame. Those of the peer send more than one frame per round.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <utility>

#include "server/node/core/messages.h"

namespace kvd::rpc {

class ReadAhead {
 public:
  // The link waits while the node has so many bytes to handle.
  static constexpr size_t kMaxBytes = 256U << 10U;

  [[nodiscard]] static bool IsOfBusyPeer(const node::Frame& frame) {
    return !frame.heartbeat && frame.raft.size() + frame.forwards.size() + frame.replies.size() > 1;
  }

  [[nodiscard]] static bool ShowsSeveralShards(const node::Frame& frame) {
    return frame.heartbeat && frame.heartbeat->shard.count > 1;
  }

  // Both return whether to start the next read.
  [[nodiscard]] bool OnRead(size_t bytes, bool is_busy) {
    bytes_ += bytes;
    is_waiting_ = (!is_busy && unhandled_ == 0) || bytes_ >= kMaxBytes;
    ++unhandled_;
    return !is_waiting_;
  }
  [[nodiscard]] bool OnHandled(size_t bytes) {
    bytes_ -= bytes;
    if (--unhandled_ > 0 && (has_failed_ || bytes_ >= kMaxBytes)) return false;
    return std::exchange(is_waiting_, false);
  }

  // A read has failed. Returns whether frames are unhandled, after which it is to be repeated.
  [[nodiscard]] bool OnFailed() {
    has_failed_ = true;
    is_waiting_ = unhandled_ > 0;
    return is_waiting_;
  }

 private:
  size_t unhandled_ = 0;
  size_t bytes_ = 0;
  bool is_waiting_ = false;
  bool has_failed_ = false;
};

}  // namespace kvd::rpc
