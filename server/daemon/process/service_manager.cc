#include "server/daemon/process/service_manager.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>

namespace kvd::daemon {
namespace {

std::string_view Variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? std::string_view() : value;
}

std::optional<int64_t> NumberIn(std::string_view text) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || number <= 0) return std::nullopt;
  return number;
}

Status Failed(const std::string& socket, const std::string& why) {
  return MakeStatus(StatusCode::kUnavailable, fmt::format("NOTIFY_SOCKET {}: {}", socket, why));
}

std::string TextOf(const ServiceManager::Message& message) {
  std::string text;
  for (const auto& [name, value] : message) {
    std::string line = value;
    std::ranges::replace(line, '\n', ' ');
    text += fmt::format("{}={}\n", name, line);
  }
  return text;
}

}  // namespace

// If WATCHDOG_PID names another process, WATCHDOG_USEC was meant for that process and is ignored.
ServiceManager ServiceManager::FromEnvironment() {
  std::string socket(Variable("NOTIFY_SOCKET"));
  const auto watchdog = NumberIn(Variable("WATCHDOG_USEC"));
  const std::string_view whose = Variable("WATCHDOG_PID");
  const bool is_ours = whose.empty() || NumberIn(whose) == getpid();
  if (!watchdog || !is_ours) return ServiceManager(std::move(socket));
  return ServiceManager(std::move(socket), std::chrono::microseconds(*watchdog));
}

Status ServiceManager::Say(const Message& message) const {
  if (!listens()) return OkStatus();
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const bool is_abstract = socket_.front() == '@';
  if (!is_abstract && socket_.front() != '/') return Failed(socket_, "is no path and no @NAME");
  if (socket_.size() >= sizeof(address.sun_path)) return Failed(socket_, "is too long");
  std::memcpy(address.sun_path, socket_.data(), socket_.size());
  if (is_abstract) address.sun_path[0] = '\0';
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket_.size());

  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return Failed(socket_, std::strerror(errno));
  const timeval timeout{.tv_sec = 5, .tv_usec = 0};
  (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
  const std::string text = TextOf(message);
  const bool sent = sendto(fd, text.data(), text.size(), MSG_NOSIGNAL,
                           reinterpret_cast<const sockaddr*>(&address), length) >= 0;
  const int error = errno;
  close(fd);
  return sent ? OkStatus() : Failed(socket_, std::strerror(error));
}

std::string Microseconds(Duration time) {
  return fmt::to_string(time / std::chrono::microseconds(1));
}

}  // namespace kvd::daemon
