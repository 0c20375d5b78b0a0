// kvctl bench, which puts a load on the cluster and measures it.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec BenchCommand();

}  // namespace kvd::kvctl
