// The reports of `kvd recover` to the operator, before and after the recovery.
//
// Pure. Threading: no shared state.
#pragma once

#include <map>
#include <set>
#include <string>

#include "common/types.h"
#include "server/partition/recovery/rescue.h"
#include "server/partition/transactions.h"
#include "server/topology/salvage.h"

namespace kvd::daemon {

// The data directories that the operator named on the command line.
struct Given {
  std::map<NodeId, std::string> paths;
  std::set<NodeId> outdated = {};   // Nodes that have run again since their directory was copied.
  std::set<NodeId> forgetful = {};  // Nodes whose BOOTS file (peers' incarnations) is damaged.
};

// Describes the recovery plan `salvage` and its losses. It was planned from the topology `newest`.
[[nodiscard]] std::string DescribeSalvage(const topology::Salvage& salvage,
                                          const topology::Topology& newest, const Given& given);

// The report if nothing needs recovering: which nodes to start, and how.
[[nodiscard]] std::string DescribeNoLoss(const topology::Topology& newest, const Given& given);

// Lists the keys of the open transactions that involve a partition which may have lost writes.
// `open`: the transactions of the replicas that go on. Empty if there are no such keys.
[[nodiscard]] std::string DescribeTorn(
    const topology::Salvage& salvage,
    const std::map<PartitionId, partition::SharedTransactions>& open);

// Lists the keys that damage has cost.
[[nodiscard]] std::string DescribeUnreadable(const std::map<PartitionId, partition::Loss>& losses);

// Describes how to start the recovered cluster. `file` is the cluster file into which the new
// cluster id has been written; empty if there is no such file.
[[nodiscard]] std::string DescribeWhatNext(const topology::Topology& recovered,
                                           const std::map<NodeId, std::string>& paths,
                                           const std::string& file);

}  // namespace kvd::daemon
