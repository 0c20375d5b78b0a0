#include "common/machine/memory.h"

#include <algorithm>
#include <sstream>
#include <string>
#include <string_view>

#include "common/machine/cgroup.h"

namespace kvd::machine {
namespace {

// Without a limit, cgroup v2 says "max", and v1 a number just below 2^63.
constexpr uint64_t kUnlimited = uint64_t{1} << 62U;

// The limit that follows `label` in the file, or kUnlimited.
uint64_t LimitIn(const std::filesystem::path& file, std::string_view label = "") {
  const std::string text = ReadKernelFile(file);
  const size_t at = text.find(label);
  if (at == std::string::npos) return kUnlimited;
  uint64_t bytes = 0;
  std::istringstream(text.substr(at + label.size())) >> bytes;
  return bytes > 0 ? bytes : kUnlimited;
}

}  // namespace

// In cgroup v1, memory.stat also covers the ancestors that a container cannot see.
std::optional<uint64_t> LowestMemoryLimit(const std::vector<std::filesystem::path>& folders) {
  uint64_t lowest = kUnlimited;
  for (const std::filesystem::path& folder : folders) {
    lowest = std::min({lowest, LimitIn(folder / "memory.max"), LimitIn(folder / "memory.high"),
                       LimitIn(folder / "memory.limit_in_bytes"),
                       LimitIn(folder / "memory.stat", "hierarchical_memory_limit")});
  }
  return lowest < kUnlimited ? std::optional(lowest) : std::nullopt;
}

std::optional<uint64_t> MemoryLimit() {
  return LowestMemoryLimit(OwnCgroupFolders("memory"));
}

}  // namespace kvd::machine
