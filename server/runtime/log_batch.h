// Group commit, as a value: what a node asked of its log writer while one batch was being synced,
// put in the order in which it is done next. The writes of all groups become one, so that one fsync
// makes all of them durable.
//
// The order keeps two promises. A topology is stored after the log, because the replicas of the
// topology before it must have their names there when it is taken over. A truncation comes last,
// because what it relies on was asked for before it.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/types.h"
#include "server/raft/replica.h"
#include "server/storage/log.h"
#include "server/topology/messages.h"
#include "server/topology/topology.h"

namespace kvd::runtime {

// The record of other nodes' incarnations.
struct IncarnationsRecord {
  std::string bytes;
};

using LogTruncations = std::vector<storage::Log::Prefix>;

// What a node asks for. A function is called when everything asked for before it is on the disk.
using LogJob = std::variant<std::vector<raft::Write>, topology::Binding, topology::Topology,
                            IncarnationsRecord, LogTruncations, std::function<void()>>;

// The log copies a batch before it writes it. From this size on, groups go into the next one.
inline constexpr uint64_t kEnoughAppendBytes = uint64_t{8} << 20U;

// One write per group, and the number of the last one of each that is durable with them.
struct LogAppend {
  std::vector<storage::GroupWrite> writes;
  std::vector<std::pair<GroupId, uint64_t>> durable;
};

using LogStep = std::variant<topology::Binding, IncarnationsRecord, LogAppend, topology::Topology,
                             LogTruncations, std::function<void()>>;

// Of several topologies only the last one is stored. Of a replica that is removed nothing is
// truncated.
[[nodiscard]] std::vector<LogStep> StepsOf(std::vector<LogJob> jobs);

}  // namespace kvd::runtime
