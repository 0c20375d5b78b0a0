// Frames to the wire and back as values, for tests.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "server/rpc/codec/convert.h"
#include "tests/unit/server/topology/cards.h"

namespace kvd::rpc {

// No text: neither C's nor UTF-8.
inline const std::string kBytes{"\0\xff\x80", 3};
inline constexpr uint64_t kHuge = std::numeric_limits<uint64_t>::max();

inline topology::Envelope SomeEnvelope() {
  return {.cluster_id = topology::UuidOf(0xcc),
          .from = topology::UuidOf(1),
          .from_incarnation = {.counter = 3, .nonce = 4},
          .to = topology::UuidOf(2),
          .epoch = Epoch{5},
          .feature_level = 6};
}

inline peer_pb::Frame ToProto(node::Frame frame) {
  peer_pb::Frame out;
  Write(std::move(frame), out);
  return out;
}

inline std::optional<node::Frame> FromProto(peer_pb::Frame in) {
  return Take(in);
}

}  // namespace kvd::rpc
