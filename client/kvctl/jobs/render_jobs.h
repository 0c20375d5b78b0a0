// Renders jobs as a table, as JSON, and as a progress line.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "client/change.h"

namespace kvd::kvctl {

// "job 7 join n4", "job 8 replace n3 n4"; without a number "join n4".
[[nodiscard]] std::string JobTitle(const client::Job& job);

// The share of the job's replicas that are copied; 100 if it copies none.
[[nodiscard]] uint64_t PercentDone(const client::Job& job);

// The title, the progress, and either rate and time left or state and reason.
[[nodiscard]] std::string JobLine(const client::Job& job);

// As JobLine(), with a bar, and never wider than `columns`.
[[nodiscard]] std::string ProgressBar(const client::Job& job, size_t columns);

// A line per job; "no jobs" if there are none.
[[nodiscard]] std::string JobsTable(const std::vector<client::Job>& jobs, bool colour);

// One line of JSON per job.
[[nodiscard]] std::string JobJson(const client::Job& job);
[[nodiscard]] std::string JobsJson(const std::vector<client::Job>& jobs);

}  // namespace kvd::kvctl
