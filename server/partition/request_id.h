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
  uint64_t client = 0;    // The client's id, which it draws at random once.
  uint64_t sequence = 0;  // The client numbers its requests, starting at 1.

  // The client has finished all requests with lower sequences, so their records may be dropped.
  uint64_t done_below = 0;

  // A log index of the partition that the client knew before its first attempt. If the partition
  // has forgotten requests after that index, it cannot recognize a retry, and refuses the request.
  Index base = 0;

  friend auto operator<=>(const RequestId&, const RequestId&) = default;
};

// Hashes of the operation (`what`) and of the caller (`who`), to detect misuse of a request id. 0
// means unknown and matches everything, because the oldest releases (feature level 1) neither store
// nor forward these hashes.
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
