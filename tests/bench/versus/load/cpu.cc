#include "tests/bench/versus/load/cpu.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <thread>

namespace kvd::bench {
namespace {

struct ProcessStat {
  pid_t parent = 0;
  double children_seconds = 0;
};

// Fields 4, 16 and 17 of its stat. Zero if the process is gone.
ProcessStat StatOf(pid_t pid) {
  std::string line;
  std::getline(std::ifstream(fmt::format("/proc/{}/stat", pid)), line);
  std::istringstream fields(line.substr(line.rfind(')') + 1));
  std::string skipped;
  pid_t parent = 0;
  fields >> skipped >> parent;
  for (int field = 5; field < 16; ++field) fields >> skipped;
  double user = 0;
  double system = 0;
  fields >> user >> system;
  return {parent, (user + system) / static_cast<double>(sysconf(_SC_CLK_TCK))};
}

// The clock has nanoseconds. The ticks of stat are too coarse for an idle process.
double OwnSecondsOf(pid_t pid) {
  clockid_t clock = 0;
  timespec used{};
  if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0) return 0;
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

}  // namespace

double CpuSeconds(const std::vector<pid_t>& pids) {
  double all = 0;
  for (const pid_t pid : pids) all += OwnSecondsOf(pid) + StatOf(pid).children_seconds;
  return all;
}

std::vector<pid_t> ChildrenOf(const std::vector<pid_t>& parents) {
  std::vector<pid_t> children;
  for (const auto& entry : std::filesystem::directory_iterator("/proc")) {
    const pid_t pid = std::atoi(entry.path().filename().c_str());
    if (pid > 0 && std::ranges::count(parents, StatOf(pid).parent) > 0) children.push_back(pid);
  }
  return children;
}

double IdleCores(size_t servers) {
  return 0.06 + 0.01 * static_cast<double>(servers);
}

void AwaitRest(const std::vector<pid_t>& pids, std::chrono::seconds limit) {
  constexpr std::chrono::duration<double> kLook(0.3);
  const auto give_up = std::chrono::steady_clock::now() + limit;
  while (std::chrono::steady_clock::now() < give_up) {
    sync();  // A server that waits for the disk only looks idle.
    const double before = CpuSeconds(pids);
    std::this_thread::sleep_for(kLook);
    const double cores = (CpuSeconds(pids) - before) / kLook.count();
    if (cores < IdleCores(pids.size()) && ChildrenOf(pids).empty()) return;
  }
  fmt::print("  the servers are still busy after {} s, which may lower the next figure\n",
             limit.count());
}

}  // namespace kvd::bench
