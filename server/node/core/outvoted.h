// The marks on this node's replicas whose data differs from a majority. Checksums cannot find such
// a difference again, so the marks are stored, in the file OUTVOTED.
//
// A mark names the state that was wrong, and does not apply to a later replica or snapshot.
// So it does no harm if a crash or an earlier release leaves an obsolete mark in the file.
//
// Pure values.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "common/status.h"
#include "common/types.h"

namespace kvd::node {

struct OutvotedMark {
  ReplicaId replica;
  Index applied = 0;  // The replica's applied index when it was outvoted.

  // `snapshot_index`: of the last snapshot that the replica `id` has installed.
  [[nodiscard]] bool AppliesTo(ReplicaId id, Index snapshot_index) const {
    return id == replica && snapshot_index <= applied;
  }
};

using OutvotedMarks = std::map<PartitionId, OutvotedMark>;

// A record (storage/record.h) with, for each mark: partition u32 | replica u64 | applied u64.
[[nodiscard]] std::string EncodeOutvoted(const OutvotedMarks& marks);
[[nodiscard]] StatusOr<OutvotedMarks> DecodeOutvoted(std::string_view bytes);

}  // namespace kvd::node
