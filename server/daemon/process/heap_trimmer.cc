#include "server/daemon/process/heap_trimmer.h"

#include <sys/prctl.h>

#include <algorithm>

// Null in a program without tcmalloc.
// NOLINTBEGIN(readability-identifier-naming)
extern "C" [[gnu::weak]] int MallocExtension_GetNumericProperty(const char* name, size_t* value);
extern "C" [[gnu::weak]] void MallocExtension_ReleaseToSystem(size_t bytes);
// NOLINTEND(readability-identifier-naming)

namespace kvd::daemon {
namespace {

// Other threads wait for the heap's lock during a step, which returns at least one whole free span.
constexpr size_t kTrimStepBytes = size_t{1} << 20U;

// Linux fills the gaps between used pages to make huge ones. It may do so only while at most one
// part in so many of the heap has been returned.
constexpr size_t kRefilledShare = 16;

constexpr const char* kFreeHeap = "tcmalloc.pageheap_free_bytes";

size_t HeapBytes(const char* property) {
  size_t bytes = 0;
  if (MallocExtension_GetNumericProperty != nullptr) {
    MallocExtension_GetNumericProperty(property, &bytes);
  }
  return bytes;
}

// Existing huge pages stay. A process that was started without huge pages never gets any.
void SuspendHugePages(bool suspend) {
  static const bool kWereAllowed = prctl(PR_GET_THP_DISABLE, 0UL, 0UL, 0UL, 0UL) == 0;
  if (kWereAllowed) (void)prctl(PR_SET_THP_DISABLE, suspend ? 1UL : 0UL, 0UL, 0UL, 0UL);
}

}  // namespace

void HeapTrimmer::Trim() {
  const size_t steps = std::min(free_before_, HeapBytes(kFreeHeap)) / kTrimStepBytes;
  for (size_t step = 0; step < steps; ++step) MallocExtension_ReleaseToSystem(kTrimStepBytes);
  free_before_ = HeapBytes(kFreeHeap);
  SuspendHugePages(HeapBytes("tcmalloc.pageheap_unmapped_bytes") * kRefilledShare >
                   HeapBytes("generic.heap_size"));
}

}  // namespace kvd::daemon
