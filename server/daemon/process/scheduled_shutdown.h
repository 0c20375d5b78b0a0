// Tells whether the machine is about to shut down or reboot, as after `shutdown -r +1`. The cluster
// then must not rely on this node while it stops another one.
//
// Threading: confined to one thread.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <utility>

namespace kvd::daemon {

class ScheduledShutdown {
 public:
  using Time = std::chrono::system_clock::time_point;

  // How often to call IsNear(). kvctl rolling allows a second for the news to reach it.
  static constexpr std::chrono::milliseconds kPollEvery{250};

  // A later shutdown does not count, because automatic updates schedule theirs for the night.
  static constexpr std::chrono::hours kHorizon{1};

  // `path` is the file in which systemd-logind keeps the schedule.
  explicit ScheduledShutdown(std::string path = "/run/systemd/shutdown/scheduled")
      : path_(std::move(path)) {}

  // Reads the schedule. Returns whether a shutdown is due within kHorizon, or has just begun.
  [[nodiscard]] bool IsNear(Time now);

 private:
  std::string path_;
  std::optional<Time> due_at_;
};

}  // namespace kvd::daemon
