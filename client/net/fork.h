// Detects the child of a fork() that was made while gRPC was running. Such a child lacks the
// threads of gRPC, so nothing times out there. It also shares its parent's sockets and request ids,
// so either process could get the other's answers. No client works in it, and every call says so.
//
// Threading: thread-safe.
#pragma once

#include <memory>

#include "client/error.h"

namespace kvd::client {

// Call it before gRPC is first used. Further calls are no-ops.
void WatchForks();

[[nodiscard]] bool IsForkedChild();

// The error of every call in such a child.
[[nodiscard]] Error ForkError();

// For destructors that would wait for the parent's threads, or end its calls and locks.
template <typename Pointer>
void LeakInForkedChild(Pointer& owner) {
  if (IsForkedChild()) std::construct_at(&owner);  // Empty now, and nothing was destroyed.
}

}  // namespace kvd::client
