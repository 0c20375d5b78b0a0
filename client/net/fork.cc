#include "client/net/fork.h"

#include <grpc/grpc.h>
#include <pthread.h>

#include <atomic>

#include "common/check.h"

namespace kvd::client {
namespace {

std::atomic<bool> is_forked_child = false;
thread_local bool was_grpc_running = false;  // When this thread called fork().

void BeforeFork() {
  was_grpc_running = is_forked_child || grpc_is_initialized() != 0;
}

void InChildOfFork() {
  is_forked_child = was_grpc_running;
}

}  // namespace

void WatchForks() {
  static const int error = pthread_atfork(BeforeFork, /*parent=*/nullptr, InChildOfFork);
  KVD_CHECK_OP(==, error, 0);
}

bool IsForkedChild() {
  return is_forked_child.load(std::memory_order_relaxed);
}

Error ForkError() {
  return {.kind = ErrorKind::kBadRequest,
          .message =
              "this process is a fork of one that was using gRPC, which cannot work here, so "
              "nothing was sent; fork before the first call of any client, or exec after the fork"};
}

}  // namespace kvd::client
