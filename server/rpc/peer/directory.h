// Resolves the node addresses of a cluster file or a topology with the system's resolver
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
  // Resolves "host:port" or "[v6]:port" without blocking. Returns DEADLINE_EXCEEDED while the
  // lookup is pending, so retry soon, and NOT_FOUND for an unknown name.
  [[nodiscard]] machine::Addresses Find(const std::string& address);

 private:
  std::map<std::string, machine::Host> hosts_;  // The host of each address passed to Find().
};

}  // namespace kvd::rpc
