// Ownership of a data directory. A node opens only a directory that is empty, or that it wrote
// itself as a member of the cluster in its cluster file.
//
// Threading: no shared state.
#pragma once

#include <memory>

#include "common/log.h"
#include "common/status.h"
#include "server/daemon/setup/setup.h"
#include "server/storage/data_dir.h"
#include "server/topology/topology.h"

namespace kvd::daemon {

// Opens and locks the data directory. With --stay, first deletes the data of a node that was
// removed from its cluster, so that it joins as a new node.
[[nodiscard]] StatusOr<std::unique_ptr<storage::DataDir>> OpenDataDir(const Setup& setup,
                                                                      Logger& logger);

// Checks that `found` belongs to this node, and to the cluster in the cluster file.
[[nodiscard]] Status CheckIsOurs(const storage::NodeIdentity& found, const Setup& setup);

// Increments the incarnation stored in `dir` and returns the identity. A new directory gets a new
// identity. Fails with FAILED_PRECONDITION, without writing, if `dir` belongs to another node or
// cluster.
[[nodiscard]] StatusOr<storage::NodeIdentity> Claim(storage::DataDir& dir, const Setup& setup);

// Sets the directory's mode to 0700 if other users have access, and logs a warning.
void CloseToOthers(const storage::DataDir& dir, Logger& logger);

// Checks that the identity and the topology read from `dir` belong to the same cluster, and that
// the node is a member.
[[nodiscard]] Status CheckMembership(const storage::NodeIdentity& identity,
                                     const topology::Topology& topology,
                                     const storage::DataDir& dir);

}  // namespace kvd::daemon
