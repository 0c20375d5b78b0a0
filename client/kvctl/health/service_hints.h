// How an operator starts a node, reloads it and finds its log. That depends on how it was started.
// A node that does not say is taken to run like the others, if those agree.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>

#include "client/answers.h"

namespace kvd::kvctl {

struct ServiceHints {
  std::string start;   // "start n3 with systemctl start kvd@n3"
  std::string log;     // "journalctl -u kvd@n3", "its output"
  std::string reload;  // "systemctl reload kvd@n3", "SIGHUP"
};

// `node` need not be a member: it may be a placeholder for any of them.
[[nodiscard]] ServiceHints HintsFor(const client::ClusterStatus& status, const std::string& node);

}  // namespace kvd::kvctl
