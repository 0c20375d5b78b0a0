// How many threads of each kind a node runs. ARCHITECTURE.md says what each kind does.
#pragma once

#include <cstdint>

namespace kvd::daemon {

struct ThreadCounts {
  uint32_t shards = 1;  // Each has a thread and an applier.
  uint32_t client_loops = 1;
  uint32_t link_loops = 0;  // 0: the links share the first loop of the clients.
  uint32_t resp_threads = 1;
};

// `requested_shards` is the setting `shards`; 0 derives their number from `cpus` too.
[[nodiscard]] ThreadCounts CountThreads(uint32_t cpus, uint32_t requested_shards);

}  // namespace kvd::daemon
