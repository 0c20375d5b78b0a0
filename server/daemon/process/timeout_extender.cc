#include "server/daemon/process/timeout_extender.h"

#include <sys/resource.h>

#include <condition_variable>
#include <mutex>
#include <utility>

#include "server/runtime/thread_name.h"

namespace kvd::daemon {

TimeoutExtender::TimeoutExtender(const ServiceManager& manager, std::string status, Work work,
                                 Duration every) {
  if (!manager.listens()) return;
  // Extend the timeout by 4 * `every`, because messages may be lost, or late on a busy machine.
  const std::string time = Microseconds(4 * every);
  (void)manager.Say({{"STATUS", std::move(status)}, {"EXTEND_TIMEOUT_USEC", time}});
  thread_ =
      std::jthread([&manager, work = std::move(work), every, time](const std::stop_token& stop) {
        runtime::NameThread("kvd-extend");
        std::mutex mu;
        std::condition_variable_any stopped;
        std::unique_lock lock(mu);
        uint64_t done = work();
        while (!stopped.wait_for(lock, stop, every, [&] { return stop.stop_requested(); })) {
          const uint64_t now = work();
          if (std::exchange(done, now) != now) (void)manager.Say({{"EXTEND_TIMEOUT_USEC", time}});
        }
      });
}

uint64_t WorkOfProcess() {
  // CPU time counts in units of 10 ms, so that the polling itself does not look like progress.
  constexpr uint64_t kUnit = 10'000;
  rusage used{};
  if (getrusage(RUSAGE_SELF, &used) != 0) return 0;
  const auto microseconds = [](const timeval& time) {
    return static_cast<uint64_t>(time.tv_sec) * 1'000'000 + static_cast<uint64_t>(time.tv_usec);
  };
  return (microseconds(used.ru_utime) + microseconds(used.ru_stime)) / kUnit +
         static_cast<uint64_t>(used.ru_inblock) + static_cast<uint64_t>(used.ru_oublock);
}

}  // namespace kvd::daemon
