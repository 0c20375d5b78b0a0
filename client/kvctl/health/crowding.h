// Finds a partition that holds far more keys than its share, and the key tag that fills it.
//
// Pure but for SampleTag(). Threading: no shared state.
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
  uint64_t mean_keys = 0;               // The mean number of keys per partition; at least 1.
  std::optional<std::string> tag = {};  // The tag that most of its keys share; nullopt: not known.
};

// The largest partition, if it has at least 1000 keys and more than five times the mean.
[[nodiscard]] std::optional<Crowding> FindCrowding(const client::ClusterStatus& status);

// The tag that more than half of `keys` have.
[[nodiscard]] std::optional<std::string> DominantTag(const std::vector<std::string>& keys);

// The DominantTag() of the crowded partition's first keys; nullopt if there is none or the scan
// fails. `timeout` applies to each page of the scan.
[[nodiscard]] std::optional<std::string> SampleTag(const client::Client& cluster,
                                                   const Crowding& crowding, Duration timeout);

// Describes the crowded partition in one line, without a trailing newline.
[[nodiscard]] std::string DescribeCrowding(const Crowding& crowding);

}  // namespace kvd::kvctl
