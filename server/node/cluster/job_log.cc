#include "server/node/cluster/job_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "common/check.h"
#include "server/node/cluster/admin_view.h"

namespace kvd::node {
namespace {

std::string_view EventOf(topology::JobState state) {
  switch (state) {
    case topology::JobState::kRunning:
      return "has started";
    case topology::JobState::kAborting:
      return "is being aborted";
    case topology::JobState::kDone:
      return "is done";
    case topology::JobState::kAborted:
      return "was aborted";
  }
  KVD_UNREACHABLE("every state is an event");
}

// The first name is that of the old node, and the last one that of its successor, if it has one.
std::string DescribeReplacement(const std::vector<std::string>& names) {
  if (names.size() == 1) return fmt::format("replace the damaged data of {}", names.front());
  if (names.front() == names.back()) {
    return fmt::format("replace {}, which is back with an empty data directory", names.front());
  }
  return fmt::format("replace {} by {}", names.front(), names.back());
}

std::string PurposeOf(const topology::Job& job, const topology::Topology& topology) {
  std::vector<std::string> names;
  for (const NodeId node : job.nodes) names.push_back(NameIn(topology, node));
  const std::string nodes = fmt::to_string(fmt::join(names, ", "));
  switch (job.kind) {
    case topology::JobKind::kJoin:
      return fmt::format("let {} join", nodes);
    case topology::JobKind::kLeave:
      return fmt::format("let {} leave", nodes);
    case topology::JobKind::kRemove:
      if (job.asked_by != topology::kAskedByRemoveAfter) return "remove " + nodes;
      return fmt::format("remove {} automatically, as it was silent for topology.remove_after",
                         nodes);
    case topology::JobKind::kReplace:
      return names.empty() ? "replace a node" : DescribeReplacement(names);
    case topology::JobKind::kRebalance:
      return "rebalance the replicas";
    case topology::JobKind::kReplication:
      return fmt::format("change the number of replicas from {} to {}", job.replication_before,
                         job.replication_after);
  }
  KVD_UNREACHABLE("every job has a purpose");
}

}  // namespace

std::vector<LogLine> DescribeJobChanges(const std::vector<topology::Job>& before,
                                        const topology::Topology& topology) {
  std::vector<LogLine> lines;
  for (const topology::Job& job : topology.jobs) {
    const auto known = std::ranges::find(before, job.id, &topology::Job::id);
    if (known != before.end() && known->state == job.state) continue;
    lines.push_back(
        {job.kind == topology::JobKind::kRemove ? LogLevel::kWarn : LogLevel::kInfo,
         "topology",
         fmt::format("job {} {}: {}", job.id.value, EventOf(job.state), PurposeOf(job, topology)),
         {{"asked_by", job.asked_by}}});
  }
  return lines;
}

}  // namespace kvd::node
