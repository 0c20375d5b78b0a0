// The processes below this one, also those in other process groups or sessions.
//
// Threading: confined to the main thread.
#pragma once

#include <sys/types.h>

#include <set>

#include "common/clock.h"

namespace kvd::kvctl {

// While this object exists, the process adopts its orphaned descendants, so that all can be found.
// Children that the process had before are ignored.
class Descendants {
 public:
  Descendants();
  ~Descendants();
  Descendants(const Descendants&) = delete;
  Descendants& operator=(const Descendants&) = delete;

  // Sends SIGTERM, and SIGKILL after `grace`. Returns when none is left.
  void End(Duration grace) const;

 private:
  // Signals all descendants. Returns false if there is none.
  bool Signal(int signal) const;

  std::set<pid_t> earlier_;
};

}  // namespace kvd::kvctl
