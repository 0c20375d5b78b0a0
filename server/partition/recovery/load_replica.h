// Builds the Raft state of a replica at startup from its log and its data, which a crash may have
// left at different indexes. Inconsistent states are refused.
//
//   the data is behind the log          normal: the remaining entries wait in the log until Raft
//                                       commits them
//   the data is ahead of the log,       the process crashed after installing the snapshot and
//   and came from a snapshot            before resetting the log: the log must be reset now
//   the data is ahead otherwise,        DATA_LOSS: acknowledged entries are gone, or log and data
//   or the log starts after the data,   are from different nodes
//   or their terms differ
//
// Pure except for reading the log. Threading: confined to the thread that starts the node.
#pragma once

#include <cstdint>
#include <optional>

#include "common/status.h"
#include "server/raft/configuration.h"
#include "server/raft/replica.h"
#include "server/storage/log.h"
#include "server/storage/store.h"

namespace kvd::partition {

struct LoadedReplica {
  raft::Restored restored;

  // If set, append this to the log before starting the replica. `restored` already reflects it.
  std::optional<storage::GroupWrite> reset;

  // How much was read from the log, which determines the recovery time.
  uint64_t entries = 0;
  uint64_t bytes = 0;
};

// `applied` is the partition's record in the store, or a default record. `initial` is used if the
// record has no configuration. DATA_LOSS in the cases above, and for a damaged entry that is not
// applied. Applied entries are not read.
[[nodiscard]] StatusOr<LoadedReplica> LoadReplica(const storage::Log& log,
                                                  const storage::GroupExtent& extent,
                                                  const storage::AppliedRecord& applied,
                                                  const raft::Configuration& initial);

}  // namespace kvd::partition
