// A lock on something that a node's outputs (effects) need: connections, calls, pending answers. A
// thread that holds such a lock must not post events to a Runtime, because the post may run the
// node on that thread, whose effects would deadlock on the lock. Runtime therefore checks every
// post, also when another thread runs the node.
#pragma once

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/check.h"

namespace kvd::runtime {

// Threading: like absl::MutexLock, which it replaces.
class ABSL_SCOPED_LOCKABLE EffectLock {
 public:
  explicit EffectLock(absl::Mutex* mu)
      ABSL_EXCLUSIVE_LOCK_FUNCTION(mu) ABSL_NO_THREAD_SAFETY_ANALYSIS : mu_(*mu) {
    mu_.Lock();
    ++held_;
  }

  EffectLock(absl::Mutex* mu, const absl::Condition& condition)
      ABSL_EXCLUSIVE_LOCK_FUNCTION(mu) ABSL_NO_THREAD_SAFETY_ANALYSIS : mu_(*mu) {
    mu_.LockWhen(condition);
    ++held_;
  }

  ~EffectLock() ABSL_UNLOCK_FUNCTION() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    --held_;
    mu_.Unlock();
  }

  EffectLock(const EffectLock&) = delete;
  EffectLock& operator=(const EffectLock&) = delete;

  static void CheckNoneHeld() {
    KVD_CHECK(held_ == 0, "no event is posted under a lock that effects may need");
  }

 private:
  static inline constinit thread_local int held_ = 0;

  absl::Mutex& mu_;
};

}  // namespace kvd::runtime
