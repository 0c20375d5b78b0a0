// Asks the service manager for more time during a long start or stop. The more a log holds, the
// longer it is read, and service managers end processes that take too long. It asks only as long as
// the work advances, so a process that hangs is still ended.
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
  // How much has been done so far, in any unit: what is being done gets on while it grows.
  using Work = std::function<uint64_t()>;

  // Says at once what is being done, "reading the log", and asks for more time: again every so
  // often, as long as this object lives. `manager` must outlive it; `work` is called on the thread.
  TimeoutExtender(const ServiceManager& manager, std::string status, Work work,
                  Duration every = std::chrono::seconds(15));

 private:
  std::jthread thread_;
};

// What this process has read from the disk, written to it and computed.
[[nodiscard]] uint64_t WorkOfProcess();

}  // namespace kvd::daemon
