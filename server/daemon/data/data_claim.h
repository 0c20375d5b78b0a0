// Whose a data directory is. A node opens only a directory that is empty, or that it wrote itself
// as a member of the cluster in its cluster file.
//
// Threading: values.
#pragma once

#include <memory>

#include "common/log.h"
#include "common/status.h"
#include "server/daemon/setup/setup.h"
#include "server/storage/data_dir.h"
#include "server/topology/topology.h"

namespace kvd::daemon {

// Opens and locks the directory of `setup`. If the node left its cluster and joins it anew
// (--stay), what it held is deleted first.
[[nodiscard]] StatusOr<std::unique_ptr<storage::DataDir>> OpenDataDir(const Setup& setup,
                                                                      Logger& logger);

// Writes to `dir` that this node has started once more, and returns who it is by that. A new
// directory gets a new identity. FAILED_PRECONDITION, with nothing written, if it belongs to
// another node or cluster.
[[nodiscard]] StatusOr<storage::NodeIdentity> Claim(storage::DataDir& dir, const Setup& setup);

// Denies other users the directory, or says in the log that this is not possible.
void CloseToOthers(const storage::DataDir& dir, Logger& logger);

// Whether the identity and the topology, which were both read from `dir`, are of one piece, and of
// a member of the cluster.
[[nodiscard]] Status CheckMembership(const storage::NodeIdentity& identity,
                                     const topology::Topology& topology,
                                     const storage::DataDir& dir);

}  // namespace kvd::daemon
