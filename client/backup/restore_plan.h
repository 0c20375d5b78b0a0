// What a restore will write, and whether a cluster can take it.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/answers.h"
#include "client/backup/format.h"
#include "client/backup/read.h"

namespace kvd::backup {

// Estimates the minimum disk space that records take on a node, by compressing a sample of small
// blocks as a node would. The large pieces of a backup may compress far better than that.
class SizeSampler {
 public:
  // Adds a record, and returns the number of bytes by which the estimate grows.
  [[nodiscard]] uint64_t Add(const Record& record);

 private:
  std::string block_;
  uint64_t blocks_ = 0;
};

struct RestorePlan {
  uint64_t keys = 0;
  uint64_t expired = 0;       // Expired keys, which are not restored.
  uint64_t bytes = 0;         // The size of keys and values.
  uint64_t stored_bytes = 0;  // The minimum space that the records take on disk.
  uint64_t largest_key = 0;
  uint64_t largest_value = 0;
  bool has_parts = false;
  SizeSampler sampler{};

  // Adds the records to the totals; returns the unexpired ones.
  std::vector<Record> Add(const std::vector<Record>& records, UnixMillis now);
};

// Returns the cluster.first_index setting for a cluster to restore into. It is above every key
// version of the original cluster, even those written after the backup. It also grows with time, so
// if one backup is restored twice, the second cluster's versions start above the first one's.
[[nodiscard]] Index FirstIndexFor(const Manifest& manifest, UnixMillis now);

struct Misfit {
  enum class Kind : uint8_t { kKeyTooLarge, kValueTooLarge, kNoParts, kTooSmall };
  Kind kind = Kind::kTooSmall;
  std::string message{};
};

// Returns why the restore cannot succeed, if so. Ignores limits that the cluster does not report.
[[nodiscard]] std::optional<Misfit> FindMisfit(const RestorePlan& plan,
                                               const client::ClusterStatus& target);

// Whether the data fits only if the nodes compress it or already have a part of it.
[[nodiscard]] bool IsTight(const RestorePlan& plan, const client::ClusterStatus& target);

}  // namespace kvd::backup
