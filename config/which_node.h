// Finds the entry of this process in the cluster file. The user may name the node. Otherwise the
// machine's host names and addresses decide, if they match exactly one entry.
//
// Pure: the caller looks up the host names and addresses. Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "config/cluster_file.h"

namespace kvd::config {

struct Whereabouts {
  std::optional<std::string> node_flag = std::nullopt;  // The value of --node.
  std::optional<std::string> node_environment =
      std::nullopt;                               // KVD_NODE; empty counts as not given.
  std::string short_host_name = {};               // This machine's name, such as "web7".
  std::string full_host_name = {};                // With its domain: "web7.example.net".
  std::vector<std::string> local_addresses = {};  // Interface addresses: "10.0.0.1", "fe80::1".
};

// Returns the index of this node in `file.nodes`. Tries in order: --node; KVD_NODE; the only entry;
// the only entry with the short or full host name; the only entry with a local address; the only
// entry whose address has the host name. An explicit name that is not listed is an error.
// `file_name` is used in error messages.
[[nodiscard]] StatusOr<size_t> WhichNode(const ClusterFile& file, std::string_view file_name,
                                         const Whereabouts& here);

}  // namespace kvd::config
