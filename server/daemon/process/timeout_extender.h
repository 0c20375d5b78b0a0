// Asks the service manager for more time during a long start or stop. Replaying a large log takes
// long, and service managers kill slow processes. It asks only while the work makes progress, so a
// hanging process is still killed.
//
// Owns: a thread. Threading: confined to its owner.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <thread>

#include "common/clock.h"
#include "server/daemon/process/service_manager.h"

namespace kvd::daemon {

class TimeoutExtender {
 public:
  // Returns a progress counter in any unit. The work counts as advancing while the counter grows.
  using Work = std::function<uint64_t()>;

  // Reports `status`, such as "reading the log", and asks for more time at once. Then asks again
  // periodically until destruction, calling `work` on its own thread. `manager` must outlive it.
  TimeoutExtender(const ServiceManager& manager, std::string status, Work work,
                  Duration every = std::chrono::seconds(15));

 private:
  std::jthread thread_;
};

// A progress counter that sums this process's disk reads, disk writes and CPU time.
[[nodiscard]] uint64_t WorkOfProcess();

}  // namespace kvd::daemon
