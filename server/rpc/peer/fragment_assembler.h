// Joins the fragments in which a peer sends its bulk data (multiplexer.h), and decides which of the
// frames that a link reads are passed to the node.
//
// A frame that has only a fragment is passed on as an empty frame, so that arriving bytes count as
// a sign of life. A frame that has only a receipt is not, because a stuck node sends those too.
//
// Pure: the caller passes the time. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "common/clock.h"
#include "kvd/peer/v1/peer.pb.h"
#include "server/node/core/messages.h"

namespace kvd::rpc {

class FragmentAssembler {
 public:
  struct Incoming {
    std::optional<node::Frame> frame = {};  // nullopt if it is malformed.
    size_t bytes = 0;                       // The encoded size of its messages.
    bool is_for_node = true;
  };

  // Takes the messages out of `wire`. With a last fragment, it adds those of the joined frame.
  [[nodiscard]] Incoming Take(::kvd::peer::v1::Frame& wire, Instant now);

 private:
  [[nodiscard]] bool AddJoined(node::Frame& frame);

  std::string fragments_;                     // Those since the latest last fragment.
  Instant sign_of_life_at_ = Instant::min();  // When an empty frame was last passed on.
};

}  // namespace kvd::rpc
