// How much memory a container or a systemd service leaves this process.
//
// Threading: thread-safe.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <vector>

namespace kvd::machine {

// The lowest limit in bytes of this process's cgroup and its ancestors; nullopt if none has one.
[[nodiscard]] std::optional<uint64_t> MemoryLimit();

// The same for these cgroup folders. memory.high counts too, because the kernel all but stops a
// process that stays above it.
[[nodiscard]] std::optional<uint64_t> LowestMemoryLimit(
    const std::vector<std::filesystem::path>& folders);

}  // namespace kvd::machine
