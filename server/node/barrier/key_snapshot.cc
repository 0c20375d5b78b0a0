#include "server/node/barrier/key_snapshot.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <utility>
#include <variant>

namespace kvd::node {
namespace {

KeyRange RangeThrough(std::string_view first, std::string_view last) {
  return {std::string(first), std::string(last) + '\0'};
}

// It differs from a snapshot of the range around all keys in what each partition locks.
class KeySnapshotPurpose final : public SnapshotPurpose {
 public:
  KeySnapshotPurpose(const ShardParts& shard, std::span<const std::string> keys, Done done)
      : SnapshotPurpose(shard,
                        std::vector{RangeCheck{RangeThrough(*std::ranges::min_element(keys),
                                                            *std::ranges::max_element(keys))}},
                        /*max_rounds=*/std::nullopt, std::move(done)) {
    const KeyPlacement placement = shard.context.topology->key_placement();
    std::map<PartitionId, std::vector<std::string_view>> keys_of;
    for (const std::string& key : keys) keys_of[placement.PartitionOf(key)].push_back(key);
    for (auto& [partition, own] : keys_of) {
      partitions_of_keys_.push_back(partition);
      for (KeyRange& range : RangesAround(std::move(own))) {
        ranges_[partition].push_back({.keys = std::move(range), .max_keys = 1});
      }
    }
  }

  [[nodiscard]] std::span<const PartitionId> partitions() const override {
    return partitions_of_keys_;
  }

  [[nodiscard]] Errand LockRequest(PartitionId partition) const override {
    Errand errand = SnapshotPurpose::LockRequest(partition);
    std::get<RangeHold>(errand.step).ranges = ranges_.at(partition);
    return errand;
  }

 private:
  std::vector<PartitionId> partitions_of_keys_;
  std::map<PartitionId, std::vector<RangeHold::Range>> ranges_;
};

}  // namespace

std::vector<KeyRange> RangesAround(std::vector<std::string_view> keys) {
  std::ranges::sort(keys);
  // Each gap has the length of the prefix that its two keys share, and the position of the second.
  std::vector<std::pair<ptrdiff_t, size_t>> gaps;
  for (size_t i = 1; i < keys.size(); ++i) {
    gaps.emplace_back(std::ranges::mismatch(keys[i - 1], keys[i]).in2 - keys[i].begin(), i);
  }
  std::ranges::sort(gaps);
  gaps.resize(std::min(gaps.size(), kMaxRanges - 1));
  std::vector<size_t> ends = {keys.size()};
  for (const auto& [shared, position] : gaps) ends.push_back(position);
  std::ranges::sort(ends);
  std::vector<KeyRange> ranges;
  size_t begin = 0;
  for (const size_t end : ends) {
    ranges.push_back(RangeThrough(keys[begin], keys[end - 1]));
    begin = end;
  }
  return ranges;
}

std::unique_ptr<ReadBarrier::Purpose> SnapshotOfKeys(const ShardParts& shard,
                                                     std::span<const std::string> keys,
                                                     SnapshotPurpose::Done done) {
  return std::make_unique<KeySnapshotPurpose>(shard, keys, std::move(done));
}

}  // namespace kvd::node
