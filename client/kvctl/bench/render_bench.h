// Renders the plan and the results of a benchmark, as text and as JSON.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/bench/bench_plan.h"
#include "client/load/run.h"

namespace kvd::kvctl {

struct BenchResult {
  size_t callers = 1;
  load::Figures figures{};
  bool interrupted = false;
  // If an interrupt prevented --clean, an upper bound on the records left behind; otherwise 0.
  uint64_t records_left = 0;
};

// One line, such as "workload b   95% read 5% update   zipf 0.99   100000 records x 1 KiB".
[[nodiscard]] std::string BenchTitle(const BenchPlan& plan);

// Renders a row per run and kind of operation. With several runs, a column shows the thread count.
[[nodiscard]] std::string BenchTable(const BenchPlan& plan, const std::vector<BenchResult>& results,
                                     bool colour);

// Renders one run as a line of JSON. Latencies are null for a kind of operation without answers.
[[nodiscard]] std::string BenchJson(const BenchPlan& plan, const BenchResult& result);

// Returns a warning sentence for each of these that occurred: an interrupted run, operations that
// were due but not begun, missing records, and conflicts between writes.
[[nodiscard]] std::vector<std::string> BenchRemarks(const std::vector<BenchResult>& results);

// Returns the failure to report; nullopt if no operation failed. Its exit code is that of the first
// write with an unknown outcome, else that of the first error.
[[nodiscard]] std::optional<Failure> BenchFailure(const std::vector<BenchResult>& results);

// The parts of a progress line: "16 threads", 40, "41210 ops/s ...".
struct BenchProgress {
  std::string title;
  uint64_t percent = 0;
  std::string figures;
};

// The progress line of the "load" or "clean" phase (`doing`), after `done` of `total` records.
[[nodiscard]] BenchProgress SweepProgress(const std::string& doing, uint64_t done, uint64_t total,
                                          double per_second);

// The progress line of a measured run. `length` is the planned duration of the run.
[[nodiscard]] BenchProgress RunProgress(size_t callers, const load::Figures& figures,
                                        Duration length, double per_second);

}  // namespace kvd::kvctl
