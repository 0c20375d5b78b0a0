#include "client/kvctl/backup/restore_target.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <vector>

#include "client/backup/read.h"
#include "client/kvctl/backup/render_backup.h"
#include "client/kvctl/backup/restore_comparer.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/partition_reader.h"

namespace kvd::kvctl {
namespace {

// An interrupted restore has written the start of the backup, with gaps among its last writes.
// These limits lie well above what a BulkWriter has pending, so they reach past the last gap.
constexpr uint64_t kKeysPastLastGap = 100'000;
constexpr uint64_t kBytesPastLastGap = uint64_t{64} << 20U;

// No log grows this much by writes, so the log indexes of two partitions differ by less.
constexpr Index kMaxLogGrowth = Index{1} << 39U;

}  // namespace

Result<bool> HasOnlyRestoredKeys(Session& session, const ClusterClock& clock,
                                 RestoreSource& source) {
  const auto present =
      session.cluster().Count({}, {.timeout = BulkTimeout(session), .atomic = false});
  if (!present.ok() || (!source.is_pipe() && *present > source.manifest().keys())) return false;
  RestoreComparer comparer(session, clock, /*scope=*/{});
  uint64_t keys = 0;
  uint64_t further_bytes = 0;
  const auto add = [&](const backup::Position&, const std::vector<backup::Record>& records) {
    const UnixMillis now = clock.Now();
    for (const backup::Record& record : records) {
      if (record.expires_at != 0 && record.expires_at <= now) continue;
      comparer.Add(record);
      if (keys >= *present) further_bytes += record.value.size();
      if (!record.part) ++keys;
    }
    // What is read of a pipe must be stored, so stop where the cluster's keys must have ended.
    return !source.is_pipe() ||
           (keys < *present + kKeysPastLastGap && further_bytes < kBytesPastLastGap);
  };
  if (const Status read = source.Peek(add); !read.ok()) return FaultFailure({read});
  const auto found = comparer.Compare();
  return found.ok() && found->added.count == 0 && found->different.count == 0;
}

// `kvd recover` raises the logs of all partitions far above first_index, so one log is asked too.
Index VersionFloorOf(Session& session, const client::ClusterStatus& cluster) {
  client::PartitionReader reader(session.cluster(), PartitionId{0},
                                 {.prefix = "\xff\xfe",
                                  .known = std::numeric_limits<Index>::max(),
                                  .timeout = BulkTimeout(session),
                                  .accepts_parts = true});
  const auto page = reader.NextPage();
  const Index index = page.ok() && *page ? (*page)->index : 0;
  return std::max(cluster.first_index, index - std::min(index, kMaxLogGrowth));
}

}  // namespace kvd::kvctl
