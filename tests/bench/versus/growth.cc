#include "tests/bench/versus/growth.h"

#include <fmt/format.h>

#include <chrono>
#include <string>
#include <thread>

#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/cpu.h"
#include "tests/bench/versus/stores/kvd_nodes.h"
#include "tests/bench/versus/windows.h"

namespace kvd::bench {
namespace {

// Twelve nodes and the load fit on two cores.
constexpr uint64_t kGrowthPerSecond = 500;
constexpr uint64_t kGrowthKeys = 10'000;
constexpr int kIdleNodes = 16;

// Of one core, per node. The nodes first have half as long to settle.
double IdlePercent(const KvdNodes& nodes, double seconds) {
  const std::chrono::duration<double> length(seconds);
  std::this_thread::sleep_for(length / 2);
  const double before = CpuSeconds(nodes.pids());
  const auto began = std::chrono::steady_clock::now();
  std::this_thread::sleep_for(length);
  const double cores = (CpuSeconds(nodes.pids()) - before) / SecondsSince(began);
  return 100 * cores / static_cast<double>(nodes.pids().size());
}

void AddIdle(const KvdNodes& nodes, double seconds, Findings& findings) {
  findings.ratios[fmt::format("idle_percent_per_node_{}", nodes.pids().size())] =
      IdlePercent(nodes, seconds);
}

Windows RunAtGrowthRate(const KvdNodes& nodes, Operation operation, double seconds) {
  return RunWindow(nodes, AtRate(operation, kGrowthPerSecond), kGrowthKeys, seconds);
}

std::string NameOfSize(int size) {
  return fmt::format("nodes: {}", size);
}

}  // namespace

void MeasureGrowth(const Plan& plan, Findings& findings) {
  Figure puts{fmt::format("put, {}/s", kGrowthPerSecond), {}};
  Figure gets{fmt::format("get, {}/s", kGrowthPerSecond), {}};
  PrintHeader();
  for (const int size : {1, 3, 6, 12}) {
    const KvdNodes nodes({.nodes = size});
    PutRecords(nodes, kGrowthKeys);
    AddIdle(nodes, 2 * plan.seconds, findings);
    const double seconds = plan.rounds * plan.seconds;
    // Gets come first, so that they pay for nothing that puts leave behind.
    gets.standings.push_back(
        RunAtGrowthRate(nodes, Operation::kGet, seconds).Named(NameOfSize(size)));
    puts.standings.push_back(
        RunAtGrowthRate(nodes, Operation::kPut, seconds).Named(NameOfSize(size)));
  }
  // Against three nodes, because one node does not replicate.
  const auto add = [&](const char* verb, const Figure& figure) {
    AddFigure(findings, figure);
    for (const int size : {6, 12}) {
      findings.ratios[fmt::format("growth_cpu_{}_{}", verb, size)] =
          figure.Of(NameOfSize(size)).cpu_us / figure.Of(NameOfSize(3)).cpu_us;
    }
  };
  add("put", puts);
  add("get", gets);
  AddIdle(KvdNodes({.nodes = kIdleNodes}), 5 * plan.rounds * plan.seconds, findings);
}

}  // namespace kvd::bench
