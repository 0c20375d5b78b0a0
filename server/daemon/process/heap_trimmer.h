// Returns unused memory of the heap to Linux. tcmalloc does that only while it is busy freeing, so
// a node would otherwise keep what it needed at its busiest moment.
//
// Threading: confined to its owner.
#pragma once

#include <chrono>
#include <cstddef>

namespace kvd::daemon {

class HeapTrimmer {
 public:
  static constexpr std::chrono::seconds kInterval{15};

  // Returns as much as was free both now and at the previous call. Memory that the load keeps
  // reusing thus stays, and keeps its huge pages. Has no effect if a sanitizer replaces tcmalloc.
  void Trim();

 private:
  size_t free_before_ = 0;
};

}  // namespace kvd::daemon
