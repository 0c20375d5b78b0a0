// What ThreadSanitizer cannot see for itself: who waits for whom in Debian's abseil and gRPC, which
// are built without it. Linked ahead of them, this library stands in for the few functions that
// every lock, and every step of a call, passes through. Each does what the real one does, and tells
// ThreadSanitizer. As gRPC calls them as well, its own locks are seen, too.
//
// Everything else keeps what it is: a race in our sources is found as ever (witness_test.cc).
// A way to take a lock that is missing here shows as a race on what the lock guards.
#include <dlfcn.h>
#include <grpc/grpc.h>
#include <sanitizer/tsan_interface.h>

#include <cstdio>
#include <cstdlib>

#include "absl/synchronization/internal/kernel_timeout.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"

namespace {

// What would be called but for us. Members of classes take their object first, as the ABI has it.
template <typename Function>
Function* Real(const char* symbol) {
  void* const real = dlsym(RTLD_NEXT, symbol);
  if (real == nullptr) {
    std::fprintf(stderr,
                 "tests/sanitizers/witness.cc knows another version of the library: no %s\n",
                 symbol);
    std::abort();
  }
  return reinterpret_cast<Function*>(real);
}

constexpr unsigned kWriter = 0;
constexpr unsigned kReader = __tsan_mutex_read_lock;

// Between the two calls ThreadSanitizer looks away. It has to: abseil evaluates a condition on
// whatever thread holds the lock.
template <typename Take>
void Taking(void* mutex, unsigned how, Take take) {
  __tsan_mutex_pre_lock(mutex, how);
  take();
  __tsan_mutex_post_lock(mutex, how, 0);
}

template <typename Try>
bool Trying(void* mutex, unsigned how, Try attempt) {
  how |= __tsan_mutex_try_lock;
  __tsan_mutex_pre_lock(mutex, how);
  const bool taken = attempt();
  __tsan_mutex_post_lock(mutex, taken ? how : how | __tsan_mutex_try_lock_failed, 0);
  return taken;
}

template <typename Give>
void Giving(void* mutex, unsigned how, Give give) {
  __tsan_mutex_pre_unlock(mutex, how);
  give();
  __tsan_mutex_post_unlock(mutex, how);
}

// `wait` gives the lock back and takes it again.
template <typename Wait>
bool Waiting(void* mutex, Wait wait) {
  bool result = false;
  Giving(mutex, kWriter, [] {});
  Taking(mutex, kWriter, [&] { result = wait(); });
  return result;
}

}  // namespace

namespace absl {
ABSL_NAMESPACE_BEGIN

using synchronization_internal::KernelTimeout;

void Mutex::Lock() {
  static const auto real = Real<void(Mutex*)>("_ZN4absl7debian35Mutex4LockEv");
  Taking(this, kWriter, [&] { real(this); });
}

void Mutex::Unlock() {
  static const auto real = Real<void(Mutex*)>("_ZN4absl7debian35Mutex6UnlockEv");
  Giving(this, kWriter, [&] { real(this); });
}

bool Mutex::TryLock() {
  static const auto real = Real<bool(Mutex*)>("_ZN4absl7debian35Mutex7TryLockEv");
  return Trying(this, kWriter, [&] { return real(this); });
}

bool Mutex::ReaderTryLock() {
  static const auto real = Real<bool(Mutex*)>("_ZN4absl7debian35Mutex13ReaderTryLockEv");
  return Trying(this, kReader, [&] { return real(this); });
}

void Mutex::ReaderLock() {
  static const auto real = Real<void(Mutex*)>("_ZN4absl7debian35Mutex10ReaderLockEv");
  Taking(this, kReader, [&] { real(this); });
}

void Mutex::ReaderUnlock() {
  static const auto real = Real<void(Mutex*)>("_ZN4absl7debian35Mutex12ReaderUnlockEv");
  Giving(this, kReader, [&] { real(this); });
}

void Mutex::LockWhen(const Condition& condition) {
  static const auto real =
      Real<void(Mutex*, const Condition&)>("_ZN4absl7debian35Mutex8LockWhenERKNS0_9ConditionE");
  Taking(this, kWriter, [&] { real(this, condition); });
}

bool Mutex::LockWhenWithTimeout(const Condition& condition, Duration timeout) {
  static const auto real = Real<bool(Mutex*, const Condition&, Duration)>(
      "_ZN4absl7debian35Mutex19LockWhenWithTimeoutERKNS0_9ConditionENS0_8DurationE");
  bool holds = false;
  Taking(this, kWriter, [&] { holds = real(this, condition, timeout); });
  return holds;
}

// Of Await(), AwaitWithTimeout() and AwaitWithDeadline().
bool Mutex::AwaitCommon(const Condition& condition, KernelTimeout timeout) {
  static const auto real = Real<bool(Mutex*, const Condition&, KernelTimeout)>(
      "_ZN4absl7debian35Mutex11AwaitCommonERKNS0_9ConditionENS0_24synchronization_internal"
      "13KernelTimeoutE");
  return Waiting(this, [&] { return real(this, condition, timeout); });
}

// Of Wait(), WaitWithTimeout() and WaitWithDeadline().
bool CondVar::WaitCommon(Mutex* mutex, KernelTimeout timeout) {
  static const auto real = Real<bool(CondVar*, Mutex*, KernelTimeout)>(
      "_ZN4absl7debian37CondVar10WaitCommonEPNS0_5MutexENS0_24synchronization_internal"
      "13KernelTimeoutE");
  return Waiting(mutex, [&] { return real(this, mutex, timeout); });
}

// Who comes late finds it notified without taking its lock.
void Notification::Notify() {
  static const auto real = Real<void(Notification*)>("_ZN4absl7debian312Notification6NotifyEv");
  __tsan_release(this);
  real(this);
}

void Notification::WaitForNotification() const {
  static const auto real =
      Real<void(const Notification*)>("_ZNK4absl7debian312Notification19WaitForNotificationEv");
  real(this);
  __tsan_acquire(const_cast<Notification*>(this));
}

ABSL_NAMESPACE_END
}  // namespace absl

// Everything that is begun on a completion queue passes here, and comes out below.
bool grpc_cq_begin_op(grpc_completion_queue* queue, void* tag) {
  static const auto real =
      Real<bool(grpc_completion_queue*, void*)>("_Z16grpc_cq_begin_opP21grpc_completion_queuePv");
  __tsan_release(tag);
  return real(queue, tag);
}

extern "C" grpc_event grpc_completion_queue_next(grpc_completion_queue* queue,
                                                 gpr_timespec deadline, void* reserved) {
  static const auto real = Real<decltype(grpc_completion_queue_next)>("grpc_completion_queue_next");
  const grpc_event event = real(queue, deadline, reserved);
  if (event.type == GRPC_OP_COMPLETE) __tsan_acquire(event.tag);
  return event;
}
