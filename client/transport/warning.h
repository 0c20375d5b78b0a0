// The library's only output: warnings about lasting faults that no call returns as an error.
//
// Threading: thread-safe.
#pragma once

#include <cstdio>
#include <string>

#include "client/error.h"

namespace kvd::client {

// `waiter` is the subject of a sentence, such as "a lock".
inline void WarnNeverReached(const std::string& waiter, const Error& cause) {
  const std::string line = "kvd: " + waiter +
                           " has not reached any node yet, and goes on waiting: " + cause.message +
                           "; check the endpoints\n";
  (void)std::fputs(line.c_str(), stderr);
}

inline void WarnMirrorIsStale(const Error& cause) {
  const std::string line = "kvd: a mirror keeps its last state, because " + cause.message + "\n";
  (void)std::fputs(line.c_str(), stderr);
}

}  // namespace kvd::client
