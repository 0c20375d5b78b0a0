#include "server/rpc/peer/fragment_assembler.h"

#include <chrono>
#include <utility>

#include "server/rpc/codec/convert.h"
#include "server/rpc/codec/wire_frame.h"
#include "server/rpc/peer/bulk_sorter.h"
#include "server/rpc/transport/channel.h"

namespace kvd::rpc {

FragmentAssembler::Incoming FragmentAssembler::Take(peer_pb::Frame& wire, Instant now) {
  // Each empty frame wakes all shards, and a fast link has thousands of fragments a second.
  constexpr Duration kSignOfLifeEvery = std::chrono::milliseconds(20);
  if (!wire.has_envelope() && wire.fragments_received() != 0) return {.is_for_node = false};
  const std::string& fragment = wire.fragment();
  const size_t bytes = wire.ByteSizeLong() - fragment.size();
  Incoming in{.frame = rpc::Take(wire), .bytes = bytes};
  if (!in.frame || fragment.empty()) return in;
  if (fragments_.size() + fragment.size() > size_t{kMaxFrameBytes}) {
    in.frame.reset();
  } else {
    fragments_ += fragment;
    if (wire.is_last_fragment()) {
      in.bytes += fragments_.size();
      if (!AddJoined(*in.frame)) in.frame.reset();
    } else if (in.frame->empty()) {
      in.is_for_node = now >= sign_of_life_at_ + kSignOfLifeEvery;
      if (in.is_for_node) sign_of_life_at_ = now;
    }
  }
  return in;
}

bool FragmentAssembler::AddJoined(node::Frame& frame) {
  WireFrame wire;
  if (!wire.Renew().ParseFromString(std::exchange(fragments_, {}))) return false;
  std::optional<node::Frame> joined = rpc::Take(wire.frame());
  if (!joined) return false;
  JoinBulk(*std::move(joined), frame);
  return true;
}

}  // namespace kvd::rpc
