// The processes below this one, also those in other process groups or sessions.
//
// Threading: confined to the main thread.
#pragma once

#include <sys/types.h>

#include <set>

#include "common/clock.h"

namespace kvd::kvctl {

// While one exists, orphans below this process become its children, so that none is lost from
// sight. The children that it had before are none of its business.
class Descendants {
 public:
  Descendants();
  ~Descendants();
  Descendants(const Descendants&) = delete;
  Descendants& operator=(const Descendants&) = delete;

  // Sends SIGTERM, and SIGKILL after `grace`. Returns when none is left.
  void End(Duration grace) const;

 private:
  // Returns false if there is none.
  bool Signal(int signal) const;

  std::set<pid_t> earlier_;
};

}  // namespace kvd::kvctl
