// Values that no compression shortens, for tests that count stored bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/random.h"

namespace kvd::testing {

// The same bytes for the same seed.
[[nodiscard]] inline std::string NoiseOf(uint64_t seed, size_t bytes) {
  Random random(seed);
  std::string noise(bytes, '\0');
  for (char& byte : noise) byte = static_cast<char>(random.Next());
  return noise;
}

}  // namespace kvd::testing
