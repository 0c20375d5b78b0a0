// Issues the base that clients put in request ids (RequestId::base): a point that precedes the
// request's first attempt. Clients get it from Ping, and it is valid for every partition.
//
// The state machine needs a base to be an index that is below every entry of the request
// (partition/sessions.h). Clients are given a time instead, a little in the past:
//
//   0 | 1 | 24 bits of the cluster id's hash | 38 bits of the time, in units of 128 ms
//
// An owner proposes such a request only in an entry whose timestamp is at or after the base. So any
// entry with an earlier timestamp precedes all attempts of the request, and the owner uses the
// index of such an entry as the base (timeline.h). A wrong clock can therefore cause a write to be
// refused, but never to be applied twice.
//
// Pure. Threading: no shared state.

#pragma once

#include <cstdint>

#include "common/types.h"
#include "common/uuid.h"
#include "server/node/core/context.h"
#include "server/node/peers/clocks.h"

namespace kvd::node {

// Returns a time-based request base, or 0 if none can be issued yet. REQUIRES: a founded cluster.
[[nodiscard]] uint64_t IssueBase(const Context& context, const Clocks& clocks);

// Whether `base` holds a time. Any other base is a log index, see KeyPlacement::IndexFromBase().
[[nodiscard]] inline bool IsIssuedBase(uint64_t base) {
  return base >> 62U == 1;
}

// Returns the time in `base`, or 0 if another cluster issued it. REQUIRES: IsIssuedBase(base).
[[nodiscard]] UnixMillis TimeOfBase(uint64_t base, const Uuid& cluster_id);

}  // namespace kvd::node
