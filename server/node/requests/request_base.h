// The base that a client gets from Ping for its request ids. It is good for every partition.
//
// The state machine needs a base to be an index that is below every entry of the request
// (partition/sessions.h). Clients are given a time instead, a little in the past:
//
//   0 | 1 | 24 bits of the cluster id's hash | 38 bits of the time, in units of 128 ms
//
// An owner proposes such a request only with a time that is not before its base. All entries of an
// earlier time are therefore below every entry of the request, and the owner writes the index of
// one of them into the log (timeline.h). A wrong clock can thus make a base useless, and never
// unsafe.
//
// Pure. Threading: values.

#pragma once

#include <cstdint>

#include "common/types.h"
#include "common/uuid.h"
#include "server/node/core/context.h"
#include "server/node/peers/clocks.h"

namespace kvd::node {

// 0: there is none yet. REQUIRES: founded.
[[nodiscard]] uint64_t IssueBase(const Context& context, const Clocks& clocks);

// Any other base is an index, see KeyPlacement::IndexFromBase().
[[nodiscard]] inline bool IsIssuedBase(uint64_t base) {
  return base >> 62U == 1;
}

// 0: another cluster has issued it. REQUIRES: IsIssuedBase().
[[nodiscard]] UnixMillis TimeOfBase(uint64_t base, const Uuid& cluster_id);

}  // namespace kvd::node
