#include "server/daemon/stop.h"

#include <fmt/format.h>

#include <chrono>
#include <csignal>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <variant>

#include "server/daemon/background.h"
#include "server/daemon/data/data_claim.h"
#include "server/daemon/process/lock_holder.h"
#include "server/daemon/process/pid_file.h"
#include "server/daemon/setup/ports.h"
#include "server/daemon/setup/setup.h"
#include "server/storage/data_dir.h"

namespace kvd::daemon {
namespace {

// The first thread of a process is a zombie before the others have ended and closed its files.
bool HasEnded(pid_t pid) {
  std::ifstream status(fmt::format("/proc/{}/status", pid));
  bool is_zombie = false;
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("State:")) is_zombie = line.starts_with("State:\tZ");
    if (line.starts_with("Threads:")) return is_zombie && line == "Threads:\t1";
  }
  return kill(pid, 0) != 0;
}

// `file` is what the process has locked. A pid of 0 is of another pid namespace.
OrFailure<Ended> Terminate(pid_t pid, const std::string& file) {
  if (pid <= 0 || (kill(pid, SIGTERM) != 0 && !HasEnded(pid))) {
    return ExitError{kNoPermission, fmt::format("the kvd of {} runs as another user, or in another "
                                                "container; stop it there",
                                                file)};
  }
  while (!HasEnded(pid)) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  return Ended{.out = fmt::format("kvd has stopped (pid {})\n", pid), .error = {}};
}

// Returns nullopt if no process has the file.
std::optional<OrFailure<Ended>> StopByPidFile(const std::string& pid_file) {
  KVD_ASSIGN_OR_FAIL(const auto pid, FindHolderOfPidFile(pid_file));
  if (!pid) return std::nullopt;
  return Terminate(*pid, pid_file);
}

Ended NothingStopped(std::string_view why) {
  return {.out = fmt::format("nothing is stopped: {}\n", why), .error = {}};
}

// A node that was started with other options is not found, but its port shows that it may run.
OrFailure<Ended> ConfirmAbsence(std::string_view why, const config::HostPort& listen,
                                std::string_view advice) {
  if (IsOfAnotherHost(listen)) {
    return ExitError{kPortInUse, fmt::format("nothing is stopped: {}, and {} is not of this host; "
                                             "stop the node on its own machine",
                                             why, listen.host)};
  }
  const auto user = WhoListensOn(listen);
  if (!user) return NothingStopped(why);
  return ExitError{kPortInUse, fmt::format("nothing is stopped: {}, but {} listens on {}; {}", why,
                                           *user, listen.ToString(), advice)};
}

constexpr std::string_view kOtherWaysToStop =
    "use kvd --stop --pid-file FILE with no other option, or kill it";

// For a node that its data directory does not show. Returns nullopt unless the holder of the
// default pid file listens at the node's address.
std::optional<OrFailure<Ended>> StopByDefaultPidFile(NodeCommandLine line, const Setup& setup) {
  if (!WhoListensOn(setup.node.listen)) return std::nullopt;
  line.pid_file.reset();
  const auto found = PidFileOf(line);
  const auto* pid_file = std::get_if<std::string>(&found);
  if (pid_file == nullptr) return std::nullopt;
  const auto holder = FindHolderOfPidFile(*pid_file);
  const auto* pid = std::get_if<std::optional<pid_t>>(&holder);
  if (pid == nullptr || !*pid || !ListensOn(**pid, setup.node.listen)) return std::nullopt;
  return Terminate(**pid, *pid_file);
}

std::optional<ExitError> WhyNotTheNode(const LockHolder& holder,
                                       const std::optional<storage::NodeIdentity>& identity,
                                       const Setup& setup) {
  const std::string& folder = setup.node.data_dir;
  if (identity && !CheckIsOurs(*identity, setup).ok()) {
    return ExitError{
        kConfiguration,
        fmt::format("nothing is stopped: {} is in use by node {} of cluster {} (id {}), "
                    "which is not node {} of {}; name the cluster file and the node "
                    "that it was started with",
                    folder, identity->node_name, identity->cluster_name,
                    identity->cluster_id.ToString(), setup.node.name, setup.path)};
  }
  const bool has_signed = storage::SignerOfLock(folder).value_or(holder.own_pid) == holder.own_pid;
  if (holder.pid == 0 || (has_signed && holder.first_argument != "recover")) return std::nullopt;
  return ExitError{kLocked, fmt::format("nothing is stopped: {} is locked by pid {}, which is no "
                                        "node; wait for its end",
                                        folder, holder.pid)};
}

