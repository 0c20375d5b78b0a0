// The client's source of random numbers. It is kept out of the engine, which must be deterministic.
//
// Threading: thread-safe.
#pragma once

#include <cstdint>
#include <random>

namespace kvd::client {

// Returns a random number from the operating system.
[[nodiscard]] inline uint64_t DrawClientNumber() {
  std::random_device device;
  return uint64_t{device()} << 32U | device();
}

}  // namespace kvd::client
