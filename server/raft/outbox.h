// Holds outgoing messages until the state that they report (term, vote, entries) is durable.
// Sending a message late is harmless. Sending it early can lose acknowledged data.
//
// Pure. Threading: confined to the group's shard.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/types.h"
#include "server/raft/replica.h"

namespace kvd::raft {

class Outbox {
 public:
  // Queues a message that can be sent at once.
  void Put(Outgoing message) { ready_.push_back(std::move(message)); }

  // Holds a message until the log write with the sequence number `number` is durable.
  void Hold(uint64_t number, Outgoing message) { held_.emplace(number, std::move(message)); }

  // Releases the messages that wait for write `number` or an earlier one, in order. Drops those of
  // a term below `term`: they are stale, and the entries they acknowledge may have been
  // overwritten.
  void Release(uint64_t number, Term term);

  [[nodiscard]] bool HasReady() const { return !ready_.empty(); }
  [[nodiscard]] std::vector<Outgoing> TakeReady();

 private:
  std::multimap<uint64_t, Outgoing> held_;
  std::vector<Outgoing> ready_;
};

}  // namespace kvd::raft
