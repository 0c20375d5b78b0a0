// A request id names one operation of one client. A partition applies the operation at most once,
// which makes retries safe (after RIFL, Lee et al., SOSP 2015).
//
// Pure values.
#pragma once

#include <compare>
#include <cstdint>

#include "common/types.h"

namespace kvd::partition {

struct RequestId {
  uint64_t client = 0;    // Drawn at random, once per client.
  uint64_t sequence = 0;  // From 1, counted up by the client.

  // The client has finished all requests with lower sequences, so their records may be dropped.
  uint64_t done_below = 0;

  // The partition's log index that the client knew at its first attempt. If records that old have
  // been dropped, a retry cannot be recognized, so the request is refused.
  Index base = 0;

  friend auto operator<=>(const RequestId&, const RequestId&) = default;
};

// Digests of the operation and of the caller, to detect misuse of a request id. 0 means unknown and
// matches everything: releases of the first feature level neither store nor forward digests.
struct Purpose {
  uint32_t what = 0;
  uint32_t who = 0;

  [[nodiscard]] bool Agrees(const Purpose& other) const {
    const auto agree = [](uint32_t a, uint32_t b) { return a == 0 || b == 0 || a == b; };
    return agree(what, other.what) && agree(who, other.who);
  }

  friend bool operator==(const Purpose&, const Purpose&) = default;
};

}  // namespace kvd::partition
