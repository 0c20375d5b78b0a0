// The current configuration, and the earlier ones that the group reverts to if uncommitted entries
// are truncated. A configuration takes effect as soon as its entry is appended.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <utility>

#include "absl/container/inlined_vector.h"
#include "common/types.h"
#include "server/raft/configuration.h"

namespace kvd::raft {

class ConfigurationHistory {
 public:
  // `configuration` is the one in effect after entry `index`.
  ConfigurationHistory(Index index, Configuration configuration);

  // Adds the configuration of the log entry at `index`. REQUIRES: `index` > index().
  void Append(Index index, Configuration configuration);

  // Drops the configurations of entries at or after `from`. REQUIRES: at least one remains.
  void TruncateFrom(Index from);

  // Drops the configurations that were superseded at or before entry `committed`.
  void ForgetBelow(Index committed);

  // Whether `id` is a voter in the current configuration, or in one that the group may revert to.
  [[nodiscard]] bool MayBeVoter(ReplicaId id) const;

  // The newest configuration, and its log index. The reference is valid until the history changes.
  [[nodiscard]] const Configuration& current() const { return by_index_.rbegin()->second; }
  [[nodiscard]] Index index() const { return by_index_.rbegin()->first; }

 private:
  absl::InlinedVector<std::pair<Index, Configuration>, 1> by_index_;  // Ascending, never empty.
};

}  // namespace kvd::raft
