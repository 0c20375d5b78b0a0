#include "server/rpc/transport/file_budget.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <limits>

namespace kvd::rpc {
namespace {

uint64_t FilesPerConnection(Refusals::Port port) {
  return port == Refusals::Port::kClients ? 2 : 4;
}

}  // namespace

uint64_t FilesAllowed() {
  rlimit files{};
  return getrlimit(RLIMIT_NOFILE, &files) == 0 ? files.rlim_cur : RLIM_INFINITY;
}

uint32_t ConnectionsWithin(uint64_t files, Refusals::Port port) {
  constexpr uint64_t kMost = std::numeric_limits<uint32_t>::max();
  return static_cast<uint32_t>(std::clamp<uint64_t>(files / FilesPerConnection(port), 1, kMost));
}

std::string HowToAllow(uint64_t files) {
  return fmt::format("allow it {0} (systemd: LimitNOFILE={0}; a shell: ulimit -n {0})", files);
}

std::optional<std::string> WhatDoesNotFit(uint32_t requested, uint64_t files) {
  constexpr auto kClients = Refusals::Port::kClients;
  const uint32_t most = ConnectionsWithin(files, kClients);
  if (most >= requested) return std::nullopt;
  return fmt::format(
      "limits.max_connections is {}, but only {} clients are let in: this process may open {} "
      "files, and the data needs half of them; {}, or lower limits.max_connections",
      requested, most, files, HowToAllow(requested * FilesPerConnection(kClients)));
}

}  // namespace kvd::rpc
