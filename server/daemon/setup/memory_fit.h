// Fits a node's memory to the limit of its cgroup, by the rule of capacity.md.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/log.h"
#include "config/cluster_file.h"

namespace kvd::daemon {

struct MemoryFit {
  // A quarter of the limit is left for watches, slow clients and the kernel's buffers.
  [[nodiscard]] bool fits() const {
    return limit_bytes == 0 || needed_bytes <= limit_bytes / 4 * 3;
  }

  uint64_t needed_bytes = 0;
  uint64_t limit_bytes = 0;  // 0: none.
};

[[nodiscard]] uint64_t MemoryNeededBy(const config::ClusterFile& file);

// Shrinks the sizes that `text` does not set by one factor, until they fit or are at their minimum.
// REQUIRES: `file` was parsed from `text`.
[[nodiscard]] MemoryFit ShrinkDefaults(config::ClusterFile& file, std::string_view text,
                                       uint64_t limit_bytes);

// Names the sizes in effect, as a warning if they do not fit. nullopt if there is no limit.
[[nodiscard]] std::optional<LogLine> DescribeMemory(const config::ClusterFile& file, MemoryFit fit);

}  // namespace kvd::daemon
