// Holds outgoing messages until the state that they report (term, vote, entries) is durable.
// Sending a message late is harmless. Sending it early can lose acknowledged data.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "common/types.h"
#include "server/raft/replica.h"

namespace kvd::raft {

class Outbox {
 public:
  void Put(Outgoing message) { ready_.push_back(std::move(message)); }

  // Holds a message until the log write with the sequence number `number` is durable.
  void Hold(uint64_t number, Outgoing message);

  // Call when the log write with the sequence number `number` is durable. Releases, in order, the
  // messages held for it or for earlier writes. Messages of a term below `term` are dropped
  // instead: they are stale, and the entries that they acknowledge may have been overwritten.
  void Release(uint64_t number, Term term);

  [[nodiscard]] bool HasReady() const { return !ready_.empty(); }
  [[nodiscard]] std::vector<Outgoing> TakeReady();

 private:
  struct Held {
    uint64_t number = 0;
    Outgoing message;
  };

  // Sorted by number. A follower holds a reply for every append, and a vector allocates only once.
  std::vector<Held> held_;
  std::vector<Outgoing> ready_;
};

}  // namespace kvd::raft
