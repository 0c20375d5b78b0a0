// How many CPUs this process can use at a time. A container, a systemd service or taskset may
// restrict the process to fewer CPUs than the machine has.
//
// Threading: thread-safe.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>
#include <vector>

namespace kvd::machine {

// The smaller of the CPU affinity count and the cgroup quota. At least 1.
[[nodiscard]] uint32_t UsableCpus();

// Converts a cgroup quota to CPUs, rounding up; nullopt if there is no quota. `cpu_max` is the
// content of cgroup v2's cpu.max: "150000 100000", "max 100000".
[[nodiscard]] std::optional<uint32_t> CpusOfQuota(std::string_view cpu_max);

// The smallest CPU quota of these cgroup folders; nullopt if none has a quota.
[[nodiscard]] std::optional<uint32_t> SmallestQuota(
    const std::vector<std::filesystem::path>& folders);

}  // namespace kvd::machine
