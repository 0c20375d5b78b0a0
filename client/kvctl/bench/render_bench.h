// Renders the plan and the results of a benchmark, as text and as JSON.
//
// Pure. Threading: values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/bench/bench_plan.h"
#include "client/load/run.h"

namespace kvd::kvctl {

// One run of a plan.
struct BenchResult {
  size_t callers = 1;
  load::Figures figures{};
  bool interrupted = false;
  uint64_t records_left = 0;  // An upper bound, if an interrupt prevents --clean; else 0.
};

// One line, such as "workload b   95% read 5% update   zipf 0.99   100000 records x 1 KiB".
[[nodiscard]] std::string BenchTitle(const BenchPlan& plan);

// A row per run and kind of operation. With several runs, a column shows the threads.
[[nodiscard]] std::string BenchTable(const BenchPlan& plan, const std::vector<BenchResult>& results,
                                     bool colour);

// One line of JSON. The latencies of a kind of operation without answers are null.
[[nodiscard]] std::string BenchJson(const BenchPlan& plan, const BenchResult& result);

// A sentence for each of: an interrupted run, operations that were due but not begun, missing
// records, and conflicts between writes.
[[nodiscard]] std::vector<std::string> BenchRemarks(const std::vector<BenchResult>& results);

// nullopt if no operation failed. The exit code is that of the first unknown outcome, else that of
// the first error.
[[nodiscard]] std::optional<Failure> BenchFailure(const std::vector<BenchResult>& results);

// The parts of a progress line: "16 threads", 40, "41210 ops/s ...".
struct BenchProgress {
  std::string title;
  uint64_t percent = 0;
  std::string figures;
};

// `done` of `total` records; `doing` is "load" or "clean".
[[nodiscard]] BenchProgress SweepProgress(const std::string& doing, uint64_t done, uint64_t total,
                                          double per_second);

// `length` is the planned duration of the run.
[[nodiscard]] BenchProgress RunProgress(size_t callers, const load::Figures& figures,
                                        Duration length, double per_second);

}  // namespace kvd::kvctl
