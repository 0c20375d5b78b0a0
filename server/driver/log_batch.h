// Plans the work of the log writer. All jobs that arrive while one batch is being synced become the
// steps of the next batch (group commit): the writes of all groups are merged, so that one fsync
// makes them durable. The caller performs each step, and then delivers its reports.
//
// A new topology is stored after the log writes, because the replicas of the previous topology must
// already exist in the log by then. Truncations come last, because they rely on earlier jobs.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/types.h"
#include "server/driver/report.h"
#include "server/raft/replica.h"
#include "server/storage/log.h"
#include "server/topology/messages.h"
#include "server/topology/topology.h"

namespace kvd::driver {

struct IncarnationsRecord {
  std::string bytes;
};

struct OutvotedRecord {
  std::string bytes;
};

using LogTruncations = std::vector<storage::Log::Prefix>;

// A job for the log writer. A std::function job is called once all earlier jobs are durable.
using LogJob =
    std::variant<std::vector<raft::Write>, topology::Binding, topology::Topology,
                 IncarnationsRecord, OutvotedRecord, LogTruncations, std::function<void()>>;

// A LogAppend of this size takes no more groups. That bounds the copy that the log makes of it.
inline constexpr uint64_t kEnoughAppendBytes = uint64_t{8} << 20U;

// One append to the log, with one merged write per group. For each group, `durable` has the
// sequence number of the last raft::Write that was merged, to be reported after the sync.
struct LogAppend {
  std::vector<storage::GroupWrite> writes;
  std::vector<std::pair<GroupId, uint64_t>> durable;
};

using LogStep = std::variant<topology::Binding, IncarnationsRecord, OutvotedRecord, LogAppend,
                             topology::Topology, LogTruncations, std::function<void()>>;

// Merges `jobs` into steps. Keeps only the last topology; skips truncations of removed replicas.
[[nodiscard]] std::vector<LogStep> StepsOf(std::vector<LogJob> jobs);

// The reports to deliver to the node once the step is durable.
[[nodiscard]] Reports ReportsOf(const LogStep& step);

}  // namespace kvd::driver
