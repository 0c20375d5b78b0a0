// With NDEBUG, a mutex of a current abseil does not tell the library of its end. A library that
// searches for deadlocks, as Debian's does, takes the next mutex at that address for the same one,
// and aborts for cycles that do not exist.

#include "absl/synchronization/mutex.h"

#ifdef NDEBUG
namespace {

[[gnu::constructor]] void IgnoreLockCycles() {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

}  // namespace
#endif
