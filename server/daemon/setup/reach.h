// Whether other machines can reach the address at which this node listens. Many machines call
// themselves 127.0.1.1 in their own hosts file, as Debian's installer writes it. A node under such
// a name can be reached only from its own machine.
#pragma once

#include <optional>
#include <string>

#include "server/daemon/setup/setup.h"

namespace kvd::daemon {

// Returns a warning with a remedy if the node listens only on loopback, although it has remote
// peers or is configured with this machine's host name. That may be intended behind a proxy.
// Resolves host names, which can take a few seconds.
[[nodiscard]] std::optional<std::string> WhyNobodyGetsHere(const Setup& setup);

}  // namespace kvd::daemon
