// Hints for the CPU's cache. They change no result.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>

namespace kvd {

// Loads cache lines in parallel, and not one by one as they are used. The memory need not exist.
template <size_t kBytes>
[[gnu::always_inline]] inline void LoadIntoCpuCache(const void* memory) {
  constexpr size_t kLineBytes = 64;
#pragma GCC unroll 64
  for (size_t offset = 0; offset < kBytes; offset += kLineBytes) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): a pointer may not leave its object.
    __builtin_prefetch(reinterpret_cast<const void*>(reinterpret_cast<uintptr_t>(memory) + offset));
  }
}

template <typename Object>
[[gnu::always_inline]] inline void LoadIntoCpuCache(const Object& object) {
  LoadIntoCpuCache<sizeof(Object)>(&object);
}

}  // namespace kvd
