// What `kvd recover` tells the operator: before anything is done, and when it is.
//
// Pure. Threading: values.
#pragma once

#include <map>
#include <set>
#include <string>

#include "common/types.h"
#include "server/topology/salvage.h"

namespace kvd::daemon {

// The directories that there are.
struct Given {
  std::map<NodeId, std::string> paths;
  std::set<NodeId> outdated = {};   // Nodes that have run on since their directory was copied.
  std::set<NodeId> forgetful = {};  // Whose BOOTS is damaged.
};

// `newest` is the topology that `salvage` was planned from.
[[nodiscard]] std::string DescribeSalvage(const topology::Salvage& salvage,
                                          const topology::Topology& newest, const Given& given);

// There is nothing to recover: which nodes to start, and how.
[[nodiscard]] std::string DescribeNoLoss(const topology::Topology& newest, const Given& given);

// What is to be done before and when nodes of the recovered cluster are started. `file`: the
// cluster file that has the new id already; empty: none has.
[[nodiscard]] std::string DescribeWhatNext(const topology::Topology& recovered,
                                           const std::map<NodeId, std::string>& paths,
                                           const std::string& file);

}  // namespace kvd::daemon
