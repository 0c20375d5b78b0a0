// Random numbers of the operating system, for values that must differ between processes.
//
// Threading: thread-safe.
#pragma once

#include <cstdint>
#include <random>

#include "common/random.h"

namespace kvd::daemon {

[[nodiscard]] inline Random SystemRandom() {
  std::random_device device;
  return Random(static_cast<uint64_t>(device()) << 32U | device());
}

}  // namespace kvd::daemon
