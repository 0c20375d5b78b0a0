// Reads one page of a key's parts from a snapshot: all of them, or those that have changed since a
// version.
//
// Pure. Threading: confined to one thread, which may wait for the disk.
#pragma once

#include <optional>
#include <vector>

#include "common/parts.h"
#include "common/status.h"
#include "server/partition/reads/difference.h"
#include "server/partition/reads/scan_read.h"
#include "server/storage/log.h"
#include "server/storage/store.h"

namespace kvd::partition {

// Serves one snapshot. It keeps its last difference, so that further pages do not need the log.
class PartsReader {
 public:
  // REQUIRES: the query is for parts, and the range holds only its `start`.
  [[nodiscard]] StatusOr<ScanRead> Read(const storage::PartitionSnapshot& snapshot,
                                        const storage::Log& log, const ScanSource& source,
                                        const ScanQuery& query, const ScanPace& pace);

 private:
  // Returns whether `changed_` is now that of `span`.
  [[nodiscard]] StatusOr<bool> FindDifference(const storage::PartitionSnapshot& snapshot,
                                              const storage::Log& log, const VersionSpan& span,
                                              const ScanPace& pace);

  VersionSpan span_;
  std::vector<PartNumber> changed_;
};

}  // namespace kvd::partition
