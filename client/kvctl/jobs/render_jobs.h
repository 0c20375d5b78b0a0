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

// Names a job: "job 7 join n4", "job 8 replace n3 n4", or "join n4" if it has no id yet.
[[nodiscard]] std::string JobTitle(const client::Job& job);

// The share of the job's replicas that are copied; 100 if it copies none.
[[nodiscard]] uint64_t PercentDone(const client::Job& job);

// A job's title and progress, then its rate and time left if it runs, or else its state and reason.
[[nodiscard]] std::string JobLine(const client::Job& job);

// As JobLine(), with a bar, and never wider than `columns`.
[[nodiscard]] std::string ProgressBar(const client::Job& job, size_t columns);

[[nodiscard]] std::string JobsTable(const std::vector<client::Job>& jobs, bool colour);

// One line of JSON per job.
[[nodiscard]] std::string JobJson(const client::Job& job);
[[nodiscard]] std::string JobsJson(const std::vector<client::Job>& jobs);

// Whether the job replaces a damaged node by itself, and that node has yet to restart.
[[nodiscard]] bool AwaitsRenewedNode(const client::Job& job);

}  // namespace kvd::kvctl
