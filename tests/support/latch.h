// Waits for a latch in a way that ThreadSanitizer understands.
#pragma once

#include <latch>

namespace kvd::testing {

// libstdc++ may load the final count inside its shared library, where the sanitizer does not see
// it. A second load shows it that the writes before count_down() are visible.
inline void AwaitLatch(const std::latch& latch) {
  do {
    latch.wait();
  } while (!latch.try_wait());
}

}  // namespace kvd::testing
