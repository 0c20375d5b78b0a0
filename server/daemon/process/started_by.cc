#include "server/daemon/process/started_by.h"

#include <unistd.h>

#include <cstdlib>
#include <string>

#include "server/daemon/process/service_manager.h"

namespace kvd::daemon {

Origin Origin::OfThisProcess(bool in_background) {
  const char* main_pid = std::getenv("SYSTEMD_EXEC_PID");  // The children of a unit inherit it.
  return {.in_background = in_background,
          .is_systemd_unit = ServiceManager::FromEnvironment().listens() ||
                             (main_pid != nullptr && main_pid == std::to_string(getpid())),
          .is_in_pod = std::getenv("KUBERNETES_SERVICE_HOST") != nullptr,
          .is_in_container = getpid() == 1 || access("/.dockerenv", F_OK) == 0 ||
                             access("/run/.containerenv", F_OK) == 0,
          .is_top_process = getppid() <= 1,
          .has_terminal = getpid() != 1 && isatty(STDIN_FILENO) != 0};
}

std::string_view StartedBy(const Origin& origin) {
  if (origin.in_background) return "background";
  if (origin.is_systemd_unit) return "systemd";
  if (!origin.is_top_process || origin.has_terminal) return "shell";
  if (origin.is_in_pod) return "kubernetes";
  return origin.is_in_container ? "container" : "shell";
}

}  // namespace kvd::daemon
