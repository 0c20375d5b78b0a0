#include "client/backup/restore_plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/bytes.h"
#include "common/clock_index.h"

namespace kvd::backup {
namespace {

constexpr Index kIndexGap = Index{1} << 40U;

constexpr uint64_t kLeastKeptFree = uint64_t{128} << 20U;
constexpr size_t kBlockBytes = 4096;

// SizeSampler compresses the first kFirstBlocks blocks and all large ones, and samples the others.
constexpr uint64_t kFirstBlocks = 256;
constexpr size_t kLargeBlockBytes = 64 * kBlockBytes;
constexpr uint64_t kBlocksPerSample = 17;

// Returns the free disk space that a restore can use. A node keeps some space in reserve but does
// not report how much, so this subtracts roughly the smallest reserve that it may have.
uint64_t FreeSpaceOf(const client::NodeLoad& load) {
  const uint64_t kept =
      std::clamp(load.disk_capacity_bytes / 16, kLeastKeptFree, 8 * kLeastKeptFree);
  return load.disk_full ? 0 : std::max(load.disk_free_bytes, kept) - kept;
}

// Finds a node whose disk is too small for its share of the data. Keys that the node already has
// are assumed to come from an interrupted run of this restore, so they need no further space.
std::optional<Misfit> FindSmallNode(uint64_t keys, uint64_t bytes,
                                    const client::ClusterStatus& target) {
  if (keys == 0 || target.partitions == 0) return std::nullopt;
  for (const client::NodeStatus& node : target.nodes) {
    if (!node.load || node.load->disk_capacity_bytes == 0) continue;
    const uint64_t share = bytes * node.replicas / target.partitions;
    const uint64_t present = std::min(node.load->disk_bytes, node.load->keys * (bytes / keys));
    const uint64_t room = FreeSpaceOf(*node.load);
    if (share <= present + room) continue;
    return Misfit{
        Misfit::Kind::kTooSmall,
        fmt::format("the cluster is too small: node {} needs {} or more, and has room for {}; add "
                    "nodes or disk space, or restore a part with --prefix",
                    node.name, FormatBytesBeside(share - present, room), FormatBytes(room))};
  }
  return std::nullopt;
}

std::optional<Misfit> CheckLimit(Misfit::Kind kind, std::string_view what, uint64_t largest,
                                 uint64_t limit) {
  if (limit == 0 || largest <= limit) return std::nullopt;
  return Misfit{
      kind,
      fmt::format(
          "the backup has a {0} of {1}, and the cluster takes {2}; raise limits.max_{0}_bytes",
          what, FormatBytesBeside(largest, limit), FormatBytes(limit))};
}

}  // namespace

uint64_t SizeSampler::Add(const Record& record) {
  if (!record.part) block_.append(record.key);
  block_.append(record.value);
  if (block_.size() < kBlockBytes) return 0;
  const bool is_exact = ++blocks_ <= kFirstBlocks || block_.size() >= kLargeBlockBytes;
  const uint64_t weight = is_exact ? 1 : kBlocksPerSample;
  const uint64_t bytes = blocks_ % weight == 0 ? weight * Compress(block_).size() : 0;
  block_.clear();
  return bytes;
}

std::vector<Record> RestorePlan::Add(const std::vector<Record>& records, UnixMillis now) {
  std::vector<Record> wanted;
  for (const Record& record : records) {
    if (record.expires_at != 0 && record.expires_at <= now) {
      if (!record.part) ++expired;
      continue;
    }
    wanted.push_back(record);
    bytes += record.value.size();
    stored_bytes += sampler.Add(record);
    has_parts = has_parts || record.part.has_value();
    if (record.part) continue;
    ++keys;
    bytes += record.key.size();
    largest_key = std::max<uint64_t>(largest_key, record.key.size());
    largest_value = std::max<uint64_t>(largest_value, record.value.size());
  }
  return wanted;
}

Index FirstIndexFor(const Manifest& manifest, UnixMillis now) {
  return std::max(manifest.highest_index() + kIndexGap, IndexOfTime(now));
}

std::optional<Misfit> FindMisfit(const RestorePlan& plan, const client::ClusterStatus& target) {
  using Kind = Misfit::Kind;
  if (auto key = CheckLimit(Kind::kKeyTooLarge, "key", plan.largest_key, target.max_key_bytes)) {
    return key;
  }
  if (auto value =
          CheckLimit(Kind::kValueTooLarge, "value", plan.largest_value, target.max_value_bytes)) {
    return value;
  }
  if (plan.has_parts && !target.allows_parts) {
    return Misfit{Kind::kNoParts,
                  "the backup has large collections, and the cluster takes none; set "
                  "limits.large_collections: true on every node"};
  }
  return FindSmallNode(plan.keys, plan.stored_bytes, target);
}

bool IsTight(const RestorePlan& plan, const client::ClusterStatus& target) {
  return std::ranges::any_of(target.nodes, [&](const client::NodeStatus& node) {
    return node.load && node.load->disk_capacity_bytes > 0 &&
           plan.bytes * node.replicas > FreeSpaceOf(*node.load) * target.partitions;
  });
}

}  // namespace kvd::backup
