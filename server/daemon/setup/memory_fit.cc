#include "server/daemon/setup/memory_fit.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/bytes.h"
#include "config/yaml_tree.h"

namespace kvd::daemon {
namespace {

struct DefaultSize {
  uint64_t* in_effect;
  uint64_t full_mib;
  uint64_t min_mib;
};

// The minimums have room for the largest requests, and together fit a limit of 512 MiB.
std::vector<DefaultSize> DefaultSizesOf(config::ClusterFile& file, std::string_view text) {
  const config::YamlTree tree = config::ReadYaml(text);
  std::vector<DefaultSize> sizes;
  const auto add = [&](const char* section, const char* key, uint64_t& bytes, uint64_t min_mib) {
    const config::YamlNode* given = tree.root->Find(section);
    if (given != nullptr && given->Find(key) != nullptr) return;
    sizes.push_back({&bytes, bytes / config::kMiB, min_mib});
  };
  add("storage", "block_cache", file.storage.block_cache, 16);
  add("storage", "write_buffer", file.storage.write_buffer, 8);
  add("limits", "max_inflight_bytes", file.limits.max_inflight_bytes, 16);
  return sizes;
}

}  // namespace

uint64_t MemoryNeededBy(const config::ClusterFile& file) {
  return file.storage.block_cache + 2 * file.limits.max_inflight_bytes +
         4 * file.storage.write_buffer + 300 * config::kMiB;
}

MemoryFit ShrinkDefaults(config::ClusterFile& file, std::string_view text, uint64_t limit_bytes) {
  constexpr uint64_t kSteps = 32;
  MemoryFit fit{.needed_bytes = MemoryNeededBy(file), .limit_bytes = limit_bytes};
  const std::vector<DefaultSize> sizes = DefaultSizesOf(file, text);
  for (uint64_t step = kSteps - 1; step > 0 && !fit.fits(); --step) {
    for (const DefaultSize& size : sizes) {
      *size.in_effect = std::max(size.min_mib, size.full_mib * step / kSteps) * config::kMiB;
    }
    fit.needed_bytes = MemoryNeededBy(file);
  }
  return fit;
}

std::optional<LogLine> DescribeMemory(const config::ClusterFile& file, MemoryFit fit) {
  if (fit.limit_bytes == 0) return std::nullopt;
  std::string message = fmt::format("this node needs up to {} of memory, and its cgroup allows {}",
                                    FormatBytes(fit.needed_bytes), FormatBytes(fit.limit_bytes));
  if (!fit.fits()) {
    message +=
        ": with less than a quarter to spare it may be killed under load; raise the limit, or "
        "lower these settings";
  }
  return LogLine{fit.fits() ? LogLevel::kInfo : LogLevel::kWarn,
                 "daemon",
                 message,
                 {{"block_cache", config::FormatSize(file.storage.block_cache)},
                  {"write_buffer", config::FormatSize(file.storage.write_buffer)},
                  {"max_inflight_bytes", config::FormatSize(file.limits.max_inflight_bytes)}}};
}

}  // namespace kvd::daemon
