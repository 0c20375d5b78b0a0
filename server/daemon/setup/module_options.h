// Converts the settings of the cluster file to the options of the modules that make up a node.
//
// Threading: no shared state.
#pragma once

#include <string>
#include <vector>

#include "config/cluster_file.h"
#include "server/daemon/setup/setup.h"
#include "server/node/options.h"
#include "server/storage/rocks/rocks_store.h"
#include "server/topology/founding.h"

namespace kvd::daemon {

// Returns the settings that all nodes must agree on to found a cluster.
[[nodiscard]] topology::ClusterTerms TermsOf(const config::ClusterFile& file);

// PeersOf() returns the other nodes in the cluster file, JoinOf() the addresses given with --join.
[[nodiscard]] std::vector<topology::Founding::Peer> PeersOf(const Setup& setup);
[[nodiscard]] std::vector<std::string> JoinOf(const Setup& setup);

[[nodiscard]] node::SystemGroupOptions SystemOf(const config::ClusterFile& file);
[[nodiscard]] node::RequestLimits LimitsOf(const config::ClusterFile& file);

[[nodiscard]] bool ServesReflection(const Setup& setup);

}  // namespace kvd::daemon
