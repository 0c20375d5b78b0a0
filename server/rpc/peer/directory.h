// Looks up the addresses of nodes that a cluster file or a topology names, as the machine does it
// (common/machine/host.h).
//
// Threading: confined to its owner.
#pragma once

#include <map>
#include <string>

#include "common/machine/host.h"

namespace kvd::rpc {

class Directory {
 public:
  // `address`: "host:port" or "[v6]:port". Never waits: of a name that nobody has answered for yet
  // it is DEADLINE_EXCEEDED, to be asked again soon; of one that nobody knows, NOT_FOUND.
  [[nodiscard]] machine::Addresses Find(const std::string& address);

 private:
  std::map<std::string, machine::Host> hosts_;  // By address.
};

}  // namespace kvd::rpc
