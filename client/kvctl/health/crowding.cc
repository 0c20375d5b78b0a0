#include "client/kvctl/health/crowding.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>

#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "common/key_placement.h"

namespace kvd::kvctl {

std::optional<Crowding> FindCrowding(const client::ClusterStatus& status) {
  constexpr uint64_t kFewestKeys = 1000;
  constexpr uint64_t kMostShares = 5;
  Crowding largest;
  uint64_t keys = 0;
  uint64_t replicas = 0;
  for (const client::NodeStatus& node : status.nodes) {
    if (node.state != client::NodeState::kUp || !node.load) continue;
    keys += node.load->keys;
    replicas += node.replicas;
    if (node.load->largest_partition_keys <= largest.keys) continue;
    largest.partition = PartitionId{node.load->largest_partition};
    largest.keys = node.load->largest_partition_keys;
  }
  if (replicas == 0 || largest.keys < kFewestKeys) return std::nullopt;
  largest.mean_keys = std::max<uint64_t>(keys / replicas, 1);
  if (largest.keys <= kMostShares * largest.mean_keys) return std::nullopt;
  return largest;
}

std::optional<std::string> DominantTag(const std::vector<std::string>& keys) {
  std::map<std::string_view, size_t> counts;
  for (const std::string& key : keys) {
    const auto tag = KeyTagOf(key);
    if (tag && ++counts[*tag] > keys.size() / 2) return std::string(*tag);
  }
  return std::nullopt;
}

// A scan returns keys in order, so the untagged keys may all come first. There are about as many of
// those as in a mean partition, so the tagged keys dominate a sample of three times that size.
std::optional<std::string> SampleTag(const client::Client& cluster, const Crowding& crowding,
                                     Duration timeout) {
  constexpr int kMostPages = 16;
  client::ScanOptions options{.timeout = timeout,
                              .want = client::Want::kKeys,
                              .limit = 10'000,
                              .partition = crowding.partition};
  std::vector<std::string> keys;
  for (int i = 0; i < kMostPages && keys.size() < 3 * crowding.mean_keys; ++i) {
    const auto page = cluster.Scan({}, options);
    if (!page.ok()) return std::nullopt;
    for (const client::ScanEntry& entry : page->entries) keys.push_back(entry.key);
    if (page->next.empty()) break;
    options.after = page->next;
  }
  return DominantTag(keys);
}

std::string DescribeCrowding(const Crowding& crowding) {
  std::string line =
      fmt::format("partition {} holds {} keys, the mean is {}", crowding.partition.value,
                  FormatCount(crowding.keys), FormatCount(crowding.mean_keys));
  if (crowding.tag) line += "; most keys of a sample have the tag " + Quoted(*crowding.tag);
  return line;
}

}  // namespace kvd::kvctl
