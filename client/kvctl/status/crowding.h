// Finds a partition that holds far more keys than its share, and the key tag that fills it.
//
// Pure but for SampleTag(). Threading: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/answers.h"
#include "client/client.h"
#include "common/types.h"

namespace kvd::kvctl {

struct Crowding {
  PartitionId partition = {};
  uint64_t keys = 0;
  uint64_t mean_keys = 0;               // Per partition; at least 1.
  std::optional<std::string> tag = {};  // nullopt: not known.
};

// The largest partition, if it has at least 1000 keys and more than five times the mean.
[[nodiscard]] std::optional<Crowding> FindCrowding(const client::ClusterStatus& status);

// The tag that more than half of `keys` have.
[[nodiscard]] std::optional<std::string> DominantTag(const std::vector<std::string>& keys);

// The dominant tag among the first keys of the partition. nullopt also if they cannot be scanned.
// The timeout is that of each page.
[[nodiscard]] std::optional<std::string> SampleTag(const client::Client& cluster,
                                                   const Crowding& crowding, Duration timeout);

// One line, without a trailing newline.
[[nodiscard]] std::string DescribeCrowding(const Crowding& crowding);

}  // namespace kvd::kvctl
