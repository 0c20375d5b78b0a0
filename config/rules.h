// The checks that involve several keys of the cluster file: counts must fit the number of nodes,
// names and ports must be unique, and plaintext must not leave the machine.
//
// Pure. Threading: confined to the parse it belongs to.
#pragma once

#include "config/cluster_file.h"
#include "config/section.h"

namespace kvd::config {

// Reports violations to `reading`. Checks that depend on an invalid key are skipped. In `file`,
// such a key has its default value, and an invalid address has port 0. If `cluster_exists`, the
// cluster may have more nodes than the file lists.
void CheckRules(const ClusterFile& file, bool cluster_exists, Reading& reading);

}  // namespace kvd::config
