// The configurations of a log that may still be cut off: the one in force, and those to which the
// group returns if entries are cut off. A configuration is in force from the moment it is appended.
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
  // `configuration` is in force behind entry `index`.
  ConfigurationHistory(Index index, Configuration configuration);

  // REQUIRES: `index` is above the index in force.
  void Append(Index index, Configuration configuration);

  // The entries from `from` on were cut off: what they brought is in force no more.
  // REQUIRES: not all configurations go.
  void CutFrom(Index from);

  // Entry `committed` is never cut off: what was in force before the last configuration up to it is
  // forgotten.
  void ForgetBelow(Index committed);

  // Whether the configuration in force names it as a voter, or one that it may fall back to.
  [[nodiscard]] bool MayBeVoter(ReplicaId id) const;

  // The reference is valid until the history changes.
  [[nodiscard]] const Configuration& current() const { return by_index_.rbegin()->second; }
  [[nodiscard]] Index index() const { return by_index_.rbegin()->first; }

 private:
  absl::InlinedVector<std::pair<Index, Configuration>, 1> by_index_;  // Ascending, never empty.
};

}  // namespace kvd::raft
