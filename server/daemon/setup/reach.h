// Whether other machines can reach the address at which this node listens. Many machines call
// themselves 127.0.1.1 in their own hosts file, as Debian's installer writes it. A node under such
// a name can be reached only from its own machine.
#pragma once

#include <optional>
#include <string>

#include "server/daemon/setup/setup.h"

namespace kvd::daemon {

// A sentence with what to write, if the node listens on loopback only and was meant to be reached
// from elsewhere: by nodes that are not on loopback, or under a name of this machine. It may be
// meant so still, where a proxy stands in front. Looks names up, for a few seconds at most.
[[nodiscard]] std::optional<std::string> WhyNobodyGetsHere(const Setup& setup);

}  // namespace kvd::daemon
