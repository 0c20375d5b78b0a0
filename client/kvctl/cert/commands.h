// kvctl cert: makes an authority and its certificates. It asks no cluster.
//
// Threading: confined to the main thread.
#pragma once

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {

[[nodiscard]] CommandSpec CertCommand();

}  // namespace kvd::kvctl
