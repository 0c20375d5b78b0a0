// How data is compressed on disk.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>

namespace kvd {

enum class Compression : uint8_t { kNone, kLz4, kZstd, kSnappy };

}  // namespace kvd
