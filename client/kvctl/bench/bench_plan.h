// Parses the options of kvctl bench.
//
// Pure. Threading: no shared state.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/result.h"
#include "client/load/records.h"
#include "client/load/run.h"
#include "client/load/workload.h"

namespace kvd::kvctl {

struct BenchPlan {
  load::Workload workload;
  load::RecordFormat::Options format{};
  uint64_t records = 100'000;
  std::vector<size_t> callers = {16};  // The number of concurrent callers for each run, in order.
  bool pipelined = false;
  std::optional<uint64_t> per_second{};  // The target rate; nullopt: as fast as answers come.
  Duration length = std::chrono::seconds(10);
  uint64_t seed = 1;
  std::optional<std::chrono::milliseconds> ttl{};  // The TTL of the records that the runs write.

  // Which phases to execute, in this order: write the records, measure, delete the records.
  bool loads = true;
  bool runs = true;
  bool cleans = false;

  [[nodiscard]] load::RunOptions RunWith(size_t some_callers) const;
};

// Fails with a usage error that names the option, or with kLimit if --value-size is too large.
Result<BenchPlan> MakeBenchPlan(const CommandLine& line);

}  // namespace kvd::kvctl
