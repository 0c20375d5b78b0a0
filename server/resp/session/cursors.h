// The cursors of SCAN. A cursor is a number below 2^53, because some clients round larger ones. It
// names a partition, and a place within it that only this node knows, and only for a while.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "common/lookup_map.h"
#include "config/cluster_file.h"

namespace kvd::resp {

class Cursors {
 public:
  static constexpr size_t kMaxPlaces = 4096;

  struct Position {
    uint32_t partition = 0;
    std::string start = {};  // The next key; empty: the partition's first.
    bool is_lost = false;    // The cursor is of another node or too old, so `start` is not known.
  };

  // `drawn` is a random number.
  [[nodiscard]] uint64_t Make(Position position, uint64_t drawn) {
    if (position.start.empty()) return position.partition;
    const uint64_t cursor = (drawn % (kTags - 1) + 1) * config::kMaxPartitions + position.partition;
    starts_[cursor] = std::move(position.start);
    oldest_first_.push_back(cursor);
    if (oldest_first_.size() > kMaxPlaces) {
      starts_.erase(oldest_first_.front());
      oldest_first_.pop_front();
    }
    return cursor;
  }

  [[nodiscard]] Position Find(uint64_t cursor) const {
    const auto partition = static_cast<uint32_t>(cursor % config::kMaxPartitions);
    const auto found = starts_.find(cursor);
    if (found != starts_.end()) return {partition, found->second};
    return {.partition = partition, .is_lost = cursor != partition};
  }

 private:
  static constexpr uint64_t kTags = (uint64_t{1} << 53U) / config::kMaxPartitions;

  LookupMap<uint64_t, std::string> starts_;
  std::deque<uint64_t> oldest_first_;
};

}  // namespace kvd::resp
