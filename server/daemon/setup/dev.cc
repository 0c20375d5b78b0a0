#include "server/daemon/setup/dev.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "server/daemon/setup/dev_ports.h"
#include "server/observability/line_writer.h"

namespace kvd::daemon {
namespace {

// A child process, and a pipe that delivers one byte once the node serves, or EOF if it exits.
struct Node {
  pid_t pid = -1;
  int serving = -1;
};

sigset_t WatchedSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGCHLD}) sigaddset(&signals, signal);
  return signals;
}

// Suppresses SIGCHLD for paused children, so that a user can simulate a fault with SIGSTOP.
void IgnorePausedChildren() {
  struct sigaction action = {};
  action.sa_handler = SIG_DFL;
  action.sa_flags = SA_NOCLDSTOP;
  sigaction(SIGCHLD, &action, nullptr);
}

void WriteClusterFile(const std::filesystem::path& dir, const std::vector<DevPorts>& nodes) {
  std::ofstream file(dir / "cluster.yaml");
  file << "version: 1\ncluster: { name: dev }\nnodes:\n";
  for (size_t i = 0; i < nodes.size(); ++i) {
    file << fmt::format("  - {{ name: n{}, address: \"{}\", peer_address: \"{}\" }}\n", i + 1,
                        nodes[i].client.ToString(), nodes[i].peer.ToString());
  }
  file << fmt::format("defaults: {{ data_dir: \"{}/${{node}}\", http_listen: \"\" }}\n",
                      dir.string());
  file << "timeouts: { drain_delay: 0s }\n";
}

void Explain(const std::filesystem::path& dir, const NodeCommandLine& line) {
  const int nodes = line.dev_nodes;
  const std::string endpoints = DevEndpoints(line);
  std::string text = fmt::format("kvd: {} on {}, data in {} until you stop it (Ctrl-C)\n",
                                 nodes == 1 ? "one node" : fmt::format("{} nodes", nodes),
                                 endpoints, dir.string());
  const bool usual = line.dev_ports.front().client.port == kFirstDevPort;
  text += fmt::format("try: {}kvctl put greeting hello && kvctl get greeting && kvctl status\n",
                      usual ? "" : fmt::format("export KVCTL_ENDPOINTS={} && ", endpoints));
  if (!line.is_dev_on_free_ports()) return observability::Tell(STDOUT_FILENO, text);
  observability::Tell(STDERR_FILENO, text + DescribeDevRedis(line));
  observability::Tell(STDOUT_FILENO, endpoints + "\n");
}

std::optional<Node> Spawn(const NodeCommandLine& line, RunNode run) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return std::nullopt;
  const pid_t pid = fork();
  if (pid == 0) {
    prctl(PR_SET_PDEATHSIG, SIGTERM);  // The child terminates when its parent dies.
    setpgid(0, 0);                     // Ctrl-C reaches only the parent, which stops the nodes.
    close(ends[0]);
    _exit(run(line, [fd = ends[1]](const std::string&) { (void)!write(fd, "", 1); }));
  }
  close(ends[1]);
  if (pid > 0) return Node{pid, ends[0]};
  close(ends[0]);
  return std::nullopt;
}

// Starts one child process per node, until one fails to start. Returns those that started.
std::vector<Node> SpawnAll(const NodeCommandLine& line, const std::string& dir, RunNode run) {
  std::vector<Node> nodes;
  for (size_t i = 0; i < line.dev_ports.size(); ++i) {
    NodeCommandLine node = line;
    node.action = NodeCommandLine::Action::kRun;
    node.starts_with_all = true;
    node.config_path = dir + "/cluster.yaml";
    node.node_flag = fmt::format("n{}", i + 1);
    node.overrides = {.resp_listen = config::RespListen{line.dev_ports[i].resp},
                      .log_level = line.overrides.log_level,
                      .log_format = line.overrides.log_format};
    const auto started = Spawn(node, run);
    if (!started) {
      observability::Tell(STDERR_FILENO,
                          fmt::format("kvd: cannot start node n{}: too many processes?\n", i + 1));
      raise(SIGTERM);  // Stays pending until Watch(), which stops the other nodes.
      break;
    }
    nodes.push_back(*started);
  }
  return nodes;
}

// Returns true once all nodes serve. False if one exits first, or on a signal, which stays pending.
bool AwaitServing(const std::vector<Node>& nodes) {
  const sigset_t signals = WatchedSignals();
  const int signalled = signalfd(-1, &signals, SFD_CLOEXEC);
  const bool all = std::ranges::all_of(nodes, [&](const Node& node) {
    std::array<pollfd, 2> either = {{{signalled, POLLIN, 0}, {node.serving, POLLIN, 0}}};
    while (poll(either.data(), either.size(), -1) < 0 && errno == EINTR) continue;
    char byte = 0;
    return either[0].revents == 0 && read(node.serving, &byte, 1) == 1;
  });
  close(signalled);
  return all;
}

// Waits until a child exits or a signal arrives, then stops all nodes. Returns the exit code.
int Watch(const std::vector<Node>& nodes, const NodeCommandLine& line) {
  const sigset_t signals = WatchedSignals();
  int signal = 0;
  // Ignore SIGHUP in the background: there is no terminal to hang up, and no file to reload.
  while (sigwait(&signals, &signal) == 0 && signal == SIGHUP && line.in_background) continue;
  // A test that has ended must not wait for nodes that drain its idle connections, or flush data
  // that is about to be deleted.
  const bool kills = line.is_dev_on_free_ports() && signal != SIGCHLD;
  for (const Node& node : nodes) kill(node.pid, kills ? SIGKILL : SIGTERM);
  int code = kOk;
  for (const Node& node : nodes) {
    int status = 0;
    waitpid(node.pid, &status, 0);
    if (WIFEXITED(status) && WEXITSTATUS(status) != 0) code = WEXITSTATUS(status);
    if (WIFSIGNALED(status) && !(kills && WTERMSIG(status) == SIGKILL)) {
      code = 128 + WTERMSIG(status);
    }
    close(node.serving);
  }
  return code;
}

}  // namespace

int RunDev(const NodeCommandLine& line, RunNode run, const OnStarted& started) {
  // No signal may end this process between the creation of the folder and its removal.
  IgnorePausedChildren();
  const sigset_t watched = WatchedSignals();
  sigprocmask(SIG_BLOCK, &watched, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  std::error_code error;
  std::string dir = (std::filesystem::temp_directory_path(error) / "kvd-dev-XXXXXX").string();
  if (error || mkdtemp(dir.data()) == nullptr) {
    fmt::print(stderr, "kvd: cannot create {}: is TMPDIR writable?\n", dir);
    return kCannotCreate;
  }
  WriteClusterFile(dir, line.dev_ports);
  const std::vector<Node> nodes = SpawnAll(line, dir, run);
  const bool complete = std::cmp_equal(nodes.size(), line.dev_nodes);
  if (complete && AwaitServing(nodes)) {
    if (!line.in_background) Explain(dir, line);
    if (started) started("");
  }
  const int code = Watch(nodes, line);
  std::filesystem::remove_all(dir, error);
  return complete ? code : std::max<int>(code, kInternal);
}

}  // namespace kvd::daemon
