#include "tests/bench/versus/figure.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <sstream>
#include <thread>

#include "common/check.h"

namespace kvd::bench {
namespace {

// Seconds of CPU that a process has used: fields 14 and 15 of its stat.
double SecondsOf(pid_t pid) {
  std::ifstream file(fmt::format("/proc/{}/stat", pid));
  std::string all((std::istreambuf_iterator<char>(file)), std::istreambuf_iterator<char>());
  const size_t end_of_name = all.rfind(')');
  if (end_of_name == std::string::npos) return 0;
  std::istringstream fields(all.substr(end_of_name + 1));
  std::string skipped;
  for (int field = 3; field < 14; ++field) fields >> skipped;
  double user = 0;
  double system = 0;
  fields >> user >> system;
  return (user + system) / static_cast<double>(sysconf(_SC_CLK_TCK));
}

Standing Run(const Contestant& contestant) {
  const double before = CpuSeconds(contestant.servers);
  Standing standing{.name = contestant.name, .typical = contestant.run()};
  const double used = CpuSeconds(contestant.servers) - before;
  standing.cpu_us = used * 1e6 / std::max(1.0, standing.typical.operations);
  return standing;
}

// Throughput and CPU vary with what else the machine does, each in its own way: of each the middle.
Standing Typical(std::vector<Standing> rounds) {
  const size_t middle = rounds.size() / 2;
  std::ranges::sort(rounds, {}, &Standing::cpu_us);
  const double cpu_us = rounds[middle].cpu_us;
  std::ranges::sort(rounds, {}, [](const Standing& one) { return one.typical.per_second; });
  rounds[middle].cpu_us = cpu_us;
  return rounds[middle];
}

}  // namespace

double SecondsSince(std::chrono::steady_clock::time_point time) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - time).count();
}

double CpuSeconds(const std::vector<pid_t>& pids) {
  double all = 0;
  for (const pid_t pid : pids) all += SecondsOf(pid);
  return all;
}

void AwaitRest(const std::vector<pid_t>& pids) {
  constexpr double kIdleShare = 0.1;
  constexpr auto kLook = std::chrono::seconds(2);
  constexpr int kMostLooks = 60;
  double before = CpuSeconds(pids);
  for (int look = 0; look < kMostLooks; ++look) {
    std::this_thread::sleep_for(kLook);
    const double now = CpuSeconds(pids);
    if (now - before < kIdleShare * std::chrono::duration<double>(kLook).count()) return;
    before = now;
  }
}

const Standing& Figure::Of(const std::string& contestant) const {
  const auto found = std::ranges::find(standings, contestant, &Standing::name);
  KVD_CHECK(found != standings.end(), contestant);
  return *found;
}

Figure Measure(const std::string& name, const std::vector<Contestant>& contestants, int rounds) {
  std::vector<std::vector<Standing>> all(contestants.size());
  for (int round = 0; round < rounds; ++round) {
    for (size_t i = 0; i < contestants.size(); ++i) all[i].push_back(Run(contestants[i]));
  }
  Figure figure{.name = name, .standings = {}};
  for (std::vector<Standing>& of_one : all) {
    figure.standings.push_back(Typical(std::move(of_one)));
  }
  return figure;
}

void PrintHeader() {
  fmt::print("{:<15} {:<23} {:>10}  {:>7} {:>7} {:>7}    {:>7}    {:>7}\n", "", "", "", "p50",
             "p99", "p99.9", "CPU/op", "kvd x");
}

void Print(const Figure& figure) {
  const double ours = figure.standings.front().typical.per_second;
  for (const Standing& one : figure.standings) {
    const LoadResult& typical = one.typical;
    fmt::print("{:<15} {:<23} {:>8.0f}/s  {:>7.2f} {:>7.2f} {:>7.2f} ms {:>7.0f} us {:>7.2f}\n",
               figure.name, one.name, typical.per_second, typical.p50_ms, typical.p99_ms,
               typical.p999_ms, one.cpu_us, ours / typical.per_second);
    if (typical.failed > 0) fmt::print("  failed {}: {}\n", typical.failed, typical.first_failure);
  }
  std::fflush(stdout);
}

}  // namespace kvd::bench
