#include "server/rpc/peer/directory.h"

#include "config/host_port.h"

namespace kvd::rpc {

machine::Addresses Directory::Find(const std::string& address) {
  const auto known = hosts_.find(address);
  if (known != hosts_.end()) return known->second.Find(machine::Deadline::min());
  KVD_ASSIGN_OR_RETURN(const config::HostPort at, config::HostPort::Parse(address));
  constexpr size_t kMaxHosts = 4096;  // Most are then of nodes that are gone.
  if (hosts_.size() >= kMaxHosts) hosts_.clear();
  return hosts_.try_emplace(address, at.host, at.port).first->second.Find(machine::Deadline::min());
}

}  // namespace kvd::rpc
