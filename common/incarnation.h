// Identifies one start of kvd on a data directory. A counter lower than one seen before, or an
// equal counter with another nonce, shows that the directory was rolled back or copied.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>

namespace kvd {

struct Incarnation {
  uint64_t counter = 0;  // Incremented at each start.
  uint64_t nonce = 0;    // Random. Distinguishes starts on copies of the same directory.

  friend bool operator==(const Incarnation&, const Incarnation&) = default;
};

}  // namespace kvd
