// Prints a cluster file: the effective settings, for `kvd --print-config`, or a commented sample.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

#include "config/cluster_file.h"
#include "config/node_settings.h"

namespace kvd::config {

// Prints `file` with every default written out and `settings` merged into the node's entry. Parsing
// the output gives the node the same settings without overrides. Paths under tls keep ${node}, so
// that they stay correct for the other nodes.
// REQUIRES: `settings` was resolved from `file` and passes CheckOverridden().
[[nodiscard]] std::string PrintEffective(const ClusterFile& file, const NodeSettings& settings);

// Prints `file` with every default written out, but no node's settings merged.
[[nodiscard]] std::string PrintClusterWide(const ClusterFile& file);

// Prints the lists `rules`, `users` and `revoked`, with entries as in a cluster file.
[[nodiscard]] std::string PrintPolicy(const AccessPolicy& policy);

// Returns a sample cluster file for three nodes on loopback, with a comment for every key. Its tls
// and auth sections are commented out, because they need certificates. The sample parses without
// warnings, even if those sections are enabled.
[[nodiscard]] std::string_view Sample();

}  // namespace kvd::config
