// The checks that involve several keys of the cluster file: counts must fit the number of nodes,
// names and ports must be unique, and plaintext must not leave the machine.
//
// Pure. Threading: confined to the parse it belongs to.
#pragma once

#include "config/cluster_file.h"
#include "config/section.h"

namespace kvd::config {

// Reports violations to `reading`. Invalid keys have their defaults in `file`, and invalid
// addresses have port 0; checks that depend on them are skipped. `cluster_exists`: the cluster may
// have more nodes than the file lists.
void CheckRules(const ClusterFile& file, bool cluster_exists, Reading& reading);

}  // namespace kvd::config
