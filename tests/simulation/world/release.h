// What the first release can read. While one node runs it, no other may send anything newer: else
// the node could not go on, nor could the release before be started again on its disk.
//
// Pure. Threading: values.
#pragma once

#include <string>

#include "server/node/core/messages.h"

namespace kvd::simulation {

// What of `frame` the first release cannot read: "an entry of format 2"; empty: it can read all.
[[nodiscard]] std::string BeyondFirstRelease(const node::Frame& frame);

}  // namespace kvd::simulation
