#include "tests/bench/versus/watch/idle.h"

#include <fmt/format.h>

#include <chrono>
#include <thread>

#include "common/check.h"
#include "tests/bench/versus/contestants.h"
#include "tests/bench/versus/load/cpu.h"
#include "tests/bench/versus/load/memory.h"
#include "tests/bench/versus/stores/kvd_nodes.h"
#include "tests/bench/versus/watch/watchers.h"
#include "tests/bench/versus/windows.h"

namespace kvd::bench {
namespace {

constexpr size_t kIdleWatches = 10'000;
constexpr uint64_t kUnwatchedKeys = 10'000;

uint64_t ResidentKiBAtRest(const KvdNodes& nodes) {
  AwaitRest(nodes.pids());
  return ResidentKiB(nodes.pids());
}

// A fresh cluster, because a node would put the streams into memory that a load has left free.
struct IdleStreams {
  explicit IdleStreams(WatchApi api)
      : watchers({.api = api,
                  .endpoints = nodes.access().endpoints,
                  .count = kIdleWatches,
                  .subject = {.key = "idle/", .is_prefix = false}}) {}

  [[nodiscard]] double KiBPerStream() const {
    return (static_cast<double>(ResidentKiB(nodes.pids())) - static_cast<double>(kib_before)) /
           kIdleWatches;
  }

  const KvdNodes nodes;
  const uint64_t kib_before = ResidentKiBAtRest(nodes);
  Watchers watchers;
};

// Waits for `seconds`, and adds what the streams cost by then.
void AddIdleCosts(const char* name, const IdleStreams& streams, double seconds,
                  Findings& findings) {
  const double cpu_before = CpuSeconds(streams.nodes.pids());
  std::this_thread::sleep_for(std::chrono::duration<double>(seconds));
  const double percent = 100 * (CpuSeconds(streams.nodes.pids()) - cpu_before) / seconds;
  const double kib = streams.KiBPerStream();
  fmt::print("{} idle {} streams: {:.1f} KiB each; all nodes use {:.1f} % of a core\n",
             kIdleWatches, name, kib, percent);
  findings.ratios[fmt::format("idle_{}_stream_kib", name)] = kib;
}

// Puts more than a watched node keeps of recent changes, so that its memory has stopped growing.
void WarmUp(const KvdNodes& nodes) {
  for (int pass = 0; pass < 30; ++pass) PutRecords(nodes, kUnwatchedKeys);
}

// The difference is small beside the machine's noise, so the windows are many and short, and each
// cluster goes first in half of the pairs.
Figure PutsInTurns(const Plan& plan, size_t callers, const KvdNodes& without,
                   const KvdNodes& with) {
  const load::RunOptions options{.workload = UniformWorkload(Operation::kPut), .callers = callers};
  Windows unwatched;
  Windows watched;
  const auto run = [&](const KvdNodes& nodes, Windows& windows) {
    windows.Add(RunWindow(nodes, options, kUnwatchedKeys, plan.seconds / 4));
  };
  for (int pairs = 0; pairs < 6 * plan.rounds; pairs += 2) {
    run(without, unwatched);
    run(with, watched);
    run(with, watched);
    run(without, unwatched);
  }
  return {fmt::format("put, {}", callers),
          {watched.Named("with idle watches"), unwatched.Named("without")}};
}

}  // namespace

void MeasureIdleWatches(const Plan& plan, Findings& findings) {
  AddIdleCosts("health", IdleStreams(WatchApi::kHealth), plan.seconds, findings);
  IdleStreams watched(WatchApi::kKvd);
  // With --quick that is 60 s, in which each watch is sent one response without events.
  AddIdleCosts("watch", watched, 10 * plan.rounds * plan.seconds, findings);

  // A second cluster, because nodes record changes for a minute after the last watch.
  const KvdNodes unwatched;
  WarmUp(unwatched);
  WarmUp(watched.nodes);
  PrintHeader();
  for (const size_t callers : {size_t{64}, size_t{kPipelined}}) {
    findings.ratios[fmt::format("idle_watches_put_{}", callers)] =
        AddFigure(findings, PutsInTurns(plan, callers, unwatched, watched.nodes))
            .RatioTo("without");
  }
  const Arrivals& arrivals = watched.watchers.Stop();
  KVD_CHECK(arrivals.ended == 0, arrivals.first_end);
}

}  // namespace kvd::bench
