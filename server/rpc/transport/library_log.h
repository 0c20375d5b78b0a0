// Turns what gRPC and protobuf would print to stderr into lines of kvd's log.
//
// Threading: constructed and destroyed by one thread. A process has at most one instance at a time.
// Lines come from any thread.
#pragma once

#include "common/log.h"

namespace kvd::rpc {

// While this object exists, the libraries log to `logger`, which must outlive it. Any client can
// provoke protobuf errors (invalid UTF-8), so those are limited to one line per second.
//
// gRPC tells a server of the calls that its quota cancels (receive_quota.h) only in a trace. If
// GRPC_VERBOSITY is NONE, that trace is turned on and becomes a warning, at most once in 10 s.
class LibraryLog {
 public:
  explicit LibraryLog(Logger& logger);
  ~LibraryLog();
  LibraryLog(const LibraryLog&) = delete;
  LibraryLog& operator=(const LibraryLog&) = delete;
};

}  // namespace kvd::rpc
