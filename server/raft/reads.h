// Reads that wait for confirmation that the leader still led after they arrived (ReadIndex,
// Ongaro's dissertation 6.4). A read joins the next round of heartbeats (beats). It is confirmed
// once a majority has answered that round or a later one, and an entry of the leader's term is
// committed.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/types.h"
#include "server/raft/replica.h"

namespace kvd::raft {

// Finished reads that have not been reported yet.
struct ReadOutcomes {
  std::vector<ConfirmedRead> confirmed;
  std::vector<ReadId> lost;
};

class Reads {
 public:
  // Adds a read that waits for `round`. `index` is the commit index, or nullopt if no entry of this
  // term is committed yet. REQUIRES: `round` never decreases.
  void Add(ReadId id, uint64_t round, std::optional<Index> index);

  // Call once an entry of this term is committed. Reads added before then get `commit` as index.
  void OnReadable(Index commit);

  // Call when a majority has answered heartbeat `round`. Removes the reads that this confirms, and
  // returns them oldest first.
  [[nodiscard]] std::vector<ConfirmedRead> TakeConfirmed(uint64_t round);

  [[nodiscard]] std::vector<ReadId> TakeAll();

  // The heartbeat round that the newest read waits for; nullopt if no read is pending.
  [[nodiscard]] std::optional<uint64_t> newest_round() const;

 private:
  struct Pending {
    ReadId id;
    uint64_t round = 0;
    std::optional<Index> index;
  };

  std::vector<Pending> pending_;
};

}  // namespace kvd::raft
