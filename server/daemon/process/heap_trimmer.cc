#include "server/daemon/process/heap_trimmer.h"

#include <algorithm>

// Null in a program without tcmalloc.
// NOLINTBEGIN(readability-identifier-naming)
extern "C" [[gnu::weak]] int MallocExtension_GetNumericProperty(const char* name, size_t* value);
extern "C" [[gnu::weak]] void MallocExtension_ReleaseToSystem(size_t bytes);
// NOLINTEND(readability-identifier-naming)

namespace kvd::daemon {
namespace {

// Other threads wait for the heap's lock during a step.
constexpr size_t kTrimStepBytes = size_t{1} << 20U;

size_t FreeHeapBytes() {
  size_t bytes = 0;
  if (MallocExtension_GetNumericProperty != nullptr) {
    MallocExtension_GetNumericProperty("tcmalloc.pageheap_free_bytes", &bytes);
  }
  return bytes;
}

}  // namespace

void HeapTrimmer::Trim() {
  const size_t steps = std::min(free_before_, FreeHeapBytes()) / kTrimStepBytes;
  for (size_t step = 0; step < steps; ++step) MallocExtension_ReleaseToSystem(kTrimStepBytes);
  free_before_ = FreeHeapBytes();
}

}  // namespace kvd::daemon
