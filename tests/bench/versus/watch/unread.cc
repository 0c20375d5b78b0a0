#include "tests/bench/versus/watch/unread.h"

#include <fmt/format.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "tests/bench/versus/load/memory.h"
#include "tests/bench/versus/stores/kvd_nodes.h"
#include "tests/bench/versus/watch/watchers.h"
#include "tests/bench/versus/windows.h"

namespace kvd::bench {
namespace {

constexpr size_t kUnreadWatchers = 1000;
constexpr uint64_t kUnreadKeys = 10'000;
constexpr uint64_t kUnreadPutsPerSecond = 10'000;
constexpr int kMemorySamples = 6;

double MiBPerNode(const KvdNodes& nodes, double bytes) {
  return bytes / (1U << 20U) / static_cast<double>(nodes.pids().size());
}

double ResidentMiBPerNode(const KvdNodes& nodes) {
  return MiBPerNode(nodes, 1024 * static_cast<double>(ResidentKiB(nodes.pids())));
}

// Prints a row, and returns how many MiB a watched node has more.
double SampleMemory(double seconds, const KvdNodes& without, const KvdNodes& with) {
  const double unwatched = ResidentMiBPerNode(without);
  const double watched = ResidentMiBPerNode(with);
  fmt::print("{:>6.0f} {:>8.1f} {:>8.1f} {:>8.1f} {:>8.1f} {:>8.0f}\n", seconds, unwatched, watched,
             MiBPerNode(with, with.SumOf("kvd_node_watch_unread_bytes")),
             MiBPerNode(with, with.SumOf("kvd_node_watch_recent_bytes")),
             with.SumOf("kvd_node_watches"));
  return watched - unwatched;
}

// Returns by how many MiB the difference between the clusters grew in the second half.
double FollowMemory(double interval_seconds, const KvdNodes& without, const KvdNodes& with) {
  const auto began = std::chrono::steady_clock::now();
  std::vector<double> differences;
  for (int sample = 1; sample <= kMemorySamples; ++sample) {
    std::this_thread::sleep_until(began + std::chrono::duration<double>(sample * interval_seconds));
    differences.push_back(SampleMemory(SecondsSince(began), without, with));
  }
  return differences.back() - differences[kMemorySamples / 2 - 1];
}

}  // namespace

void MeasureUnreadWatches(const Plan& plan, Findings& findings) {
  const KvdNodes without;
  const KvdNodes with;
  const Watchers watchers(
      {.endpoints = with.access().endpoints,
       .count = kUnreadWatchers,
       .subject = {.key = std::string(load::RecordFormat::kRoot), .reads = false}});
  fmt::print("MiB per node, without and with {} watchers that do not read\n", kUnreadWatchers);
  fmt::print("{:>6} {:>8} {:>8} {:>8} {:>8} {:>8}\n", "time/s", "without", "with", "unread",
             "recent", "watches");
  SampleMemory(0, without, with);
  const load::RunOptions puts = AtRate(Operation::kPut, kUnreadPutsPerSecond);
  Windows watched;
  const Windows unwatched = RunWindow(without, puts, kUnreadKeys, [&] {
    watched = RunWindow(with, puts, kUnreadKeys, [&] {
      findings.ratios["unread_watches_late_growth_mib"] =
          FollowMemory(plan.rounds * plan.seconds, without, with);
    });
  });
  PrintHeader();
  AddFigure(findings, {fmt::format("put, {}/s", kUnreadPutsPerSecond),
                       {watched.Named("with unread watches"), unwatched.Named("without")}});
}

}  // namespace kvd::bench
