// The protobuf form of a frame (a batch of messages between nodes), allocated in an arena. A frame
// has hundreds of small parts, and allocating each separately would cost more than processing it.
//
// Threading: confined to its owner.
#pragma once

#include <google/protobuf/arena.h>

#include <cstddef>
#include <memory>

#include "common/compat.h"
#include "kvd/peer/v1/peer.pb.h"

namespace kvd::rpc {

class WireFrame {
 public:
  // Returns a new, empty frame. Invalidates all references into the previous one.
  [[nodiscard]] ::kvd::peer::v1::Frame& Renew() {
    arena_.Reset();
    frame_ = compat::NewMessage<::kvd::peer::v1::Frame>(arena_);
    return *frame_;
  }

  // REQUIRES: Renew() was called.
  [[nodiscard]] ::kvd::peer::v1::Frame& frame() { return *frame_; }

 private:
  // The size of the arena's first block, which is enough for most frames.
  static constexpr size_t kBytes = 16384;

  [[nodiscard]] static google::protobuf::ArenaOptions OptionsWith(char* block) {
    google::protobuf::ArenaOptions options;
    options.initial_block = block;
    options.initial_block_size = kBytes;
    options.start_block_size = options.max_block_size = kBytes;
    return options;
  }

  const std::unique_ptr<char[]> block_ = std::make_unique<char[]>(kBytes);
  google::protobuf::Arena arena_{OptionsWith(block_.get())};
  ::kvd::peer::v1::Frame* frame_ = nullptr;
};

}  // namespace kvd::rpc
