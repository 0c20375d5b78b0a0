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
  // {"READY", "1"}, {"STATUS", "serving"}; sd_notify(3) lists them.
  using Message = std::vector<std::pair<std::string_view, std::string>>;

  // As NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID say.
  [[nodiscard]] static ServiceManager FromEnvironment();

  // `socket`: a path, or @ and an abstract name; empty: there is nobody. `watchdog`: how long it
  // waits for a notification before it ends the process; nullopt: for ever.
  explicit ServiceManager(std::string socket, std::optional<Duration> watchdog = std::nullopt)
      : socket_(std::move(socket)), watchdog_(watchdog) {}

  [[nodiscard]] bool listens() const { return !socket_.empty(); }
  [[nodiscard]] std::optional<Duration> watchdog() const { return watchdog_; }

  // Waits for 5 s at most until the manager has room for it. Where nobody listens nothing is said,
  // and that is no failure. Line ends within a value become blanks: they would begin another field.
  Status Say(const Message& message) const;

 private:
  std::string socket_;
  std::optional<Duration> watchdog_;
};

// A time as the fields whose names end in _USEC want it.
[[nodiscard]] std::string Microseconds(Duration time);

}  // namespace kvd::daemon
