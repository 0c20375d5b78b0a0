// Talks to the service manager that started this process, usually systemd. Each message is a
// datagram to the socket that the environment names, as in sd_notify(3). libsystemd would bring far
// more than is needed here.
//
// Threading: thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/status.h"

namespace kvd::daemon {

class ServiceManager {
 public:
  // The fields of one notification, such as {"READY", "1"}. sd_notify(3) lists them.
  using Message = std::vector<std::pair<std::string_view, std::string>>;

  // Reads NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID.
  [[nodiscard]] static ServiceManager FromEnvironment();

  // `socket` is a path, or "@name" for an abstract socket, or empty if there is no manager. The
  // manager kills the process after `watchdog` without a notification; nullopt means never.
  explicit ServiceManager(std::string socket, std::optional<Duration> watchdog = std::nullopt)
      : socket_(std::move(socket)), watchdog_(watchdog) {}

  [[nodiscard]] bool listens() const { return !socket_.empty(); }
  [[nodiscard]] std::optional<Duration> watchdog() const { return watchdog_; }

  // Sends a message, blocking for at most 5 s. Without a manager it does nothing and succeeds.
  // Newlines in a value become spaces, because they would begin another field.
  Status Say(const Message& message) const;

 private:
  std::string socket_;
  std::optional<Duration> watchdog_;
};

// Formats a duration for the fields whose names end in _USEC.
[[nodiscard]] std::string Microseconds(Duration time);

}  // namespace kvd::daemon
