#include "client/kvctl/lock/descendants.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <map>
#include <sstream>
#include <system_error>
#include <thread>
#include <vector>

#include "client/api/boot_time.h"
#include "client/kvctl/term/console.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

std::multimap<pid_t, pid_t> ProcessTree() {
  std::multimap<pid_t, pid_t> children;
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc", error), end; it != end;
       it.increment(error)) {
    const auto pid = config::ParseNumber(it->path().filename().string());
    if (!pid.ok()) continue;
    const auto text = ReadFile(it->path() / "stat", /*limit=*/256);  // "PID (NAME) STATE PARENT"
    if (!text.ok()) continue;
    std::istringstream fields(text->substr(text->rfind(')') + 1));
    char state = 0;
    pid_t parent = 0;
    if (fields >> state >> parent) children.emplace(parent, static_cast<pid_t>(*pid));
  }
  return children;
}

bool HasChildren() {
  siginfo_t info{};
  return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

}  // namespace

Descendants::Descendants() {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  if (!HasChildren()) return;
  for (const auto& [parent, child] : ProcessTree()) {
    if (parent == getpid()) earlier_.insert(child);
  }
}

Descendants::~Descendants() {
  prctl(PR_SET_CHILD_SUBREAPER, 0);
}

// A process can fork while the others are listed, so the list is made again until it is empty.
void Descendants::End(Duration grace) const {
  constexpr Duration kCheckEvery = std::chrono::milliseconds(5);
  const Duration kill_at = client::TimeSinceBoot() + grace;
  for (int signal = SIGTERM; Signal(signal);) {
    std::this_thread::sleep_for(kCheckEvery);
    signal = client::TimeSinceBoot() < kill_at ? 0 : SIGKILL;
  }
}

// A child that has exited still counts as found until it is reaped here. Every descendant is below
// some child, so this cannot return false while a descendant is alive.
bool Descendants::Signal(int signal) const {
  auto children = ProcessTree();
  std::vector<pid_t> parents = {getpid()};
  bool has_found = false;
  while (!parents.empty()) {
    const auto child = children.extract(parents.back());
    if (child.empty()) {
      parents.pop_back();
    } else if (!earlier_.contains(child.mapped())) {
      has_found = true;
      kill(child.mapped(), signal);
      if (parents.size() == 1) waitpid(child.mapped(), nullptr, WNOHANG);
      parents.push_back(child.mapped());
    }
  }
  return has_found;
}

}  // namespace kvd::kvctl
