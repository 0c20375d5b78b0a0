// Counts the votes of one campaign.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <cstdint>
#include <map>

#include "common/types.h"
#include "server/raft/configuration.h"

namespace kvd::raft {

enum class VoteOutcome : uint8_t { kOpen, kWon, kLost };

class Ballot {
 public:
  void Clear() { votes_.clear(); }

  void Count(ReplicaId from, bool granted) { votes_.try_emplace(from, granted); }

  // Counts only voters of `configuration`. kLost once the outstanding votes cannot make a majority.
  [[nodiscard]] VoteOutcome OutcomeIn(const Configuration& configuration) const;

 private:
  std::map<ReplicaId, bool> votes_;
};

}  // namespace kvd::raft