OrFailure<Ended> StopByDataDir(const NodeCommandLine& line, const Setup& setup) {
  const std::string& folder = setup.node.data_dir;
  KVD_ASSIGN_OR_FAIL(const auto holder, FindHolderOfLock(storage::LockFileOf(folder)));
  if (!holder) {
    if (auto stopped = StopByDefaultPidFile(line, setup)) return *stopped;
    return ConfirmAbsence("no process has locked the data directory " + folder, setup.node.listen,
                          fmt::format("if that is this node, {}", kOtherWaysToStop));
  }
  const auto identity = storage::PeekIdentity(folder);
  if (!identity.ok()) {
    if (auto stopped = StopByDefaultPidFile(line, setup)) return *stopped;
    return ExitError{kConfiguration,
                     fmt::format("nothing is stopped: pid {} has locked {}, whose file IDENTITY is "
                                 "damaged or unreadable; if that process is node {}, {}",
                                 holder->pid, folder, setup.node.name, kOtherWaysToStop)};
  }
  if (auto failure = WhyNotTheNode(*holder, *identity, setup)) return *failure;
  KVD_ASSIGN_OR_FAIL(Ended stopped, Terminate(holder->pid, folder));

  const auto again = FindHolderOfLock(storage::LockFileOf(folder));
  const auto* successor = std::get_if<std::optional<LockHolder>>(&again);
  if (successor == nullptr || !*successor) return stopped;
  return ExitError{kLocked, fmt::format("pid {} has stopped, but {} is in use again; if a service "
                                        "manager restarts the node, stop it there",
                                        holder->pid, folder)};
}

// Stops the holder of `pid_file` only if it is the node of `setup`. Its address tells that if
// nobody has locked the data directory.
OrFailure<Ended> StopByBoth(const NodeCommandLine& line, const std::string& pid_file,
                            const Setup& setup) {
  KVD_ASSIGN_OR_FAIL(const auto pid, FindHolderOfPidFile(pid_file));
  if (!pid) return StopByDataDir(line, setup);
  KVD_ASSIGN_OR_FAIL(const auto holder, FindHolderOfLock(storage::LockFileOf(setup.node.data_dir)));
  if (*pid <= 0 || (holder ? holder->pid == *pid : ListensOn(*pid, setup.node.listen))) {
    return Terminate(*pid, pid_file);
  }
  return ExitError{kConfiguration,
                   fmt::format("nothing is stopped: pid {} of {} has not locked {}, so it is not "
                               "node {} of {}; give only --pid-file, or only the other options",
                               *pid, pid_file, setup.node.data_dir, setup.node.name, setup.path)};
}

OrFailure<Ended> StopDev(const NodeCommandLine& line) {
  KVD_ASSIGN_OR_FAIL(const std::string pid_file, PidFileOf(line));
  if (auto stopped = StopByPidFile(pid_file)) return *stopped;
  return ConfirmAbsence("no process has the pid file " + pid_file, line.dev_ports.front().client,
                        "if that is kvd --dev, give the --pid-file of its start, or kill it");
}

}  // namespace

OrFailure<Ended> StopNode(const NodeCommandLine& line) {
  if (line.action == NodeCommandLine::Action::kDev) return StopDev(line);
  const auto setup = MakeSetup(line);
  const auto* failure = std::get_if<ExitError>(&setup);
  const bool names_node = line.config_path || line.node_flag || line.overrides.data_dir;
  if (line.pid_file) {
    if (names_node && failure == nullptr)
      return StopByBoth(line, *line.pid_file, std::get<Setup>(setup));
    if (auto stopped = StopByPidFile(*line.pid_file)) return *stopped;
    const std::string why = "no process has the pid file " + *line.pid_file;
    if (!names_node) return NothingStopped(why);
    return ExitError{
        failure->code,
        fmt::format("nothing is stopped: {}, and the cluster file does not tell the node: {}", why,
                    failure->message)};
  }
  if (failure == nullptr) return StopByDataDir(line, std::get<Setup>(setup));
  const bool has_lines = failure->message.ends_with('\n');
  return ExitError{failure->code,
                   fmt::format("{}{}kvd --stop --pid-file FILE needs no cluster file{}",
                               failure->message, has_lines ? "" : "; ", has_lines ? "\n" : "")};
}

}  // namespace kvd::daemon
