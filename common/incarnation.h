// One start of a process on a data directory. A lower counter, or an equal one with another nonce,
// shows that the directory was rolled back or copied.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>

namespace kvd {

struct Incarnation {
  uint64_t counter = 0;  // Incremented at each start.
  uint64_t nonce = 0;    // Random. Distinguishes starts on copies of the same directory.

  friend bool operator==(const Incarnation&, const Incarnation&) = default;
};

}  // namespace kvd
